package e2e_test

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestPage checks that a bump on one node's page appears on another's, and that the page reports each loss of a node.
func TestPage(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := newCluster(t)
	// The only entity, Hot, has 1.0.0 at revision 1. The form previews a patch.
	first := newTab(t, browser, c.Nodes[0].URL+"/#/bump?entity="+hot)
	second := newTab(t, browser, c.Nodes[1].URL+"/#/registry?hidden=true")
	first.want("td.new", "1.0.1")
	second.want("td.version", "1.0.0")
	for _, other := range []*e2e.Node{c.Nodes[0], c.Nodes[2]} { // the page can fail over once they accept its origin
		second.until(`performance.getEntriesByName(%q).some((r) => r.responseStatus === 200)`, other.URL+"/livez")
	}
	first.click("main", "Bump 1 entity")
	first.want("tes-preview [role=status]", "Done: Hot is at 1.0.1. This is revision 2.")
	second.want("td.version", "1.0.1")
	second.checkAccessibility()

	// The second tab loses its node, and fails over.
	c.Kill(c.Nodes[1])
	c.Leader()
	first.click("main", "Bump again")
	first.click("main", "Bump 1 entity")
	first.want("tes-preview [role=status]", "Done: Hot is at 1.0.2. This is revision 3.")
	second.want("td.version", "1.0.2")
	second.click("nav", "History")
	second.want(".verified", "receipt verified", "receipt verified", "receipt verified")
	second.click("nav", "Cluster")
	second.wantPart("main", "n2 is unreachable. Start it before another node fails.")

	second.want("#health a", "2 of 3 nodes")

	// Then the quorum is lost, and finally the last node.
	leader, survivor := c.Leader(), c.Nodes[0]
	if leader == survivor {
		survivor = c.Nodes[2]
	}
	second.want(".member.leader .id", leader.ID)
	c.Kill(leader)
	second.wantPart("#trouble", "No quorum: only "+survivor.ID+" can be reached. Start n")
	second.until(`$$(".member.down").length === 2 && !$(".member.leader")`)
	c.Kill(survivor)
	second.eval(`document.dispatchEvent(new Event("visibilitychange"))`) // as when the user returns to the tab
	second.want("#trouble", "The cluster is unreachable. Retrying.")
}

// TestPageGraph checks that the page can still save an entity and draw the graph after the node that served it has
// died.
func TestPageGraph(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := newCluster(t)
	c.Run("migrate", "../../../cmd/tesd/example-registry.json", "--registry", "shop")
	p := newTab(t, browser, c.Nodes[0].URL)
	p.want("#where, main h2", "Registry "+client.DefaultRegistry, "Entities")
	p.want("#registries", "All registries "+client.DefaultRegistry+" shop")
	p.choose("*")
	p.eval(`location.hash = "#/edit?entity=%s"`, hot)
	p.write("#field-description", "Saved at another node")

	// Wait until the page has reached the other nodes.
	for _, other := range c.Nodes[1:] {
		p.until(`performance.getEntriesByName(%q).some((r) => r.responseStatus === 200)`, other.URL+"/livez")
	}
	c.Kill(c.Nodes[0])
	c.Leader()
	p.click("main", "Save")
	p.wantPart("tes-entity .head", "Saved at another node")

	// The page has the code of views that it has not shown yet.
	p.click("nav", "Access")
	p.wantPart("[aria-label=Tokens]", "anonymous")
	p.click("nav", "Graph")
	p.want("#where", "Registry "+client.DefaultRegistry)
	p.wantPart(".vertex .name", "Hot")
	p.until(`$("#registries").value === "*"`)
	p.checkAccessibility()
}

// TestPageKeepsAnEarlyClick checks that the redirect of the start view does not undo a click. The test clicks a tab
// just before the start view redirects. The click changes the URL at once, but its hashchange event comes in a later
// task, so the start view is still on the page.
func TestPageKeepsAnEarlyClick(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	held, proceed := context.WithCancel(t.Context())
	defer proceed()
	p := newTab(t, browser, newPathProxy(t, c.Nodes[0].URL, func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if r.URL.Path == "/version/health" { // the start view redirects after this response
			<-held.Done()
		}
		node.ServeHTTP(w, r)
	}))
	p.eval(`import("./web/data/store.js").then(({store}) => {
		const start = $("tes-start")
		const render = start.render.bind(start)
		start.render = () => {
			if (store.homeId) $("nav [href*=nodes]").click()
			render()
			if (store.homeId) start.render = render
		}
	})`)
	proceed()
	p.want("main h2", "Cluster")
}

