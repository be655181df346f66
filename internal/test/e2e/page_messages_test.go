package e2e_test

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/client"
)

// namesFieldsOfAnEntity checks that each error of the entity's form names its field, and marks only
// the control that is wrong. platform is the grandparent of charts.
func (s site) namesFieldsOfAnEntity() {
	s.apply(client.Entity{ID: "build", Scheme: "counter", CurrentVersion: "1", Group: new("builds")})
	s.tesd("create", "old", "1.0.0")
	s.tesd("rename", "old", "new")
	p := s.open("edit?entity=platform", nil)
	for range 2 {
		p.click("main", "Add a dependency")
	}
	p.write(".dependencies li:first-child input", "cli")
	p.click("main", "Add a label")
	p.press("owner")
	const secondDependency = ".dependencies li:last-child input"
	for _, test := range []struct{ control, wrong, right, want string }{
		{control: secondDependency, wrong: "cli", want: `Depends on: "cli" is listed twice.`},
		{control: secondDependency, wrong: "a b", want: `Depends on: No entity has the name or id "a b".`},
		{control: secondDependency, wrong: "nobody", want: `Depends on: No entity has the name or id "nobody".`},
		{control: secondDependency, wrong: "platform", want: `Depends on: "platform" is this entity itself.`},
		{control: secondDependency, wrong: "old", want: `Depends on: "old" is a former id; it is now "new".`},
		{control: "#field-parentVersionId", wrong: "old", want: `Parent: "old" is a former id; it is now "new".`},
		{control: "#field-parentVersionId", wrong: "No Such", want: `Parent: No entity has the name or id "No Such".`},
		{control: "#field-parentVersionId", wrong: "charts", want: "Parent: It is its own ancestor"},
		{control: "#field-scheme", wrong: "counter", want: "Scheme: The new scheme must be able to read"},
		{control: "#field-group", wrong: "builds", want: "Choose another group."},
		{control: "tes-label-rows input", wrong: "Owner", right: "owner", want: `Labels: Key "Owner" must have`},
		{control: "tes-label-rows input + input", wrong: strings.Repeat("€", 171), want: "Label owner: Has 513 bytes"},
	} {
		p.fill(test.control, test.wrong)
		p.wantPart(".field > .bad", test.want)
		p.until(`$$("[aria-invalid]").length === 1 && document.activeElement === $(%q)`, test.control)
		p.write(test.control, test.right)
		p.until(`!$("[aria-invalid]") && !text(".field > .bad")`)
	}

	// Each of several errors goes with its own correction.
	const firstDependency = ".dependencies li:first-child input"
	p.write(firstDependency, "one")
	p.fill(secondDependency, "two")
	p.until(`$$("[aria-invalid]").length === 2`)
	p.write(firstDependency, "cli")
	p.want(".field > .bad", `Depends on: No entity has the name or id "two".`)

	s.tesd("rename", "cli", "tool")
	s.visit(p, "edit")
	p.write("#field-currentVersion", "2.0.0")
	p.fill("#field-id", "cli")
	p.want("#id-error", `Id: "cli" is a former id; it is now "tool". Choose another id, or edit that entity.`)
	p.write("#field-id", "fresh")
	p.fill("#field-currentVersion", "  ")
	p.want(".field > .bad", "Current version: Is empty; enter a value.")
}

