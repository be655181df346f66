package httpapi_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

func (h *harness) clientOf(registry string) *client.Client {
	h.t.Helper()
	c, err := client.New([]string{h.url}, client.WithRegistry(registry), client.WithHTTPClient(h.http))
	if err != nil {
		h.t.Fatal(err)
	}
	return c
}

// publishOnDay records ID@VERSION on a day of December 2020, as a package that requires ECOSYSTEM/NAME@RANGE.
func (h *harness) publishOnDay(registry string, day int, ecosystem, release string, requires ...string) {
	h.t.Helper()
	id, version, _ := strings.Cut(release, "@")
	c, ctx := h.clientOf(registry), h.t.Context()
	details := client.Details{
		Commit: fmt.Sprintf("c0ffee%02d", day), Tag: release, Notes: "- notes of " + release,
		Packages: &[]client.Package{{Ecosystem: ecosystem, Name: id}},
	}
	var list []client.Requirement
	for _, text := range requires {
		name, within, _ := strings.Cut(text, "@")
		list, details.Requires = append(list, client.Requirement{Ecosystem: ecosystem, Name: name, Range: within}), &list
	}
	entity := client.Entity{ID: id, DisplayName: id, CurrentVersion: version, Type: "component", UpdateStrategy: "independent"}
	_, err := c.Apply(ctx, client.ApplyRequest{Entities: []client.Entity{entity}})
	if err == nil {
		at := time.Date(2020, 12, day, 12, 0, 0, 0, time.UTC)
		_, err = c.Record(ctx, client.RecordRequest{Versions: []client.RecordedVersion{{EntityID: id, Version: version, Ref: "abc", ReleasedAt: at}}})
	}
	if err == nil {
		_, err = c.Describe(ctx, client.DescribeRequest{Versions: []client.DescribedVersion{{EntityID: id, Version: version, Details: details}}})
	}
	if err != nil {
		h.t.Fatal(err)
	}
}

// startWithRepositories starts a server with three registries. The one named hidden sorts between the others.
func startWithRepositories(t *testing.T) *harness {
	h := startEmpty(t, newFakeNode(keepAll))
	h.publishOnDay("apps", 1, "npm", "shop@1.0.0", "ui@^1.0.0", "gone@1")
	h.publishOnDay("hidden", 2, "npm", "vault@7.0.0", "ui@^2.0.0")
	h.publishOnDay("libs", 3, "npm", "ui@1.0.0")
	h.publishOnDay("apps", 4, "npm", "shop@1.1.0", "ui@^1.0.0", "vault@^6.0.0", "react@^19")
	h.publishOnDay("libs", 4, "npm", "ui@2.0.0")
	h.publishOnDay("libs", 4, "npm", "charts@1.0.0", "ui@^2.0.0", "ui@github:acme/ui")
	h.publishOnDay("hidden", 5, "npm", "vault@7.1.0", "ui@^2.0.0")
	for _, name := range []string{"apps/shop", "hidden/vault", "libs/ui", "libs/ui"} {
		registry, id, _ := strings.Cut(name, "/")
		h.post("/registries/"+registry+"/version/reservations", `{"scope":"patch","entityId":"`+id+`"}`)
	}
	return h
}

// readPages follows the cursors of a route with pages of one item, and returns a line for each item and all that was sent.
func readPages(h *harness, path string, headers ...string) (lines []string, bodies string) {
	h.t.Helper()
	type page struct {
		Entities     []client.EntityMatch `json:"entities"`
		Releases     []client.ReleaseInfo `json:"releases"`
		Reservations []client.Reservation `json:"reservations"`
		Dependents   []client.Dependent   `json:"dependents"`
		Next         string               `json:"next"`
	}
	for after := ""; ; {
		r := h.get(path+"&limit=1"+after, headers...)
		if r.status != 200 {
			h.t.Fatalf("%s: status %d: %s", path, r.status, r.body)
		}
		p := decodeAs[page](r)
		for _, e := range p.Entities {
			lines = append(lines, e.RegistryID+" "+e.ID+"@"+e.CurrentVersion)
		}
		for _, v := range p.Releases {
			lines = append(lines, v.RegistryID+" "+v.EntityID+"@"+v.Version)
		}
		for _, v := range p.Reservations {
			lines = append(lines, v.RegistryID+" "+*v.Reserved[0].NewVersion)
		}
		for _, d := range p.Dependents {
			verdict := "unknown"
			if d.Accepts != nil {
				verdict = fmt.Sprint(*d.Accepts)
			}
			lines = append(lines, fmt.Sprint(d.RegistryID, " ", d.EntityID, "@", d.Version, " ", d.Range, " ", verdict))
		}
		if bodies += fmt.Sprint(r.header, r.body); p.Next == "" {
			return lines, bodies
		}
		after = "&after=" + url.QueryEscape(p.Next)
	}
}

