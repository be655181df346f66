package plan_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// firstRelease returns a repository without tags, in which a needs b, and only a has a feature.
func firstRelease(changes ...action) scenario {
	s := scenario{
		packages: []string{"a 1.0.0 needs:b:^1.0.0", "b 1.0.0"},
		history:  sinceTags("", "a/x|feat: x"),
		files:    map[string]string{},
	}
	for _, change := range changes {
		change(&s)
	}
	return s
}

// released tags the first commit of a [firstRelease], and gives b a manifest in that commit.
func released(tags, manifestOfB string) action {
	return func(s *scenario) {
		s.history = sinceTags(tags, "a/x|feat: x")
		s.adjustChanges = fileAtCommit(0, "b/package.json", manifestOfB)
	}
}

func taggedElsewhere(tag string) action { return func(s *scenario) { s.tagsElsewhere = []string{tag} } }

func cloneWithoutTags(s *scenario) { s.clone = plan.Clone{NoTags: true} }

// checkRefusal expects an error with the text, or none if the text is empty.
func checkRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got the refusal %v, want %q", err, text)
	}
}

func mustPlan(t *testing.T, s scenario) *plan.Plan {
	t.Helper()
	p, err := s.plan(t)
	if err != nil || len(p.Releases) == 0 {
		t.Fatalf("nothing is released: %v", err)
	}
	return p
}

func withUploads(s *scenario) { s.uploads = true }