// TestPageViews checks the page's views, each scenario in a registry that is named after it, behind a proxy that serves the page
// under /tesd/. Revision 1 creates four entities at 1.0.0: the independent cli ("Command Line"), and platform with its child
// @harbor/ui and its grandchild charts, which move with their parents.
//
// Each scenario is a test of its own in a real browser. The comment of its method states what it checks.
func TestPageViews(t *testing.T) {
	testenv.SkipUnlessPage(t)
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	for _, scenario := range []struct {
		name string
		run  func(site)
	}{
		{"preview", site.sendsOnlyWhatItPreviewed},
		{"lost-response", site.retriesWithoutBumpingTwice},
		{"backoff", site.backsOff},
		{"proxy", site.staysBehindTheProxy},
		{"bidi", site.isolatesText},
		{"navigation", site.keepsScrollAndFocus},
		{"reservations", site.showsEachReleaseOnce},
		{"rerun", site.followsARerun},
		{"edits", site.showsWhatEachEditChanged},
		{"details", site.findsDetailsOnce},
		{"schemes", site.followsSchemes},
		{"past", site.answersQuestionsAboutThePast},
		{"paging", site.pages},
		{"feed", site.foldsBuildNumbers},
		{"graph", site.drawsALargeGraph},
		{"loading", site.claimsNothingWhileLoading},
		{"older-node", site.waitsForAnUpgradedNode},
		{"revert", site.reverts},
		{"freeze", site.showsAFreeze},
		{"conflict", site.keepsWhatWasTyped},
		{"deletion", site.deletesOnlyWhatItShowed},
		{"rerun-behind-dialog", site.freesOnlyWhatItShowed},
		{"overtaken-dialog", site.endsOnlyWhatItShowed},
		{"replaced-token", site.revokesOnlyWhatItShowed},
		{"lost-creation", site.createsOnce},
		{"new-registry", site.createsARegistry},
		{"contents", site.linksContents},
		{"products", site.answersAboutProducts},
		{"corrections", site.followsCorrections},
		{"former-ids", site.followsRenames},
		{"owners", site.showsOwnersAndPaths},
		{"exact", site.searchesForOneVersion},
		{"incomplete", site.admitsIncompleteAnswers},
		{"labels", site.editsLabels},
		{"label-filter", site.filtersByWholeLabels},
		{"upgrade", site.survivesAnUpgrade},
		{"older-browser", site.needsNoURLParse},
		{"failed-view", site.admitsAFailedView},
		{"lost-responses", site.admitsLostResponses},
		{"doubt", site.keepsItsDoubt},
		{"resend", site.survivesHiddenResends},
		{"tolerance", site.countsSpareVoters},
		{"burst", site.limitsReloads},
		{"reverted", site.marksRevertedTransactions},
		{"causes", site.namesCauses},
		{"early-preview", site.redrawsAnEarlyPreview},
		{"large-edit", site.loadsAfterALargeEdit},
		{"last-change", site.findsTheLastChange},
		{"selection", site.revealsTheSelection},
		{"names", site.namesReleases},
		{"merge", site.mergesLists},
		{"renamed-draft", site.followsARenameWhileEditing},
		{"renamed-dependency", site.followsRenamedDependencies},
		{"own-save", site.findsItsOwnSave},
		{"taken-back", site.takesBackALostSave},
		{"recreated", site.followsARecreation},
		{"continued-creation", site.continuesALostCreation},
		{"all-versions", site.searchesAllVersions},
		{"all-reservations", site.listsTheNewestReservations},
		{"older-reverts", site.marksRevertsOnOlderPages},
		{"hotfix", site.comparesAHotfix},
		{"times", site.readsItsOwnTimes},
		{"entity-errors", site.namesFieldsOfAnEntity},
		{"preview-errors", site.namesFieldsOfAPreview},
		{"hints", site.admitsMissingHints},
		{"abandoned", site.finishesAbandonedReservations},
		{"closed", site.tellsClosedFromFreed},
		{"phone", site.keepsNamesReadable},
		{"focus", site.keepsTheFocusOnItsProduct},
		{"version-facts", site.describesVersionsTruly},
		{"empty-past", site.explainsAnEmptyPast},
		{"signature", site.flagsAnInvalidSignature},
		{"long-text", site.refusesLongText},
		{"slow-save", site.reportsASlowSave},
		{"stray-labels", site.keepsStrayLabels},
		{"jobs", site.freesNoVersionOfAJob},
		{"killed-job", site.showsThatAJobHasGone},
		{"link-names", site.linksByName},
		{"removed-label", site.saysThatSavingRemoves},
		{"record", site.leadsARecordWithItsChange},
		{"partial-revert", site.explainsAPartialRevert},
		{"grammar", site.searchesAlikeEverywhere},
		{"place", site.keepsItsPlaceWhileSearching},
		{"own-words", site.explainsInputInItsOwnWords},
		{"lookalikes", site.tellsLinesAndTablesApart},
		{"rights", site.offersOnlyWhatTheTokenAllows}, // last, because it closes the cluster to anonymous writes
	} {
		t.Run(scenario.name, func(t *testing.T) {
			api, err := client.New([]string{c.Nodes[0].URL}, client.WithRegistry(scenario.name))
			if err != nil {
				t.Fatal(err)
			}
			s := site{t, browser, c, api}
			s.apply(client.Entity{ID: "platform", DisplayName: "Platform"}, client.Entity{ID: "@harbor/ui", ParentVersionID: "platform"},
				client.Entity{ID: "charts", ParentVersionID: "@harbor/ui"}, client.Entity{ID: "cli", DisplayName: "Command Line"})
			scenario.run(s)
		})
	}
}

