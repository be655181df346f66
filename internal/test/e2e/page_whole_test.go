package e2e_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// searchesAllVersions checks that searches, links and suggestions reach beyond the loaded page. One
// record imports 2.0.0 to 2.0.2 and 3.0.0 to 3.0.449 of cli, one a day from 2020-01-01 on.
func (s site) searchesAllVersions() {
	var versions []client.RecordedVersion
	for line, count := range []int{3, 450} {
		for patch := range count {
			versions = append(versions, client.RecordedVersion{
				EntityID: "cli", Version: fmt.Sprintf("%d.0.%d", 2+line, patch), Ref: "abc",
				ReleasedAt: time.Date(2020, 1, 1+len(versions), 12, 0, 0, 0, time.UTC),
			})
		}
	}
	s.must(s.api.Record(s.t.Context(), client.RecordRequest{Versions: versions}))

	p := s.open("entity?entity=cli", nil)
	p.until(`$$("td.version").length === 200`)
	p.write("#version", "2.")
	p.want("td.version", "2.0.2", "2.0.1", "2.0.0")
	p.write("#version", "3.0.0")
	p.want("td.version", "3.0.0")
	p.click("[id='version-3.0.0']", "Compare")
	p.until(`$("#from")?.value === "cli@2.0.2"`)

	s.visit(p, "history?ref=abc&since=2020-01-02 12:00 UTC&until=2020-01-03")
	p.want("td.version", "2.0.2", "2.0.1")

	s.visit(p, "bump?entity=cli")
	p.until(`Array.from($("#lines").options, (option) => option.value).join() === "2.0.x,1.0.x"`)
}

// listsTheNewestReservations checks that the overview picks its cards from all reservations.
func (s site) listsTheNewestReservations() {
	for range 105 {
		s.must(s.api.Reserve(s.t.Context(), client.BumpRequest{EntityID: "cli", Scope: client.Patch}))
	}
	p := s.open("releases", nil)
	p.wantPart(".unfinished li:first-child", "1.0.105")
	p.click("main", "Show all")
	p.click("main", "More")
	p.want(".card p", "Command Line 1.0.5", "Command Line 1.0.4", "Command Line 1.0.3", "Command Line 1.0.2", "Command Line 1.0.1")

	for _, reservation := range []string{"2", "3", "4", "5", "6"} {
		s.tesd("abandon", reservation)
	}
	p.wantPart(".cards li:first-child", "1.0.105") // the second page is gone
}

// marksRevertsOnOlderPages checks that the history marks a transaction whose revert is on another page.
func (s site) marksRevertsOnOlderPages() {
	s.tesd("bump", "minor", "platform")
	for range 101 {
		s.must(s.api.Bump(s.t.Context(), client.BumpRequest{EntityID: "cli", Scope: client.Patch}))
	}
	p := s.open("history", nil)
	p.click("main", "Older")
	p.want("#revision-2 .summary", "Bump")
	s.tesd("revert", "2")
	p.want("#revision-2 .summary .tag", "reverted")
}

// comparesAHotfix checks that the comparison of a hotfix says nothing of the current version.
func (s site) comparesAHotfix() {
	s.tesd("bump", "minor", "cli")
	s.tesd("bump", "patch", "cli", "--from", "1.0.x")
	p := s.open("compare?from=cli@1.0.0&to=cli@1.0.1", nil)
	p.wantPart(".pins", "1.0.0 → 1.0.1")
	p.until(`!text("main").includes("1.1.0")`)
}

// readsItsOwnTimes checks that a time from the page works as a point, and that the address and the
// title follow the snapshot's inputs.
func (s site) readsItsOwnTimes() {
	s.tesd("bump", "2.0.0-nightly.20270104.abcdef1", "cli")
	p := s.open("history", nil)
	p.until(`$("#revision-2")`)
	printed := p.eval(`$("#revision-2 .who").firstChild.data`)
	p.fill("#point", printed)
	p.wantPart(".count", "at revision 2")

	p.write("#q", "comm")
	p.do(chromedp.Reload())
	p.want("tbody th a", "Command Line")
	p.do(chromedp.EmulateViewport(375, 800))
	p.until(`$$("td.version").every((cell) => cell.scrollWidth <= cell.clientWidth && cell.offsetHeight <= 57)`)

	p.fill("#point", "2020-01-01")
	p.wantPart(".count", "2020-01-01 means the start of that day, 00:00 UTC.")
	p.until(`document.title.startsWith("2020-01-01")`)
}

// TestPageGraphIgnoresTheFeed checks that the graph of all registries and the dependents of an entity
// do not depend on what was released last.
func TestPageGraphIgnoresTheFeed(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	libs, apps := newPublisher(t, c, "libs"), newPublisher(t, c, "apps")
	c.Run("create", "kit", "1.0.0", "--registry", "libs")
	provided := client.Details{Commit: "abc", Packages: &[]client.Package{{Ecosystem: "npm", Name: "@acme/ui"}}}
	libs.must(libs.api.Describe(t.Context(), client.DescribeRequest{Versions: []client.DescribedVersion{{EntityID: "kit", Version: "1.0.0", Details: provided}}}))
	apps.publish("shop", "1.0.0", client.Details{Requires: &[]client.Requirement{{Ecosystem: "npm", Name: "@acme/ui", Range: "^1.0.0"}}})
	c.Run("create", "unrelated", "1.0.0")
	for range 120 { // none of these versions names a package
		libs.must(libs.api.Bump(t.Context(), client.BumpRequest{EntityID: "kit", Scope: client.Patch}))
	}

	p := newTab(t, browser, c.Nodes[0].URL+"/#/graph?registry=*")
	p.want("main h2, .vertex .name", "Who uses what", "kit", "shop")
	p.eval(`location.hash = "#/graph?registry=libs"`)
	p.want("main h2, .vertex .name", "What moves with what", "kit", "shop")
	p.eval(`location.hash = "#/entity?registry=libs&entity=kit"`)
	p.want(".downstream a", "shop")
}

// describesVersionsTruly checks that a version's page calls it released only if it was, and says that its entity was renamed.
func (s site) describesVersionsTruly() {
	s.tesd("reserve", "minor", "cli")
	p := s.open("version?entity=cli&version=1.1.0", nil)
	p.want(".title .tag, dt:first-child", "reserved", "Allocated")
	s.tesd("commit", "2")
	p.want(".title .tag, dt:first-child", "Released")
	s.tesd("rename", "cli", "tool")
	p.want(".notice", "This entity was renamed to tool.")
}

// explainsAnEmptyPast checks that a date before an import does not look as if the import had failed.
func (s site) explainsAnEmptyPast() {
	s.tesd("record", "cli", "0.8.0", "--date", "2020-03-01")
	const explanation = "The registry was still empty at 2020-04-01. Imported versions appear here only from the time they were imported."
	p := s.open("history", nil)
	p.write("#point", "2020-04-01")
	p.press(kb.Tab)
	p.want(":focus", "Show")
	p.press(kb.Enter)
	p.wantPart(".count", explanation)
	p.click("main", "Compare with now")
	p.wantPart("tes-compare .count", explanation)
	s.visit(p, "compare?from=2020-02-01&to=2020-04-01")
	p.until(`text(".count").startsWith(%q)`, explanation)

	// The present cannot be compared with itself.
	s.visit(p, "at")
	p.wantPart(".count", "4 entities at revision 2")
	p.wantNone(".title .actions")
}
