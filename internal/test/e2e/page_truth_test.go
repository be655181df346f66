package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"

	"github.com/chromedp/chromedp"
	"github.com/tesd/tesd/client"
)

// survivesAnUpgrade checks that an open tab keeps working when its node begins to serve other modules, and that a page which gets
// a module of another build asks for a reload. The proxy plays the other build by adding a comment to modules.
func (s site) survivesAnUpgrade() {
	var replaced atomic.Value // the suffix of the paths that come from the other build
	replaced.Store("none")
	p := s.open("registry", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if !strings.HasSuffix(r.URL.Path, replaced.Load().(string)) {
			node.ServeHTTP(w, r)
			return
		}
		module := httptest.NewRecorder()
		r.Header.Del("Accept-Encoding")
		node.ServeHTTP(module, r)
		w.Header().Set("Content-Type", "text/javascript")
		io.WriteString(w, module.Body.String()+"// another build\n")
	})
	p.wantPart("main", "4 entities")
	replaced.Store(".js")
	s.visit(p, "edit?entity=cli")
	p.fill("#field-displayName", "Saved")
	p.click("tes-entity", "What moves with it")
	p.want(".vertex[aria-pressed=true] .name", "Saved")

	for _, module := range []string{"/app.js", "/data/api.js"} {
		replaced.Store(module)
		p.do(chromedp.Reload())
		p.want("main :is(strong, h2)", "Reload the page.")
	}
	replaced.Store("none")
	p.do(chromedp.Reload())
	p.want("#not-loaded, main h2", "What moves with what")
}

// admitsLostResponses checks that the dialogs and the editor say when a write may have been applied, and that a second click
// finishes it. The proxy passes the writes on, but answers with 502.
func (s site) admitsLostResponses() {
	s.tesd("reserve", "minor", "cli")
	s.tesd("reserve", "major", "cli")
	s.cluster.Run("token", "create", "spare", "--allow", "read")
	var losing atomic.Bool
	p := s.open("registry", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if r.Method != http.MethodGet && losing.Load() {
			w.WriteHeader(http.StatusBadGateway)
			w = httptest.NewRecorder()
		}
		node.ServeHTTP(w, r)
	})
	for _, form := range []struct{ view, within, verb string }{
		{view: "release?reservation=2", within: "main", verb: "Commit"},
		{view: "release?reservation=3", within: "main", verb: "Abandon"},
		{view: "edit?entity=charts", within: "main", verb: "Delete"},
		{view: "access", within: "[id='token:spare']", verb: "Revoke"},
	} {
		s.visit(p, form.view)
		losing.Store(true)
		p.click(form.within, form.verb)
		p.click("dialog[open]", form.verb)
		p.want("dialog[open] .bad", "The cluster is unreachable. The change may have been applied. Sending it again is safe.")
		losing.Store(false)
		p.click("dialog[open]", form.verb)
		p.wantNone("dialog[open]")
	}

	// A changed retry conflicts with the user's own first attempt.
	s.visit(p, "edit?entity=cli")
	losing.Store(true)
	p.fill("#field-displayName", "First")
	p.wantPart(".problem", "The change may have been applied.")
	losing.Store(false)
	p.fill("#field-displayName", "Second")
	p.wantPart(".problem", "This entity has changed in the meantime. Your earlier attempt may have been applied.")
}

// keepsItsDoubt checks that the bump form warns of a lost write until a refusal proves that it was not applied. The proxy answers
// all writes itself.
func (s site) keepsItsDoubt() {
	type refusal struct {
		outcome  string
		replayed bool
	}
	var next atomic.Pointer[refusal] // nil loses the response
	p := s.open("bump?entity=cli", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		switch answer := next.Load(); {
		case !isPageWrite(r):
			node.ServeHTTP(w, r)
		case answer == nil:
			w.WriteHeader(http.StatusBadGateway)
		default:
			w.Header().Set("Tes-Request-Id", "r1")
			if answer.replayed {
				w.Header().Set("Idempotency-Replayed", "true")
			}
			http.Error(w, fmt.Sprintf(`{"error": {"code": "NEW_CODE", "message": "No", "outcome": %q}}`, answer.outcome), http.StatusConflict)
		}
	})
	const doubt = "The change may have been applied. Sending it again is safe, and keeps its original reason and ref."
	for _, step := range []struct {
		answer *refusal
		want   string
	}{
		{want: "The cluster is unreachable. " + doubt},
		{answer: &refusal{outcome: "rejected"}, want: "No. " + doubt},
		{answer: &refusal{outcome: "rejected", replayed: true}, want: "No."},
		{answer: &refusal{outcome: "unknown"}, want: "No. The change may have been applied. Look for it in the history."},
	} {
		next.Store(step.answer)
		p.click("main", "Bump 1 entity")
		p.want("tes-preview [role=status]", step.want)
	}
	p.click("main", "minor")
	p.want("tes-preview :is(.bad, td.new)", "Your earlier attempt may have been applied.", "1.1.0")
}

