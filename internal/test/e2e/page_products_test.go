package e2e_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/client"
)

// contentsFlag writes a file of contents, and returns the flag that names it.
func (s site) contentsFlag(pins ...string) string {
	name := filepath.Join(s.t.TempDir(), "pins")
	s.must(nil, os.WriteFile(name, []byte(strings.Join(pins, "\n")), 0o600))
	return "--contents=" + name
}

// answersAboutProducts checks that the page shows which products contain a version, and warns if a later product may have lost a
// hotfix. suite contains shop, which contains auth. Their 1.1.0 has the hotfix auth@1.0.1. Their 1.2.0 has auth under its new id,
// identity, at 1.2.0, which does not descend from the hotfix.
func (s site) answersAboutProducts() {
	for _, id := range []string{"auth", "shop", "suite"} {
		s.tesd("create", id, "1.0.0")
	}
	s.tesd("bump", "minor", "auth", "--reason", "Add passkeys")
	s.tesd("bump", "patch", "auth", "--from", "1.0.0", "--ref", "4f2a91c", "--reason", "Fix a leak")
	s.tesd("bump", "minor", "shop", "--ref", "a1", s.contentsFlag("auth@1.0.1", "cli@1.0.0"))
	s.tesd("bump", "minor", "suite", "--ref", "b1", s.contentsFlag("shop@1.1.0"))
	s.tesd("rename", "auth", "identity")
	s.tesd("bump", "minor", "identity", "--reason", "Add sessions")
	s.tesd("bump", "minor", "cli") // no product ships this
	s.tesd("bump", "minor", "shop", "--ref", "a2", s.contentsFlag("identity@1.2.0", "cli@1.0.0"))
	s.tesd("bump", "minor", "suite", "--ref", "b2", s.contentsFlag("shop@1.2.0"))

	p := s.open("entity?entity=suite", nil)
	p.click(`[id="version-1.2.0"]`, "Compare")
	p.want(".pins tbody th", "suite", "shop", "identity in shop 1.0.1 as auth")
	p.want(".pins tr:last-child p", "May no longer include 1.0.1 Fix a leak", "1.2.0 Add sessions", "1.1.0 Add passkeys")
	p.checkOnPhoneAndDesktop()

	p.click(".pins", "1.0.1")
	p.wantPart("dl", "Ref 4f2a91c")
	p.want("tes-contained-in tbody tr", "shop 1.1.0 directly", "suite 1.1.0 shop 1.1.0")
	p.click("tes-contained-in", "Show why")
	p.wantPart("tes-contained-in", "shop 1.0.0 It has no stored contents.")
	p.checkOnPhoneAndDesktop()
	s.tesd("record", "shop", "1.1.0", "--ref", "a1", s.contentsFlag("auth@1.0.0"), "--replace", "--reason", "Wrong pin")
	p.wantPart("tes-contained-in", "No released product is known to contain this version.")

	p.click("main", "Versions and dependents")
	p.want(".notice", "This entity was renamed to identity.")
	p.until(`$("main table").getBoundingClientRect().left < 100`)
	p.click(".notice", "identity")
	p.wantPart(".head", "formerly auth")
	p.want("td.version", "1.2.0", "1.1.0 as auth", "1.0.1 as auth", "1.0.0 as auth")
	p.want(".products a", "shop") // once, although the cluster finds the pin under both ids
	p.click(".products", "shop")
	p.want(".components a", "cli", "identity")
	p.want("aside h3", "Contains", "Contained in")

	for _, c := range []struct{ view, want string }{
		{"history", "Corrected contents Wrong pin"},
		{"version?entity=shop&version=1.1.0", "These contents were corrected after the release"},
		{"history?entity=identity", "auth 1.0.0 → 1.1.0"},
		{"compare?from=auth@1.1.0&to=identity@1.2.0", "1.2.0 1.1.0 as auth"},
		{"compare?from=auth@1.0.1&to=identity@1.2.0", "May no longer include 1.0.1 Fix a leak"},
		{"compare?from=auth@1.0.0&to=identity@1.2.0", "1.2.0 Add sessions 1.1.0 Add passkeys Left out: 1.0.1"},
		{"at?point=auth@1.1.0", "auth 1.1.0 renamed"},
		{"at?point=identity@1.0.1", "When auth@1.0.1 was added, the current version was 1.1.0."},
		{"registry?q=auth", "identity"},
		{"bump?entity=shop", "a version created with this form will have none"},
		{"at?point=shop@1.2.0", "For the contents, see shop 1.2.0."},
		{"compare?from=shop@1.0.0&to=shop@1.2.0", "shop@1.0.0 has no stored contents."},
		{"compare?from=shop@1.1.0&to=suite@1.2.0", "For the contents, see shop 1.1.0 and suite 1.2.0."},
	} {
		s.visit(p, c.view)
		p.wantPart("main", c.want)
	}

	// A hotfix is lost when its component moves into a nested product, whose version is then reverted.
	s.tesd("create", "bundle", "1.0.0")
	s.tesd("bump", "minor", "bundle", "--ref", "c1", s.contentsFlag("identity@1.0.0"))
	s.tesd("bump", "patch", "bundle", "--ref", "c2", s.contentsFlag("identity@1.0.1"), "--reason", "Security update")
	s.tesd("bump", "minor", "bundle", "--ref", "c3", s.contentsFlag("suite@1.2.0"))
	s.tesd("revert", "suite@1.2.0")
	s.visit(p, "compare?from=bundle@1.1.0&to=bundle@1.2.0")
	p.want(".pins p.warn", "May be only partly included: 1.1.1 Security update")
	p.wantPart(".pins", "1.2.0 withdrawn")
	p.wantPart(".pins", "1.2.0 moved from identity 1.0.0")

	s.visit(p, "version?entity=shop&version=1.2.0")
	p.want("tes-contained-in tbody tr", "bundle 1.2.0 current suite 1.2.0", "suite 1.2.0 withdrawn directly")

	s.tesd("reserve", "minor", "bundle", "--ref", "c4", s.contentsFlag("identity@1.2.0"))
	s.visit(p, "compare?from=bundle@1.1.0&to=bundle@1.3.0")
	p.want(".notice", "bundle@1.3.0 was not released: it is reserved.")
}