// namesFieldsOfAPreview checks that a refused bump or revert speaks of the form's controls, and offers
// no retry. Revision 2 moves platform and the entities below it, and revision 3 moves charts again.
func (s site) namesFieldsOfAPreview() {
	s.tesd("bump", "minor", "platform")
	s.tesd("bump", "patch", "charts")
	p := s.open("registry", nil)
	for _, test := range []struct{ query, marked, want string }{
		{query: "scope=preminor&preid=a_b", marked: "preid", want: "Pre-release identifier: "},
		{query: "from=old", marked: "from", want: `Hotfix from: "old" is neither a version`},
		{query: "from=0.1.x", marked: "from", want: "Hotfix from: "},
		{query: "scope=exact&version=one", marked: "version", want: `Version "one"`},
		{query: "scope=exact&version=0.9.0", marked: "version", want: "use “Hotfix from” for an older line."},
		{query: "scope=exact&version=0.9.0&from=1.0.0", marked: "version", want: "or a lower “Hotfix from”."},
	} {
		s.visit(p, "bump?entity=cli&"+test.query)
		p.wantPart("tes-preview .bad", test.want)
		p.until(`$("[aria-invalid]").id === %q`, test.marked)
		p.wantNone("tes-preview button")
	}
	p.checkOnPhoneAndDesktop()

	// These are not part of the preview, so only the write is refused. The limits are in bytes.
	for _, test := range []struct{ view, opener, control, verb, want string }{
		{view: "bump?entity=cli", control: "#reason", verb: "Bump 1", want: "Reason: "},
		{view: "bump?entity=platform", control: "#ref", verb: "Bump 3", want: "Ref: "},
		{view: "transaction?revision=3", opener: "Revert…", control: "#reason", verb: "Revert 1", want: "Reason for the revert: "},
	} {
		s.visit(p, test.view)
		if test.opener != "" {
			p.click("main", test.opener)
		}
		p.wantPart("tes-preview .main", test.verb)
		p.eval(`Object.assign($(%q), {value: "€".repeat(400)}).dispatchEvent(new Event("input"))`, test.control)
		p.click("tes-preview", test.verb)
		p.wantPart("tes-preview .bad", test.want)
		p.until(`$("[aria-invalid]") === $(%q)`, test.control)
		p.write(test.control, "short")
		p.until(`!$("[aria-invalid]") && !text("tes-preview .bad")`)
	}

	s.visit(p, "transaction?revision=2")
	p.click("main", "Revert…")
	p.wantPart("tes-preview .bad", "check “Skip entities that have changed since” to revert only the others")

	s.visit(p, "compare?from=1&to=soon")
	p.wantPart("main .bad", `To: "soon" is not`)
	s.visit(p, "history?ref=abc&since=soon")
	p.wantPart("main .bad", `Since: "soon" is not`)
}

// admitsMissingHints checks that the bump form says if it cannot read the owner of its entity, and
// that a second Enter leaves the result of a bump on the page.
func (s site) admitsMissingHints() {
	var failing atomic.Bool
	failing.Store(true)
	p := s.open("bump?entity=cli", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if failing.Load() && strings.HasSuffix(r.URL.Path, "/owners") {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		node.ServeHTTP(w, r)
	})
	p.wantPart("tes-bump .bad", "hotfixes, contents and owner could not be read")
	failing.Store(false)
	p.wantNone("tes-bump .bad")

	p.until(`$$("tes-preview .main").some((button) => (button.focus(), true))`)
	p.press(kb.Enter)
	p.wantPart("tes-preview", "Done")
	p.press(kb.Enter)
	p.want("tes-preview [role=status]", "Done: Command Line is at 1.0.1. This is revision 2.")
}

// finishesAbandonedReservations checks that an abandoned reservation says whether its versions are
// free, and can still be committed or freed.
func (s site) finishesAbandonedReservations() {
	s.tesd("reserve", "minor", "cli") // reservation 2
	s.tesd("reserve", "major", "cli") // 3
	s.tesd("abandon", "2")
	s.tesd("abandon", "3")
	p := s.open("release?reservation=2", nil)
	p.wantPart(".happened", "Its versions were not freed")
	p.click("main", "Commit")
	p.click("dialog[open]", "Commit")
	p.want(".title .tag", "committed")

	s.visit(p, "release?reservation=3")
	p.click("main", "Free its versions")
	p.until(`$("dialog[open] .main").disabled`)
	p.click("dialog[open]", "I have checked")
	p.click("dialog[open]", "Free")
	p.want(".title .tag", "freed")
	p.wantPart(".happened", "its versions were freed")
	p.wantNone(".verdict button")
}

