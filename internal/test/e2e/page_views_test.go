package e2e_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// foldsBuildNumbers checks that a page of builds hides no release, and that a cause comes before its dependents.
func (s site) foldsBuildNumbers() {
	s.apply(client.Entity{ID: "build", Scheme: "counter", CurrentVersion: "0"})
	s.tesd("bump", "major", "platform", "--reason", "new model")
	s.tesd("bump", "preminor", "cli", "--preid", "rc")
	for range 120 {
		s.must(s.api.Bump(s.t.Context(), client.BumpRequest{EntityID: "build", Scope: client.Next}))
	}
	p := s.open("releases", nil)
	p.want(".step", "0 → 120", "1.0.0 → 1.1.0-rc.0", "1.0.0 → 2.0.0", "1.0.0 → 2.0.0", "1.0.0 → 2.0.0")
	p.wantPart(".builds", "120 builds since")
	p.checkAccessibility()
	p.click("main", "Versions")
	p.want(".released :is(.name, .why)", "Command Line", "pre-release", "Platform", "breaking new model",
		"@harbor/ui", "breaking because of Platform", "charts", "breaking because of @harbor/ui")
	p.click("main", "Build numbers")
	p.want(".released .name", "build")
	s.visit(p, "history?until=4")
	p.want(".change .tag", "pre-release", "breaking", "breaking", "breaking")
	s.visit(p, "releases?kind=builds")

	// A release that is longer than a page still starts with its cause, which sorts last.
	entities := []client.Entity{{ID: "zoo"}}
	for i := range 110 {
		entities = append(entities, client.Entity{ID: fmt.Sprint("animal-", i), ParentVersionID: "zoo"})
	}
	s.apply(entities...)
	s.tesd("bump", "minor", "zoo")
	p.click("main", "Versions")
	p.want("ol:first-of-type li:first-child :is(.released:first-child .name, .more)", "zoo", "Show 105 more")
	p.click("main", "Show 105 more")
	p.until(`$(".feed li").querySelectorAll(".released").length === 111`)

	// A build number with the time of a page's last release is on only one of the pages.
	s.apply(client.Entity{ID: "zz-build", Scheme: "counter", CurrentVersion: "0"})
	targets := []client.Target{{EntityID: "cli", Scope: client.Patch}, {EntityID: "zz-build", Scope: client.Next}}
	s.must(s.api.Bump(s.t.Context(), client.BumpRequest{Targets: &targets}))
	s.visit(p, "releases")
	p.want(".feed .name", "Command Line", "zz-build")
	p.click("main", "Older")
	p.want(".builds .name", "build")
}

// drawsALargeGraph checks that the graph previews a bump through the keyboard without making it, and shows names as plain text. A
// graph that is too large starts with a part, and expands on a click.
func (s site) drawsALargeGraph() {
	const hostile = `<img src=x onerror=alert(1)>`
	s.apply(client.Entity{ID: "__proto__", DisplayName: hostile, Group: new("sdk"), DependsOn: []client.Dependency{{ID: "charts"}}},
		client.Entity{ID: "plugin", Group: new("sdk")})
	p := s.open("graph", nil)
	p.want(".vertex .name, .frame text", "group sdk", "@harbor/ui", hostile, "charts", "Command Line", "Platform", "plugin")
	p.eval(`$(".vertex[tabindex='0']").focus()`)
	p.press(kb.ArrowLeft, kb.ArrowRight, kb.ArrowRight, kb.Enter)
	p.wantPart(".bar", "A major bump of charts would also move 2 other entities.")
	p.want(".vertex.reached .caption", "1.0.0 → 1.0.1", "1.0.0 → 2.0.0", "1.0.0 → 1.0.1")
	p.until(`document.activeElement.id.endsWith("/charts")`)
	p.checkAccessibility()
	s.wantVersion("charts", "1.0.0")
	s.tesd("bump", "major", "charts")
	p.want(".vertex[aria-pressed=true] .caption", "2.0.0 → 3.0.0")
	p.until(`$(".bar a.button").hash.endsWith("entity=charts")`) // without a scope, because none was chosen
	p.click(".bar", "minor")
	p.want(".vertex[aria-pressed=true] .caption", "2.0.0 → 2.1.0")
	p.until(`$(".bar a.button").hash.endsWith("entity=charts&scope=minor")`)
	p.search("onerror")
	p.want("#matches bdi", hostile)
	p.checkAccessibility()
	p.until(`!$("img")`)
	p.press(kb.Escape)
	s.visit(p, "graph?entity=gone")
	p.wantPart(".bar", "This graph has no entity gone.")

	var children []client.Entity
	for i := range 70 {
		children = append(children, client.Entity{ID: fmt.Sprint("command-", i), ParentVersionID: "cli"})
	}
	s.apply(children...)
	s.visit(p, "graph")
	// The graph starts with cli and 12 of its 70 children, and a click adds 12 more.
	p.wantPart(".bar", "13 of 76 entities.")
	p.want(".badge text", "+58")
	p.clickVertex("Command Line")
	p.wantPart(".bar", "would also move 70 other entities.")
	p.want(".badge text", "+46")
	p.fill("#start", "nobody")
	p.wantPart("tes-graph > .bad", `No entity has the id "nobody".`)
	p.fill("#start", "platform")
	p.wantNone("tes-graph > .bad")
	p.want(".vertex .name", "Platform", "@harbor/ui")
	p.clickVertex("@harbor/ui")
	p.want(".vertex .name", "Platform", "@harbor/ui", "charts")
}

