package e2e_test

import (
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/chromedp/chromedp/kb"
)

// contentsFlag writes a file of contents, and returns the flag that names it.
func (s site) contentsFlag(pins ...string) string {
	name := filepath.Join(s.t.TempDir(), "pins")
	s.must(nil, os.WriteFile(name, []byte(strings.Join(pins, "\n")), 0o600))
	return "--contents=" + name
}

// answersAboutProducts follows a hotfix of a component, which a nested product ships and then loses during a rename.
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
	p.want(".pins tbody th", "suite", "shop", "identity in shop formerly auth")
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

	for _, c := range []struct{ view, want string }{
		{"history", "Corrected contents Wrong pin"},
		{"history?entity=identity", "auth 1.0.0 → 1.1.0"},
		{"compare?from=auth@1.1.0&to=identity@1.2.0", "1.2.0 formerly auth"},
		{"at?point=auth@1.1.0", "auth 1.1.0 renamed"},
		{"registry?q=auth", "identity"},
		{"bump?entity=shop", "a version from this form has none"},
		{"at?point=shop@1.2.0", "For the contents, see shop 1.2.0."},
		{"compare?from=shop@1.0.0&to=shop@1.2.0", "shop@1.0.0 has no stored contents."},
		{"compare?from=shop@1.1.0&to=suite@1.2.0", "For the contents, see shop 1.1.0 and suite 1.2.0."},
	} {
		s.visit(p, c.view)
		p.wantPart("main", c.want)
	}

	// An older node must give neither a comparison of times nor an all-clear.
	p = s.open("compare?from=shop@1.1.0&to=shop@1.2.0", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if route := path.Base(r.URL.Path); route == "compare" || route == "containing" {
			r.URL.Path += "-unknown"
		}
		node.ServeHTTP(w, r)
	})
	p.wantPart("tes-compare", "cannot search or compare contents")
	s.visit(p, "version?entity=cli&version=1.0.0")
	p.wantPart("tes-contained-in", "cannot search or compare contents")
}

// editsLabels adds labels, finds the entity by one of them, and removes them all.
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
	p.wantPart(".problem", `"Run" must have`)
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
