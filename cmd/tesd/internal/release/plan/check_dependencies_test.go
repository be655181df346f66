package plan_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
)

// checkFindings expects a plan to have one finding of a kind, with the text, or none if kind is "".
func checkFindings(t *testing.T, s scenario, kind, text string) {
	t.Helper()
	p, err := s.plan(t)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	if err := p.Refusals(); err != nil {
		got = append(got, "refusal: "+err.Error())
	}
	if p.Outdated != nil {
		got = append(got, "replacement: "+p.Outdated.Error())
	}
	for _, warning := range p.Warnings {
		got = append(got, "warning: "+warning)
	}
	if kind == "" && got == nil {
		return
	}
	if kind == "" || len(got) != 1 || !strings.HasPrefix(got[0], kind) || !strings.Contains(got[0], text) {
		t.Errorf("with isMerge=%t, got %q, want %s %q", s.isMerge, got, cmp.Or(kind, "nothing"), text)
	}
}

// TestRequirements checks that a run which would leave a range unmet is stopped. Both packages have
// released 1.0.0, b has a feature, and a pull request has written a@1.1.0.
func TestRequirements(t *testing.T) {
	const refusal, replacement, warning = "refusal", "replacement", "warning"
	catalog := func(text string) map[string]string {
		return map[string]string{"pnpm-workspace.yaml": "packages: ['*']\ncatalog: {b: " + text + "}"}
	}
	const fromTags = "packages: {b: {version-from: tags, changelog: false}}"
	for _, c := range []struct {
		name string
		a    string // its dependency
		b    string // the version in its manifest
		with scenario

		direct, merge string // the finding of a run that moves ranges, and that of a merge
		text          string
	}{
		{name: "as proposed", a: "needs:b:^1.1.0", b: "1.1.0"},
		{
			name: "lowered", a: "needs:b:^2.0.0", b: "1.1.0",
			direct: refusal, merge: refusal, text: "a@1.1.0 needs b ^2.0.0, which neither this run nor a known release provides",
		},
		{name: "lowered with the range", a: "needs:b:^1.1.0", b: "1.1.0"},
		{
			name: "lowered, but the proposal is tagged", a: "needs:b:^2.0.0", b: "1.1.0",
			with: scenario{tagsElsewhere: []string{"b@2.0.0"}, branch: "1.x"},
		},
		{
			name: "lowered, but the cluster has the proposal", a: "needs:b:^2.0.0", b: "1.1.0",
			with: scenario{ledger: []string{"b 2.0.0 released"}, branch: "1.x"},
		},
		{
			name: "lowered in a shallow clone", a: "needs:b:^2.0.0", b: "1.1.0",
			with: scenario{shallow: true}, direct: refusal, merge: refusal, text: "fetch all tags",
		},
		{
			name: "lowered in a rerun", a: "needs:b:^2.0.0", b: "1.1.0",
			with: scenario{pinned: map[string]string{"a": "1.1.0", "b": "1.1.0"}},
		},
		{name: "lowered peer", a: "peer:b:2.x", b: "1.1.0", direct: refusal, merge: refusal},
		{name: "lowered for development", a: "dev:b:^2.0.0", b: "1.1.0"},
		{name: "lowered with a link", a: "needs:b:workspace:^2.0.0", b: "1.1.0", merge: replacement},
		{name: "lowered without a number", a: "needs:b:workspace:^", b: "1.1.0"},
		{
			name: "lowered with a shared catalog", a: "needs:b:catalog:", b: "1.1.0",
			with:   scenario{files: catalog("^2.0.0"), packages: []string{"c 1.0.1 needs:b:catalog:"}},
			direct: refusal, merge: refusal, text: "pnpm-workspace.yaml:2: a@1.1.0 needs b ^2.0.0",
		},
		{
			name: "made a pre-release", a: "needs:b:^1.1.0", b: "1.1.0-rc.0",
			direct: refusal, merge: refusal,
		},
		{name: "raised", a: "needs:b:^1.0.0", b: "2.0.0", merge: replacement, text: "does not accept b@2.0.0"},
		{
			name: "raised in a rerun", a: "needs:b:^1.0.0", b: "2.0.0",
			with: scenario{pinned: map[string]string{"a": "1.1.0", "b": "2.0.0"}}, merge: warning,
		},
		{
			name: "raised beside an idle dependent", a: "needs:b:^2.0.0", b: "2.0.0",
			with: scenario{packages: []string{"c 1.0.0 needs:b:^1.0.0"}}, merge: warning, text: "c stays at b ^1.0.0",
		},
		{name: "raised peer", a: "peer:b:^1.0.0", b: "2.0.0", merge: replacement},
		{
			name: "raised past a catalog", a: "needs:b:catalog:", b: "2.0.0",
			with: scenario{files: catalog("^1.0.0")}, merge: replacement, text: "pnpm-workspace.yaml:2",
		},
		{name: "taken out", a: "needs:b:^1.1.0", b: "1.0.0", merge: replacement},
		{name: "taken out with the range", a: "needs:b:^1.0.0", b: "1.0.0"},
		{
			name: "taken out in a shallow clone", a: "needs:b:^1.1.0", b: "1.0.0",
			with: scenario{shallow: true}, merge: replacement,
		},
		{
			name: "taken out in a rerun", a: "needs:b:^1.1.0", b: "1.0.0",
			with: scenario{pinned: map[string]string{"a": "1.1.0"}},
		},
		{
			name: "taken out, and the plan would not help", a: "needs:b:^2.0.0", b: "1.0.0",
			direct: refusal, merge: refusal,
		},
		{
			name: "late new member", a: "needs:d:^0.1.0", b: "1.1.0",
			with: scenario{packages: []string{"d 0.1.0"}}, merge: replacement, text: "a version of d",
		},
		{
			name: "late new member with a placeholder", a: "needs:d:0.0.0", b: "1.1.0", merge: replacement,
			with: scenario{packages: []string{"d 0.0.0"}, settings: "packages: {d: {version-from: tags}}"},
		},
		{
			name: "new member in the next pull request", a: "needs:d:^0.1.0", b: "1.1.0",
			with: scenario{packages: []string{"d 0.1.0"}, planned: map[string]string{"d": "0.1.0"}},
		},
		{
			name: "ahead of a member without a release", a: "needs:d:^3.0.0", b: "1.1.0",
			with: scenario{packages: []string{"d 0.1.0"}}, direct: refusal, merge: refusal,
		},
		{
			name: "published by another tool", a: "needs:b:^1.5.0", b: "1.5.0",
			with: scenario{settings: "packages: {b: {release: false}}"}, direct: refusal, merge: refusal, text: "excludes b",
		},
		{name: "older pin", a: "needs:b:0.9.0", b: "1.1.0"},
		{
			name: "made a pre-release beside an idle dependent", a: "needs:b:^1.1.0-rc.0", b: "1.1.0-rc.0",
			with:   scenario{packages: []string{"c 1.0.0 needs:b:*"}, settings: "packages: {a: {private: true}}"},
			direct: refusal, text: "the final c@1.0.1 would require the pre-release b@1.1.0-rc.0",
		},
		{
			name: "made a pre-release together with the range", a: "needs:b:^1.1.0-rc.0", b: "1.1.0-rc.0",
			direct: refusal, merge: refusal, text: "the final a@1.1.0 would require the pre-release b@1.1.0-rc.0",
		},
		{name: "peer ahead", a: "peer:b:^3.0.0", b: "1.1.0", direct: refusal, merge: refusal},
		{name: "pin of a snapshot", a: "needs:b:1.0.1-next.3", b: "1.1.0", direct: refusal, merge: refusal},
		{name: "range for a placeholder", a: "needs:b:^9.9.9", b: "9.9.9", with: scenario{settings: fromTags}},
		{
			name: "ahead of the tags", a: "needs:b:^2.0.0", b: "0.0.0",
			with: scenario{settings: fromTags}, direct: refusal, merge: refusal,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := c.with
			s.packages = slices.Concat([]string{"a 1.1.0 " + c.a, "b " + c.b}, s.packages)
			s.history = sinceTags("a@1.0.0 b@1.0.0 c@1.0.0", "b/x|feat: x")

			checkFindings(t, s, c.direct, c.text)
			s.isMerge = true
			checkFindings(t, s, c.merge, c.text)
		})
	}
}