// claimsNothingWhileLoading checks that views say "Loading…" instead of showing an incomplete answer. The proxy holds back the
// second page of the entities, which has the children of the first.
func (s site) claimsNothingWhileLoading() {
	entities := []client.Entity{{ID: "a-root"}, {ID: "z-child", ParentVersionID: "a-root"}, {ID: "z-build", Scheme: "counter", CurrentVersion: "4106"}}
	for i := range 60 {
		entities = append(entities, client.Entity{ID: fmt.Sprint("filler-", i)})
	}
	s.apply(entities...)
	gate := make(chan struct{})
	release := sync.OnceFunc(func() { close(gate) })
	defer release()
	p := s.open("entity?entity=a-root", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/registry") && r.URL.Query().Has("after") {
			<-gate
		}
		node.ServeHTTP(w, r)
	})
	p.want("td.version, aside", "1.0.0", "Loading…")
	s.visit(p, "graph")
	p.want("main .empty", "Loading…")
	s.visit(p, "entity?entity=z-build")
	p.wantNone("main :is(.empty, .line)")
	release()
	p.want("td.version, .line", "4106")

	// Back returns to a graph that has its data, while the entities of its registry must be read again.
	s.visit(p, "graph?entity=a-root")
	p.want(".vertex .name", "a-root", "z-child")
	p.eval(`location.hash = "#/graph?registry=missing"`)
	p.wantPart("main .empty", "The registry missing does not exist.")
	const back = `new Promise((done) => { addEventListener("hashchange", () => done(text("main .empty")), {once: true}); history.back() })`
	if got := p.eval(back); got != "Loading…" {
		s.t.Errorf("after Back, the graph says %q", got)
	}
	p.want(".vertex .name", "a-root", "z-child")
}

// waitsForAnUpgradedNode checks that a view recovers by itself after a node of the last release has
// refused one of its parameters.
func (s site) waitsForAnUpgradedNode() {
	var upgraded atomic.Bool
	p := s.open("entity?entity=cli", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if !upgraded.Load() {
			r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "previous=", "unknown=", 1)
		}
		node.ServeHTTP(w, r)
	})
	p.want("main .bad", "This view needs a node that has been upgraded. Retrying.")
	upgraded.Store(true)
	p.want("td.version", "1.0.0")
}