// A site is a registry for one scenario.
type site struct {
	t       *testing.T
	browser context.Context
	cluster *e2e.Cluster
	api     *client.Client
}

// url returns the fragment for a view such as "bump?entity=cli".
func (s site) url(view string) string {
	route, query, _ := strings.Cut(view, "?")
	return "#/" + route + "?registry=" + path.Base(s.t.Name()) + "&" + query
}

func (s site) open(view string, intercept interceptor) tab {
	s.t.Helper()
	return newTab(s.t, s.browser, newPathProxy(s.t, s.cluster.Nodes[0].URL, intercept)+s.url(view))
}

// visit follows a link to a view.
func (s site) visit(p tab, view string) {
	s.t.Helper()
	p.eval(`new Promise((done) => { addEventListener("hashchange", done, {once: true}); location.hash = %q })`, s.url(view))
}

// must checks a write, and lets its millisecond end. The list of releases sorts those of one millisecond by their names and
// versions, so the order on the page would otherwise depend on the machine's speed.
func (s site) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
	<-time.After(time.Millisecond)
}

// apply creates visible entities, by default at 1.0.0.
func (s site) apply(entities ...client.Entity) {
	s.t.Helper()
	for i := range entities {
		e := &entities[i]
		e.Type, e.DisplayInUI, e.UpdateStrategy = "component", true, "independent"
		e.DisplayName, e.CurrentVersion = cmp.Or(e.DisplayName, e.ID), cmp.Or(e.CurrentVersion, "1.0.0")
		if e.ParentVersionID != "" {
			e.UpdateStrategy = "linked-to-parent"
		}
	}
	s.must(s.api.Apply(s.t.Context(), client.ApplyRequest{Entities: entities}))
}

// tesd runs the command line against the registry.
func (s site) tesd(command string, args ...string) {
	s.t.Helper()
	if _, code := s.cluster.Run(slices.Concat([]string{command, "--registry", path.Base(s.t.Name())}, args)...); code != 0 {
		s.t.Fatalf("tesd %s %q: exit code %d", command, args, code)
	}
}

func (s site) wantVersion(id, want string) {
	s.t.Helper()
	r, err := s.api.Entity(s.t.Context(), id)
	s.must(r, err)
	if got := r.Entity.CurrentVersion; got != want {
		s.t.Errorf("%s is at %s, want %s", id, got, want)
	}
}

func isPageWrite(r *http.Request) bool { return r.Header.Get("Idempotency-Key") != "" }

