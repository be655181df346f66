package httpapi_test

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// startSchemes starts a server with an entity of each scheme and a group. Its client is checked against the OpenAPI document.
func startSchemes(t *testing.T, keep keepLast) (*harness, *client.Client) {
	t.Helper()
	h := startEmpty(t, newFakeNode(keep))
	h.migrate("", `[
		{"id":"@harbor/ui","currentVersion":"1.4.2"},
		{"id":"build","currentVersion":"41","scheme":"counter","parentVersionId":"@harbor/ui"},
		{"id":"py","currentVersion":"1.0rc1","scheme":"pep440"},
		{"id":"cal","currentVersion":"2025.01.3","scheme":"calver:YYYY.0M.MICRO"},
		{"id":"g1","currentVersion":"1.0.0","group":"g"},
		{"id":"g2","currentVersion":"1.2.0","group":"g"}]`)
	c, err := client.New([]string{h.url}, client.WithHTTPClient(h.http))
	if err != nil {
		t.Fatal(err)
	}
	return h, c
}

func newVersions(changes []client.Change) string {
	var list []string
	for _, c := range changes {
		list = append(list, c.EntityID+"="+*c.NewVersion)
	}
	return strings.Join(list, " ")
}

// TestAllocate checks which versions each kind of write makes current (changes), and which it hands out (allocated).
// The latter are listed only if some of them do not become current. The steps build on each other, from @harbor/ui
// 1.4.2 with its child build 41, cal 2025.01.3, py 1.0rc1, and the group of g1 1.0.0 and g2 1.2.0.
//
// A bump with "from" continues an older version, and leaves the current one alone. A bump with "once" returns the version that its
// ref already has. A recorded version becomes current only if it is higher, and recording it again does nothing.
func TestAllocate(t *testing.T) {
	h, c := startSchemes(t, keepAll)
	for i, step := range []struct{ route, fields, changes, allocated string }{
		{route: "bump", fields: `"scope":"major","entityId":"@harbor/ui"`, changes: "@harbor/ui=2.0.0 build=42"},
		{route: "bump", fields: `"scope":"patch","entityId":"@harbor/ui","from":"1.4.x"`, allocated: "@harbor/ui=1.4.3"},
		{route: "bump", fields: `"version":"2.0.0-pr9.0","entityId":"@harbor/ui","from":"1.4.3"`, allocated: "@harbor/ui=2.0.0-pr9.0"},
		{route: "bump", fields: `"scope":"next","entityId":"cal"`, changes: "cal=2025.11.0"}, // revision 5, in November 2025
		{route: "revert", fields: `"revision":5`, changes: "cal=2025.01.3"},
		{route: "bump", fields: `"scope":"next","entityId":"build","ref":"abc","once":true`, changes: "build=43"},
		{route: "bump", fields: `"scope":"next","entityId":"build"`, changes: "build=44"},
		{route: "bump", fields: `"scope":"next","entityId":"build","ref":"abc","once":true`, allocated: "build=43"},
		{route: "bump", fields: `"scope":"patch","entityId":"g2","cascade":false`, changes: "g2=1.2.1 g1=1.2.1"},
		{
			route:     "bump",
			fields:    `"targets":[{"entityId":"py","scope":"prerelease"},{"entityId":"@harbor/ui","scope":"patch","from":"1.x"}]`,
			changes:   "py=1.0.0rc2",
			allocated: "@harbor/ui=1.4.4 py=1.0.0rc2",
		},
		{
			route:     "record",
			fields:    `"versions":[{"entityId":"build","version":"7","ref":"old"},{"entityId":"build","version":"50"}]`,
			changes:   "build=50",
			allocated: "build=7 build=50",
		},
		{route: "record", fields: `"versions":[{"entityId":"build","version":"7"}]`},
	} {
		// The dry run, the real write and its repetition with the same key must agree.
		for _, dryRun := range []bool{true, false, false} {
			body := fmt.Sprintf(`{%s,"dryRun":%v}`, step.fields, dryRun)
			r := decodeAs[client.BumpResponse](h.post("/version/"+step.route, body, fmt.Sprint("Idempotency-Key: ", i)))
			if changes, allocated := newVersions(r.Changes), newVersions(r.Allocated); changes != step.changes || allocated != step.allocated {
				t.Errorf("%s: changes %q, allocated %q; want %q, %q", body, changes, allocated, step.changes, step.allocated)
			}
		}
	}

	// A batch lists the allocated versions for each request.
	batch, err := c.Batch(t.Context(), client.BatchRequest{Requests: []client.BumpRequest{
		{Scope: client.Next, EntityID: "build"}, {Scope: client.Patch, EntityID: "@harbor/ui", From: "1.4.x"},
	}})
	if err != nil || batch.Results[0].Allocated != nil || newVersions(batch.Results[1].Allocated) != "@harbor/ui=1.4.5" {
		t.Errorf("batch: %+v, %v", batch, err)
	}

	// The receipts cover the allocated versions too.
	events := decodeAs[client.HistoryResponse](h.get("/version/history?receipts=true")).Events
	verifier := client.Verifier{Key: signingKey()}
	if _, err := verifier.VerifyHistory(events); err != nil {
		t.Error(err)
	}
	events[2].Allocated[0].NewVersion = new("1.4.9") // the hotfix 1.4.3
	if _, err := verifier.VerifyHistory(events); !errors.Is(err, client.ErrVerification) {
		t.Errorf("a changed hotfix version was not detected: %v", err)
	}
}