// TestMissingMembers checks that a release is refused if no known release meets one of its needs,
// and what the refusal advises.
func TestMissingMembers(t *testing.T) {
	const (
		private    = `{"name": "b", "version": "1.0.0", "private": true}`
		lacksB     = "a/package.json:1: a@1.1.0 needs b ^1.0.0, which neither this run nor a known release provides.\n"
		lacksC     = "b/package.json:1: b needs c ^2.0.0, which neither this run nor a known release provides.\n"
		onlyChange = `add a "feat" commit that changes b.` + "\n"
	)
	chain := setPackages("a 1.0.0 needs:b:^1.0.0", "b 1.0.0 needs:c:^2.0.0", "c 2.0.0")
	for name, c := range map[string]struct {
		given scenario
		want  string // a part of the refusal
	}{
		"chain": {
			given: firstRelease(chain),
			want: lacksB + lacksC + "If such a version is published, fetch all tags, tag that release, or set a baseline in tesd.yaml.\n" +
				`To release what is missing, add a "feat" commit that changes b and c, or first run your command with the arguments b=1.0.0 c=2.0.0.` + "\n" +
				"If that is right for your users, add b to packages.a.unchecked-dependencies in tesd.yaml. " +
				"For one run, pass --unchecked-dependency b, or in a pipeline set TESD_UNCHECKED_DEPENDENCY=b.",
		},
		"cycle": {
			given: firstRelease(setPackages("a 1.0.0 needs:b:*", "b 1.0.0 needs:c:*", "c 2.0.0 peer:b:*")),
			want:  "with the arguments b=1.0.0 c=2.0.0",
		},
		"changesets":       {given: firstRelease(writeFile(".changeset/x.md", "---\na: minor\n---\nx")), want: "add a changeset for b,"},
		"arguments":        {given: firstRelease(pass("a=minor")), want: "changes b and publish without naming packages"},
		"formerly private": {given: firstRelease(released("b@1.0.0", private)), want: "needs b, which was private at its last release"},
		"formerly private crate": {
			given: scenario{
				files: map[string]string{
					"Cargo.toml":   "workspace.members = ['x', 'y']",
					"x/Cargo.toml": "package = {name = 'x', version = '1.0.0'}\ndependencies.y = {path = '../y', version = '1'}",
					"y/Cargo.toml": "package = {name = 'y', version = '1.0.0'}",
				},
				history:       sinceTags("x@1.0.0 y@1.0.0", "x/x|feat: x"),
				adjustChanges: fileAtCommit(0, "y/Cargo.toml", "package.publish = false"),
			},
			want: "needs y, which was private at its last release",
		},
		"only zeros":  {given: firstRelease(setPackages("a 1.0.0 needs:b:0.0.0", "b 0.0.0")), want: onlyChange},
		"ignored tag": {given: firstRelease(taggedElsewhere("b@1.0.0"), configure(`ignore-tags: ["b@*"]`)), want: lacksB},
		"placeholder": {given: firstRelease(configure("version-from: tags")), want: onlyChange},
		"range that does not follow a placeholder": {
			given: firstRelease(configure("version-from: tags"), setPackages("a 0.0.0 needs:b:^2.0.0", "b 0.0.0")),
			want:  `Make sure that each range accepts the version that "tesd plan" shows`,
		},
		"hotfix": {
			given: firstRelease(released("a@1.0.0 b@1.0.0", private), taggedElsewhere("a@2.0.0"), func(s *scenario) { s.branch = "urgent" }),
			want:  "run your command with the arguments a=minor b=patch",
		},
		"hidden tags":     {given: firstRelease(released("a@1.0.0", "{}"), pass("a=minor"), cloneWithoutTags), want: "fetch all tags"},
		"excluded member": {given: firstRelease(configure("packages: {b: {release: false}}")), want: "excludes b from releases"},
		"own command":     {given: firstRelease(withUploads, configure("packages: {b: {upload: make}}")), want: lacksB},

		"the index will decide":      {given: firstRelease(withUploads)},
		"setting":                    {given: firstRelease(configure("packages: {a: {unchecked-dependencies: [b]}}"))},
		"dependent without uploads":  {given: firstRelease(configure("packages: {a: {upload: false}}"))},
		"released together":          {given: firstRelease(inGit("b/x|feat: x"))},
		"released on another branch": {given: firstRelease(taggedElsewhere("b@1.1.0"))},
		"behind a published member":  {given: firstRelease(chain, released("b@1.0.0", "{}"))},
		"baseline":                   {given: firstRelease(configure("packages: {b: {baseline: {version: 1.0.0}}}"))},
		"private dependent":          {given: firstRelease(configure("packages: {a: {private: true}}"))},
		"for development":            {given: firstRelease(setPackages("a 1.0.0 dev:b:^1.0.0", "b 1.0.0"))},
		"pin":                        {given: firstRelease(setPackages("a 1.0.0 needs:b:0.9.0", "b 1.0.0"))},
		"broken old manifest":        {given: firstRelease(released("b@1.0.0", `{"private": true`))},
		"public only by a setting": {
			given: firstRelease(released("b@1.0.0", private), writeFile("b/package.json", private+"\n"),
				configure("packages: {b: {private: false, upload: ./upload}}")),
		},
	} {
		t.Run(name, func(t *testing.T) {
			checkRefusal(t, mustPlan(t, c.given).Refusals(), c.want)
		})
	}
}

