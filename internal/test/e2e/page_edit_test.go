package e2e_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPageOfAnEmptyNode checks that a newcomer can create, bump, revert and edit entities with only the page, and that a second
// tab shows each change without a reload.
func TestPageOfAnEmptyNode(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	watcher := newTab(t, browser, c.Nodes[0].URL)
	p := newTab(t, browser, c.Nodes[0].URL)
	p.wantPart("main", "Create the first entity")
	p.wantPart("footer", "Current as of") // the page has compared its revision with the cluster's
	p.wantNone("#trouble p")

	t.Log("the first view is small, and lacks the parser of Markdown")
	const files = `performance.getEntriesByType("resource").filter((r) => r.name.includes("/web/"))`
	size, err := strconv.Atoi(p.eval(files + `.reduce((sum, r) => sum + r.encodedBodySize, 0)`))
	t.Logf("the first view takes %d bytes", size)
	if err != nil || size == 0 || size > 140_000 {
		t.Errorf("want 1 to 140,000 bytes; error: %v", err)
	}
	p.until(`!` + files + `.some((r) => /markdown-it/.test(r.name))`)
	p.checkOnPhoneAndDesktop()

	t.Log("a product with two linked parts")
	p.click("main", "Create the first entity")
	p.write("#field-id", "shop")
	p.press(kb.Tab, "one", kb.Tab, "Shop", kb.Enter)
	p.wantPart("#currentVersion-error", `Version "one"`)
	p.until(`document.activeElement === $("#field-currentVersion[aria-invalid=true]")`)
	p.checkOnPhoneAndDesktop()
	p.fill("#field-currentVersion", "1.0.0")
	p.click("tes-entity", "Add a child")
	p.write("#field-id", "shop/api")
	p.press(kb.Tab, "0.3.0", kb.Enter)
	p.click("aside", "Shop")
	p.want("main h2", "Shop")
	p.click("tes-entity", "Add a child")
	p.write("#field-id", "shop/web")
	p.press(kb.Tab, "2.0.0", kb.Tab, "Wbe", kb.Tab, "HTML/CSS") // the slash must not move to the search box
	p.click("main", "Add a dependency")
	p.press("shop/api")
	p.checkOnPhoneAndDesktop()
	p.click("main", "Create")
	p.want(".head bdi, .upstream a", "HTML/CSS", "Shop", "shop/api")
	watcher.want("td.version", "1.0.0", "0.3.0", "2.0.0")

	t.Log("the result of a bump stands above its button")
	p.click("aside", "Shop")
	p.want("main h2", "Shop")
	p.click("main", "Bump…")
	p.click("main", "major")
	p.wantPart("tes-preview", "Shop would get 2.0.0, and 2 other entities would move too. Bump 3 entities")
	p.click("main", "Bump 3 entities")
	// The two children are linked to Shop, so each gets a major step too.
	watcher.want("td.version", "2.0.0", "1.0.0", "3.0.0")

	t.Log("the bump and a name were mistakes")
	p.until(`$$("tes-preview a").some((a) => a.textContent === "Show entity" && /^#.entity.*entity=shop$/.test(a.hash))`)
	p.click("main", "Show transaction")
	p.click("main", "Revert…")
	const taken = "The withdrawn versions stay allocated, so later bumps skip them."
	p.want("[aria-label=Revert] > p", taken)
	p.click("main", "Nothing was published")
	p.wantNone("[aria-label=Revert] > p")
	p.click("main", "Nothing was published")
	p.click("main", "Revert 3 entities")
	p.want(".title .tag", "reverted")
	p.want("[aria-label=Revert] :is(label, .quiet)", taken)
	p.checkOnPhoneAndDesktop()
	p.until(`$("#search").placeholder === "Find an entity"`)
	p.click("nav", "Entities")
	p.click("tes-registry", "Wbe")
	p.click("tes-entity", "Edit")
	p.fill("#field-displayName", "Web")
	watcher.want("tbody a, td.version", "Shop", "1.0.0", "shop/api", "0.3.0", "Web", "2.0.0")
	watcher.click("nav", "History")
	watcher.want(".kind", "Edit", "Revert of revision 4", "Bump", "Creation", "Creation", "Creation")
}

