package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// TestPrivateDependencies checks that a public package is refused if a new dependency on a private one would surely
// make it uninstallable, and gets a warning if it only might.
//
// The public package a depends on b. A case gives the fields of its package.json now, and before, at its last release.
func TestPrivateDependencies(t *testing.T) {
	const (
		refusal, warning, nothing = "refusal", "warning", "nothing"

		needs   = `"dependencies": {"b": "*"}`
		private = `{"name": "b", "version": "0.1.0", "private": true}`
	)
	for name, c := range map[string]struct {
		now, before string // fields of the public package a
		member      string // the manifest of b; the default is private
		settings    string
		noUploads   bool
		want        string
	}{
		"new":                      {now: needs, want: refusal},
		"formerly for development": {now: needs, before: `"devDependencies": {"b": "*"}`, want: refusal},
		"member without a version": {now: needs, member: `{"name": "b", "private": true}`, want: refusal},
		"peer":                     {now: `"peerDependencies": {"b": "workspace:^"}`, want: refusal},
		"member without uploads":   {now: needs, settings: "packages: {b: {upload: false}}", want: refusal},

		"released before":  {now: needs, before: needs, want: warning},
		"optional":         {now: `"optionalDependencies": {"b": "*"}`, want: warning},
		"optional peer":    {now: `"peerDependencies": {"b": "*"}, "peerDependenciesMeta": {"b": {"optional": true}}`, want: warning},
		"bundled":          {now: needs + `, "bundleDependencies": ["b"]`, want: warning},
		"all bundled":      {now: needs + `, "bundledDependencies": true`, want: warning},
		"with a hook":      {now: needs + `, "scripts": {"prepack": "tsc"}`, want: warning},
		"only tagged":      {now: needs, noUploads: true, want: warning},
		"from a folder":    {now: needs + `, "publishConfig": {"directory": "dist"}`, want: warning},
		"with own command": {now: needs, settings: "packages: {a: {upload: make}}", want: warning},

		"for development":       {now: `"devDependencies": {"b": "*"}`, want: nothing},
		"private too":           {now: needs + `, "private": true`, want: nothing},
		"namesake in the index": {now: `"dependencies": {"b": "^5.0.0"}`, want: nothing},
		"member with a command": {now: needs, settings: "packages: {b: {upload: make}}", want: nothing},
		"private only for tesd": {now: needs, member: `{"name": "b", "version": "0.1.0"}`, settings: "packages: {b: {private: true}}", want: nothing},
	} {
		t.Run(name, func(t *testing.T) {
			if c.member == "" {
				c.member = private
			}
			got := judgePrivate(t, scenario{
				settings: "tag: '{name}@{version}'\n" + c.settings, uploads: !c.noUploads, history: sinceTags("a@1.0.0", "a/x|feat: x"),
				files:         map[string]string{"a/package.json": `{"name": "a", "version": "1.0.0", ` + c.now + "}", "b/package.json": c.member},
				adjustChanges: fileAtCommit(0, "a/package.json", "{"+c.before+"}"),
			})
			if got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

// TestWhetherPrivateDependencyIsNew checks that a private Python dependency is refused only if it is known to be new.
// before gives the manifest of x at its last release.
func TestWhetherPrivateDependencyIsNew(t *testing.T) {
	files := map[string]string{
		"pyproject.toml":   "[tool.uv]\nworkspace.members = ['x', 'y']\n",
		"x/pyproject.toml": "[project]\nname = 'x'\nversion = '1.0.0'\ndependencies = ['my-y']\n",
		"y/pyproject.toml": "[project]\nname = 'my_y'\nversion = '1.0.0'\nclassifiers = ['Private :: Do Not Upload']\n",
	}
	released, never := sinceTags("x@1.0.0", "x/x|feat: x"), []string{"x/x|feat: x"}
	before := func(text string) func(*plan.Bases, *plan.Changes) { return fileAtCommit(0, "x/pyproject.toml", text) }
	for _, s := range []scenario{
		{name: "another name", history: released, adjustChanges: before("dependencies = ['my-yaml']"), want: "refusal"},
		{name: "another spelling", history: released, adjustChanges: before("dependencies = ['My_Y>=1']"), want: "warning"},
		{name: "moved package", history: released, want: "warning"},
		{name: "first release", history: never, want: "refusal"},
	} {
		t.Run(s.name, func(t *testing.T) {
			s.files, s.uploads = files, true
			if got := judgePrivate(t, s); got != s.want {
				t.Errorf("got %s, want %s", got, s.want)
			}
		})
	}
}

// judgePrivate returns what a plan says about a private dependency: "refusal", "warning" or "nothing".
func judgePrivate(t *testing.T, s scenario) string {
	p, err := s.plan(t)
	if err != nil || len(p.Releases) == 0 {
		t.Fatalf("nothing is released: %v", err)
	}
	switch {
	case strings.Contains(fmt.Sprint(p.Refusals()), "which is private"):
		return "refusal"
	case strings.Contains(fmt.Sprint(p.Warnings), "which is private"):
		return "warning"
	}
	return "nothing"
}

// TestStuckGoRequirements checks that a Go module gets a warning if it is released together with a sibling, but its
// go.mod keeps requiring an older version of that sibling.
func TestStuckGoRequirements(t *testing.T) {
	app := func(requirement, sum string) map[string]string {
		return map[string]string{
			"lib/go.mod": "module example.com/m/lib",
			"app/go.mod": "module example.com/m/app\nrequire example.com/m/lib " + requirement,
			"app/go.sum": sum,
		}
	}
	const sum, both, stuck = "example.com/m/lib v1.0.0 h1:x", "lib/v1.1.0 app/v1.1.0", "may not compile for their users: app/go.mod:2"
	const tags, replace = "a@1.0.0 lib/v1.0.0 app/v1.0.0", "\nreplace example.com/m/lib => ../lib"
	history := sinceTags(tags, "lib/x app/x|feat: x")
	several := app("v1.0.0", sum)
	several["cli/go.mod"] = "module example.com/m/cli\nrequire example.com/m/lib v0.9.0"
	checkPlans(t, []scenario{
		{
			name: "go.sum has a checksum of the old version", files: app("v1.0.0", sum), history: history, want: both,
			warning: stuck + " (example.com/m/lib v1.0.0). ",
		},
		{
			name: "several modules", files: several, history: sinceTags(tags+" cli/v1.0.0", "lib/x app/x cli/x|feat: x"),
			want:    both + " cli/v1.1.0",
			warning: stuck + " (example.com/m/lib v1.0.0), cli/go.mod:2 (example.com/m/lib v0.9.0). ",
		},
		{name: "older version", files: app("v0.9.0", ""), history: history, want: both, warning: stuck},
		{name: "setting", settings: "go-requirements: move", files: app("v1.0.0", sum), history: history, want: both},
		{name: "older version despite the setting", settings: "go-requirements: move", files: app("v0.9.0", ""), history: history, want: both,
			warning: "require the last release of each sibling"},
		{name: "replaced", files: app("v1.0.0"+replace, sum), history: history, want: both},
		{name: "placeholder", files: app("v0.0.0"+replace, ""), history: history, want: both},
		{name: "raised by hand", files: app("v1.1.0", sum), history: history, want: both},
		{name: "only the sibling", files: app("v1.0.0", sum), history: sinceTags(tags, "lib/x|feat: x"), want: "lib/v1.1.0"},
	})
}