// tellsClosedFromFreed checks that a reservation which a restore has closed does not claim to have freed
// its versions. The proxy gives the answer of a restored cluster.
func (s site) tellsClosedFromFreed() {
	s.tesd("reserve", "minor", "cli")
	s.tesd("abandon", "2", "--reuse")
	p := s.open("release?reservation=2", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if !strings.HasSuffix(r.URL.Path, "/reservations/2") {
			node.ServeHTTP(w, r)
			return
		}
		answer := httptest.NewRecorder()
		r.Header.Del("Accept-Encoding")
		node.ServeHTTP(answer, r)
		maps.Copy(w.Header(), answer.Header())
		w.Header().Del("Content-Length")
		_, _ = io.WriteString(w, strings.Replace(answer.Body.String(), `"freed":`, `"closed":`, 1))
	})
	p.want(".title .tag", "closed")
	p.wantPart(".happened", "They stay allocated.")
	p.wantNone(".verdict button")
}

// explainsInputInItsOwnWords checks that a message about wrong input is true, is about the field
// that is wrong, and can be seen on a phone. cli has had 1.1.0 and 2.0.0.
func (s site) explainsInputInItsOwnWords() {
	s.tesd("bump", "minor", "cli")
	s.tesd("bump", "major", "cli")
	s.tesd("rename", "cli", "tool")
	s.apply(client.Entity{ID: "left", Group: new("pair")}, client.Entity{ID: "right", Group: new("pair")})

	p := s.open("bump?entity=cli", nil)
	p.want(".hint", `"cli" is a former id; it is now "tool". Use that id`)
	p.click(".hint", "Use that id")
	p.want("td.new", "2.0.1")

	p.click("main", "minor")
	p.write("#from", "1.0.x")
	p.wantPart("tes-preview .bad", "Hotfix from: A minor bump")
	p.until(`$("[aria-invalid]").id === "from"`)

	p.do(chromedp.EmulateViewport(390, 700))
	s.visit(p, "bump?entity=tool&scope=exact")
	p.write("#version", "one")
	p.wantPart("label:has(#version)", `Version "one"`)

	s.visit(p, "edit?entity=left")
	p.fill("#field-scheme", "pep440")
	p.wantPart("#scheme-error", "mixes schemes")

	s.visit(p, "releases?since=soon")
	p.want("main .bad", `Since: "soon" is not a date (2026-12-01) or an RFC 3339 time (2026-12-01T09:00:00Z).`)

	p.click("header", "Sign in")
	p.fill("#token input", "Bearer abc")
	p.want("#token-problem", "Enter only the token. It consists of ASCII characters without spaces.")
	p.click("#token", "Cancel")

	p.eval(`location.hash = "#/registry?registry=my shop"`)
	p.wantPart("main .empty", `registry id "my shop" is not letters`)
	p.until(`text("#trouble").includes("my shop") && !text("#trouble").includes("Retrying")`)
}

// linksByName checks that a parent and a dependency can be given by their names, as in the form for bumps.
func (s site) linksByName() {
	s.apply(client.Entity{ID: "shop", DisplayName: "Web Shop"}, client.Entity{ID: "pay", DisplayName: "Pay Desk"})
	p := s.open("edit?entity=cli", nil)
	p.click("main", "Add a dependency")
	p.press("Pay Desk")

	p.fill("#field-parentVersionId", "web shop")

	p.until(`$("tes-entity")`)
	if got := s.entity("cli"); got.ParentVersionID != "shop" || got.DependsOn[len(got.DependsOn)-1].ID != "pay" {
		s.t.Errorf("got the parent %q and the dependencies %v, want shop and pay", got.ParentVersionID, got.DependsOn)
	}
}