// TestPrivateDependencies checks that the public package a is refused if its users would have to
// download the private member b.
func TestPrivateDependencies(t *testing.T) {
	const (
		needs   = `"dependencies": {"b": "*"}`
		hook    = `, "scripts": {"prepack": "clean-package"}`
		private = `{"name": "b", "version": "0.1.0", "private": true}`
		public  = `{"name": "b", "version": "0.1.0"}`
	)
	for name, c := range map[string]struct {
		fields    string // of a
		member    string // the manifest of b; the default is private
		settings  string
		noUploads bool
		isRefused bool
	}{
		"dependency":                {fields: needs, isRefused: true},
		"peer":                      {fields: `"peerDependencies": {"b": "workspace:^"}`, isRefused: true},
		"optional":                  {fields: `"optionalDependencies": {"b": "*"}`, isRefused: true},
		"member without a version":  {fields: needs, member: `{"name": "b"}`, isRefused: true},
		"private only for tesd":     {fields: needs, member: public, settings: "packages: {b: {private: true}}", isRefused: true},
		"only tagged":               {fields: needs, noUploads: true, isRefused: true},
		"hook with an own command":  {fields: needs + hook, settings: "packages: {a: {upload: make}}", isRefused: true},
		"hook that may remove it":   {fields: needs + hook},
		"optional peer":             {fields: `"peerDependencies": {"b": "*"}, "peerDependenciesMeta": {"b": {"optional": true}}`},
		"bundled":                   {fields: needs + `, "bundleDependencies": ["b"]`},
		"all bundled":               {fields: needs + `, "bundledDependencies": true`},
		"from a folder":             {fields: needs + `, "publishConfig": {"directory": "dist"}`},
		"for development":           {fields: `"devDependencies": {"b": "*"}`},
		"private too":               {fields: needs + `, "private": true`},
		"namesake in the index":     {fields: `"dependencies": {"b": "^5.0.0"}`},
		"member with a command":     {fields: needs, settings: "packages: {b: {upload: make}}"},
		"setting for the dependent": {fields: needs, settings: "packages: {a: {unchecked-dependencies: [b]}}"},
	} {
		t.Run(name, func(t *testing.T) {
			p := mustPlan(t, scenario{
				settings: "tag: '{name}@{version}'\n" + c.settings, uploads: !c.noUploads,
				history: sinceTags("a@1.0.0 b@0.1.0", "a/x|feat: x"),
				files: map[string]string{
					"a/package.json": `{"name": "a", "version": "1.0.0", ` + c.fields + "}",
					"b/package.json": cmp.Or(c.member, private),
				},
			})

			want := ""
			if c.isRefused {
				want = "a@1.1.0 needs b, which is private"
			}
			if name == "member without a version" {
				want = "a@1.1.0 needs b, which has no version"
			}
			checkRefusal(t, p.Refusals(), want)
		})
	}
}

