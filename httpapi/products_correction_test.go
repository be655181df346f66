package httpapi_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// The merges in this file are of entities that have the same version. Only GuardLevel and earlier
// allow them, but they stay in the state.

// productHistory is a registry with the components a, b and c, and the products of one test.
type productHistory struct{ *harness }

// startProducts creates the components and the product old, all at 1.0.0.
func startProducts(t *testing.T, level uint64) productHistory {
	h := productHistory{startEmpty(t, newNodeAtLevel(level))}
	for _, id := range []string{"a", "b", "c", "old"} {
		h.create(id, "1.0.0")
	}
	return h
}

func (h productHistory) write(method, route, format string, args ...any) {
	h.t.Helper()
	if r := h.do(method, "/version/"+route, fmt.Sprintf(format, args...)); r.status >= 300 {
		h.t.Fatalf("%s %s: %s", method, route, r.body)
	}
}

func (h productHistory) create(id, version string) {
	h.write("PUT", "registry", `{"entities": [{"id": %q, "currentVersion": %q}]}`, id, version)
}

func (h productHistory) record(id, ref string) {
	h.write("POST", "record", `{"versions": [{"entityId": %q, "version": "1.1.0", "ref": %q}]}`, id, ref)
}

func (h productHistory) store(release, ref, component string) {
	h.write("POST", "contents", "%s", contentsBody(release, ref, component, ""))
}

// link is a merge if the id exists, and otherwise a rename.
func (h productHistory) link(formerID, id string) {
	h.write("PUT", "registry", `{"entities": [{"id": %q, "formerly": %q}], "delete": [%[2]q]}`, id, formerID)
}

const (
	replacing = `, "replace": true, "reason": "fix"`
	asDryRun  = `, "dryRun": true`
)

func contentsBody(release, ref, component, more string) string {
	id, version, _ := strings.Cut(release, "@")
	return fmt.Sprintf(`{"entityId": %q, "version": %q, "ref": %q, "contents": [{"entityId": %q, "version": "1.0.0"}]%s}`,
		id, version, ref, component, more)
}

// onlyNewHasContents merges two products that were both created at 1.0.0.
func onlyNewHasContents(h productHistory) {
	h.create("new", "1.0.0")
	h.store("new@1.0.0", "bbb", "a")
	h.link("old", "new")
}

// TestCorrectionAfterMerge checks that a correction is refused exactly if it may go to another
// build, and that only the other corrections are advised. Dry runs agree.
func TestCorrectionAfterMerge(t *testing.T) {
	type attempt struct {
		release, ref string
		refusal      string
		isFirst      bool // the release has no contents of its own, so only a correction is tried
	}
	for name, test := range map[string]struct {
		history  func(productHistory)
		attempts []attempt // each on a registry of its own
	}{
		"a plain rename": {
			history: func(h productHistory) {
				h.store("old@1.0.0", "aaa", "a")
				h.link("old", "new")
			},
			attempts: []attempt{{release: "new@1.0.0", ref: "zzz"}, {release: "old@1.0.0", ref: "zzz"}},
		},
		"the new id begins where the old one ended": {
			history: func(h productHistory) {
				h.write("POST", "bump", `{"entityId": "old", "scope": "minor"}`)
				h.create("new", "1.1.0")
				h.store("new@1.1.0", "aaa", "a")
				h.link("old", "new")
			},
			attempts: []attempt{{release: "new@1.1.0", ref: "zzz"}, {release: "old@1.1.0", ref: "zzz"}},
		},
		"both have one ref": {
			history: func(h productHistory) {
				h.create("new", "1.0.0")
				h.record("old", "aaa")
				h.record("new", "aaa")
				h.store("old@1.1.0", "aaa", "a")
				h.link("old", "new")
			},
			attempts: []attempt{{release: "new@1.1.0", ref: "zzz"}, {release: "old@1.1.0", ref: "zzz"}},
		},
		"only one has contents": {
			history: onlyNewHasContents,
			attempts: []attempt{
				{release: "old@1.0.0", ref: "aaa", isFirst: true},
				{release: "old@1.0.0", ref: "bbb", isFirst: true},
				{release: "new@1.0.0", ref: "bbb"},
			},
		},
		"equal contents from different commits, and a later rename": {
			history: func(h productHistory) {
				h.store("old@1.0.0", "aaa", "a")
				onlyNewHasContents(h)
				h.link("new", "newest")
			},
			attempts: []attempt{
				{release: "newest@1.0.0", ref: "bbb", refusal: "can mean old@1.0.0 or new@1.0.0"},
				{release: "new@1.0.0", ref: "bbb"},
				{release: "old@1.0.0", ref: "aaa"},
				{release: "old@1.0.0", ref: "bbb"},
			},
		},
		"different contents, and a later rename": {
			history: func(h productHistory) {
				h.store("old@1.0.0", "aaa", "b")
				onlyNewHasContents(h)
				h.link("new", "newest")
			},
			attempts: []attempt{
				{release: "newest@1.0.0", ref: "bbb", refusal: "can mean old@1.0.0 or new@1.0.0"},
				{release: "newest@1.0.0", ref: "aaa"},
				{release: "new@1.0.0", ref: "bbb"},
				{release: "old@1.0.0", ref: "aaa"},
			},
		},
		"one has only the commit that is the ref of the other": {
			history: func(h productHistory) {
				h.create("new", "1.1.0")
				h.record("old", "aaa")
				h.store("old@1.1.0", "aaa", "a")
				h.store("new@1.1.0", "aaa", "a")
				h.link("old", "new")
			},
			attempts: []attempt{
				{release: "new@1.1.0", ref: "bbb"},
				{release: "new@1.1.0", ref: "aaa"},
			},
		},
		"one has only reserved the version": {
			history: func(h productHistory) {
				h.create("new", "1.0.0")
				h.write("POST", "reservations", `{"targets": [{"entityId": "new", "scope": "minor"}], "ref": "bbb",
					"contents": [{"entityId": "b", "version": "1.0.0"}]}`)
				h.record("old", "aaa")
				h.store("old@1.1.0", "aaa", "a")
				h.link("old", "new")
			},
			attempts: []attempt{
				{release: "new@1.1.0", ref: "bbb", refusal: "has been released only as old@1.1.0"},
				{release: "old@1.1.0", ref: "aaa"},
			},
		},
	} {
		for _, a := range test.attempts {
			t.Run(name+"/"+a.release+" with "+a.ref, func(t *testing.T) {
				h := startProducts(t, fsm.GuardLevel)
				test.history(h)
				refusal := a.refusal

				modes := []string{asDryRun, "", replacing + asDryRun, replacing}
				if a.isFirst && refusal == "" {
					modes = modes[2:]
				}
				for _, mode := range modes {
					r := h.post("/version/contents", contentsBody(a.release, a.ref, "c", mode), "Idempotency-Key: "+fmt.Sprint(len(mode)))

					body := strings.ReplaceAll(string(r.body), `\"`, `"`)
					status, want := http.StatusConflict, "to correct that, record them with --replace"
					if refusal != "" {
						want = refusal
					} else if strings.HasPrefix(mode, replacing) {
						status, want = http.StatusOK, `"allocated"`
					}
					if r.status != status || !strings.Contains(body, want) {
						t.Errorf("with %q: got %d %s, want %d with %s", mode, r.status, body, status, want)
					}
				}
			})
		}
	}
}