// sendsOnlyWhatItPreviewed checks that a bump is applied only as its preview shows it. Editing the form withdraws the button at
// once. If somebody else changes the result, the preview follows and the first click is refused. An unrelated bump does not matter.
func (s site) sendsOnlyWhatItPreviewed() {
	var writes atomic.Int32
	p := s.open("bump?entity=cli", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if isPageWrite(r) {
			writes.Add(1)
		}
		node.ServeHTTP(w, r)
	})
	// Each edit and the click share one task of the event loop, so no preview can arrive in between.
	const enter = `Object.assign($(%q), {value: %q}).dispatchEvent(new Event("input"))`
	for _, edit := range []string{
		fmt.Sprintf(enter, "#entity", "platform"), `$("[value=premajor]").click()`, fmt.Sprintf(enter, "#preid", "rc"), fmt.Sprintf(enter, "#entity", "plat"),
	} {
		p.until(`$("tes-preview .main")`)
		if left := p.eval(`((button) => (%s, button.click(), text("tes-preview :is(button, td)")))($("tes-preview .main"))`, edit); left != "" {
			s.t.Errorf("after %s the page still offers %q", edit, left)
		}
	}
	p.fill("#entity", "command line")
	p.want("td.new", "2.0.0-rc.0")
	if n := writes.Load(); n != 0 {
		s.t.Fatalf("the page sent %d writes that it had not previewed", n)
	}

	s.tesd("bump", "major", "cli")
	p.want("td.new", "3.0.0-rc.0")
	p.click("main", "Bump 1 entity")
	p.wantPart("main", "Not applied: the registry changed")
	s.wantVersion("cli", "2.0.0")

	s.tesd("bump", "patch", "platform") // does not affect the plan
	p.click("main", "Bump 1 entity")
	p.wantPart("main", "Done: Command Line is at 3.0.0-rc.0.")
	p.until(`document.activeElement.closest("tes-preview")`)
}

// retriesWithoutBumpingTwice checks that a second click after a lost response gets the result of the first, so cli moves only from
// 1.0.0 to 1.0.1. The proxy passes the first write on, but answers with 502.
func (s site) retriesWithoutBumpingTwice() {
	var repaired, frozen atomic.Bool
	p := s.open("bump?entity=cli", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if isPageWrite(r) && frozen.Load() {
			refuseAsFrozen(w)
			return
		}
		if isPageWrite(r) && !repaired.Load() {
			w.WriteHeader(http.StatusBadGateway)
			w = httptest.NewRecorder()
		}
		node.ServeHTTP(w, r)
	})
	p.click("main", "Bump 1 entity")
	p.wantPart("main", "may have been applied")
	repaired.Store(true)

	// A rejection that is not stored under the key says nothing about the first attempt. The proxy makes one up.
	frozen.Store(true)
	p.click("main", "Bump 1 entity")
	p.wantPart("main", "It is frozen. The change may have been applied.")
	frozen.Store(false)

	// A reason that is typed now does not turn the retry into another request.
	p.write("#reason", "second try")
	p.click("main", "Bump 1 entity")
	p.wantPart("main", "Done: Command Line is at 1.0.1. This is revision 2.")
	s.wantVersion("cli", "1.0.1")

	// The second half of a double click lands on "Bump again", and leaves the result on the page.
	p.eval(`$("tes-preview .actions button").dispatchEvent(new MouseEvent("click", {detail: 2}))`)
	p.wantPart("main", "Done: Command Line is at 1.0.1.")
}

// refuseAsFrozen responds like a node whose registry is frozen. A cluster does not store this refusal under the idempotency key.
func refuseAsFrozen(w http.ResponseWriter) {
	w.Header().Set("Tes-Request-Id", "r1")
	http.Error(w, `{"error": {"code": "REGISTRY_FROZEN", "message": "it is frozen", "outcome": "rejected"}}`, http.StatusConflict)
}

// backsOff checks that the page retries failed requests after growing pauses, and then recovers. The history fails until its
// entity exists, and the proxy refuses the first two requests for events and for reservations. The test checks only lower bounds
// of pauses, which a slow machine cannot violate.
func (s site) backsOff() {
	var mu sync.Mutex
	requests := map[string][]time.Time{}
	p := s.open("history?entity=nope", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		route := path.Base(r.URL.Path)
		if route == "history" && !r.URL.Query().Has("entityId") {
			route = "transactions that were not pushed"
		}
		mu.Lock()
		requests[route] = append(requests[route], time.Now())
		fail := (route == "events" || route == "reservations") && len(requests[route]) < 3
		mu.Unlock()
		if !fail {
			node.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Tes-Request-Id", "1")
		http.Error(w, `{"error":{"code":"TOO_MANY_REQUESTS","message":"busy","outcome":"not_applied"}}`, http.StatusTooManyRequests)
	})
	p.wantPart("main .bad", "nope")
	s.apply(client.Entity{ID: "nope"})
	p.want(".change", "nope 1.0.0")
	s.visit(p, "reservations")
	p.wantPart("main", "No release is running")
	mu.Lock()
	defer mu.Unlock()
	for _, route := range []string{"history", "events", "reservations"} {
		times := requests[route]
		for i := 1; i < min(len(times), 3); i++ {
			if pause, least := times[i].Sub(times[i-1]), time.Duration(i)*240*time.Millisecond; pause < least {
				s.t.Errorf("%s: retry %d came after %v, want at least %v", route, i, pause, least)
			}
		}
	}
}