func wantPages(h *harness, want map[string]string, headers ...string) (bodies string) {
	h.t.Helper()
	for path, text := range want {
		lines, sent := readPages(h, path, headers...)
		if diff := cmp.Diff(text, strings.Join(lines, ", ")); diff != "" {
			h.t.Errorf("%s (-want +got):\n%s", path, diff)
		}
		bodies += sent
	}
	return bodies
}

// TestQueriesAcrossRegistries checks the lists of releases, reservations and dependents of the three registries that
// startWithRepositories fills. A dependent is written as "REGISTRY ENTITY@VERSION RANGE ACCEPTS", where ACCEPTS says
// whether the range includes the provider's current version.
func TestQueriesAcrossRegistries(t *testing.T) {
	// These versions were released in December 2020, each with the commit c0ffeeDD, where DD is its day:
	//
	//	day  registry  release       requires
	//	01   apps      shop@1.0.0    ui ^1.0.0, gone 1
	//	02   hidden    vault@7.0.0   ui ^2.0.0
	//	03   libs      ui@1.0.0
	//	04   apps      shop@1.1.0    ui ^1.0.0, vault ^6.0.0, react ^19
	//	04   libs      ui@2.0.0
	//	04   libs      charts@1.0.0  ui ^2.0.0, ui github:acme/ui
	//	05   hidden    vault@7.1.0   ui ^2.0.0
	//
	// One patch each is reserved for shop and vault, and two for ui.
	h := startWithRepositories(t)
	wantPages(h, map[string]string{
		"/releases?since=2020-12-04":               "hidden vault@7.1.0, apps shop@1.1.0, libs charts@1.0.0, libs ui@2.0.0",
		"/releases?entityId=ui":                    "libs ui@2.0.0, libs ui@1.0.0",
		"/releases?registry=libs":                  "libs charts@1.0.0, libs ui@2.0.0, libs ui@1.0.0",
		"/releases?ref=c0ffee02":                   "hidden vault@7.0.0",
		"/releases?ref=shop@1.0.0":                 "apps shop@1.0.0",
		"/releases?state=reserved&entityId=shop":   "apps shop@1.1.1",
		"/reservations?":                           "apps 1.1.1, hidden 7.1.1, libs 2.0.1, libs 2.0.2",
		"/reservations?entityId=shop&state=all":    "apps 1.1.1",
		"/dependents?name=ui":                      "apps shop@1.1.0 ^1.0.0 false, hidden vault@7.1.0 ^2.0.0 true, libs charts@1.0.0 ^2.0.0 true, libs charts@1.0.0 github:acme/ui unknown",
		"/dependents?name=vault,react,gone":        "apps shop@1.1.0 ^19 unknown, apps shop@1.1.0 ^6.0.0 false",
		"/dependents?name=ui,vault&entityId=shop":  "apps shop@1.1.0 ^1.0.0 false, apps shop@1.1.0 ^6.0.0 false",
		"/dependents?name=ui&registryId=hidden":    "hidden vault@7.1.0 ^2.0.0 true",
		"/dependents?name=UI":                      "",
		"/dependents?provider=hidden/vault":        "apps shop@1.1.0 ^6.0.0 false",
		"/dependents?provider=apps/ui,libs/charts": "",
		"/dependents?provider=*&entityId=shop":     "apps shop@1.1.0 ^1.0.0 false, apps shop@1.1.0 ^6.0.0 false", // no entity provides react
	})

	// A later bump is listed, and a revert makes the requirements of the earlier version current again.
	h.post("/registries/hidden/version/bump", `{"scope":"major","entityId":"vault"}`)
	h.post("/registries/apps/version/revert", `{"revision":4}`) // the release of shop@1.1.0
	h.publishOnDay("libs", 6, "python", "fps-kernels@2.0.0")
	h.publishOnDay("apps", 6, "python", "notebook@1.0.0", "fps-kernels@>=1.4,<3")
	wantPages(h, map[string]string{
		"/releases?since=2020-12-06T12:00:01Z": "hidden vault@8.0.0",
		"/dependents?name=gone,vault":          "apps shop@1.0.0 1 unknown",
		"/dependents?name=FPS_Kernels":         "apps notebook@1.0.0 >=1.4,<3 true",
	})

	// Malformed parameters get a 400.
	for _, path := range []string{
		"/releases?since=yesterday", "/releases?after=x", "/releases?after=0,a,b,c", "/releases?after=1,a,,*x*b*c", "/releases?after=1,a,,*1",
		"/releases?version=1.0.0",
		"/releases?registry=", "/releases?scheme=", "/releases?scheme=semver,builds", "/entities?after=x", "/entities?limit=0",
		"/reservations?after=apps", "/dependents", "/dependents?name=", "/dependents?name=a%20b", "/dependents?name=a" + strings.Repeat(",a", 100),
		"/dependents?provider=", "/dependents?provider=ui", "/dependents?provider=*&name=ui", "/dependents?provider=a/a" + strings.Repeat(",a/a", 100),
	} {
		h.get(path).wantFailure(400, client.CodeInvalidRequest)
	}
}

