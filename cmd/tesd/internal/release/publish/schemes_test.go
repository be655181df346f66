package publish_test

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/test/testenv"
	"github.com/tesd/tesd/internal/version"
)

// A scheme is a version scheme in a manifest, with the versions that its releases must get.
type scheme struct {
	name, manifest string

	old, last, named string // an older release, the last one, and a later version that a person names
	fix, feature     string // what follows last on February 10, 2026
	beta, nextBeta   string // the first two pre-releases of feature; empty if the scheme has none
	first            string // what a feature gives if there is no version at all
	line, hotfix     string // a branch for the line of old, and its fix; hotfix is empty if there is no such version

	development, developed string // a development version above last, and what a fix makes of it
}

func schemes() []scheme {
	return []scheme{
		{
			name: "semver", manifest: packageJSON, old: "1.2.3", last: "1.4.2", named: "1.7.0",
			fix: "1.4.3", feature: "1.5.0", beta: "1.5.0-beta.0", nextBeta: "1.5.0-beta.1", first: "0.1.0",
			line: "1.2.x", hotfix: "1.2.4", development: "1.6.0-SNAPSHOT", developed: "1.6.0",
		},
		{
			name: "semver", manifest: pyproject, old: "1.2.3", last: "1.4.2", named: "1.7.0",
			fix: "1.4.3", feature: "1.5.0", beta: "1.5.0-beta.0", nextBeta: "1.5.0-beta.1", first: "0.1.0",
			line: "1.2.x", hotfix: "1.2.4", development: "1.6.0.dev0", developed: "1.6.0",
		},
		{
			name: "pep440", manifest: pyproject, old: "1.2.3", last: "1.4.2", named: "1.7.0",
			fix: "1.4.3", feature: "1.5.0", beta: "1.5.0b0", nextBeta: "1.5.0b1", first: "0.1.0",
			line: "1.2.x", hotfix: "1.2.4", development: "1.6.0.dev0", developed: "1.6.0",
		},
		{
			name: "calver:YYYY.MM.MICRO", manifest: packageJSON, old: "2025.3.3", last: "2025.11.2", named: "2025.12.0",
			fix: "2026.2.0", feature: "2026.2.0", first: "2026.2.0",
			line: "2025.3.x", hotfix: "2025.3.4", development: "2025.11.3-SNAPSHOT", developed: "2026.2.0",
		},
		{
			name: "calver:YY.0M", manifest: pyproject, old: "24.03", last: "25.11", named: "25.12",
			fix: "26.02", feature: "26.02", first: "26.02",
			line: "24.x", development: "26.04.dev0", developed: "26.04",
		},
		{
			name: "numeric", manifest: pyproject, old: "1.2.0.27", last: "1.4.0.31", named: "1.7.0.0",
			fix: "1.4.1.0", feature: "1.5.0.0", first: "0.1.0",
			line: "1.2.0.x", hotfix: "1.2.0.28", development: "1.6.0.0.dev0", developed: "1.6.0.0",
		},
		{
			name: "counter", manifest: pyproject, old: "30", last: "41", named: "50",
			fix: "42", feature: "42", first: "1",
			line: "stable", hotfix: "31", development: "45.dev0", developed: "45",
		},
	}
}

// A way is a way to release.
type way struct {
	name string
	play func(p *product)
}

