package e2e_test

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"

	"github.com/tesd/tesd/client"
)

// followsARerun checks that the history shows a release as one entry, whose kind changes as it fails, is rerun and succeeds. The
// "Apply" below it has created the entities. The release gives cli an owner, so the graph then points to its checkout and offers
// no bump.
func (s site) followsARerun() {
	ctx := s.t.Context()
	source := client.Source{Repository: "https://git.example/cli", Branch: "main", Commit: "abc123"}
	run, err := s.api.StartRun(ctx, client.BumpRequest{EntityID: "cli", Scope: client.Patch}, client.Claim{Source: source, Basis: 1})
	s.must(run, err)
	failure := errors.New("refused")
	if _, err := run.Finish(ctx, client.CommitRequest{}, client.ReleaseOptions{}, failure); !errors.Is(err, failure) {
		s.t.Fatal(err)
	}
	p := s.open("history", nil)
	p.want(".kind", "Failed release", "Apply")
	p.want(".kind.bad", "Failed release")

	failed, err := s.api.Reservation(ctx, run.Reserved.Reservation)
	s.must(failed, err)
	rerun, err := s.api.JoinRun(ctx, failed, client.JoinRequest{})
	s.must(rerun, err)
	p.want(".kind", "Reservation", "Apply")
	s.visit(p, "history?entity=cli")
	p.want(".kind", "Reservation", "Apply")
	s.must(rerun.Finish(ctx, client.CommitRequest{}, client.ReleaseOptions{}, nil))
	p.want(".kind", "Release", "Apply")

	s.visit(p, "graph?entity=cli")
	p.wantPart(".bar", "In its checkout, tesd plan shows")
	p.wantNone(".bar .button")
}

// findsDetailsOnce checks that the history shows the notes of a reverted version although 100 higher ones exist, and that the page
// asks for details again only when some were added.
func (s site) findsDetailsOnce() {
	ctx := s.t.Context()
	describe := func(id, version, notes string) {
		details := client.Details{Commit: "7a9d", Notes: notes}
		s.must(s.api.Describe(ctx, client.DescribeRequest{Versions: []client.DescribedVersion{{EntityID: id, Version: version, Details: details}}}))
	}
	reserved, err := s.api.Reserve(ctx, client.BumpRequest{EntityID: "cli", Scope: client.Major, Ref: "50c0"})
	s.must(reserved, err)
	released, err := s.api.Commit(ctx, reserved.Reservation, client.CommitRequest{})
	s.must(released, err)
	describe("cli", "2.0.0", "- Rename flags")
	s.must(s.api.Revert(ctx, client.RevertRequest{Revision: released.Revision}))
	var later client.BatchRequest
	for range 100 {
		later.Requests = append(later.Requests, client.BumpRequest{EntityID: "cli", Scope: client.Major})
	}
	s.must(s.api.Batch(ctx, later))
	s.must(s.api.Bump(ctx, client.BumpRequest{EntityID: "charts", Scope: client.Patch, Ref: "50c1"}))

	var lookups atomic.Int32
	p := s.open("history", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if path.Base(r.URL.Path) == "releases" && r.URL.Query().Has("details") {
			lookups.Add(1)
		}
		node.ServeHTTP(w, r)
	})
	p.want("#revision-3 .what", "Release reverted 7a9d Command Line 1.0.0 → 2.0.0 breaking Rename flags")

	// The first transaction ends any load that began before the page knew its revision.
	s.tesd("bump", "patch", "cli")
	p.want("#revision-8 .kind", "Bump")
	lookups.Store(0)
	s.tesd("bump", "patch", "cli")
	p.want("#revision-9 .kind", "Bump")
	if n := lookups.Load(); n != 0 {
		s.t.Errorf("the page asked for details %d times, although none were added", n)
	}
	describe("charts", "1.0.1", "- Fix axes")
	p.want("#revision-7 .why", "Fix axes")
}