// showsOwnersAndPaths checks that a product which contains a version twice, directly and through cli, is listed once with its
// owner and both paths. The product is renamed at revision 6, while its reservation 5 is open.
func (s site) showsOwnersAndPaths() {
	s.tesd("bump", "minor", "cli", "--ref", "a1", s.contentsFlag("charts@1.0.0"))
	s.tesd("create", "suite", "1.0.0", "--label", "owner=platform")
	s.tesd("record", "suite", "1.0.0", "--ref", "b1", s.contentsFlag("charts@1.0.0", "cli@1.1.0"))
	s.tesd("reserve", "minor", "suite")
	s.tesd("rename", "suite", "bundle")
	s.tesd("commit", "5")

	p := s.open("version?entity=charts&version=1.0.0", nil)
	p.want("tes-contained-in tbody tr", "Command Line 1.1.0 current directly", "suite 1.0.0 owner platform directly Command Line 1.1.0")
	s.visit(p, "registry?q=bundle")
	p.want("td.labels", "owner=platform")
	p.checkOnPhoneAndDesktop()

	s.visit(p, "transaction?revision=6")
	p.wantPart("dl", "Renamed suite → bundle")
	p.want("tes-list tbody th", "bundle renamed from suite")
	s.visit(p, "history?entity=bundle")
	p.want("#revision-6 .change", "bundle 1.0.0 renamed from suite")
	p.until(`!$("main").innerText.includes("because of")`) // the commit after the rename is no cascade
}

