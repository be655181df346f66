package e2e_test

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"

	"github.com/chromedp/chromedp"
	"github.com/tesd/tesd/client"
)

// mergesLists checks that a save keeps what somebody else has done to other labels and dependencies,
// and shows their value of one that both have changed, also after a reload or an invalid save.
func (s site) mergesLists() {
	s.tesd("label", "cli", "owner=team-a", "old=x", "tier=2")
	p := s.open("edit?entity=cli", nil)
	p.write("tes-label-rows li:nth-child(3) input + input", "1") // the rows are old, owner and tier
	p.click("main", "Add a label")
	p.press("mine")
	p.click("main", "Add a dependency")
	p.press("charts")

	theirs := s.entity("cli")
	theirs.Labels = map[string]string{"owner": "team-b", "runbook": "x", "tier": "3"}
	theirs.DependsOn = []client.Dependency{{ID: "platform", From: "major"}}
	s.must(s.api.Put(s.t.Context(), theirs))
	wantNotice := func() {
		s.t.Helper()
		p.want(".problem li", "Label old has changed. Saving keeps that change.", "Label owner has changed. Saving keeps that change.",
			"Label tier is now 3. Saving replaces that with yours.", "Label runbook has changed. Saving keeps that change.",
			"Dependency on platform has changed. Saving keeps that change.")
	}
	p.click("main", "Save")
	wantNotice()

	p.do(chromedp.Reload())
	wantNotice()
	p.until(`document.activeElement === $(".problem")`)
	s.visit(p, "history")
	p.eval("history.back()")
	wantNotice()
	p.fill("#field-parentVersionId", "nobody")
	p.wantPart("#parentVersionId-error", "No entity has the name or id")
	wantNotice()
	p.checkOnPhoneAndDesktop()

	p.fill("#field-parentVersionId", "")
	p.until(`$("tes-entity")`)
	got := s.entity("cli")
	if want := map[string]string{"mine": "", "owner": "team-b", "runbook": "x", "tier": "1"}; !maps.Equal(got.Labels, want) {
		s.t.Errorf("the labels are %v, want %v", got.Labels, want)
	}
	if want := []client.Dependency{{ID: "platform", From: "major"}, {ID: "charts", From: "patch"}}; !slices.Equal(got.DependsOn, want) {
		s.t.Errorf("the dependencies are %v, want %v", got.DependsOn, want)
	}

	s.visit(p, "history")
	p.want("#revision-4 .edit", "Dependency on charts: any bump", "Label mine: empty", "Label tier: changed to 1")
	s.visit(p, "transaction?revision=3")
	p.wantPart("dl", "Label old: removed Label owner: changed to team-b")
}

// followsARenameWhileEditing checks that a draft moves to the new id of its entity, whether the user
// saves it or opens the form of that id.
func (s site) followsARenameWhileEditing() {
	p := s.open("edit?entity=cli", nil)
	p.write("#field-description", "Mine")
	s.tesd("rename", "cli", "tool")
	p.want("main .title small", "tool")
	p.click("main", "Save")
	p.want(".problem a", "tool")
	p.until(`location.hash.includes("entity=tool")`)

	s.visit(p, "registry")
	s.tesd("rename", "tool", "kit")
	s.visit(p, "edit?entity=kit")
	p.wantPart(".notice", "unsaved changes")
	p.click("main", "Save")
	p.want(".problem a", "kit")
	p.click("main", "Save")
	p.until(`$("tes-entity")`)
	if got := s.entity("kit").Description; got != "Mine" {
		s.t.Errorf("the description of kit is %q, want that of the draft", got)
	}
}

// followsRenamedDependencies checks that removing or adding a dependency still takes effect after
// somebody else has renamed it.
func (s site) followsRenamedDependencies() {
	s.apply(client.Entity{ID: "app", DependsOn: []client.Dependency{{ID: "cli", From: "patch"}}})
	p := s.open("edit?entity=app", nil)
	p.click(".dependencies", "Remove")
	p.click("main", "Add a dependency")
	p.press("charts")
	s.tesd("rename", "cli", "tool")
	s.tesd("rename", "charts", "plots")

	p.click("main", "Save")
	p.wantPart(".problem", "Dependency on tool is now any bump. Saving removes it.")
	p.click("main", "Save")
	p.until(`$("tes-entity")`)

	if got, want := s.entity("app").DependsOn, []client.Dependency{{ID: "plots", From: "patch"}}; !slices.Equal(got, want) {
		s.t.Errorf("the dependencies are %v, want %v", got, want)
	}
}