// flagsAnInvalidSignature checks that a receipt that was altered on its way is not marked as verified.
func (s site) flagsAnInvalidSignature() {
	s.tesd("bump", "patch", "cli", "--reason", "honest")
	p := s.open("history", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if !r.URL.Query().Has("receipts") && !strings.Contains(r.URL.Path, "/receipts/") {
			node.ServeHTTP(w, r)
			return
		}
		r.Header.Del("Accept-Encoding")
		response := httptest.NewRecorder()
		node.ServeHTTP(response, r)
		maps.Copy(w.Header(), response.Header())
		io.WriteString(w, strings.ReplaceAll(response.Body.String(), "honest", "forged"))
	})
	p.want(".proof small", "The signature is invalid", "receipt verified")
	p.click("#revision-2", "revision 2")
	p.want("dl :is(.bad, .verified)", "The signature is invalid")
}

// showsWhatEachEditChanged checks that the history tells added, changed and removed values apart,
// whether an apply has made the edit, or a put after an apply or a rename.
func (s site) showsWhatEachEditChanged() {
	s.apply(client.Entity{ID: "api", Labels: map[string]string{"owner": "core", "tier": "1"}})
	s.apply(client.Entity{ID: "api", Description: "Bookings", Labels: map[string]string{"owner": "web", "tier": "1"}},
		client.Entity{ID: "cli", DisplayName: "Tool", Files: []client.File{{Path: "VERSION", Pattern: "(.+)", Required: true}}})
	s.tesd("rename", "api", "bookings")
	renamed := s.entity("bookings")
	delete(renamed.Labels, "tier")
	s.must(s.api.Put(s.t.Context(), renamed))

	p := s.open("history", nil)
	p.want("#revision-3 .edit", "api · Description: empty → Bookings", "api · Label owner: changed to web", "cli · Name: changed to Tool",
		"cli · File 1, path: VERSION", "cli · File 1, pattern: (.+)") // "and 1 more" follows
	p.want("#revision-5 .edit", "Label tier: removed")
	p.checkOnPhoneAndDesktop()
	s.visit(p, "history?entity=cli")
	p.want(".edit", "Name: changed to Tool", "File 1, path: VERSION", "File 1, pattern: (.+)", "File 1, required: off → on")
	s.visit(p, "transaction?revision=3")
	p.wantPart("dl", "api · Label owner: changed to web")
}

// leadsARecordWithItsChange checks that the row of a long record shows the version that became
// current.
func (s site) leadsARecordWithItsChange() {
	s.tesd("record", "cli", "1.1.0", "1.2.0", "1.3.0", "1.4.0", "2.0.0")
	p := s.open("history", nil)
	p.want("#revision-2 .step", "1.0.0 → 2.0.0", "1.1.0", "1.2.0")
	s.visit(p, "history?entity=cli")
	p.want("#revision-2 .step", "1.0.0 → 2.0.0", "1.1.0", "1.2.0")
}

// explainsAPartialRevert checks that a revert which has skipped an entity does not claim its
// version, that a withdrawn version leads to its revert, and that this leads to its own.
func (s site) explainsAPartialRevert() {
	s.tesd("bump", "minor", "@harbor/ui")                    // revision 2 also moves charts
	s.tesd("bump", "patch", "charts")                        // 3
	s.tesd("revert", "2", "--rest", "--reason", "bad build") // 4 skips charts
	p := s.open("history", nil)
	p.want("#revision-2 :is(.name, .tag)", "partly reverted", "@harbor/ui", "withdrawn", "charts", "not reverted")

	s.visit(p, "transaction?revision=2")
	p.want("td.new small", "withdrawn", "not reverted")
	p.wantPart("tbody tr:last-child th", "it had changed before the revert")
	p.wantPart("dl", "Reverted in revision 4")

	s.visit(p, "entity?entity=@harbor/ui")
	p.want("td.version", "1.1.0withdrawn", "1.0.0")
	p.click("td.version", "1.1.0")
	p.want("tes-version :is(.title .tag, .notice)", "withdrawn", "This version was withdrawn in revision 4 by anonymous: bad build")
	p.click(".notice", "revision 4")
	p.want("main h2", "Revert · revision 4")
	p.wantPart("dl", "Skipped charts 1.1.0")
	p.checkOnPhoneAndDesktop()

	p.search("@harbor/ui@1.1.0 partial-revert")
	p.want("#matches .tag", "withdrawn")

	s.tesd("revert", "4") // 5
	s.tesd("revert", "5") // 6
	p.wantPart("dl", "Reverted in revision 5")
}
