package e2e_test

import (
	"net/http"
	"strings"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// refusesLongText checks that pasted text above a limit marks its field, and is not cut and stored.
func (s site) refusesLongText() {
	p := s.open("registry", nil)
	paste := func(control, text string) {
		p.write(control, "")
		p.eval(`document.execCommand("insertText", false, %q)`, text)
	}
	for _, test := range []struct {
		view, opener, control, verb string
		length                      int
	}{
		{view: "bump?entity=cli", control: "#reason", verb: "Bump 1", length: 1503},
		{view: "bump?entity=platform", control: "#ref", verb: "Bump 3", length: 300},
	} {
		s.visit(p, test.view)
		p.wantPart("tes-preview .main", test.verb)
		paste(test.control, strings.Repeat("a", test.length))
		p.click("tes-preview", test.verb)
		p.until(`$("[aria-invalid]") === $(%q) && $(%[1]q).value.length === %d`, test.control, test.length)
	}

	s.visit(p, "edit")
	paste("#field-id", strings.Repeat("a", 300))
	p.fill("#field-currentVersion", "1.0.0")
	p.wantPart("#id-error", "256")

	read, err := s.api.Entity(s.t.Context(), "cli")
	s.must(read, err)
	if read.Revision != 1 {
		s.t.Errorf("the registry is at revision %d, want 1: nothing may be stored", read.Revision)
	}
}

// reportsASlowSave checks that no form can be canceled or edited while it is saved, and that a user
// who leaves it meanwhile learns the outcome. The proxy holds each write until the test lets it
// pass.
func (s site) reportsASlowSave() {
	s.tesd("reserve", "minor", "platform") // reservation 2
	arrived, proceed := make(chan struct{}), make(chan struct{})
	p := s.open("edit?entity=cli", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if isPageWrite(r) {
			select {
			case arrived <- struct{}{}:
				<-proceed
			case <-r.Context().Done():
			}
		}
		node.ServeHTTP(w, r)
	})
	s.t.Cleanup(func() { close(proceed) })
	leaveWhileSaving := func(form string) {
		<-arrived
		p.wantNone(form + " :is(button, input):enabled")
		p.click("nav", "History")
		p.want("main h2", "History")
		proceed <- struct{}{}
	}

	p.fill("#field-parentVersionId", "nobody")
	leaveWhileSaving("tes-edit")
	p.wantPart("#outcomes .bad", "The edit of cli was not applied.")
	p.checkOnPhoneAndDesktop()
	p.click("#outcomes", "Return to it")
	p.until(`$$("#field-parentVersionId")[0]?.value === "nobody"`)
	p.wantPart("#parentVersionId-error", `No entity has the name or id "nobody".`)
	p.until(`document.activeElement === $("#field-parentVersionId")`)

	p.fill("#field-parentVersionId", "platform")
	leaveWhileSaving("tes-edit")
	p.want("#outcomes p", "The edit of cli was applied.")
	p.click("#outcomes", "Dismiss")

	// A user who is back before the save ends sees its conflict in the form.
	s.visit(p, "edit?entity=charts")
	p.fill("#field-displayName", "Plots")
	<-arrived
	p.click("nav", "History")
	p.want("main h2", "History")
	p.eval("history.back()")
	p.until(`$$("tes-edit form")[0]?.hidden === false`)
	s.tesd("label", "charts", "owner=design")
	proceed <- struct{}{}
	p.wantPart("tes-edit .problem", "Someone else changed this entity in the meantime.")
	p.until(`document.activeElement === $("tes-edit .problem")`)

	// "Return to it" leads to the notice of a conflict.
	s.tesd("label", "charts", "owner=web")
	p.click("tes-edit", "Save")
	leaveWhileSaving("tes-edit")
	p.click("#outcomes", "Return to it")
	p.until(`document.activeElement.matches("tes-edit .problem")`)

	s.visit(p, "bump?entity=charts")
	p.click("tes-preview", "Bump 1")
	leaveWhileSaving("tes-bump")
	p.want("#outcomes p", "The bump of charts was applied.")
	p.click("#outcomes", "Dismiss")

	s.visit(p, "release?reservation=2")
	p.click("main", "Commit")
	p.click("dialog[open]", "Commit")
	leaveWhileSaving("dialog[open]")
	p.want("#outcomes p", "Commit Platform 1.1.0 was applied.")
}

// keepsStrayLabels checks that a reload keeps the rows of labels whose key is missing or repeated,
// and that they still keep the form from being saved.
func (s site) keepsStrayLabels() {
	s.tesd("label", "cli", "owner=tools")
	p := s.open("edit?entity=cli", nil)
	p.click("main", "Add a label")
	p.press("owner", kb.Tab, "accounts")
	p.click("main", "Add a label")
	p.press(kb.Tab, "no key")

	p.do(chromedp.Reload())

	p.until(`$$("tes-label-rows input").map((input) => input.value).join() === "owner,tools,owner,accounts,,no key"`)
	p.until(`$$("tes-label-rows :invalid").length === 2`)
}