// staysBehindTheProxy checks that all requests of the page, and the commands that it offers to copy, use the proxy's path /tesd.
// The scenario's registry is called proxy.
func (s site) staysBehindTheProxy() {
	p := s.open("bump?entity=cli", nil)
	p.want("td.new", "1.0.1")
	base := p.eval("location.origin") + "/tesd"
	command := p.eval(`$("[title^=tesd]").title`)
	if want := "tesd bump patch cli --expected-version 1.0.0 --registry proxy --endpoints " + base; command != want {
		s.t.Fatalf("the page copies %q, want %q", command, want)
	}
	s.cluster.Run(strings.Fields(command)[1:]...)
	s.wantVersion("cli", "1.0.1")
	p.until(`$("[title^=curl]").title.startsWith(%q)`, "curl "+base+"/registries/proxy/version/bump ")
	p.until(`performance.getEntriesByType("resource").every((r) => r.name.startsWith(%q))`, base)

	p.eval(`location.hash = "#/constructor?registry=a/version/registry%%23"`) // neither may be taken literally
	p.until(`performance.getEntriesByType("resource").some((r) => r.name.includes("/registries/a%%2Fversion%%2Fregistry%%23/version/"))`)
}

// isolatesText checks that names and reasons cannot reorder the text around them. Right-to-left text stays in its place, and each
// view shows bidirectional control characters as their code points.
func (s site) isolatesText() {
	s.apply(client.Entity{ID: "odd", DisplayName: "name\u2069\u202e"}, client.Entity{ID: "hebrew", DisplayName: "שלום"})
	s.tesd("bump", "patch", "odd", "--reason", "<b>fix\u202e", "--ref", "abc123")
	s.tesd("reserve", "patch", "odd", "--reason", "שלום", "--ref", "123456")
	p := s.open("history", nil)
	p.want(".summary bdi", "שלום", "<b>fix<U+202E>")
	p.until(`$$(".summary bdi").every((e) => e.getBoundingClientRect().right <= e.nextSibling.getBoundingClientRect().left)`)
	for _, view := range []string{
		"registry", "entity?entity=odd", "transaction?revision=3",
		"bump?entity=odd", "release?reservation=4", "compare?from=1", "at", "graph?entity=odd", "graph?as=list",
	} {
		s.visit(p, view)
		p.wantPart("main", "name<U+2069><U+202E>")
		p.until(`!/\p{Bidi_Control}/u.test(document.body.innerHTML)`)
	}
}

// keepsScrollAndFocus checks that Back restores the scroll position and the focus in a long list, and that long ids fit a phone.
// The list has the four initial entities, 90 more, and a hidden one.
func (s site) keepsScrollAndFocus() {
	const prefix = "example.com/telemetry/exporters/protocol/transport-"
	var entities []client.Entity
	for i := range 90 {
		entities = append(entities, client.Entity{ID: fmt.Sprint(prefix, 10+i)})
	}
	s.apply(entities...)
	s.must(s.api.Put(s.t.Context(), client.Entity{ID: "internal", DisplayName: "Internal", Type: "global", CurrentVersion: "1.0.0", UpdateStrategy: "independent"}))
	p := s.open("registry", nil)
	p.want("main [role=status]", "94 entities")
	p.wantPart("main", "1 is marked as hidden.")
	p.click("main", "Show them")
	p.want("main [role=status]", "95 entities")

	p.do(chromedp.EmulateViewport(375, 700))
	p.until(`document.documentElement.scrollWidth <= 375`)
	p.until(`$$("a.id").every((a) => a.firstChild.getBoundingClientRect().right <= a.getBoundingClientRect().right + 1)`) // the ends are visible
	p.eval("scrollTo(0, 3000)")
	for range 2 {
		p.click("main", prefix+"60")
		p.want("main h2", prefix+"60")
		p.until(`scrollY === 0 && document.activeElement === $("main")`)
		p.eval("history.back()")
		p.until(`scrollY === 3000 && document.activeElement.textContent === %q`, prefix+"60")
	}
}

