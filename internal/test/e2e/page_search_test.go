package e2e_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPageSearchReachesEveryMatch checks that the keyboard can reach an id that 14 registries have,
// either by showing more matches or by naming the registry.
func TestPageSearchReachesEveryMatch(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	for i := range 14 {
		c.Run("create", "api", "1.0.0", "--registry", fmt.Sprintf("repo-%02d", i+1))
	}
	c.Run("create", "booking-service", "1.0.0")
	p := newTab(t, browser, c.Nodes[0].URL)
	p.want("main h2", "Entities")

	p.search("api")
	p.want("#match-12", "Show more matches")
	p.checkOnPhoneAndDesktop()
	p.press(kb.ArrowUp, kb.Enter)
	p.want("[aria-selected=true] small", "in the registry repo-13")
	p.press(kb.ArrowDown, kb.Enter)
	p.want("#where, main h2", "Registry repo-14", "api")

	for text, want := range map[string]string{"api repo-14": "repo-14", "service booking": client.DefaultRegistry} {
		p.search(text)
		p.want("#matches small", "in the registry "+want)
		p.press(kb.Escape)
	}
}

// keepsNamesReadable checks that neither a label nor a long version cuts a name on a phone.
func (s site) keepsNamesReadable() {
	s.apply(client.Entity{ID: "plots", DisplayName: "Harbor UI Charts", Labels: map[string]string{"owner": "design"}})
	s.apply(client.Entity{ID: "nightly", DisplayName: "Harbor Nightly", CurrentVersion: "1.0.0-" + strings.Repeat("nightly.", 5) + "1"})
	p := s.open("registry", nil)
	p.do(chromedp.EmulateViewport(390, 800))

	p.until(`innerWidth === 390 && $$("tbody a").some((a) => a.title === "Harbor UI Charts" && a.scrollWidth <= a.clientWidth)`)

	p.search("Harbor Nightly")
	p.want("#matches bdi", "Harbor Nightly")
	p.until(`$("#matches bdi").offsetHeight < 30`) // one line
}

// searchesAlikeEverywhere checks that the header, the list of entities and a snapshot find the same
// entities for the same words. The names are unique among the registries of all scenarios.
func (s site) searchesAlikeEverywhere() {
	s.apply(
		client.Entity{ID: "gate", DisplayName: "Gate", CurrentVersion: "1.7.2", Labels: map[string]string{"crew": "team-1"}},
		client.Entity{ID: "@dock/yard", DisplayName: "Yard", Description: "Stacks boxes if mode=tall", Labels: map[string]string{"crew": "team-10"}},
		client.Entity{ID: "quay-api", DisplayName: "Quay Tracking", Labels: map[string]string{"crew": "Night Shift"}})
	p := s.open("registry", nil)
	tests := []struct {
		text string
		want []string
	}{
		{text: "tracking QUAY", want: []string{"Quay Tracking"}},
		{text: "crew=team-1", want: []string{"Gate"}},
		{text: "crew=team"},
		{text: "crew=Night Shift api", want: []string{"Quay Tracking"}},
		{text: "mode=tall", want: []string{"Yard"}}, // no label
		{text: "gate@1.7.2", want: []string{"Gate"}},
		{text: "gate@1.7"},
		{text: "@dock/yard@v1.0.0", want: []string{"Yard"}},
		{text: "gate grammar", want: []string{"Gate"}}, // the registry
		{text: "stacks", want: []string{"Yard"}},
	}
	for _, field := range []struct{ view, input, results string }{
		{view: "registry?q=", input: "#q", results: "tbody th a"},
		{view: "at", input: "#q", results: "tbody th a"},
		{view: "history", input: "#search", results: "#matches bdi"},
	} {
		s.visit(p, field.view)
		for _, test := range tests { // each result differs from the one before, so none can be stale
			p.eval(`Object.assign($(%q), {value: %q}).dispatchEvent(new Event("input"))`, field.input, test.text)
			p.want(field.results, test.want...)
		}
	}

	// The header also finds an earlier version, and a registry is a match too.
	s.tesd("bump", "major", "gate")
	p.fill("#search", "gate@1.7.2")
	p.want("tes-version .title :is(h2, .current)", "Gate", "1.7.2")
	p.search("grammar")
	p.want(".popup", "grammar Registry")

	s.visit(p, "history")
	p.fill("#point", "revision 2")
	p.wantPart(".count", "at revision 2")
}

// keepsItsPlaceWhileSearching checks that a search moves neither the list behind it nor its focus,
// even if it leads to another registry and Back.
func (s site) keepsItsPlaceWhileSearching() {
	var entities []client.Entity
	for i := range 90 {
		entities = append(entities, client.Entity{ID: fmt.Sprint("row-", 10+i)})
	}
	s.apply(entities...)
	s.cluster.Run("create", "faraway", "1.0.0", "--registry", "elsewhere")
	p := s.open("registry", nil)
	p.want("main [role=status]", "94 entities")
	p.eval("scrollTo(0, 3000)")
	p.until(`$$("tbody a").some((a) => a.title === "row-65" && (a.focus({preventScroll: true}), true))`)
	const isInPlace = `scrollY === 3000 && document.activeElement.title === "row-65"`

	p.search("faraway")
	p.want("#matches bdi", "faraway")
	p.press(kb.Escape)
	p.until(isInPlace)

	p.search("faraway")
	p.press(kb.Enter)
	p.want("#where, tes-entity .current", "Registry elsewhere", "1.0.0")
	p.eval("history.back()")
	p.want("main [role=status]", "94 entities")
	p.until(isInPlace)

	p.search("")
	p.press(kb.Tab)
	p.until(`scrollY === 3000 && document.activeElement.closest("#health")`)
}