// findsItsOwnSave checks that saving again after a lost response and a reload succeeds, instead of
// blaming somebody else for the change.
func (s site) findsItsOwnSave() {
	p, losing := s.openLosingResponses("edit?entity=cli")
	losing.Store(true)
	p.fill("#field-displayName", "Mine")
	p.wantPart(".problem", "The change may have been applied.")
	losing.Store(false)

	p.do(chromedp.Reload())
	p.click("main", "Save")
	p.want("tes-entity h2", "Mine")
}

// openLosingResponses opens a view behind a proxy that, while the flag is set, passes each write on
// but answers it with 502.
func (s site) openLosingResponses(view string) (tab, *atomic.Bool) {
	s.t.Helper()
	var losing atomic.Bool
	return s.open(view, func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if isPageWrite(r) && losing.Load() {
			w.WriteHeader(http.StatusBadGateway)
			w = httptest.NewRecorder()
		}
		node.ServeHTTP(w, r)
	}), &losing
}

// takesBackALostSave checks that a form does not close as saved while the stored entity differs from
// it, and that taking an edit back counts as an edit.
func (s site) takesBackALostSave() {
	p, losing := s.openLosingResponses("edit?entity=cli")
	losing.Store(true)
	p.click("main", "Add a label")
	p.press("owner")
	p.fill("#field-parentVersionId", "platform")
	p.wantPart(".problem", "The change may have been applied.")
	losing.Store(false)

	p.click("tes-label-rows", "Remove")
	p.fill("#field-parentVersionId", "")
	p.wantPart(".problem", "Your earlier attempt may have been applied. Your edits are still in the form.")
	p.wantPart(".problem", "Parent is now platform. Saving replaces that with yours.")
	p.click("main", "Save")
	p.until(`$("tes-entity")`)
	if got := s.entity("cli"); got.ParentVersionID != "" || len(got.Labels) > 0 {
		s.t.Errorf("cli has the parent %q and the labels %v, want neither", got.ParentVersionID, got.Labels)
	}

	// Sending a lost save again returns its first result, although somebody has overwritten it since.
	p.click("tes-entity", "Edit")
	losing.Store(true)
	p.fill("#field-displayName", "Mine")
	p.wantPart(".problem", "The change may have been applied.")
	losing.Store(false)
	s.apply(client.Entity{ID: "cli", DisplayName: "Theirs"})
	p.click("main", "Save")
	p.want(".problem li", "Name is now Theirs. Saving replaces that with yours.")
}

// followsARecreation checks that a draft continues with an entity that was deleted and created again,
// whether a save or a reload finds that out.
func (s site) followsARecreation() {
	for id, findOut := range map[string]func(tab){
		"cli": func(p tab) { p.fill("#field-currentVersion", "3.0.0") },
		"charts": func(p tab) {
			p.write("#field-id", "platform") // the draft must not overwrite that entity
			p.do(chromedp.Reload())
		},
	} {
		p := s.open("edit?entity="+id, nil)
		p.write("#field-description", "Mine")
		s.tesd("delete", id)
		p.click("main", "Save")
		p.wantPart(".problem", "Someone else deleted this entity")
		s.tesd("create", id, "2.0.0")

		findOut(p)

		p.wantPart(".problem", "It now exists at version 2.0.0, and this form edits it.")
		p.wantNone(".field > .bad")
		p.click("main", "Save")
		p.want("tes-entity .head :is(.current, bdi)", "2.0.0", "Mine")
	}
}

// continuesALostCreation checks that a form goes on to edit the entity that it has created without
// learning so, whether the user or somebody else has changed something since.
func (s site) continuesALostCreation() {
	for id, change := range map[string]func(tab){
		"ours":   func(p tab) { p.write("#field-displayName", "Mine") },
		"theirs": func(tab) { s.apply(client.Entity{ID: "theirs", DisplayName: "Theirs"}) },
	} {
		p, losing := s.openLosingResponses("edit")
		losing.Store(true)
		p.write("#field-id", id)
		p.fill("#field-currentVersion", "1.0.0")
		p.wantPart(".problem", "The change may have been applied.")
		losing.Store(false)
		change(p)

		p.click("main", "Create")

		p.wantPart(".problem", "It now exists at version 1.0.0, and this form edits it.")
		p.write("#field-description", "Edited")
		p.click("main", "Save")
		p.want("tes-entity .head bdi", "Edited")
	}
	if got := s.entity("ours").DisplayName; got != "Mine" {
		s.t.Errorf("the name is %q, want that of the second attempt", got)
	}
}

// saysThatSavingRemoves checks what the form says about a label that the user has removed, and that
// somebody else has changed since.
func (s site) saysThatSavingRemoves() {
	s.tesd("label", "cli", "owner=tools")
	p := s.open("edit?entity=cli", nil)
	p.click("tes-label-rows", "Remove")
	s.tesd("label", "cli", "owner=web")

	p.click("main", "Save")

	p.want(".problem li", "Label owner is now web. Saving removes it.")
}