// TestDependentsOfRenamedPackage checks that a dependent of core falls behind once the package is published as kit,
// although its range includes the new version. The last word of a result says whether the dependent accepts the current
// version.
func TestDependentsOfRenamedPackage(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	h.publishOnDay("libs", 1, "npm", "core@1.0.0")
	h.publishOnDay("apps", 2, "npm", "shop@1.0.0", "core@^1.0.0")
	h.do("PUT", "/registries/libs/version/registry", `{"entities":[{"id":"kit","formerly":"core"}],"delete":["core"]}`)
	wantPages(h, map[string]string{"/dependents?name=core": "apps shop@1.0.0 ^1.0.0 true"})

	h.post("/registries/libs/version/bump", `{"entityId":"kit","scope":"minor"}`)
	h.publishOnDay("libs", 3, "npm", "kit@1.1.0")
	h.publishOnDay("apps", 4, "npm", "kiosk@1.0.0", "kit@^1.0.0")
	wantPages(h, map[string]string{"/dependents?name=core,kit": "apps shop@1.0.0 ^1.0.0 false, apps kiosk@1.0.0 ^1.0.0 true"})
}

// TestEntitySearch checks that a search finds entities in all registries, ignores case, and lists the best matches first.
func TestEntitySearch(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	for _, e := range []struct{ registry, id, name, description string }{
		{"a", "guide", "Manual", ""}, {"a", "shop", "Shop", "Uses the UI kit with theme=dark"}, {"b", "@acme/ui", "Kit", ""}, {"b", "other", "Other", ""},
		{"c", "build", "Build", ""}, {"c", "front", "UI", ""}, {"c", "guild/ui/charts", "Charts", ""},
	} {
		entity := client.Entity{ID: e.id, DisplayName: e.name, Description: e.description, CurrentVersion: "1.0.0", Type: "component", UpdateStrategy: "independent"}
		if _, err := h.clientOf(e.registry).Put(t.Context(), entity); err != nil {
			t.Fatal(err)
		}
	}

	// First come whole names (@acme/ui and UI), then the start of a word (guild/ui/charts), then parts of a name (guide
	// and build), and last the description.
	wantPages(h, map[string]string{
		"/entities?q=Ui":      "b @acme/ui@1.0.0, c front@1.0.0, c guild/ui/charts@1.0.0, a guide@1.0.0, c build@1.0.0, a shop@1.0.0",
		"/entities?q=nothing": "",
	})
	// Separate words can have any order, and can name the registry.
	wantPages(h, map[string]string{
		"/entities?q=charts+guild": "c guild/ui/charts@1.0.0",
		"/entities?q=ui+c":         "b @acme/ui@1.0.0, c front@1.0.0, c guild/ui/charts@1.0.0, c build@1.0.0",
		"/entities?q=ui+nothing":   "",
	})
	// A version must be whole, and can follow any word.
	wantPages(h, map[string]string{
		"/entities?q=@acme/ui@1.0.0": "b @acme/ui@1.0.0",
		"/entities?q=Manual@v1.0.0":  "a guide@1.0.0",
		"/entities?q=guide@1.0":      "",
		"/entities?q=guide@2.0.0":    "",
		"/entities?q=guide@junk":     "",
	})
	// A term that looks like a label can also occur in a text.
	wantPages(h, map[string]string{"/entities?q=Theme%3Dda": "a shop@1.0.0"})
	// A cursor has a rank, which must mean the same on the nodes of every release.
	for text, want := range map[string]string{"ui": "1,b,@acme/ui", "ui+c": "5,b,@acme/ui"} {
		body := h.do("GET", "/entities?limit=1&q="+text, "").body
		if !strings.Contains(string(body), `"next":"`+want+`"`) {
			t.Errorf("the first page for %q is %s, want the cursor %s", text, body, want)
		}
	}
	var found []string
	for e, err := range h.clientOf("").AllEntities(t.Context(), client.AllEntitiesOptions{Query: "kit", Limit: 5}) {
		found = append(found, fmt.Sprint(e.RegistryID, " ", e.DisplayName, " ", err))
	}
	if got, want := strings.Join(found, ", "), "b Kit <nil>, a Shop <nil>"; got != want {
		t.Errorf("the client found %q, want %q", got, want)
	}
}