func (s site) entity(id string) client.Entity {
	s.t.Helper()
	r, err := s.api.Entity(s.t.Context(), id)
	s.must(r, err)
	return r.Entity
}

// keepsWhatWasTyped checks that an unsaved edit survives another user's edit, a reload, a bump and even the entity's deletion. A
// conflict is shown before anything is overwritten. Only Cancel discards the edit.
func (s site) keepsWhatWasTyped() {
	theirs := s.entity("cli")
	theirs.Files = []client.File{{Path: "VERSION", Pattern: "(.+)"}}
	theirs.DependsOn, theirs.Group = []client.Dependency{{ID: "charts", From: "minor"}}, new("tools")
	s.must(s.api.Put(s.t.Context(), theirs))
	p := s.open("edit?entity=cli", nil)
	p.write("#field-displayName", "Mine")
	p.write("#field-group", "")
	p.click("main", "Remove")

	theirs.DisplayName, theirs.Description = "<img src=x>\u202e", "two\r\nlines"
	s.must(s.api.Put(s.t.Context(), theirs))
	p.click("main", "Save")
	p.want(".problem li", "Name is now <img src=x><U+202E>. Saving replaces that with yours.", "Description has changed. Saving keeps that change.")
	p.checkOnPhoneAndDesktop()
	if got := s.entity("cli"); !reflect.DeepEqual(got, theirs) {
		s.t.Fatalf("despite the conflict, the entity is %+v", got)
	}

	// Neither a reload nor a bump is in the way, and what the user has not touched stays as it is.
	p.do(chromedp.Reload())
	p.wantPart(".notice", "unsaved changes")
	s.tesd("bump", "patch", "cli")
	p.click("main", "Save")
	p.want("tes-entity h2", "Mine")
	want := theirs
	want.DisplayName, want.CurrentVersion, want.DependsOn, want.Group = "Mine", "1.0.1", nil, nil
	if got := s.entity("cli"); !reflect.DeepEqual(got, want) {
		s.t.Errorf("the entity is %+v, want %+v", got, want)
	}

	p.click("tes-entity", "Edit")
	p.write("#field-displayName", "Discarded")
	p.click("main", "Cancel")
	p.click("tes-entity", "Edit")
	p.until(`$$("#field-displayName")[0]?.value === "Mine"`)
	p.write("#field-displayName", "Back again")
	s.tesd("delete", "cli")
	p.click("main", "Save")
	p.wantPart(".problem", "Someone else deleted this entity")
	p.fill("#field-currentVersion", "1.1.0")
	p.want("tes-entity :is(h2, .current)", "Back again", "1.1.0")
}

// deletesOnlyWhatItShowed checks that the page does not delete an entity that has a child, as platform has, or that has changed
// since the page showed it.
func (s site) deletesOnlyWhatItShowed() {
	p := s.open("edit?entity=platform", nil)
	p.click("main", "Delete…")
	p.click("dialog[open]", "Delete")
	p.wantPart("dialog[open] .bad", "@harbor/ui")
	p.checkOnPhoneAndDesktop()
	p.press(kb.Escape)
	p.until(`document.activeElement.textContent === "Delete…"`)

	s.visit(p, "edit?entity=charts")
	p.click("main", "Delete…")
	s.apply(client.Entity{ID: "charts", DisplayName: "Still needed", ParentVersionID: "@harbor/ui"})
	p.click("dialog[open]", "Delete")
	p.wantPart(".problem", "Nothing was deleted. Review the changes before you delete it. Name has changed.")
	s.wantVersion("charts", "1.0.0")

	// Only its version tells a new entity from one with the same definition.
	p.click("main", "Delete…")
	s.tesd("delete", "charts")
	s.apply(client.Entity{ID: "charts", DisplayName: "Still needed", ParentVersionID: "@harbor/ui", CurrentVersion: "2.0.0"})
	p.click("dialog[open]", "Delete")
	p.wantPart(".problem", "Nothing was deleted. Review the changes before you delete it. It now exists at version 2.0.0")
	p.click("main", "Delete…")
	p.click("dialog[open]", "Delete")
	p.want("tes-registry tbody a", "@harbor/ui", "Command Line", "Platform")
}