// TestCorrectionIsRetriedAfterMerge checks that the key of an applied correction keeps its result,
// although the same request would be refused by now.
func TestCorrectionIsRetriedAfterMerge(t *testing.T) {
	h := startProducts(t, fsm.GuardLevel)
	h.create("new", "1.0.0")
	h.link("old", "renamed")
	request := contentsBody("renamed@1.0.0", "aaa", "c", replacing)
	first := h.post("/version/contents", request, "Idempotency-Key: first")
	h.write("POST", "contents", "%s", contentsBody("old@1.0.0", "aaa", "a", replacing))
	h.link("renamed", "new")
	h.link("new", "renamed")

	retry := h.post("/version/contents", request, "Idempotency-Key: first")
	another := h.post("/version/contents", request, "Idempotency-Key: another")

	if retry.status != http.StatusOK || string(retry.body) != string(first.body) {
		t.Errorf("the retry got %s, want %s", retry.body, first.body)
	}
	if another.status != http.StatusConflict {
		t.Errorf("another key got %s, want a refusal", another.body)
	}
}

// TestAmbiguousCorrectionAndPermissions checks that a missing permission is reported first, and that
// a dry run needs only the permission to read.
func TestAmbiguousCorrectionAndPermissions(t *testing.T) {
	t.Run("tokens", func(t *testing.T) {
		h := startProducts(t, fsm.GuardLevel)
		onlyNewHasContents(h)
		h.link("new", "newest")
		h.grant("pipeline", "bump")
		h.grant("writer", "bump", "write")
		h.grant("reader", "read")
		for _, test := range []struct {
			token, mode string
			code        client.Code
		}{
			{token: "pipeline", mode: replacing, code: client.CodeForbidden},
			{token: "pipeline", code: client.CodeVersionTaken},
			{token: "writer", mode: replacing, code: client.CodeVersionTaken},
			{token: "reader", mode: replacing + asDryRun, code: client.CodeVersionTaken},
		} {
			r := h.post("/version/contents", contentsBody("newest@1.0.0", "aaa", "c", test.mode), bearer(test.token))

			if !strings.Contains(r.body, string(test.code)) {
				t.Errorf("got %s, want %+v", r.body, test)
			}
		}
	})
}

// search returns the releases that contain a component at 1.0.0, and those that may.
func (h productHistory) search(component string) string {
	found := decodeAs[client.ContainingResponse](h.get("/version/containing?component=" + component + "@1.0.0"))
	var all []string
	for _, hit := range slices.Concat(found.Releases, found.Unknown) {
		all = append(all, strings.TrimSpace(hit.EntityID+"@"+hit.Version+" "+string(hit.Doubt)))
	}
	return strings.Join(all, ", ")
}

