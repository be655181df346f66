package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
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

// TestMissingMembers checks which needed members get a warning, and what it advises.
func TestMissingMembers(t *testing.T) {
	const (
		private    = `{"name": "b", "version": "1.0.0", "private": true}`
		noTag      = "b is a dependency of this release, but has no release tag. "
		tagIt      = noTag + "If it is published, tag its last release. Otherwise, "
		tagThem    = noTag + "The same goes for c. If one of them is published, tag its last release. Otherwise, "
		changeBoth = `add a "feat" commit that changes a and b`
		changeAll  = `add a "feat" commit that changes a, b and c`
		editRanges = `. Before you release, make the ranges between them accept the versions that "tesd plan" shows`
		wasPrivate = "b is a dependency of this release, but was private at its last release, " +
			"so it may not be published. To release what is missing, " + changeBoth
	)
	chain := setPackages("a 1.0.0 needs:b:^1.0.0", "b 1.0.0 needs:c:^2.0.0", "c 2.0.0")
	withVersion := func(v string) action { return setPackages("a 1.0.0 needs:b:"+v, "b "+v) }
	for name, c := range map[string]struct {
		given     scenario
		want      []string
		onlyInLog bool // a release pull request does not repeat the warnings
	}{
		"first release": {given: firstRelease(), want: []string{tagIt + changeBoth + ". Alternatively, first publish b=1.0.0"}},
		"indirect need": {given: firstRelease(chain), want: []string{tagThem + changeAll + ". Alternatively, first publish b=1.0.0 c=2.0.0"}},
		"cycle": {
			given: firstRelease(setPackages("a 1.0.0 needs:b:*", "b 1.0.0 needs:c:*", "c 2.0.0 peer:b:*")),
			want:  []string{tagThem + changeAll + ". Alternatively, first publish b=1.0.0 c=2.0.0"},
		},
		"two dependents": {
			given: firstRelease(setPackages("a 1.0.0 needs:b:*", "b 1.0.0", "c 1.0.0 needs:b:*"), inGit("c/x|fix: x")),
			want:  []string{tagIt + changeAll + ". Alternatively, first publish b=1.0.0"},
		},
		"changesets": {
			given: firstRelease(writeFile(".changeset/x.md", "---\na: minor\n---\nx")),
			want:  []string{tagIt + "add a changeset for a and b. Alternatively, first publish b=1.0.0"},
		},
		"arguments": {
			given: firstRelease(pass("a=minor")),
			want:  []string{tagIt + changeBoth + ", then publish without naming packages. Alternatively, first publish b=1.0.0"},
		},

		// No version is proposed unless it is certain to help.
		"formerly private":    {given: firstRelease(released("b@1.0.0", private)), want: []string{wasPrivate}},
		"only zeros":          {given: firstRelease(withVersion("0.0.0")), want: []string{tagIt + changeBoth}},
		"development version": {given: firstRelease(withVersion("1.0.0-dev")), want: []string{tagIt + changeBoth}},
		"pre-release run":     {given: firstRelease(passPreid("rc")), want: []string{tagIt + changeBoth}},
		"unequal group":       {given: firstRelease(chain, configure("groups: [[b, c]]")), want: []string{tagThem + changeAll}},
		"used-up version": {
			given: firstRelease(func(s *scenario) { s.ledger = []string{"b 1.0.0 abandoned"} }),
			want:  []string{tagIt + changeBoth},
		},
		"ignored tag": {
			given: firstRelease(taggedElsewhere("b@1.0.0"), configure(`ignore-tags: ["b@*"]`)),
			want:  []string{tagIt + changeBoth},
		},
		"two causes": {
			given: firstRelease(chain, released("b@1.0.0", private)),
			want: []string{wasPrivate, "c is a dependency of this release, but has no release tag. " +
				`If it is published, tag its last release. Otherwise, add a "feat" commit that changes b and c`},
		},
		"no tags by setting": {
			given: firstRelease(configure("tag: false")),
			want:  []string{noTag + "If it is published, set its baseline in tesd.yaml. Otherwise, " + changeBoth},
		},
		"placeholder": {
			given: firstRelease(configure("version-from: tags")),
			want: []string{noTag + "If it is published, tag its last release, " +
				"and then make a new release of its dependents. Otherwise, " + changeBoth},
		},
		"placeholder, released on another branch": {
			given: firstRelease(configure("version-from: tags"), taggedElsewhere("b@0.1.0")),
			want: []string{noTag + "If it is published, merge the branch that has released it, " +
				"and then make a new release of its dependents. Otherwise, " + changeBoth},
		},

		"range of the first version from tags": {
			given: firstRelease(configure("version-from: tags"), setPackages("a 0.0.0 needs:b:^0.1.0", "b 0.0.0")),
			want: []string{noTag + "If it is published, tag its last release, " +
				"and then make a new release of its dependents. Otherwise, " + changeBoth + editRanges},
		},
		"range of a private version from tags": {
			given: firstRelease(configure("version-from: tags"), setPackages("a 0.0.0 needs:b:^1.0.0", "b 0.0.0"), released("b@1.0.0", private)),
			want:  []string{wasPrivate + editRanges},
		},
		"range of a version from another branch's tags": {
			given: firstRelease(configure("version-from: tags"), setPackages("a 0.0.0 needs:b:^0.1.0", "b 0.0.0"), taggedElsewhere("b@0.1.0")),
		},
		"private, but released later on another branch": {given: firstRelease(released("b@1.0.0", private), taggedElsewhere("b@1.0.1"))},
		"hotfix": {
			given: firstRelease(released("a@1.0.0 b@1.0.0", private), taggedElsewhere("a@2.0.0"), func(s *scenario) { s.branch = "urgent" }),
			want:  []string{strings.Replace(wasPrivate, "feat", "fix", 1)},
		},
		"single branch": {
			given: firstRelease(func(s *scenario) { s.clone = plan.Clone{SingleBranch: true} }),
			want: []string{noTag + "If it is published, fetch the full history and all tags, " +
				"or tag its last release. Otherwise, " + changeBoth},
		},

		// With weak evidence, only a direct need of a dependent with tags counts.
		"hidden tags": {
			given: firstRelease(chain, released("a@1.0.0", "{}"), cloneWithoutTags), onlyInLog: true,
			want: []string{noTag + "If it is published, fetch the full history and all tags, " +
				"or tag its last release. Otherwise, " + changeBoth},
		},
		"hidden tags, formerly private": {given: firstRelease(released("a@1.0.0 b@1.0.0", private), cloneWithoutTags)},
		"shallow, formerly private": {
			given: firstRelease(released("a@1.0.0 b@1.0.0", private), func(s *scenario) { s.shallow = true }),
		},
		"dependent without uploads": {given: firstRelease(configure("packages: {a: {upload: false}}"))},

		"released together":          {given: firstRelease(inGit("b/x|feat: x"))},
		"released on another branch": {given: firstRelease(taggedElsewhere("b@1.1.0"))},
		"behind a published member":  {given: firstRelease(chain, released("b@1.0.0", "{}"))},
		"baseline":                   {given: firstRelease(configure("packages: {b: {baseline: {version: 1.0.0}}}"))},
		"private dependent":          {given: firstRelease(configure("packages: {a: {private: true}}"))},
		"excluded member":            {given: firstRelease(configure("packages: {b: {release: false}}"))},
		"for development":            {given: firstRelease(setPackages("a 1.0.0 dev:b:^1.0.0", "b 1.0.0"))},
		"pin":                        {given: firstRelease(setPackages("a 1.0.0 needs:b:0.9.0", "b 1.0.0"))},
		"linked pin":                 {given: firstRelease(setPackages("a 1.0.0 needs:b:workspace:0.9.0", "b 1.0.0"))},
		"broken old manifest":        {given: firstRelease(released("b@1.0.0", `{"private": true`))},
		"held member": { // its group cannot get 2.0.0, because the module's path lacks /v2
			given: firstRelease(writeFile("x/go.mod", "module example.com/m/x"), inGit("b/x|feat!: x"),
				configure("groups: [[b, example.com/m/x]]")),
		},
		"public only by a setting": {
			given: firstRelease(released("b@1.0.0", private), writeFile("b/package.json", private+"\n"),
				configure("packages: {b: {private: false, upload: ./upload}}")),
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := c.given.plan(t)
			if err != nil {
				t.Fatal(err)
			}

			isUnrelated := func(w string) bool { return !strings.Contains(w, "is a dependency") }
			if got := slices.DeleteFunc(p.Warnings, isUnrelated); !slices.Equal(got, c.want) {
				t.Errorf("the warnings are %q, want %q", got, c.want)
			}
			repeated := c.want
			if c.onlyInLog {
				repeated = nil
			}
			if !slices.Equal(p.MissingMembers, repeated) {
				t.Errorf("the warnings for a pull request are %q, want %q", p.MissingMembers, repeated)
			}
		})
	}
}