// followsCorrections checks that open views are updated when the contents of a version are recorded or replaced.
func (s site) followsCorrections() {
	s.tesd("bump", "minor", "cli", "--ref", "a1", s.contentsFlag("charts@1.0.0"))
	p := s.open("compare?from=cli@1.0.0&to=cli@1.1.0", nil)
	p.wantPart("main", "cli@1.0.0 has no stored contents.")
	s.tesd("record", "cli", "1.0.0", "--ref", "a0", s.contentsFlag("platform@1.0.0"))
	p.want(".pins tbody th a", "Command Line", "charts", "Platform")
	s.tesd("record", "cli", "1.0.0", "--ref", "a0", s.contentsFlag("charts@1.0.0"), "--replace", "--reason", "Wrong pin")
	p.want(".pins tbody th a", "Command Line")

	s.visit(p, "at?point=platform@1.0.0")
	p.wantPart("main", "4 entities")
	s.tesd("record", "platform", "1.0.0", "--ref", "b0", s.contentsFlag("charts@1.0.0"))
	p.wantPart("main", "For the contents, see Platform 1.0.0.")
}

// followsRenames checks that a former id still finds an entity after two renames, and that an entity which names a deleted one as
// its former id inherits that history.
func (s site) followsRenames() {
	s.tesd("create", "auth", "1.0.0")
	s.tesd("rename", "auth", "identity")
	s.tesd("rename", "identity", "login")
	p := s.open("registry?q=auth", nil)
	p.want("tbody th a", "login")

	s.visit(p, "at?point=2")
	p.wantPart("main", "auth 1.0.0 renamed")
	s.tesd("delete", "login")
	p.wantPart("main", "auth 1.0.0 deleted")
	s.visit(p, "compare?from=2&to=3")
	p.wantPart("tes-list", "1.0.0 as auth")

	s.tesd("create", "accounts", "2.0.0")
	s.visit(p, "history?entity=accounts")
	p.want(".kind", "Creation")
	s.apply(client.Entity{ID: "accounts", CurrentVersion: "2.0.0", Formerly: new("login")})
	p.want(".kind", "Apply", "Creation", "Deletion", "Rename", "Rename", "Creation")
}

// searchesForOneVersion checks that the products which contain v1.4 or 1.4.0 do not include those with 1.4.1 or 1.4.0.27, even
// after the components are deleted. Only the first bump of cli, to 1.1.0, contains the former two.
func (s site) searchesForOneVersion() {
	s.apply(client.Entity{ID: "short", CurrentVersion: "v1.4"}, client.Entity{ID: "driver", Scheme: "numeric", CurrentVersion: "1.4.0"})
	s.tesd("bump", "patch", "short")
	s.tesd("record", "driver", "1.4.0.27")
	s.tesd("bump", "minor", "cli", "--ref", "a1", s.contentsFlag("short@v1.4", "driver@1.4.0"))
	s.tesd("bump", "minor", "cli", "--ref", "a2", s.contentsFlag("short@1.4.1", "driver@1.4.0.27"))
	p := s.open("registry", nil)
	search := func() {
		for _, view := range []string{"version?entity=short&version=v1.4", "version?entity=driver&version=1.4.0"} {
			s.visit(p, view)
			p.want("tes-contained-in tbody th", "Command Line 1.1.0")
		}
	}
	search()
	s.tesd("delete", "short")
	s.tesd("delete", "driver")
	search()
}