// describePins returns the request that gives pins to some versions, each written as RELEASE=PIN.
func describePins(pairs ...string) string {
	var versions []string
	for _, pair := range pairs {
		f := strings.FieldsFunc(pair, func(r rune) bool { return r == '@' || r == '=' })
		versions = append(versions, fmt.Sprintf(`{"entityId": %q, "version": %q, "commit": "ccc",
			"requires": [{"ecosystem": "tesd", "name": %q, "range": %q}]}`, f[0], f[1], f[2], f[3]))
	}
	return `{"versions": [` + strings.Join(versions, ", ") + `]}`
}

// TestContentsStayWithTheirRelease checks that after a merge, contents reach the release of another
// id only if that is a proven copy.
func TestContentsStayWithTheirRelease(t *testing.T) {
	for _, test := range []struct {
		name  string
		after func(productHistory) // old and new are both at 1.0.0, and have been merged
		wantA string               // the result of a search for a
	}{
		{
			name:  "the other release stays unknown",
			after: func(h productHistory) { h.store("new@1.0.0", "bbb", "a") },
			wantA: "new@1.0.0, old@1.0.0 no-contents",
		},
		{
			name:  "a describe names its release too",
			after: func(h productHistory) { h.write("POST", "describe", "%s", describePins("new@1.0.0=a@1.0.0")) },
			wantA: "new@1.0.0, old@1.0.0 no-contents",
		},
		{
			name: "the other release can get contents of its own",
			after: func(h productHistory) {
				h.store("new@1.0.0", "bbb", "b")
				h.store("old@1.0.0", "aaa", "a")
			},
			wantA: "old@1.0.0",
		},
		{
			name: "a correction leaves equal contents of another build alone",
			after: func(h productHistory) {
				h.store("new@1.0.0", "bbb", "a")
				h.store("old@1.0.0", "aaa", "a")
				h.write("POST", "contents", "%s", contentsBody("old@1.0.0", "aaa", "b", replacing))
			},
			wantA: "new@1.0.0",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := startProducts(t, fsm.GuardLevel)
			h.create("new", "1.0.0")
			h.link("old", "new")

			test.after(h)

			if got := h.search("a"); got != test.wantA {
				t.Errorf("a is in %q, want %q", got, test.wantA)
			}
		})
	}
}

// TestProvenCopiesShareContents checks that a correction changes both copies of a build.
func TestProvenCopiesShareContents(t *testing.T) {
	h := startProducts(t, fsm.GuardLevel)
	h.create("new", "1.0.0")
	h.record("old", "aaa")
	h.record("new", "aaa")
	h.store("old@1.1.0", "aaa", "a")
	h.link("old", "new")

	h.write("POST", "contents", "%s", contentsBody("new@1.1.0", "aaa", "b", replacing))

	if got := h.search("a"); strings.Contains(got, "1.1.0") {
		t.Errorf("after the correction, a is still in %q", got)
	}
}

// TestFirstContentsMustNameTheirRelease checks that contents are refused if their id can mean two
// builds, even if neither has any to lose.
func TestFirstContentsMustNameTheirRelease(t *testing.T) {
	h := startProducts(t, fsm.GuardLevel)
	h.create("new", "1.0.0")
	h.link("old", "new")
	h.link("new", "newest")

	r := h.post("/version/contents", contentsBody("newest@1.0.0", "bbb", "a", ""))

	if r.status != http.StatusConflict || !strings.Contains(r.body, "can mean old@1.0.0 or new@1.0.0") {
		t.Errorf("got %d %s, want a refusal that names both", r.status, r.body)
	}
}

// TestDescribeMakesNoCircle checks that the pins of a describe, which may name anything, lead to no
// circle either.
func TestDescribeMakesNoCircle(t *testing.T) {
	const bumpB = `{"entityId": "b", "scope": "minor", "ref": "bbb", "contents": [{"entityId": "a", "version": "1.0.0"}]}`
	for _, test := range []struct{ name, before, route, body string }{
		{name: "its own version", route: "describe", body: describePins("a@1.0.0=a@1.0.0")},
		{name: "within one request", route: "describe", body: describePins("a@1.0.0=b@1.0.0", "b@1.0.0=a@v1.0")},
		{name: "with stored pins", before: "a@1.0.0=b@1.0.0", route: "describe", body: describePins("b@1.0.0=a@1.0.0")},
		{name: "a version that was pinned before its bump", before: "a@1.0.0=b@1.1.0", route: "bump", body: bumpB},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := startProducts(t, fsm.MaxLevel)
			if test.before != "" {
				h.write("POST", "describe", "%s", describePins(test.before))
			}

			r := h.post("/version/"+test.route, test.body)

			if r.status != http.StatusBadRequest || !strings.Contains(r.body, "would contain itself") {
				t.Errorf("got %d %s, want a refusal of the circle", r.status, r.body)
			}
		})
	}
}
