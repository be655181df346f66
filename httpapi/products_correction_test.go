package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
)

// productHistory is a registry with the components a, b and c, and the products of one test.
type productHistory struct{ *harness }

// startProducts creates the components and the product old, all at 1.0.0.
func startProducts(t *testing.T) productHistory {
	h := productHistory{startEmpty(t, newFakeNode(keepAll))}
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

// TestCorrectionAfterMerge checks that a correction is refused exactly if it may overwrite another
// build, and that only the other corrections are advised. Dry runs agree.
func TestCorrectionAfterMerge(t *testing.T) {
	type attempt struct{ release, ref, refusal string }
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
				{release: "old@1.0.0", ref: "aaa", refusal: "overwriting those of new@1.0.0"},
				{release: "old@1.0.0", ref: "bbb", refusal: `correct new@1.0.0 with the ref "bbb"`},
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
				{release: "new@1.0.0", ref: "bbb", refusal: "overwriting those of old@1.0.0"},
				{release: "old@1.0.0", ref: "aaa", refusal: `correct old@1.0.0 with the ref "bbb"`},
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
		"one has got its commit from the other": {
			history: func(h productHistory) {
				h.create("new", "1.1.0")
				h.record("old", "aaa")
				h.link("old", "new")
				h.store("old@1.1.0", "aaa", "a")
			},
			attempts: []attempt{
				{release: "new@1.1.0", ref: "bbb", refusal: "overwriting those of old@1.1.0"},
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
				{release: "new@1.1.0", ref: "bbb", refusal: `correct old@1.1.0 with the ref "aaa"`},
				{release: "old@1.1.0", ref: "aaa"},
			},
		},
	} {
		for _, a := range test.attempts {
			t.Run(name+"/"+a.release+" with "+a.ref, func(t *testing.T) {
				h := startProducts(t)
				test.history(h)

				for _, mode := range []string{asDryRun, "", replacing + asDryRun, replacing} {
					r := h.post("/version/contents", contentsBody(a.release, a.ref, "c", mode), "Idempotency-Key: "+fmt.Sprint(len(mode)))

					body := strings.ReplaceAll(string(r.body), `\"`, `"`)
					status, want := http.StatusConflict, "--replace"
					if a.refusal != "" {
						want = a.refusal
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
	h := startProducts(t)
	request := contentsBody("old@1.0.0", "aaa", "c", replacing)
	first := h.post("/version/contents", request, "Idempotency-Key: first")
	h.write("POST", "contents", "%s", contentsBody("old@1.0.0", "aaa", "a", replacing))
	onlyNewHasContents(h)

	retry := h.post("/version/contents", request, "Idempotency-Key: first")
	another := h.post("/version/contents", request, "Idempotency-Key: another")

	if retry.status != http.StatusOK || string(retry.body) != string(first.body) {
		t.Errorf("the retry got %s, want %s", retry.body, first.body)
	}
	if another.status != http.StatusConflict {
		t.Errorf("another key got %s, want a refusal", another.body)
	}
}

// TestCorrectionAtALaggingNode checks that a node proposes no ambiguous correction, even if it has
// not applied the merge yet.
func TestCorrectionAtALaggingNode(t *testing.T) {
	leader, lagging := startProducts(t), startProducts(t)
	onlyNewHasContents(leader)
	lagging.node.set(func() { lagging.node.readView = new(leader.node.View()) })
	before := lagging.node.View().Index()

	r := lagging.post("/version/contents", contentsBody("old@1.0.0", "aaa", "c", replacing))

	if r.status != http.StatusConflict || lagging.node.View().Index() != before {
		t.Errorf("got %d %s, want a refusal without a log entry", r.status, r.body)
	}
}

// TestAmbiguousCorrectionAndPermissions checks that a missing permission is reported first, and that
// only a reader learns the commit of the other build.
func TestAmbiguousCorrectionAndPermissions(t *testing.T) {
	h := startProducts(t)
	onlyNewHasContents(h)
	h.grant("pipeline", "bump")
	h.grant("writer", "bump", "write")
	h.grant("reader", "read")
	for _, test := range []struct {
		token, mode string
		code        client.Code
		showsCommit bool
	}{
		{token: "pipeline", mode: replacing, code: client.CodeForbidden},
		{token: "pipeline", code: client.CodeVersionTaken},
		{token: "writer", mode: replacing, code: client.CodeVersionTaken},
		{token: "reader", mode: replacing + asDryRun, code: client.CodeVersionTaken, showsCommit: true},
	} {
		body := string(h.post("/version/contents", contentsBody("old@1.0.0", "aaa", "c", test.mode), bearer(test.token)).body)

		if !strings.Contains(body, string(test.code)) || strings.Contains(body, `\"bbb\"`) != test.showsCommit {
			t.Errorf("got %s, want %+v", body, test)
		}
	}
}