// showsEachReleaseOnce checks that the page can commit and abandon reservations, and that the history then has one entry for each
// release. The reservation of platform has three versions, because its child and grandchild move with it.
func (s site) showsEachReleaseOnce() {
	s.tesd("reserve", "minor", "platform", "--reason", "dark mode", "--ref", "abc123")
	s.tesd("reserve", "patch", "cli")
	p := s.open("history", nil)
	p.want(".kind", "Reservation", "Reservation", "Apply")
	p.click("#revision-2", "Reservation")
	p.click("main", "Commit")
	p.click("dialog[open]", "Commit")
	p.want(".state .tag", "released", "released", "released")
	p.click("nav", "Releases")
	p.click(".unfinished", "reserved")
	p.click("main", "Abandon")
	p.click("dialog[open]", "Abandon")
	p.want(".title .tag", "abandoned")
	p.until(`document.activeElement === $("main")`)
	p.click("nav", "History")
	p.want(".summary", "Abandoned release", "Release dark mode abc123", "Apply")
	p.want("#revision-4 .proof", "revision 4 reserved in 2 receipt verified")
	p.wantPart("main", "Each release has one row, which also stands for its other steps")
	p.want("#revision-4 .change", "Platform 1.0.0 → 1.1.0", "@harbor/ui 1.0.0 → 1.1.0 because of Platform", "charts 1.0.0 → 1.1.0 because of @harbor/ui")
	p.checkAccessibility()
}

// followsSchemes checks that the bump form offers the scopes and versions of each entity's scheme, and that the views explain
// groups, recorded versions and hotfixes.
func (s site) followsSchemes() {
	s.apply(client.Entity{ID: "build", Scheme: "counter", CurrentVersion: "41"}, client.Entity{ID: "py", Scheme: "pep440"},
		client.Entity{ID: "core", Group: new("sdk")}, client.Entity{ID: "plugin", Group: new("sdk")})
	p := s.open("bump?entity=build&scope=premajor&from=1.x", nil)
	p.want(".choice button", "next", "exact")
	p.want("td.new", "42")
	s.visit(p, "bump?entity=py&scope=preminor")
	p.want("td.new", "1.1.0rc0")
	p.click("main", "exact")
	p.fill("#version", "1.0.post1")
	p.want("td.new", "1.0.post1")
	p.checkAccessibility()

	targets := []client.Target{{EntityID: "core", Scope: client.Minor}, {EntityID: "build", Scope: client.Next}}
	s.must(s.api.Bump(s.t.Context(), client.BumpRequest{Targets: &targets}))
	s.visit(p, "transaction?revision=3")
	p.want("tbody tr", "build 41 42", "core 1.0.0 1.1.0", "plugin because of core 1.0.0 1.1.0")
	p.wantPart("dl", "core minor")
	p.click("tbody", "core")
	p.want(".head .tag", "semver", "group sdk")
	p.want(".peers li", "plugin 1.1.0")
	s.visit(p, "releases")
	p.wantPart(".follows", "plugin 1.0.0 → 1.1.0 because of core")

	s.must(s.api.Record(s.t.Context(), client.RecordRequest{Versions: []client.RecordedVersion{
		{EntityID: "cli", Version: "0.9.2", Ref: "0ld", ReleasedAt: time.Date(2020, 2, 3, 0, 0, 0, 0, time.UTC)}}}))
	s.visit(p, "entity?entity=cli")
	p.wantPart("main", "0.9.2 2020-02-03 0ld")
	p.click("main", "New hotfix…")
	p.want("tes-preview tbody tr", "Command Line cli 0.9.2 0.9.3 not current")
	p.click("main", "Bump 1 entity")
	p.wantPart("main", "Done: Command Line 0.9.3 is released.")
	s.wantVersion("cli", "1.0.0")
	s.visit(p, "history?entity=cli&since=1")
	p.want(".what", "Hotfix Command Line 0.9.2 → 0.9.3 not current", "Recorded Command Line 0.9.2")
	s.visit(p, "history?ref=0l&since=2020-02-03&until=2020-02-03")
	p.click("main", "Snapshot")
	p.wantPart("main", "When cli@0.9.2 was added, the current version was 1.0.0.")
	s.visit(p, "entity?entity=cli")
	p.want("tr[id] .links", "Compare Snapshot", "Compare Snapshot", "Snapshot") // by its date, 0.9.2 came before 1.0.0
}