// createsOnce checks that the form explains a taken or invalid id, and that creating again after a lost response succeeds instead
// of finding the id taken. The entity cli exists from the start.
func (s site) createsOnce() {
	var losing, frozen atomic.Bool
	p := s.open("edit", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if isPageWrite(r) && frozen.Load() {
			refuseAsFrozen(w)
			return
		}
		if isPageWrite(r) && losing.Load() { // the browser gets the headers of a response, but no body
			w.Header().Set("Tes-Request-Id", "r1")
			w.WriteHeader(http.StatusOK)
			w = httptest.NewRecorder()
		}
		node.ServeHTTP(w, r)
	})
	p.write("#field-currentVersion", "41")
	p.write("#field-scheme", "counter")
	for id, problem := range map[string]string{"cli": "already exists", "../registry": "No part of an id", "a?b": "has a character outside"} {
		p.fill("#field-id", id)
		p.wantPart("#id-error", problem)
		p.until(`document.activeElement === $("#field-id[aria-invalid=true]")`)
	}
	losing.Store(true)
	p.fill("#field-id", "build")
	p.wantPart(".problem", "The response was incomplete. The change may have been applied.")
	p.until(`document.activeElement === $(".problem") && !$("[aria-invalid]")`)
	losing.Store(false)

	// The refusal of a second attempt does not prove that the first one failed.
	frozen.Store(true)
	p.click("main", "Create")
	p.wantPart(".problem", "It is frozen. The change may have been applied.")
	frozen.Store(false)

	p.click("main", "Create")
	p.want("tes-entity .head :is(h2, .current, .tag)", "build", "41", "counter")
}

// linksContents checks that a version lists the entities that it contains apart from the packages that it requires. Each link
// leads to the contained version, which revision 1 has created, even if the entity has since been bumped or deleted.
func (s site) linksContents() {
	s.tesd("bump", "minor", "@harbor/ui")
	details := client.Details{Commit: "abc123", Requires: &[]client.Requirement{
		{Ecosystem: "npm", Name: "icons", Range: "^1.0.0"},
		{Ecosystem: "tesd", Name: "@harbor/ui", Range: "1.0.0"},
		{Ecosystem: "tesd", Name: "cli", Range: "1.0.0"},
	}}
	s.must(s.api.Describe(s.t.Context(), client.DescribeRequest{Versions: []client.DescribedVersion{{EntityID: "platform", Version: "1.0.0", Details: details}}}))
	s.tesd("delete", "cli")
	p := s.open("version?entity=platform&version=1.0.0", nil)
	p.want("main tr", "Contains Version", "@harbor/ui 1.0.0", "cli 1.0.0", "Requires Range Ecosystem", "icons ^1.0.0 npm")
	p.checkOnPhoneAndDesktop()
	for i, id := range []string{"@harbor/ui", "cli"} {
		p.click(".contents tr:nth-child("+strconv.Itoa(i+1)+")", "1.0.0")
		p.want("main :is(h2, .current)", id, "1.0.0")
		p.wantPart("dl", "revision 1")
		p.eval("history.back()")
	}
}

// createsARegistry checks that the form creates a registry with its first entity, as the command line
// does, and that the entity's page never says that it is missing. The proxy holds back the events.
func (s site) createsARegistry() {
	held, proceed := context.WithCancel(s.t.Context())
	defer proceed()
	p := newTab(s.t, s.browser, newPathProxy(s.t, s.cluster.Nodes[0].URL, func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/events") || strings.HasSuffix(r.URL.Path, "/history") {
			<-held.Done()
		}
		node.ServeHTTP(w, r)
	})+"#/registry?registry=unborn")
	p.wantPart("main", "This registry does not exist. Unless it was deleted, its first entity creates it.")
	p.click("main", "Create the first entity")
	p.write("#field-id", "shop")
	p.wantNone("#trouble p")

	p.fill("#field-currentVersion", "1.0.0")

	p.want("tes-entity td.version", "1.0.0")
	p.wantNone(".head .tag")
	proceed()
	p.want(".head :is(.current, .tag)", "1.0.0", "semver")
}