func ways() []way {
	bare, beta := publish.Options{}, publish.Options{Preid: "beta"}
	expectHotfix := func(p *product, branch string) {
		p.start(p.old)
		p.release(p.last)
		p.branch(branch, "app@"+p.old)
		p.change("app", "fix: close a leak")
		if p.hotfix == "" {
			p.expectRefusal(bare, "lacks the release app@"+p.last+"|outside the line of the branch")
		} else {
			p.expectRelease(bare, "app@"+p.hotfix)
		}
	}
	return []way{
		{"fix", func(p *product) {
			p.start(p.last)
			p.change("app", "fix: close a leak")
			p.expectRelease(bare, "app@"+p.fix)
		}},
		{"named version", func(p *product) {
			p.start(p.last)
			p.expectRelease(publish.Options{Args: []string{"app=" + p.named}}, "app@"+p.named)
		}},
		{"first release of a needed member", func(p *product) {
			p.startWithoutApp()
			p.addApp(p.named)
			p.commit("chore: add app")
			p.writeManifest("lib", "1.4.2", "app "+p.named)
			p.commit("fix: use app")
			p.expectRelease(bare, "app@"+p.named, "lib@1.4.3")
		}},
		{"first release from a placeholder", func(p *product) {
			p.startWithoutApp()
			p.addApp("0.0.0")
			p.commit("feat: add app")
			p.expectRelease(bare, "app@"+p.first)
		}},
		{"first release of a needed member from tags", func(p *product) {
			p.settings = "version-from: tags"
			p.startWithoutApp()
			p.addApp("0.0.0")
			p.commit("chore: add app")
			p.writeManifest("lib", "0.0.0", "app 0.0.0")
			p.commit("fix: use app")
			p.expectRelease(bare, "app@"+p.first, "lib@1.4.3")
		}},
		{"development version", func(p *product) {
			p.start(p.last)
			p.addApp(p.development, "lib 1.4.2")
			p.commit("fix: close a leak")
			p.expectRelease(bare, "app@"+p.developed)
		}},
		{"pre-releases and their promotion", func(p *product) {
			p.start(p.last)
			p.branch("next", "main")
			p.change("app", "feat: add wings")
			if p.beta == "" {
				p.expectRefusal(publish.Options{Preid: "beta", Args: []string{"app=minor"}}, "has no pre-releases")
				p.expectRelease(beta)
				p.expectWarning("app is left out")
			} else {
				p.expectRelease(beta, "app@"+p.beta)
				p.change("app", "fix: mend a feather")
				p.expectRelease(beta, "app@"+p.nextBeta)
			}
			p.merge("main", "next")
			p.expectRelease(bare, "app@"+p.feature)
		}},
		{"promotion of a dependency", func(p *product) {
			p.start(p.last)
			p.change("lib", "feat: add wings")
			if _, err := p.run(beta); err != nil {
				p.t.Fatal(err)
			}
			if u, isUploaded := p.uploads["app"]; isUploaded != (p.beta != "") || isUploaded && !isPrerelease(u.version) {
				p.t.Errorf("the run for pre-releases has uploaded %v", p.uploads)
			}
			p.expectRelease(bare, "app@"+p.fix, "lib@1.5.0")
		}},
		{"hotfix on its line", func(p *product) { expectHotfix(p, p.line) }},
		{"hotfix on another branch", func(p *product) {
			if p.name == "numeric" { // only the name of a line keeps its third number
				p.hotfix = "1.2.1.0"
			}
			expectHotfix(p, "stable")
		}},
		{"outdated clone", func(p *product) {
			p.start(p.last)
			p.release(p.named)
			p.git("update-ref", "refs/remotes/origin/main", "HEAD")
			p.git("reset", "--quiet", "--hard", "HEAD^")
			p.change("app", "fix: close a leak")
			p.expectRefusal(bare, "git pull")
		}},
		{"rerun in the next period", func(p *product) {
			p.start(p.last)
			p.change("app", "feat: add wings")
			p.fail()
			p.now = p.now.AddDate(0, 1, 0)
			p.expectRelease(bare, "app@"+p.feature)
		}},
		{"pull request that is merged in the next period", func(p *product) {
			p.start(p.last)
			p.change("app", "feat: add wings")
			p.propose()
			p.now = p.now.AddDate(0, 1, 0)
			p.expectRelease(bare, "app@"+p.feature)
		}},
	}
}

// TestSchemes checks that each version scheme gets the right release in each way, offline and with
// a cluster. The quick run plays a sample, in which each scheme and each way occur.
func TestSchemes(t *testing.T) {
	for i, s := range schemes() {
		for j, w := range ways() {
			for k, mode := range []string{"offline", "cluster"} {
				if isSampled := (i+j+3*k)%6 == 0; !isSampled && !testenv.Wide() {
					continue
				}
				t.Run(fmt.Sprintf("%s in %s/%s/%s", s.name, s.manifest, w.name, mode), func(t *testing.T) {
					t.Parallel()
					w.play(newProduct(t, s, mode == "cluster"))
				})
			}
		}
	}
}

// TestSchemesAreAllPlayed checks that [TestSchemes] has a row for each type that implements a scheme.
func TestSchemesAreAllPlayed(t *testing.T) {
	var played []string
	for _, s := range schemes() {
		parsed, err := version.ParseScheme(s.name)
		if err != nil {
			t.Fatal(err)
		}
		played = append(played, reflect.TypeOf(parsed).Name())
	}

	var implemented []string
	files, _ := filepath.Glob("../../../../../internal/version/*.go")
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, method := range regexp.MustCompile(`(\w+)\) Adapt\(`).FindAllSubmatch(source, -1) {
			implemented = append(implemented, string(method[1]))
		}
	}

	slices.Sort(played)
	slices.Sort(implemented)
	if played = slices.Compact(played); !slices.Equal(played, implemented) {
		t.Errorf("schemes() has rows for %v, but package version implements %v", played, implemented)
	}
}