// admitsIncompleteAnswers checks that the page says when a search or a comparison is incomplete. A proxy shrinks the pages of the
// search and marks the comparison as truncated, because a node reaches its own limits only with thousands of versions.
func (s site) admitsIncompleteAnswers() {
	for _, ref := range []string{"a1", "a2", "a3"} {
		s.tesd("bump", "minor", "cli", "--ref", ref, s.contentsFlag("charts@1.0.0"))
	}
	p := s.open("version?entity=charts&version=1.0.0", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		switch path.Base(r.URL.Path) {
		case "containing":
			query := r.URL.Query()
			query.Set("limit", "1")
			r.URL.RawQuery = query.Encode()
		case "compare":
			s.serveTruncatedComparison(w, r)
			return
		}
		node.ServeHTTP(w, r)
	})
	p.want("tes-contained-in tbody th", "Command Line 1.3.0 current", "Command Line 1.2.0")
	p.click("tes-contained-in", "Continue the search")
	p.want("tes-contained-in tbody th", "Command Line 1.3.0 current", "Command Line 1.2.0", "Command Line 1.1.0")
	p.want("tes-contained-in .notice", "1 product version could not be checked. Show why")

	s.visit(p, "compare?from=cli@1.1.0&to=cli@1.3.0")
	p.wantPart(".count .warn", "The result is incomplete")
	p.want(".pins tbody th a", "Command Line")
}

func (s site) serveTruncatedComparison(w http.ResponseWriter, r *http.Request) {
	resp, err := s.api.Compare(r.Context(), r.FormValue("from"), r.FormValue("to"), true)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	resp.Truncated = true
	w.Header().Set("Tes-Request-Id", "1")
	json.NewEncoder(w).Encode(resp)
}

// editsLabels checks that labels can be added, searched for and removed. A duplicate or uppercase key is refused, and only a web
// address becomes a link.
func (s site) editsLabels() {
	p := s.open("edit?entity=cli", nil)
	for _, label := range [][2]string{{"owner", "accounts"}, {"docs", "https://docs.example/cli"}, {"owner", "javascript:alert(1)"}} {
		p.click("main", "Add a label")
		p.press(label[0], kb.Tab, label[1])
	}
	p.checkOnPhoneAndDesktop()
	const lastKey = "tes-label-rows li:last-child input"
	p.until(`$(%q).validationMessage === "Another label already has this key."`, lastKey)
	p.fill(lastKey, "Run")
	p.wantPart("#labels-error", `"Run" must have`)
	p.fill(lastKey, "run")
	p.want(".labels li", "docs https://docs.example/cli", "owner accounts", "run javascript:alert(1)")
	p.want(".labels a", "https://docs.example/cli")

	s.visit(p, "registry?q=owner=accounts")
	p.want("tbody th a", "Command Line")
	p.search("owner=accounts")
	p.click("#matches", "Command Line")
	p.click("tes-entity", "Edit")
	for range 3 {
		p.click("tes-label-rows", "Remove")
	}
	p.click("main", "Save")
	p.until(`$("tes-entity") && !$(".labels")`)
}

// keepsTheFocusOnItsProduct checks that the focus stays on a product when another appears above it.
func (s site) keepsTheFocusOnItsProduct() {
	s.tesd("bump", "minor", "platform", "--ref", "abc123", s.contentsFlag("cli@1.0.0"))
	for view, newcomer := range map[string]string{"entity?entity=cli": "app", "version?entity=cli&version=1.0.0": "bundle"} {
		p := s.open(view, nil)
		const list = ":is(.products, tes-contained-in)"
		p.until(`$$(%q).some((a) => a.hash.includes("entity=platform") && (a.focus(), true))`, list+" a")

		s.tesd("create", newcomer, "1.0.0")
		s.tesd("bump", "minor", newcomer, "--ref", "abc123", s.contentsFlag("cli@1.0.0"))

		p.wantPart(list, newcomer)
		if got := p.eval(`document.activeElement.hash`); !strings.Contains(got, "entity=platform") {
			s.t.Errorf("in %s, the focus has moved to %q", view, got)
		}
	}

	// If its product leaves the list, the focus does not pass to the next one.
	p := s.open("entity?entity=cli", nil)
	p.until(`$$(".products a").some((a) => a.textContent === "app" && (a.focus(), true))`)
	s.tesd("bump", "minor", "app", "--ref", "abc123", s.contentsFlag("charts@1.0.0"))
	p.want(".products a", "bundle", "platform")
	p.until(`document.activeElement === $("aside")`)
}