// limitsReloads checks that a view does not load during the pause after its last load, however many bumps arrive, and that one more
// load then brings it up to date. The test holds the page's timers of half a second, so it decides when that pause ends.
func (s site) limitsReloads() {
	var loads atomic.Int64
	p := s.open("registry", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/at") {
			loads.Add(1)
		}
		node.ServeHTTP(w, r)
	})
	p.eval(`import("./web/data/store.js").then((module) => window.store = module.store)`)
	p.eval(`window.pauses = [], window.setTimeout = ((start) => (f, ms) => ms === 500 ? pauses.push(f) : start(f, ms))(setTimeout)`)
	p.wantPart("main", "4 entities")
	s.visit(p, "at")
	p.wantPart(".count", "at revision 1")

	for bumps := 1; bumps <= 1000; bumps++ {
		s.must(s.api.Bump(s.t.Context(), client.BumpRequest{EntityID: "cli", Scope: client.Patch}))
		if bumps%100 == 0 { // a page that falls further behind starts over, which takes a pause too
			p.until(`store.revision === %d`, 1+bumps)
		}
	}
	p.eval(`pauses.forEach((end) => end())`)

	p.wantPart(".count", "at revision 1001")
	if got := loads.Load(); got != 2 {
		s.t.Errorf("the view loaded %d times, want once before 1,000 bumps and once after them", got)
	}
}

// marksRevertedTransactions checks that a transaction counts as reverted whatever has become of its versions.
func (s site) marksRevertedTransactions() {
	s.tesd("bump", "minor", "cli")        // revision 2
	s.tesd("revert", "2", "--reuse")      // 3 frees 1.1.0
	s.tesd("bump", "minor", "cli")        // 4 takes it again
	s.tesd("revert", "4")                 // 5
	s.tesd("revert", "5")                 // 6 restores 4
	s.tesd("bump", "minor", "platform")   // 7
	s.tesd("bump", "patch", "@harbor/ui") // 8
	s.tesd("revert", "7", "--rest")       // 9 skips the first entity of 7
	p := s.open("registry", nil)
	for revision, want := range map[int]string{2: "reverted", 4: "Revert…", 5: "reverted", 7: "partly reverted", 8: "Revert…"} {
		s.visit(p, fmt.Sprint("transaction?revision=", revision))
		p.want(".title .tag, #revert", want)
	}
}

// namesCauses checks that an open transaction follows the name of the entity that caused a bump.
func (s site) namesCauses() {
	s.tesd("bump", "minor", "platform")
	p := s.open("transaction?revision=2", nil)
	p.want(".tree small", "platform", "because of Platform", "because of @harbor/ui")
	s.apply(client.Entity{ID: "platform", DisplayName: "Base", CurrentVersion: "1.1.0"})
	p.want(".tree small", "platform", "because of Base", "because of @harbor/ui")
}

// redrawsAnEarlyPreview checks that a preview comes to show the new name of a cause, even if its dry run arrives before the page has
// read the edited entity. The proxy holds that read back.
func (s site) redrawsAnEarlyPreview() {
	previewed := make(chan struct{})
	p := s.open("bump?entity=platform", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/entities/platform") {
			select {
			case <-previewed:
			case <-r.Context().Done():
			}
		}
		node.ServeHTTP(w, r)
	})
	p.want(".tree small", "platform", "because of Platform", "because of @harbor/ui")

	s.apply(client.Entity{ID: "platform", DisplayName: "Base"})
	p.click("main", "minor")
	p.wantPart("tes-preview", "Base would get 1.1.0")
	close(previewed)

	p.want(".tree small", "platform", "because of Base", "because of @harbor/ui")
}

// loadsAfterALargeEdit checks that the bump form warns about a product again after an edit of so many entities that the page reads
// all of them anew. The proxy holds that read back until the form has loaded without them.
func (s site) loadsAfterALargeEdit() {
	s.tesd("bump", "minor", "platform", "--ref", "abc123", s.contentsFlag("cli@1.0.0"))
	var holding atomic.Bool
	loaded := make(chan struct{})
	p := s.open("bump?entity=Platform", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if holding.Load() && strings.HasSuffix(r.URL.Path, "/registry") {
			select {
			case <-loaded:
			case <-r.Context().Done():
			}
		}
		node.ServeHTTP(w, r)
	})
	const showsWarning = `$$("main")[0].innerText.includes("The current version has contents")`
	p.until(showsWarning)

	var many []client.Entity
	for i := range 51 {
		many = append(many, client.Entity{ID: fmt.Sprint("new-", i)})
	}
	holding.Store(true)
	s.apply(many...)
	p.until(`$$("tes-bump")[0].data === undefined`)
	close(loaded)

	p.until(showsWarning)
}

// findsTheLastChange checks that the list says when an entity changed, although many hotfixes have followed.
func (s site) findsTheLastChange() {
	s.tesd("bump", "major", "cli")
	for range 15 {
		s.must(s.api.Bump(s.t.Context(), client.BumpRequest{EntityID: "cli", Scope: client.Patch, From: "1.0.x"}))
	}
	p := s.open("registry?q=cli", nil)
	p.want("td.changed small", "anonymous")
}