// TestPageInTwentyTabs checks that tabs share one connection, and that each sees the changes of its own registry.
func TestPageInTwentyTabs(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	var repositories []publisher
	for i := range 10 {
		repositories = append(repositories, newPublisher(t, c, fmt.Sprint("team-", i)))
		repositories[i].publish("app", "1.0.0", client.Details{})
	}
	// The tabs are opened by the first one, so that they share its process, which is much cheaper.
	p := newTab(t, browser, c.Nodes[0].URL+"/#/registry?registry=team-0")
	p.eval(`window.tabs = [window]`)
	const shows = `tabs[%d].document.querySelector("td.version")?.textContent === %q`
	for i := 1; i < 20; i++ {
		p.eval(`tabs.push(open("#/registry?registry=team-%d", "_blank", "width=400,height=400"))`, i/2)
		p.until(shows, i, "1.0.0")
	}
	followed := func() (registries []string) {
		for _, connection := range c.Status().Connections {
			registries = append(registries, connection.RegistryID)
		}
		return registries
	}
	c.Wait("a single stream", time.Minute, func() bool { return len(followed()) == 1 })
	for i, repository := range repositories {
		repository.publish("app", fmt.Sprintf("2.%d.0", i), client.Details{})
	}
	for i := range 20 {
		p.until(shows, i, fmt.Sprintf("2.%d.0", i/2))
	}
	p.click("nav", "History")
	p.wantPart(".history", "2.0.0")
	p.wantNone("#trouble p")

	t.Log("the tabs of the registry that was used last get pushes, and need no polling")
	p.eval(`tabs[2].dispatchEvent(new Event("focus"))`)
	c.Wait("the stream to move", time.Minute, func() bool { return slices.Equal(followed(), []string{"team-1"}) })
	p.eval(`tabs[2].fetch = tabs[3].fetch = () => new Promise(() => {})`)
	repositories[1].must(repositories[1].api.Bump(t.Context(), client.BumpRequest{EntityID: "app", Scope: client.Major}))
	p.until(shows, 2, "3.0.0")
	p.until(shows, 3, "3.0.0")
}

// TestPageWhenTheLeaderDies checks that the leader's own page fails over and shows the new leader, and that a page
// opened without a quorum still shows the versions.
func TestPageWhenTheLeaderDies(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := newCluster(t)
	first := c.Leader()
	p := newTab(t, browser, first.URL)
	for _, other := range c.Nodes { // the page can fail over once they accept its origin
		p.until(`%t || performance.getEntriesByName(%q).some((r) => r.responseStatus === 200)`, other == first, other.URL+"/livez")
	}
	p.click("header", "Cluster healthy")
	p.want(".member.leader .id, .flow text", "up to date", "up to date", first.ID)
	p.wantPart("main", "The cluster accepts writes, and can lose 1 node.")
	p.until(`$$(".node").every((card) => card.textContent.includes("B free on disk"))`)
	p.wantPart(".backup", "No backup is known")
	c.Run("backup", filepath.Join(t.TempDir(), "backup"))
	p.wantPart(".backup", "UTC, just now.")
	p.checkAccessibility()

	c.Kill(first)
	second := c.Leader()
	p.want(".member.down .id", first.ID)
	p.want(".member.leader .id, #trouble p", second.ID)
	p.wantPart("main", "The cluster accepts writes, but cannot lose a node.")

	c.Kill(second)
	for _, survivor := range c.Nodes {
		if survivor != first && survivor != second {
			fresh := newTab(t, browser, survivor.URL+"/#/registry?hidden=true")
			fresh.wantPart("#trouble", "No quorum")
			fresh.want("td.version", "1.0.0")
			fresh.checkAccessibility()
		}
	}
}

// tellsLinesAndTablesApart checks that no two kinds of edges look the same, and that a wide table
// in release notes shows that it scrolls, which the keyboard can do too.
func (s site) tellsLinesAndTablesApart() {
	notes := "|" + strings.Repeat(" heading |", 12) + "\n|" + strings.Repeat(" --- |", 12)
	newPublisher(s.t, s.cluster, "lookalikes").publish("wide", "1.0.0", client.Details{Notes: notes})
	p := s.open("graph", nil)
	p.until(`$(".legend .edge")`)
	p.until(`new Set(["linked", "independent", "depends", "requires", "contains", "ambiguous"].map((kind) => {
		$(".legend .edge").setAttribute("class", "edge " + kind)
		const { strokeDasharray, strokeWidth } = getComputedStyle($(".legend .edge path"))
		return strokeDasharray + (parseFloat(strokeWidth) >= 2)
	})).size === 6`)

	p.do(chromedp.EmulateViewport(390, 700))
	s.visit(p, "version?entity=wide&version=1.0.0")
	p.until(`$(".notes table")?.tabIndex === 0 && getComputedStyle($(".notes table")).backgroundImage !== "none"`)
}