// TestNeedsWithEvidence checks that the archive and the index decide, whatever the manifest and the
// tags say. The manifest of a has b ^1.0.0.
func TestNeedsWithEvidence(t *testing.T) {
	tagged := released("a@1.0.0 b@1.0.0", "{}")
	hasHook := writeFile("a/package.json", `{"name": "a", "version": "1.0.0", "dependencies": {"b": "*"}, "scripts": {"prepack": "x"}}`)
	hookAndRange := writeFile("a/package.json", `{"name": "a", "version": "1.0.0", "dependencies": {"b": "^1.0.0"}, "scripts": {"prepack": "x"}}`)
	namesRepository := writeFile("b/package.json", `{"name": "b", "version": "1.0.0", "repository": "acme/b"}`)
	isPrivate := configure("packages: {b: {private: true}}")
	for name, c := range map[string]struct {
		given       scenario
		index       map[string][]string // nil if it cannot be asked
		latest      *string             // replaces index if only the latest version can be asked
		packed      workspace.Packed
		trustsKnown bool
		repository  string // that the index names
		isEarly     bool   // the archives are still to come
		want        string // a part of the refusal
	}{
		"published by hand":                 {given: firstRelease(namesRepository), index: map[string][]string{"npm/b": {"1.0.0"}}, repository: "acme/b"},
		"a stranger's":                      {given: firstRelease(namesRepository), latest: new("1.2.0"), repository: "else/b", want: "b, which has no known release"},
		"perhaps a stranger's":              {given: firstRelease(), latest: new("1.2.0"), want: "b, which has no known release"},
		"a pin that the checkout downloads": {given: firstRelease(setPackages("a 1.0.0 needs:b:0.9.0", "b 1.0.0")), latest: new("0.9.0")},
		"a hook may correct the range": {
			given: firstRelease(namesRepository, hookAndRange), repository: "acme/b", index: map[string][]string{"npm/b": {"0.5.0"}}, isEarly: true,
		},
		"or remove the member":   {given: firstRelease(hookAndRange), index: map[string][]string{"npm/b": nil}, isEarly: true},
		"but not a released one": {given: firstRelease(hookAndRange, tagged), index: map[string][]string{"npm/b": nil}, isEarly: true, want: "nor the index provides"},
		"no hook can do that":    {given: firstRelease(), index: map[string][]string{"npm/b": nil}, isEarly: true, want: "nor the index provides"},
		"other versions": {
			given: firstRelease(namesRepository), repository: "acme/b", index: map[string][]string{"npm/b": {"0.9.0", "2.0.0"}},
			want: "needs b ^1.0.0, which neither this run nor the index provides",
		},
		"tagged, but not listed": {
			given: firstRelease(tagged), index: map[string][]string{"npm/b": nil},
			want: "b@1.0.0 is tagged or recorded. If it is staged, approve it first",
		},
		"tagged, and the job has no login": {given: firstRelease(tagged), index: map[string][]string{"npm/b": nil}, trustsKnown: true},
		"tagged, and no listing":           {given: firstRelease(tagged)},
		"no tag, and no listing":           {given: firstRelease(), want: "nor a known release"},
		"only a pre-release": {
			given: firstRelease(setPackages("a 1.0.0 needs:b:*", "b 1.0.0"), namesRepository), repository: "acme/b",
			index: map[string][]string{"npm/b": {"1.0.0-rc.1"}},
			want:  "would require the pre-release b@1.0.0-rc.1",
		},
		"chain": {
			given: firstRelease(setPackages("a 1.0.0 needs:b:*", "b 1.0.0 needs:c:*", "c 1.0.0")),
			index: map[string][]string{"npm/b": nil, "npm/c": nil}, want: "b needs c *",
		},
		"archive with another range": {
			given: firstRelease(tagged), index: map[string][]string{"npm/b": {"1.0.0"}}, packed: workspace.Packed{"b": {"^1.5.0"}},
			want: "needs b ^1.5.0",
		},
		"only the latest, which fits":          {given: firstRelease(tagged), latest: new("1.2.0")},
		"only the latest, above a fitting tag": {given: firstRelease(tagged), latest: new("2.0.0")},
		"only the latest, below a fitting tag": {given: firstRelease(tagged), latest: new("0.9.0"), want: "b@1.0.0 is tagged"},
		"no latest":                            {given: firstRelease(tagged), latest: new(""), want: "b@1.0.0 is tagged"},
		"hook has removed a private member":    {given: firstRelease(hasHook, isPrivate), packed: workspace.Packed{}},
		"hook has added a private member": {
			given: firstRelease(setPackages("a 1.0.0", "b 1.0.0"), isPrivate), packed: workspace.Packed{"b": {"^1.0.0"}}, want: "which is private",
		},
		"hook has kept a private member": {
			given: firstRelease(hasHook, isPrivate), index: map[string][]string{"npm/b": {"1.0.0"}}, packed: workspace.Packed{"b": {"*"}},
			want: "which is private",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.given.uploads = true
			p := mustPlan(t, c.given)
			checkRefusal(t, p.Refusals(), "")

			err := p.CheckNeeds(plan.Evidence{
				Ask: func(artifacts []workspace.Artifact) map[string]workspace.Offer {
					offers := make(map[string]workspace.Offer)
					for _, a := range artifacts {
						key := a.Key()
						if c.latest != nil {
							offers[key] = workspace.Offer{Latest: *c.latest, IsPartial: true, Repository: c.repository}
						} else if c.index != nil {
							offers[key] = workspace.Offer{Versions: c.index[key], Repository: c.repository}
						}
					}
					return offers
				},
				Packed: map[string]workspace.Packed{"a": c.packed}, TrustsKnown: c.trustsKnown, AwaitsArchives: c.isEarly,
			})
			checkRefusal(t, err, c.want)
		})
	}
}