// TestDependencyTakenOutOfFirstRelease checks that a merge is replaced although no package has tags
// yet.
func TestDependencyTakenOutOfFirstRelease(t *testing.T) {
	s := scenario{
		packages: []string{"a 1.1.0 needs:b:workspace:*", "b 1.0.0"},
		history:  sinceTags("", "b/x|feat: x"),
		planned:  map[string]string{"a": "1.1.0"},
		isMerge:  true,
	}
	checkFindings(t, s, "replacement", "a version of b")
}

// TestMergedGoRequirements checks that a merge of Go modules is replaced only if the next pull
// request can repair it. Both modules have released 1.0.0 and have a feature.
func TestMergedGoRequirements(t *testing.T) {
	const app, lib = "example.com/m/app", "example.com/m/lib"
	const local = "\nreplace " + lib + " => ../lib"
	both := map[string]string{app: "1.1.0", lib: "1.1.0"}
	onlyApp := map[string]string{app: "1.1.0"}
	for _, c := range []struct {
		name, requires string
		written        map[string]string
		kind, text     string
	}{
		{name: "as proposed", requires: "v1.1.0" + local, written: both},
		{name: "edited heading", requires: "v1.0.1" + local, written: both, kind: "replacement"},
		{name: "late placeholder", requires: "v0.0.0" + local, written: onlyApp, kind: "replacement"},
		{name: "dependent taken out", requires: "v1.0.0" + local, written: map[string]string{lib: "1.1.0"}},
		{name: "left behind", requires: "v1.0.0" + local, written: both, kind: "replacement", text: "does not accept"},
		{name: "commit", requires: "v1.0.1-0.20260102030405-abcdefabcdef" + local, written: onlyApp},
		{name: "ahead", requires: "v1.2.0", written: both, kind: "refusal", text: "lib v1.2.0"},
		{name: "version without a tag", requires: "v0.9.0", written: onlyApp, kind: "refusal", text: "lib v0.9.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := scenario{
				files: map[string]string{
					"lib/go.mod": "module " + lib,
					"app/go.mod": "module " + app + "\nrequire " + lib + " " + c.requires,
				},
				history: sinceTags("a@1.0.0 lib/v1.0.0 app/v1.0.0", "lib/x|feat: x", "app/x|feat: y"),
				planned: c.written, isMerge: true,
			}
			checkFindings(t, s, c.kind, c.text)
		})
	}
}