// TestReleasesByScheme checks the filter scheme, also after a change of scheme, and the step that led to each version.
// A release is written as "SCHEME PREVIOUS>VERSION STEP IS_PRERELEASE".
func TestReleasesByScheme(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	for day, version := range []string{"1.4.0", "2.0.0-rc.0", "2.0.0", "1.4.1", "2.1.0"} {
		h.publishOnDay("libs", day+1, "npm", "ui@"+version)
	}
	h.publishOnDay("apps", 6, "npm", "build@1.0.41")
	h.publishOnDay("apps", 7, "npm", "build@1.0.42")
	want := func(o client.AllReleasesOptions, want ...string) {
		t.Helper()
		var got []string
		for v, err := range h.clientOf("").AllReleases(t.Context(), o) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, fmt.Sprint(v.Scheme, " ", v.PreviousVersion, ">", v.Version, " ", v.Step, " ", v.Prerelease))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", o, diff)
		}
	}
	want(client.AllReleasesOptions{Scheme: "numeric"})
	numeric := client.Entity{ID: "build", DisplayName: "build", Scheme: "numeric", Type: "component", UpdateStrategy: "independent"}
	if _, err := h.clientOf("apps").Put(t.Context(), numeric); err != nil {
		t.Fatal(err)
	}
	want(client.AllReleasesOptions{Scheme: "numeric,calver"}, "numeric 1.0.41>1.0.42 patch false", "numeric >1.0.41  false")
	want(client.AllReleasesOptions{Scheme: "numeric", Registry: "libs"})
	want(client.AllReleasesOptions{Scheme: "semver"}, "semver 2.0.0>2.1.0 minor false", "semver 1.4.0>1.4.1 patch false",
		"semver 2.0.0-rc.0>2.0.0 major false", "semver 1.4.0>2.0.0-rc.0 major true", "semver >1.4.0  false")
}

// TestOvertakenReaderOfReleases checks that the list of all releases does not go back in time. The test gives a request
// a view that is older than the one of the previous request. This happens when a reader is overtaken between its read
// and its turn at the timelines.
func TestOvertakenReaderOfReleases(t *testing.T) {
	node := newFakeNode(keepAll)
	h := startEmpty(t, node)
	h.publishOnDay("libs", 1, "npm", "ui@1.0.0")
	h.get("/releases")
	c := h.clientOf("libs")
	reserved, err := c.Reserve(t.Context(), client.BumpRequest{EntityID: "ui", Scope: client.Patch})
	if err != nil {
		t.Fatal(err)
	}
	earlier := node.View()
	if _, err := c.Commit(t.Context(), reserved.Reservation, client.CommitRequest{}); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"/releases?state=all": "libs ui@1.0.1, libs ui@1.0.0"}
	wantPages(h, want)
	node.set(func() { node.readView = &earlier })
	wantPages(h, want)
}

// TestQueriesHideOtherRegistries checks that nothing of an unreadable registry is sent, not even in a cursor or a verdict.
// The data and the notation are those of TestQueriesAcrossRegistries. The registry hidden has vault 7.0.0, with the commit
// c0ffee02, and vault 7.1.0, which depends on ui.
func TestQueriesHideOtherRegistries(t *testing.T) {
	h := startWithRepositories(t)
	h.get("/releases")                          // an administrator has made the node order all registries
	h.grantInRegistries("team", "???s", "read") // matches apps and libs
	sent := wantPages(h, map[string]string{
		"/releases?details=true":                "apps shop@1.1.0, libs charts@1.0.0, libs ui@2.0.0, libs ui@1.0.0, apps shop@1.0.0",
		"/releases?entityId=vault":              "",
		"/releases?registry=hidden":             "",
		"/entities?q=":                          "apps shop@1.1.0, libs charts@1.0.0, libs ui@2.0.0",
		"/entities?q=vault":                     "",
		"/releases?ref=c0ffee02":                "",
		"/reservations?":                        "apps 1.1.1, libs 2.0.1, libs 2.0.2",
		"/dependents?name=ui":                   "apps shop@1.1.0 ^1.0.0 false, libs charts@1.0.0 ^2.0.0 true, libs charts@1.0.0 github:acme/ui unknown",
		"/dependents?name=vault":                "apps shop@1.1.0 ^6.0.0 unknown",
		"/dependents?name=ui&registryId=hidden": "",
		"/dependents?provider=hidden/vault":     "",
		"/dependents?provider=*&entityId=shop":  "apps shop@1.1.0 ^1.0.0 false",
	}, bearer("team"))
	for _, secret := range []string{"hidden", `"7.`} {
		if strings.Contains(sent, secret) {
			t.Errorf("the responses contain %q:\n%s", secret, sent)
		}
	}
	// A made-up cursor does not tell whether its registry exists.
	for _, path := range []string{
		"/releases?after=1607083200000,%s,a,1", "/releases?registry=%s", "/entities?after=2,%s,a", "/reservations?after=%s,1",
		"/dependents?name=ui&after=ui,%s,a",
	} {
		if a, b := h.get(fmt.Sprintf(path, "hidden"), bearer("team")), h.get(fmt.Sprintf(path, "hollow"), bearer("team")); a.status != 200 || a.body != b.body {
			t.Errorf("%s: status %d, and the responses are\n%s\n%s", path, a.status, a.body, b.body)
		}
	}
}