// TestWatchSeesHotfixAndItsRevert checks that a watch that filters by entity gets a hotfix and its revert, although
// neither changes the current version.
func TestWatchSeesHotfixAndItsRevert(t *testing.T) {
	h, c := startSchemes(t, keepAll)

	// These are revisions 2 to 6. The hotfix is 3, its revert is 4, and 5 belongs to another entity.
	h.post("/version/bump", `{"scope":"major","entityId":"@harbor/ui"}`)
	h.post("/version/bump", `{"scope":"patch","entityId":"@harbor/ui","from":"1.4.x"}`)
	h.post("/version/revert", `{"revision":3}`)
	h.post("/version/bump", `{"scope":"next","entityId":"cal"}`)
	h.post("/version/bump", `{"scope":"major","entityId":"@harbor/ui"}`)
	var got []uint64
	for e, err := range c.Watch(t.Context(), client.WatchOptions{Since: 2, Entity: "@harbor/*", Verifier: &client.Verifier{Key: signingKey()}}) {
		if err != nil {
			t.Fatal(err)
		}
		if got = append(got, e.Revision); e.Revision == 6 {
			break
		}
	}
	if fmt.Sprint(got) != "[3 4 6]" {
		t.Errorf("watched revisions %v", got)
	}
}

// TestPutKeepsSchemeAndGroup checks that a PUT keeps the scheme and the group that it leaves out, and can reset them by
// naming them. The entity py has the scheme pep440, and g1 is in a group.
func TestPutKeepsSchemeAndGroup(t *testing.T) {
	h, _ := startSchemes(t, keepAll)
	put := func(id, fields string) *client.Entity {
		return decodeAs[client.EntityWriteResponse](h.do("PUT", "/version/entities/"+id, `{"id":"`+id+`",`+fields+`}`)).Entity
	}
	if e := put("py", `"currentVersion":"1.0rc1","displayName":"Python"`); e.Scheme != "pep440" {
		t.Errorf("the scheme was lost: %+v", e)
	}
	if e := put("g1", `"displayName":"One"`); e.Group == nil {
		t.Errorf("the group was lost: %+v", e)
	}
	if e := put("g1", `"group":"","scheme":"semver"`); e.Group != nil || e.Scheme != "" {
		t.Errorf("got %+v, want neither group nor scheme", e)
	}
}

// TestTenThousandTargets checks that one request can reserve versions for the largest allowed number of targets, and
// that all are listed.
func TestTenThousandTargets(t *testing.T) {
	testenv.SkipUnlessLong(t)
	h := startEmpty(t, newFakeNode(keepAll))
	var apply fsm.Apply
	var targets []client.Target
	for i := range fsm.MaxTargets {
		id := fmt.Sprintf("%0100d", i) // so that the body exceeds 1 MiB
		apply.Entities = append(apply.Entities, fsm.Entity{ID: id, Type: fsm.TypeGlobal, UpdateStrategy: fsm.Independent, CurrentVersion: "1.0.0"})
		targets = append(targets, client.Target{EntityID: id, Scope: client.Minor})
	}
	h.node.Propose(t.Context(), fsm.Command{Registry: defaultRegistry, Actor: fsm.Anonymous, Op: apply})
	c, err := client.New([]string{h.url})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Reserve(t.Context(), client.BumpRequest{Targets: &targets}); err != nil {
		t.Fatal(err)
	}
	n := 0
	for r, err := range c.Releases(t.Context(), client.ReleasesOptions{State: "reserved"}) {
		if err != nil || r.EntityID != targets[n].EntityID || r.Version != "1.1.0" {
			t.Fatalf("item %d: %+v, %v", n, r, err)
		}
		n++
	}
	if n != len(targets) {
		t.Errorf("listed %d reserved versions", n)
	}
}