// TestEarlierSiblings checks which version of lib the Go module app must compile with, if that is
// not the one that the same run releases.
func TestEarlierSiblings(t *testing.T) {
	const (
		replace       = "\nreplace example.com/m/lib => ../lib"
		sum           = "example.com/m/lib v1.0.0 h1:x"
		both, onlyApp = "lib/x app/x|feat: x", "app/x|feat: x"
	)
	for _, c := range []struct {
		name, requirement, sum, settings, commit string
		isOutside                                bool // of go.work
		want                                     string
	}{
		{name: "go.sum has the checksum", requirement: "v1.0.0", sum: sum, commit: both, want: "v1.0.0"},
		{name: "outside go.work", requirement: "v1.0.0", sum: sum, commit: both, isOutside: true},
		{name: "setting", requirement: "v1.0.0", sum: sum, settings: "go-requirements: move", commit: both},
		{name: "older version despite the setting", requirement: "v0.9.0", settings: "go-requirements: move", commit: both, want: "v0.9.0"},
		{name: "replaced", requirement: "v1.0.0" + replace, sum: sum, commit: both},
		{name: "raised by hand", requirement: "v1.1.0", sum: sum, commit: both},
		{name: "lib is not released", requirement: "v1.0.0", sum: sum, commit: onlyApp, want: "v1.0.0"},
		{name: "placeholder", requirement: "v0.0.0" + replace, commit: onlyApp, want: "v1.0.0"},
		{name: "bound that tesd raises", requirement: "v0.9.0" + replace, commit: onlyApp, want: "v1.0.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := scenario{
				settings: c.settings, history: sinceTags("a@1.0.0 lib/v0.9.0 lib/v1.0.0 app/v1.0.0", c.commit),
				files: map[string]string{
					"go.work":    "use ./lib\nuse ./app",
					"lib/go.mod": "module example.com/m/lib",
					"app/go.mod": "module example.com/m/app\nrequire example.com/m/lib " + c.requirement,
					"app/go.sum": c.sum,
				},
			}
			if c.isOutside {
				s.files["go.work"] = "use ./lib"
			}

			p := mustPlan(t, s)

			app := p.Releases[len(p.Releases)-1]
			if got := p.EarlierSiblings(app)[p.Bases.Package("example.com/m/lib")]; got != c.want {
				t.Errorf("%s needs lib %q, want %q", app, got, c.want)
			}
		})
	}
}

