package plan_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

// TestFinalThatRequiresPrerelease checks when a final version of ui may require a
// pre-release of core. By default, core has released 1.4.0, and ui has released 2.0.0 with ^1.4.0.
func TestFinalThatRequiresPrerelease(t *testing.T) {
	const (
		refusal, warning = "refusal", "warning"
		candidate        = "core/x|feat: x\n\nRelease-As: 1.5.0-rc.0"
		nextCandidate    = "core/y|feat: y\n\nRelease-As: 1.5.0-rc.1"
		fix              = "ui/x|fix: x"
		tags             = "core@1.4.0 ui@2.0.0 cli@2.0.0"
	)
	afterCandidates := sinceTags(tags, "core/x ui/x|feat: x", "release core@1.5.0-rc.0 ui@2.1.0-rc.0",
		"tag core@1.5.0-rc.0 ui@2.1.0-rc.0", nextCandidate)
	python := func(requirement string) map[string]string {
		return map[string]string{
			"pyproject.toml":      "[tool.uv.workspace]\nmembers = ['py/*']",
			"py/a/pyproject.toml": "[project]\nname = 'a'\nversion = '1.4.0'",
			"py/b/pyproject.toml": "[project]\nname = 'b'\nversion = '2.0.0'\ndependencies = ['" + requirement + "']\n" +
				"[tool.uv.sources]\na = {workspace = true}",
		}
	}
	inCatalog := func(text string) map[string]string {
		return map[string]string{"pnpm-workspace.yaml": "packages: ['*']\ncatalog: {core: '" + text + "'}"}
	}
	afterCoresCandidate := func(commits ...string) []string {
		return sinceTags(tags, append([]string{"core/x|feat: x", "release core@1.5.0-rc.0", "tag core@1.5.0-rc.0"}, commits...)...)
	}
	onlyUI := scenario{history: afterCoresCandidate(fix), args: []string{"ui=patch"}}
	inPython := sinceTags(tags+" a@1.4.0 b@2.0.0", "py/a/x|feat: x\n\nRelease-As: 1.5.0rc0", "py/b/x|fix: x")
	for _, c := range []struct {
		name     string
		core, ui string // what follows the name in the list of packages
		with     scenario
		want     string // the kind of the finding, or "" for none
		text     string
	}{
		{name: "footer", want: refusal, text: "the final ui@2.0.1 would require the pre-release core@1.5.0-rc.0."},
		{name: "argument", with: scenario{args: []string{"core=1.5.0-rc.0"}}, want: refusal},
		{name: "manifest", core: "1.5.0-rc.0", with: scenario{history: sinceTags(tags)}, want: refusal},
		{name: "pinned peer", ui: "2.0.0 peer:core:1.4.0", want: refusal},
		{name: "range that the upload writes", ui: "2.0.0 needs:core:workspace:^", want: refusal},
		{
			name: "catalog", ui: "2.0.0 needs:core:catalog:", want: refusal,
			with: scenario{
				files:   inCatalog("^1.4.0"),
				history: sinceTags(tags, candidate, fix),
			},
		},
		{
			name: "several packages", with: scenario{packages: []string{"cli 2.0.0 needs:core:1.4.0"}},
			want: refusal, text: "add core to packages.cli.unchecked-dependencies and core to packages.ui.unchecked-dependencies",
		},
		{name: "type of a commit", with: scenario{history: sinceTags(tags, candidate, fix)}, want: refusal},
		{
			name: "changeset", core: "1.5.0-rc.0", want: refusal,
			with: scenario{history: sinceTags(tags), files: map[string]string{".changeset/x.md": "---\nui: minor\n---\nx"}},
		},
		{
			name: "end of the dependent's own candidates", core: "1.5.0-rc.0", ui: "2.1.0-rc.0 needs:core:^1.5.0-rc.0",
			with: scenario{history: afterCandidates}, want: refusal, text: "ui@2.1.0 would require the pre-release core@1.5.0-rc.1",
		},
		{
			name: "the same with a range that the upload writes", core: "1.5.0-rc.0", ui: "2.1.0-rc.0 needs:core:workspace:^",
			with: scenario{history: afterCandidates}, want: refusal,
		},
		{
			name: "lower bound that rises", with: scenario{files: python("a>=1.4.0"), history: inPython},
			want: refusal, text: "b@2.0.1 would require the pre-release a@1.5.0rc0",
		},

		{name: "chosen by a scope", with: scenario{args: []string{"core=1.5.0-rc.0", "ui=patch"}}},
		{name: "chosen by a footer", with: scenario{history: sinceTags(tags, candidate, fix+"\n\nRelease-As: 2.1.0")}, want: refusal},
		{name: "chosen in the manifest", ui: "2.0.1 needs:core:^1.4.0", want: refusal},
		{
			name: "chosen for the group",
			with: scenario{packages: []string{"cli 2.0.0"}, settings: "groups: [[cli, ui]]", args: []string{"core=1.5.0-rc.0", "cli=2.1.0"}},
		},
		{
			name: "merge", core: "1.5.0-rc.0", ui: "2.0.1 needs:core:workspace:^", with: scenario{isMerge: true},
			want: refusal, text: "ui@2.0.1 would require the pre-release",
		},
		{
			name: "merge that leaves the range behind", core: "1.5.0-rc.0", ui: "2.0.1 needs:core:^1.4.0", with: scenario{isMerge: true},
		},

		{
			name: "second candidate", core: "1.5.0-rc.0", ui: "2.0.0 needs:core:^1.5.0-rc.0",
			with: scenario{history: afterCoresCandidate(nextCandidate, fix)},
			want: refusal, text: "the final ui@2.0.1 would require the pre-release core@1.5.0-rc.1",
		},
		{
			name: "second candidate of a peer", core: "1.5.0-rc.0", ui: "2.0.0 peer:core:^1.5.0-rc.0",
			with: scenario{history: afterCoresCandidate(nextCandidate, fix)}, want: refusal, text: "core@1.5.0-rc.1",
		},
		{name: "range that a person has written", core: "1.5.0-rc.0", ui: "2.0.0 needs:core:^1.5.0-rc.0", with: scenario{history: sinceTags(tags, fix)}, want: refusal},
		{name: "member that the run leaves out", core: "1.5.0-rc.0", ui: "2.0.0 needs:core:^1.5.0-rc.0", with: onlyUI, want: refusal},
		{name: "left out, and the upload writes the range", core: "1.5.0-rc.0", ui: "2.0.0 needs:core:workspace:*", with: onlyUI, want: refusal},
		{
			name: "left out, and a catalog has the range", core: "1.5.0-rc.0", ui: "2.0.0 needs:core:catalog:", want: refusal,
			with: scenario{files: inCatalog("^1.5.0-rc.0"), history: onlyUI.history, args: onlyUI.args},
		},
		{
			name: "pin of an older candidate", ui: "2.0.0 needs:core:1.4.0-rc.2",
			with: scenario{history: sinceTags("core@1.4.0-rc.2 "+tags, fix)}, want: refusal, text: "core@1.4.0-rc.2",
		},
		{
			name: "two ranges for one member", core: "1.5.0-rc.0", ui: "2.0.0 needs:core:^1.5.0-rc.0 peer:core:^1.5.0-rc.0",
			with: onlyUI, want: refusal,
		},

		{name: "left out, and the range accepts a final version", core: "1.5.0-rc.0", with: onlyUI},
		{name: "left out, and only for development", core: "1.5.0-rc.0", ui: "2.0.0 dev:core:^1.5.0-rc.0", with: onlyUI},
		{name: "candidate that becomes final", core: "1.5.0-rc.0", ui: "2.0.0 needs:core:^1.5.0-rc.0", with: scenario{history: afterCoresCandidate(fix)}},
		{name: "range with alternatives", ui: "2.0.0 peer:core:^0.9.0||^1.0.0"},
		{
			name: "alternatives in a catalog", ui: "2.0.0 needs:core:catalog:",
			with: scenario{files: inCatalog("^0.9.0 || ^1.0.0"), history: sinceTags(tags, candidate, fix)},
		},
		{name: "peer that accepts the final version", ui: "2.0.0 peer:core:^1.4.0"},
		{name: "setting", with: scenario{settings: "packages: {ui: {unchecked-dependencies: [core]}}"}},
		{name: "pre-releases of both", with: scenario{preid: "rc"}},
		{name: "development dependency", ui: "2.0.0 dev:core:^1.4.0", with: scenario{history: sinceTags(tags, candidate, fix)}},
		{name: "private dependent", with: scenario{settings: "packages: {ui: {private: true}}"}},
		{name: "snapshot", with: scenario{isSnapshot: true}},
		{name: "rerun", with: scenario{pinned: map[string]string{"core": "1.5.0-rc.0", "ui": "2.0.1"}}},
		{name: "older pin", ui: "2.0.0 needs:core:1.3.0", with: scenario{history: sinceTags(tags, candidate, fix)}},
		{name: "lower bound that is kept", with: scenario{files: python("a>=1.4.0"), history: inPython, settings: "ranges: keep"}},
		{name: "no bound", with: scenario{files: python("a"), history: inPython}},
		{
			name: "lasting beta", core: "3.0.0-beta.7", ui: "2.0.0 needs:core:3.0.0-beta.7",
			with: scenario{history: sinceTags("core@3.0.0-beta.7 ui@2.0.0", "core/x|fix: x"), args: []string{"core=3.0.0-beta.8"}},
			want: refusal,
		},
		{
			name: "lasting beta without tags", core: "3.0.0-beta.7", ui: "2.0.0 needs:core:3.0.0-beta.7",
			with: scenario{history: []string{"core/x|fix: x"}, args: []string{"core=3.0.0-beta.8"}},
			want: refusal,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := c.with
			s.packages = append(s.packages, "core "+cmp.Or(c.core, "1.4.0"), "ui "+cmp.Or(c.ui, "2.0.0 needs:core:^1.4.0"))
			if s.history == nil {
				s.history = sinceTags(tags, candidate)
			}

			checkFindings(t, s, c.want, cmp.Or(c.text, "would require the pre-release"))
		})
	}
}

// TestNoUselessPreid checks that the refusal does not suggest --preid if a version would stay final.
func TestNoUselessPreid(t *testing.T) {
	p, err := scenario{
		packages: []string{"core 1.4.0", "ui 2.0.0 needs:core:^1.4.0", "site 2025.11.0 needs:core:^1.4.0"},
		settings: `packages: {site: {private: true, scheme: "calver:YYYY.MM.MICRO"}}`,
		history:  sinceTags("core@1.4.0 ui@2.0.0 site@2025.11.0", "core/x|feat: x"), args: []string{"core=1.5.0-rc.0"},
	}.plan(t)
	if err != nil {
		t.Fatal(err)
	}

	if got := fmt.Sprint(p.Refusals()); !strings.Contains(got, "Release a final version") || strings.Contains(got, "preid") {
		t.Errorf("got the refusal %q, want one that advises a final version, and no preid", got)
	}
}