// startPast starts a server with six revisions, one per second from 12:13:22 on.
func startPast(t *testing.T, keep keepLast) (*harness, *client.Client) {
	h, c := startSchemes(t, keep)
	h.post("/version/bump", `{"scope":"major","entityId":"@harbor/ui","ref":"abc123","reason":"redesign"}`)
	h.post("/version/bump", `{"scope":"patch","entityId":"@harbor/ui","from":"1.4.x","ref":"abd456"}`)
	h.post("/version/reservations", `{"scope":"minor","entityId":"@harbor/ui"}`)
	h.post("/version/record", `{"versions":[{"entityId":"py","version":"0.9","releasedAt":"2020-02-03T04:05:06+01:00"}]}`)
	h.do("DELETE", "/version/entities/py", "")
	return h, c
}

// TestReleases checks each filter of the list of releases. @harbor/ui has released 1.4.2, then 2.0.0 with build 42 and
// the ref abc123, and then 1.4.3 with the ref abd456. It has reserved 2.1.0 with build 43. For py, 0.9 was recorded.
func TestReleases(t *testing.T) {
	h, _ := startPast(t, keepAll)
	for query, want := range map[string]string{
		"entityId=@harbor/ui":                "[2.0.0 1.4.3 1.4.2]",
		"entityId=@harbor/ui&state=all":      "[2.1.0 2.0.0 1.4.3 1.4.2]",
		"entityId=@harbor/ui&version=v1.4.3": "[1.4.3]",
		"entityId=py":                        "[1.0rc1 0.9]",
		"state=reserved":                     "[2.1.0 43]",
		"ref=ab":                             "[2.0.0 1.4.3 42]",
		"ref=abc&entityId=build":             "[42]",
		"ref=x":                              "[]",
	} {
		// Follow the pages, with one release on each.
		var got []string
		for after := ""; after != "&after="; {
			page := decodeAs[client.ReleasesResponse](h.get("/version/releases?limit=1&" + query + after))
			for _, r := range page.Releases {
				got = append(got, r.Version)
			}
			after = "&after=" + url.QueryEscape(page.Next)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", query, got, want)
		}
	}

	// A release says when and by whom it was made. A recorded one has the time that was given for it.
	for query, want := range map[string]string{
		"entityId=build&version=42": `"revision":2,"releaseTimestamp":"2025-11-23T12:13:23.000Z","ref":"abc123","actor":"anonymous","reason":"redesign","cause":"@harbor/ui"`,
		"entityId=py&version=0.9.0": `"revision":5,"releaseTimestamp":"2020-02-03T03:05:06.000Z"`,
	} {
		if got := h.get("/version/releases?" + query).body; !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

// TestPoints checks that a revision, a date, a time or a release can name a point in the history. The six revisions are
// one second apart, from 12:13:22 UTC: the import, @harbor/ui 2.0.0, its hotfix 1.4.3, a reservation, a record of py,
// and the deletion of py.
//
// They were made on 2025-11-23, and a date means the start of its day. "until" includes its point. "since" starts after a release,
// but includes a revision made at exactly the given time.
func TestPoints(t *testing.T) {
	h, c := startPast(t, keepAll)
	const rest = "{cal 2025.01.3} {g1 1.0.0} {g2 1.2.0}"

	// The state at a point is written as {REVISION [{ENTITY VERSION}...]}.
	for point, want := range map[string]string{
		"0":                         "{0 []}",
		"2025-11-23":                "{0 []}",
		"1":                         "{1 [{@harbor/ui 1.4.2} {build 41} " + rest + " {py 1.0rc1}]}",
		"2025-11-23T13:13:23+01:00": "{2 [{@harbor/ui 2.0.0} {build 42} " + rest + " {py 1.0rc1}]}",
		"@harbor/ui@1.4.3":          "{3 [{@harbor/ui 2.0.0} {build 42} " + rest + " {py 1.0rc1}]}",
		"2099-01-01":                "{6 [{@harbor/ui 2.0.0} {build 42} " + rest + "]}",
	} {
		if got, err := c.At(t.Context(), point); err != nil || fmt.Sprintf("{%d %v}", got.Revision, got.Versions) != want {
			t.Errorf("at %s: got %v, %v; want %s", point, got, err, want)
		}
	}

	// Points also limit the history. The values are the revisions on the page.
	for query, want := range map[string]string{
		"since=build@42&until=4":             "[3 4]",
		"since=2025-11-23T12:13:26Z":         "[5 6]",
		"since=2020-01-01&until=2&limit=2":   "[1 2]",
		"until=2020-01-01":                   "[]",
		"until=@harbor/ui@2.0.0&last=1":      "[2]",
		"until=3&last=2&entityId=@harbor/ui": "[2 3]",
		"entityId=py":                        "[1 5 6]",
	} {
		page := decodeAs[client.HistoryResponse](h.get("/version/history?" + query))
		var got []uint64
		for _, e := range page.Events {
			got = append(got, e.Revision)
		}
		if fmt.Sprint(got) != want || page.Next != 0 {
			t.Errorf("%s: got %v, next %d; want %s", query, got, page.Next, want)
		}
	}
}

// TestBadVersionsAndPoints checks that each refusal explains itself and changes nothing. The registry has the counter build,
// cal at 2025.01.3, and the SemVer group g of g1 and g2. Revision 2 released @harbor/ui 2.0.0 with build 42, revision 3 the
// hotfix 1.4.3, and revision 4 reserved 2.1.0.
func TestBadVersionsAndPoints(t *testing.T) {
	h, _ := startPast(t, keepLast(3))           // six revisions, of which the history keeps 4 to 6
	h.node.set(func() { h.node.frozen = true }) // stops the clock, whose time is part of the state
	before := h.stateHash()
	for _, c := range []struct {
		request, body string
		status        int
		says          string // a part of the message
	}{
		// An unknown scheme gets a 400. A version or a group that does not fit the scheme, by default SemVer, gets a 422.
		{"PUT entities/x", `{"id":"x","currentVersion":"1","scheme":"romver"}`, 400, "pep440"},
		{"PUT entities/x", `{"id":"x","currentVersion":"2026.1","scheme":"calver:YYYY.QQ"}`, 400, "QQ"},
		{"PUT entities/x", `{"id":"x","currentVersion":"1.2","scheme":"counter"}`, 422, "integer"},
		{"PUT entities/x", `{"id":"x","currentVersion":"1.0rc1"}`, 422, "1.0rc1"},
		{"PUT entities/cal", `{"id":"cal","scheme":"counter"}`, 422, "2025.01.3"},
		{"PUT entities/x", `{"id":"x","currentVersion":"1","scheme":"counter","group":"g"}`, 422, "scheme"},

		// A counter has only integers and no pre-releases, and "once" needs a ref.
		{"POST bump", `{"entityId":"build","version":"50.1"}`, 400, "integer"},
		{"POST bump", `{"entityId":"build","scope":"prerelease"}`, 400, "next"},
		{"POST bump", `{"entityId":"build","scope":"next","once":true}`, 400, "ref"},

		// "from" must name an existing line of one entity, and must not lead to a version that is taken. A version below the
		// current one needs "from".
		{"POST bump", `{"entityId":"@harbor/ui","scope":"patch","from":"1.9.x"}`, 404, "1.9.x"},
		{"POST bump", `{"entityId":"@harbor/ui","scope":"patch","from":"latest"}`, 400, "from"},
		{"POST bump", `{"entityId":"@harbor/ui","scope":"major","from":"1.4.x"}`, 409, "2.0.0"},
		{"POST bump", `{"entityId":"@harbor/ui","version":"1.4.9"}`, 409, "--from"},
		{"POST bump", `{"scope":"patch","from":"1.4.x"}`, 400, "entityId"},

		// Each target needs its own scope or version, and the members of a group share one version.
		{"POST bump", `{"targets":[]}`, 400, "targets"},
		{"POST bump", `{"targets":[{"entityId":"g1"}]}`, 400, "targets[0].scope"},
		{"POST bump", `{"targets":[{"entityId":"nope","scope":"patch"}]}`, 404, "nope"},
		{"POST bump", `{"scope":"major","targets":[{"entityId":"g1","scope":"patch"}]}`, 400, "targets"},
		{"POST bump", `{"targets":[{"entityId":"g1","version":"2.0.0"},{"entityId":"g2","version":"3.0.0"}]}`, 400, "group"},

		// A reservation cannot have "once". A record needs valid versions of known entities, with times in milliseconds.
		{"POST reservations", `{"entityId":"build","scope":"next","ref":"a","once":true}`, 400, "once"},
		{"POST record", `{"versions":[]}`, 400, "versions"},
		{"POST record", `{"versions":[{"entityId":"build","version":"60"},{"entityId":"build","version":"1.2"}]}`, 400, "versions[1].version"},
		{"POST record", `{"versions":[{"entityId":"build","version":"60","releasedAt":1763900000}]}`, 400, "milliseconds"},
		{"POST record", `{"versions":[{"entityId":"nope","version":"1.0.0"}]}`, 404, "nope"},

		// The message says what would work: a valid state, an entity for the version, or the cursor from "next".
		{"GET releases?entityId=nope", "", 404, "nope"},
		{"GET releases?ref=", "", 400, "empty"},
		{"GET releases?state=open", "", 400, "reserved"},
		{"GET releases?version=1", "", 400, "entityId"},
		{"GET releases?after=7", "", 400, "next"},

		// These are not points. platform@4.3.0 is the example in the message, and a + in a query arrives as a space.
		{"GET at", "", 400, "required"},
		{"GET at?point=@harbor/ui", "", 400, "platform@4.3.0"},
		{"GET at?point=2026-02-30", "", 400, "a date"},
		{"GET at?point=2026-02-03T10:00:00", "", 400, "time zone"},
		{"GET at?point=2026-02-03T10:00:00+01:00", "", 400, "%2B"},
		{"GET at?point=@harbor/ui@2", "", 400, "@harbor/ui@2.0.0"},

		// These points do not exist. A version that is only reserved is not a point yet.
		{"GET at?point=7", "", 404, "latest is 6"},
		{"GET at?point=nope@1.0.0", "", 404, "nope"},
		{"GET at?point=@harbor/ui@9.0.0", "", 404, "tesd versions"},
		{"GET at?point=@harbor/ui@latest", "", 404, "tesd versions"},
		{"GET at?point=@harbor/ui@2.1.0", "", 404, "reservation 4"},

		// These points lie before the oldest revision that is kept.
		{"GET at?point=1", "", 410, "revision 4"},
		{"GET at?point=@harbor/ui@2.0.0", "", 410, "revision 4"},
		{"GET at?point=2025-11-23", "", 410, "revision 4"},
		{"GET history?since=build@42", "", 410, "revision 4"},
		{"GET history?until=3", "", 410, "revision 4"},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		r := h.do(method, "/version/"+path, c.body)
		if message := r.failure().Message; r.status != c.status || !strings.Contains(message, c.says) {
			t.Errorf("%s %s: got %d %q, want %d with %q", c.request, c.body, r.status, message, c.status, c.says)
		}
	}
	if h.stateHash() != before {
		t.Error("a refused request changed the state")
	}
}

// TestRecordRefusesFutureDate checks that a date may be a day ahead, and that a later one never
// reaches the log.
func TestRecordRefusesFutureDate(t *testing.T) {
	h := startProducts(t, fsm.MaxLevel)
	record := func(lead time.Duration) *reply {
		const body = `{"versions": [{"entityId": "a", "version": "1.1.0", "releasedAt": %d}]}`
		return h.post("/version/record", fmt.Sprintf(body, h.now.Add(lead).UnixMilli()))
	}
	before := h.node.proposals

	if r := record(24*time.Hour + time.Millisecond); r.status != 400 || h.node.proposals != before {
		t.Errorf("a date after more than a day got %d %s, want 400 without a proposal", r.status, r.body)
	}
	if r := record(24 * time.Hour); r.status != 200 {
		t.Errorf("a date in a day got %d %s, want 200", r.status, r.body)
	}
}