// TestNeedsOfOwnCommand checks that an index which lacks the tagged member b is believed only if it
// lists a. Otherwise it may hide both from all but the command.
func TestNeedsOfOwnCommand(t *testing.T) {
	type offers = map[string]workspace.Offer
	listed := workspace.Offer{Versions: []string{"1.0.0"}, Index: "house"}
	for name, c := range map[string]struct {
		answers offers
		ofA     workspace.Offer
		want    string // a part of the refusal
	}{
		"only a is listed":      {answers: offers{"npm/b": {Index: "house"}}, ofA: listed, want: "nor the index provides"},
		"b has other versions":  {answers: offers{"npm/b": {Versions: []string{"0.9.0"}}}, want: "nor the index provides"},
		"both are listed":       {answers: offers{"npm/b": listed}, ofA: listed},
		"neither is listed":     {answers: offers{"npm/b": {Index: "house"}}, ofA: workspace.Offer{Index: "house"}},
		"b is in another index": {answers: offers{"npm/b": {Index: "other"}}, ofA: listed},
		"no answer about b":     {ofA: listed},
	} {
		t.Run(name, func(t *testing.T) {
			p := mustPlan(t, firstRelease(released("a@1.0.0 b@1.0.0", "{}")))

			err := p.CheckNeeds(plan.Evidence{Ask: func([]workspace.Artifact) offers { return c.answers }, Dependents: offers{"npm/a": c.ofA}})

			checkRefusal(t, err, c.want)
		})
	}
}

// TestCompanions checks that a native module cannot leave the package with its binary behind.
func TestCompanions(t *testing.T) {
	const pin = `"optionalDependencies": {"a-linux": "1.0.0"}`
	for name, c := range map[string]struct{ fields, settings, want string }{
		"left behind":   {fields: pin, want: `"a-linux": {dir: "a/npm/linux"}`},
		"as advised":    {fields: pin, settings: "groups: [[a, a-linux]]\npackages: {a-linux: {dir: a/npm/linux}}"},
		"hook":          {fields: pin + `, "scripts": {"prepublishOnly": "napi prepublish"}`},
		"prepare":       {fields: pin, settings: "prepare: napi version"},
		"setting":       {fields: pin, settings: "packages: {a: {unchecked-dependencies: [a-linux]}}"},
		"other version": {fields: `"optionalDependencies": {"a-linux": "0.9.0"}`},
	} {
		t.Run(name, func(t *testing.T) {
			p := mustPlan(t, scenario{
				settings: "tag: '{name}@{version}'\n" + c.settings, history: sinceTags("a@1.0.0", "a/x|feat: x"),
				files: map[string]string{
					"a/package.json":           `{"name": "a", "version": "1.0.0", ` + c.fields + "}",
					"a/npm/linux/package.json": `{"name": "a-linux", "version": "1.0.0"}`,
				},
			})
			checkRefusal(t, p.Refusals(), c.want)
		})
	}
}

// TestCompanionsThatAreMembers checks the same for a member that names a platform, which no hook
// can release.
func TestCompanionsThatAreMembers(t *testing.T) {
	const linux, group = `, "os": ["linux"]`, `- ["a", "b"]`
	for name, c := range map[string]struct{ pin, platform, settings, want string }{
		"left behind":      {pin: "1.0.0", platform: linux, want: group},
		"pinned by pnpm":   {pin: "workspace:*", platform: linux, want: group},
		"as advised":       {pin: "1.0.0", platform: linux, settings: "groups:\n  " + group},
		"setting":          {pin: "1.0.0", platform: linux, settings: "packages: {a: {unchecked-dependencies: [b]}}"},
		"range":            {pin: "^1.0.0", platform: linux},
		"any version":      {pin: "*", platform: linux},
		"without platform": {pin: "1.0.0"},
	} {
		t.Run(name, func(t *testing.T) {
			p := mustPlan(t, scenario{
				packages: []string{"a 1.0.0", "b 1.0.0"},
				settings: "tag: '{name}@{version}'\n" + c.settings, history: sinceTags("a@1.0.0 b@1.0.0", "a/x|fix: x"),
				files: map[string]string{
					"a/package.json": `{"name": "a", "version": "1.0.0", "scripts": {"prepare": "husky"}, "optionalDependencies": {"b": "` + c.pin + `"}}`,
					"b/package.json": `{"name": "b", "version": "1.0.0"` + c.platform + "}",
				},
			})
			checkRefusal(t, p.Refusals(), c.want)
		})
	}
}