// answersQuestionsAboutThePast checks that links lead from a version to its commit, its transaction, a snapshot of the registry
// and a comparison, and that the history can be limited to a period. All entities start at 1.0.0, and a bump of platform or
// @harbor/ui also moves the entities below it.
func (s site) answersQuestionsAboutThePast() {
	s.tesd("release", "minor", "platform", "--reason", "dark mode", "--ref", "abc123", "--", "true")
	s.tesd("bump", "major", "cli", "--reason", "new flags")
	s.tesd("bump", "patch", "@harbor/ui", "--reason", "contrast", "--ref", "def456")
	p := s.open("entity?entity=@harbor/ui", nil)
	back := func() {
		p.eval("history.back()")
		p.until(`$("tes-entity")`)
	}
	p.want(".line th, td.version, td.ref a", "1.1.x", "1.1.1", "def456", "1.1.0", "abc123", "1.0.x", "1.0.0")
	p.want(".box", "Platform parent 1.1.0", "@harbor/ui 1.1.1", "charts child 1.1.1")
	p.checkAccessibility()

	p.click("main", "def456")
	p.want("tbody :is(th, .version)", "@harbor/ui", "1.1.1", "charts", "1.1.1")
	back()
	p.click("[id='version-1.1.0']", "Snapshot")
	p.want("tbody tr", "@harbor/ui 1.1.0 1.1.1", "charts 1.1.0 1.1.1", "Command Line cli 1.0.0 2.0.0", "Platform platform 1.1.0 same")
	p.fill("#point", "cli@9.9.9")
	p.wantPart("main .bad", "9.9.9")
	p.wantNone("tbody tr")
	back()
	p.click("main", "1.1.0")
	p.click("tes-version", "revision 3")
	p.want("tbody th", "Platform platform", "@harbor/ui because of Platform", "charts because of @harbor/ui")
	p.wantPart("dl", "Reason dark mode Request platform minor Ref abc123 Actor anonymous")
	p.eval("history.back()")
	p.until(`$("tes-version")`)
	back()
	p.click("main", "Compare")
	p.until(`$("tes-compare")`)
	p.do(chromedp.Reload()) // the URL is all that a colleague needs
	p.want(".columns tbody tr", "@harbor/ui 1.1.0 1.1.1", "charts 1.1.0 1.1.1", "Command Line cli 1.0.0 2.0.0")
	p.want(".summary bdi", "contrast", "new flags")
	p.checkAccessibility()

	p.click("nav", "Entities")
	p.until(`$$("td.changed time").length === 4`)
	p.click("nav", "History")
	p.fill("#point", "1")
	p.want("tes-snapshot td.version", "1.0.0", "1.0.0", "1.0.0", "1.0.0")

	p.click("nav", "History")
	p.fill("#since", "platform@1.1.0")
	p.want(".kind", "Bump", "Bump")
	p.fill("#since", "2001-01-01")
	p.want(".kind", "Bump", "Bump", "Release", "Apply")
	p.fill("#until", "2001-01-02")
	p.wantPart("main", "No changes in this period.")
	p.fill("#until", time.Now().UTC().Format(time.DateOnly))
	p.want(".kind", "Bump", "Bump", "Release", "Apply")
}

// pages checks that long lists continue under "Older", and that a release appears once even if its reservation is on another page.
// Revision 2 is the reservation, 3 to 207 are bumps, and 208 is the commit. A page has 100 revisions, or 200 versions.
func (s site) pages() {
	s.tesd("reserve", "minor", "platform", "--reason", "slow")
	for range 205 {
		s.must(s.api.Bump(s.t.Context(), client.BumpRequest{EntityID: "cli", Scope: client.Patch}))
	}
	s.tesd("commit", "2")
	p := s.open("history", nil)
	p.want("li:first-child .summary", "Release slow")
	p.click("main", "Older")
	p.want("li:first-child .proof a", "revision 108")
	p.click("main", "Older")
	p.want(".kind", "Bump", "Bump", "Bump", "Bump", "Bump", "Bump", "Apply")
	s.visit(p, "entity?entity=cli")
	p.click("main", "Older")
	p.want("td.version", "1.0.5", "1.0.4", "1.0.3", "1.0.2", "1.0.1", "1.0.0")
	p.click("main", "Newest")
	p.click("main", "Older")
	p.want(".pager", "Newest")
	p.fill("#version", "1.0.205") // a search starts at the first page
	p.want("td.version", "1.0.205")
}

// showsAFreeze checks that a frozen registry has a banner with the reason, as plain text.
func (s site) showsAFreeze() {
	s.must(s.api.Freeze(s.t.Context(), client.FreezeRequest{Reason: "until <Monday>"}))
	p := s.open("registry", nil)
	p.wantPart("#frozen:not([hidden])", "until <Monday>")
	p.checkAccessibility()
}