// TestDescribe checks that the details of a version are stored once, without credentials, and with the notes cut to 16
// KiB.
func TestDescribe(t *testing.T) {
	h := start(t) // at revision 1, with component:shop 1.2.3
	c := h.clientOf("")
	read := func(all bool) client.Details {
		t.Helper()
		for v, err := range c.Releases(t.Context(), client.ReleasesOptions{EntityID: "component:shop", Details: all}) {
			if err != nil {
				t.Fatal(err)
			}
			return v.Details
		}
		panic("the entity has no version")
	}
	const line = "- a note of forty bytes, with this: é.\n"
	describe := func(version, commit string) *reply {
		return h.post("/version/describe", fmt.Sprintf(`{"versions":[{"entityId":"component:shop","version":%q,"commit":%q,"tag":"v1",
			"repository":"https://ci:s3cret@git.example/shop","url":"https://s3cret@ci.example/1?by=a@b&job_token=s3cret","notes":%q,
			"requires":[{"ecosystem":"npm","name":"ui","range":"git+https://x:s3@cret@git.example/ui"},{"ecosystem":"npm","name":"any","range":""}]}]}`,
			version, commit, "See https://me:s3cret@docs.example.\n"+strings.Repeat(line, 500)))
	}

	// The version must exist, and the commit is required. Only the first description counts.
	describe("1.2.4", "abc").wantFailure(400, client.CodeInvalidRequest)
	describe("1.2.3", "").wantFailure(400, client.CodeInvalidRequest)
	if r := decodeAs[client.BumpResponse](describe("1.2.3", "abc")); r.Revision != 2 || r.Signature == "" {
		t.Errorf("the response is %+v", r)
	}
	if r := decodeAs[client.BumpResponse](describe("1.2.3", "other")); r.Revision != 2 || r.TransactionID != "" {
		t.Errorf("a second describe made a transaction: %+v", r)
	}

	// A list has only the commit and the tag, unless it asks for details.
	want := client.Details{Commit: "abc", Tag: "v1"}
	if diff := cmp.Diff(want, read(false)); diff != "" {
		t.Errorf("without details=true (-want +got):\n%s", diff)
	}
	want.Repository, want.URL = "https://git.example/shop", "https://ci.example/1?by=a@b&job_token="
	// Of the 500 lines, 408 fit.
	want.Notes = "See https://docs.example.\n" + strings.Repeat(line, 408) + "\n… (cut at 16 KiB)\n"
	want.Requires = &[]client.Requirement{
		{Ecosystem: "npm", Name: "ui", Range: "git+https://git.example/ui"}, {Ecosystem: "npm", Name: "any"},
	}
	if diff := cmp.Diff(want, read(true)); diff != "" {
		t.Errorf("details (-want +got):\n%s", diff)
	}
	if receipt := h.get("/version/receipts/2").body; !strings.Contains(receipt, "forty bytes") || strings.Contains(receipt, "cret") {
		t.Errorf("the receipt is %.500s", receipt)
	}
	if client.MaxNotes != fsm.MaxNotes {
		t.Error("the client and the state machine have different limits for notes")
	}

	// Seventeen versions with full notes are too much for one request.
	tooLarge := client.DescribeRequest{}
	for range 17 {
		tooLarge.Versions = append(tooLarge.Versions, client.DescribedVersion{EntityID: "component:shop", Version: "1.2.3", Details: want})
	}
	if _, err := c.Describe(t.Context(), tooLarge); err == nil || !strings.Contains(err.Error(), "send them in several requests") {
		t.Errorf("a describe above the size limit: %v", err)
	}
}