// TestMajorVersionOfPeer checks that a compatible version cannot start to require a new major
// version of its peer, unless somebody has asked for that. core gets 2.0.0, and ui has 3.1.0.
func TestMajorVersionOfPeer(t *testing.T) {
	for _, c := range []struct {
		name      string
		peer      string // the range; the default is ^1.2.0
		change    action
		isRefused bool
	}{
		{name: "follows", isRefused: true},
		{name: "range that the upload writes", peer: "workspace:^", isRefused: true},
		{name: "unrelated feature", change: inGit("ui/x|feat: y"), isRefused: true},
		{name: "candidates", change: passPreid("rc"), isRefused: true},
		{name: "argument for the peer", change: pass("core=major"), isRefused: true},
		{name: "argument for the dependent", change: pass("core=major", "ui=patch")},
		{name: "breaking change", change: inGit("ui/x|feat!: y")},
		{name: "alternatives", peer: "^1.2.0||^2.0.0"},
		{name: "no upper bound", peer: ">=1.2.0"},
		{name: "candidates without an upper bound", peer: ">=1.2.0", change: passPreid("rc")},
		{name: "setting", change: configure("packages: {ui: {unchecked-dependencies: [core]}}")},
		{name: "private dependent", change: configure("packages: {ui: {private: true}}")},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := scenario{
				packages: []string{"core 1.2.0", "ui 3.1.0 peer:core:" + cmp.Or(c.peer, "^1.2.0")},
				history:  sinceTags("core@1.2.0 ui@3.1.0", "core/x|feat!: x"),
			}
			if c.change != nil {
				c.change(&s)
			}

			want := ""
			if c.isRefused {
				want = "refusal"
			}
			checkFindings(t, s, want, "looks compatible, but would require the new major version 2.0.0")
		})
	}
}

// TestChainOfPeers checks that one refusal names every package that needs a breaking change. core
// gets 2.0.0 and is a peer of web, which is a peer of hooks, which is a peer of forms.
func TestChainOfPeers(t *testing.T) {
	for _, c := range []struct{ name, rangeOfWeb, settings, want string }{
		{name: "whole chain", rangeOfWeb: "^1.0.0", want: "Give forms, hooks and web a breaking"},
		{name: "open range", rangeOfWeb: ">=1.0.0", want: "Give web a breaking"},
		{name: "private link", rangeOfWeb: "^1.0.0", settings: "packages: {hooks: {private: true}}", want: "Give web a breaking"},
		{name: "unchecked end", rangeOfWeb: "^1.0.0", settings: "packages: {forms: {unchecked-dependencies: [hooks]}}", want: "Give hooks and web a breaking"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := scenario{
				packages: []string{"core 1.0.0", "web 1.0.0 peer:core:^1.0.0", "hooks 0.3.0 peer:web:" + c.rangeOfWeb, "forms 1.0.0 peer:hooks:^0.3.0"},
				history:  sinceTags("core@1.0.0 web@1.0.0 hooks@0.3.0 forms@1.0.0", "core/x|feat!: x"),
				settings: c.settings,
			}

			checkFindings(t, s, "refusal", c.want)
		})
	}
}