// reverts checks that a revert is refused if one of its entities has moved on, unless the user skips that entity, and that
// reverting a hotfix leaves the current version alone. The three bumps are the revisions 2 to 4. The first also takes @harbor/ui
// and charts to 1.1.0.
func (s site) reverts() {
	s.tesd("bump", "minor", "platform")
	s.tesd("bump", "patch", "charts")
	s.must(s.api.Bump(s.t.Context(), client.BumpRequest{EntityID: "charts", Scope: client.Patch, From: "1.0.x"}))
	p := s.open("transaction?revision=2", nil)
	p.click("main", "Revert…")
	p.wantPart("tes-preview .bad", "charts")
	p.click("main", "Skip entities")
	p.want("tbody tr", "Platform platform 1.1.0 1.0.0", "@harbor/ui 1.1.0 1.0.0")
	p.checkAccessibility()
	s.wantVersion("platform", "1.1.0")
	p.click("main", "Revert 2 entities")
	p.want(".title .tag", "partly reverted")
	s.wantVersion("platform", "1.0.0")

	s.visit(p, "transaction?revision=4")
	p.click("main", "Revert…")
	p.wantPart("tes-preview", "charts would keep its current version.")
	p.click("main", "Revert 1 entity")
	p.want(".title .tag", "reverted")
	s.wantVersion("charts", "1.1.1")
}

// offersOnlyWhatTheTokenAllows checks that the page has buttons only for what the user may do. Anonymous users may read, and the
// token may also bump @harbor/*. Reservation 3 is that of cli, 4 that of @harbor/ui, and 6 that of icons.
func (s site) offersOnlyWhatTheTokenAllows() {
	s.tesd("bump", "patch", "cli")
	s.tesd("reserve", "patch", "cli")
	s.tesd("reserve", "patch", "@harbor/ui")
	s.tesd("create", "icons", "1.0.0")
	s.tesd("reserve", "patch", "icons")
	s.tesd("rename", "icons", "@harbor/icons")
	s.tesd("record", "platform", "2.0.0") // revision 8
	s.tesd("revert", "2")                 // 9
	s.tesd("bump", "patch", "@harbor/ui") // 10, which also moves charts
	s.tesd("revert", "10")                // 11
	token, _ := s.cluster.Run("token", "create", "ui", "--allow", "read", "--allow", "bump:@harbor/*")
	otherToken, _ := s.cluster.Run("token", "create", "root", "--allow", "admin")
	earlier := s.open("registry", nil)
	earlier.wantPart("nav", "Access")
	s.cluster.Run("token", "create", "anonymous", "--allow", "read")
	earlier.eval(`document.dispatchEvent(new Event("visibilitychange"))`) // makes the page check its rights
	earlier.want("nav", "Entities Releases Graph History Cluster")
	p := s.open("bump?entity=cli", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if isPageWrite(r) {
			r.Header.Set("Authorization", "Bearer revoked")
		}
		node.ServeHTTP(w, r)
	})
	p.wantPart("main", "Preview only")
	p.want("tes-preview button", "Copy as tesd", "Copy as curl")
	s.visit(p, "entity?entity=cli")
	p.want(".title .actions", "What moves with it History")
	s.visit(p, "transaction?revision=2")
	p.want(".title .actions", "Snapshot Compare with now")
	s.visit(p, "release?reservation=4")
	p.want(".verdict :is(h3, button)", "What to do")
	p.signIn(s.cluster, token)
	p.want(".verdict button", "Commit", "Abandon")
	s.visit(p, "release?reservation=6") // the token matches only the entity's new id
	p.want(".packages tbody th, .verdict button", "Commit", "Abandon", "icons")
	s.visit(p, "release?reservation=3")
	p.want(".packages tbody th, .verdict button", "Command Line cli")

	// A record and a revert need the permission for the entities that their original request has named.
	for revision, want := range map[int]string{8: "", 9: "", 11: " Revert…"} {
		s.visit(p, fmt.Sprint("transaction?revision=", revision))
		p.want(".title .actions", "Snapshot Compare with now"+want)
	}

	// The token is replaced while a write is under way, so its rejection causes a reload without a prompt.
	s.visit(p, "release?reservation=4")
	p.click("main", "Commit")
	p.eval(`window.fetch = ((send) => (url, options) => {
		if (options?.method === "POST") sessionStorage.setItem("token", %q)
		return send(url, options)
	})(fetch)`, strings.TrimSpace(otherToken))
	p.reloadsAfter(s.cluster, func() { p.eval(`$("dialog[open] .main").click()`) })
	p.wantPart("#unconfirmed", "Your last change may not have been applied.")
	p.want(".title .tag", "reserved")
}