// filtersByWholeLabels checks that KEY=VALUE selects the same entities as "tesd list --label", and that the list counts them.
func (s site) filtersByWholeLabels() {
	s.tesd("label", "cli", "owner=team-1", "tier=1")
	s.tesd("label", "platform", "owner=team-1")
	s.tesd("label", "charts", "owner=team-10", "co-owner=team-1")
	s.tesd("label", "@harbor/ui", "owner=Web  Team")
	p := s.open("registry", nil)
	for _, test := range []struct {
		filter string
		want   []string
	}{
		{filter: "owner=team-1", want: []string{"2 entities", "Command Line", "Platform"}},
		{filter: "owner=team-1 tier=1", want: []string{"1 entity", "Command Line"}},
		{filter: "owner=team", want: []string{"0 entities"}},
		{filter: "owner=team-1 plat", want: []string{"1 entity", "Platform"}},
		{filter: "owner=Web Team", want: []string{"1 entity", "@harbor/ui"}},
		{filter: "owner=web team", want: []string{"0 entities"}},
		{filter: "team-1", want: []string{"3 entities", "charts", "Command Line", "Platform"}},
	} {
		p.write("#q", test.filter)
		p.want(".tools p, tbody a", test.want...)
	}
}

// revealsTheSelection checks that a tall graph opens with its selection uncovered and in the window, and that no badge covers a version.
func (s site) revealsTheSelection() {
	var entities []client.Entity
	for i := range 25 {
		parent := fmt.Sprint("p", i)
		entities = append(entities, client.Entity{ID: parent}, client.Entity{ID: fmt.Sprint("c", i), ParentVersionID: parent})
	}
	s.apply(entities...)
	const isInSight = `$$(".vertex[aria-pressed=true]").some((vertex) => {
		const box = vertex.getBoundingClientRect()
		return [box.top + 2, box.bottom - 2].every((y) => vertex.contains(document.elementFromPoint(box.left + 20, y)))
	})`
	p := s.open("registry", nil)
	for _, width := range []int64{375, 1280} {
		p.do(chromedp.EmulateViewport(width, 700))
		for _, id := range []string{"p0", "c9", "cli"} {
			s.visit(p, "graph?entity="+id)
			p.wantPart(".bar", "would")
			p.until(isInSight)
		}
	}
	p.click("main", "List")
	p.click("main", "Graph")
	p.until(isInSight)

	entities = nil
	for i := range 70 {
		entities = append(entities, client.Entity{ID: fmt.Sprint("d", i), ParentVersionID: "p0"})
	}
	s.apply(entities...)
	s.visit(p, "graph?entity=p0")
	p.want("[aria-pressed=true] :is(.caption, .badge)", "1.0.0 → 2.0.0", "+59")
	p.until(`$(".badge").getBoundingClientRect().top >= $("[aria-pressed=true] .caption").getBoundingClientRect().bottom`)
}

// namesReleases checks that the releases of all registries have the names of their entities, in a small registry and in a large one.
func (s site) namesReleases() {
	s.tesd("bump", "minor", "cli")
	p := s.open("releases", nil)
	p.choose("*")
	const newest = "ol:first-of-type li:first-child .name"
	p.want(newest, "Command Line")
	entities := []client.Entity{{ID: "cli", DisplayName: "Terminal", CurrentVersion: "1.1.0"}}
	for i := range 200 {
		entities = append(entities, client.Entity{ID: fmt.Sprint("filler-", i)})
	}
	s.apply(entities...)
	p.want(newest, "Terminal")
}

// needsNoURLParse checks that labels and their links appear in a browser without URL.parse.
func (s site) needsNoURLParse() {
	s.tesd("label", "cli", "docs=https://docs.example/cli", "owner=tools")
	p := s.open("registry", nil)
	p.wantPart("main", "4 entities")
	p.eval("delete URL.parse")
	s.visit(p, "entity?entity=cli")
	p.wantPart(".labels", "owner tools")
	p.want(".labels a", "https://docs.example/cli")
}

// admitsAFailedView checks that a view whose code throws says so until the user leaves it, and that
// it gets a fresh start when the user returns.
func (s site) admitsAFailedView() {
	p := s.open("registry", nil)
	p.wantPart("main", "4 entities")
	p.eval(`window.view = customElements.get("tes-entity").prototype, window.render = view.render`)
	for _, when := range []string{"true", "this.data"} { // at once, and after the view has loaded
		p.eval(`view.render = function () { if (%s) throw new Error(%q) }`, when, plantedFailure)
		s.visit(p, "entity?entity=cli")
		p.wantPart("#view-failed", plantedFailure)
		s.visit(p, "registry")
		p.wantNone("#view-failed")
	}
	p.eval("view.render = render, history.back()")
	p.wantPart("tes-entity", "1.0.0")
	s.tesd("bump", "minor", "cli")
	p.wantPart("tes-entity [aria-label=Versions]", "1.1.0")
}
