package publish_test

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestCalendarBranches checks which branches get today's date, February 2026, and which are old code.
func TestCalendarBranches(t *testing.T) {
	testenv.SkipUnlessWide(t)
	bare := publish.Options{}
	name := func(version string) publish.Options { return publish.Options{Args: []string{"app=" + version}} }
	// forgetDecember releases December from main, and then leaves a clone that has only November.
	forgetDecember := func(p *product) {
		p.git("remote", "add", "origin", "https://forge.invalid/harbor/app") // it only identifies the repository
		p.change("app", "feat: add wings")
		p.expectRelease(name("2025.12.0"), "app@2025.12.0")
		p.git("reset", "--quiet", "--hard", "app@2025.11.0")
		p.git("tag", "--delete", "app@2025.12.0")
		p.git("reflog", "expire", "--expire=now", "--all")
		p.git("prune")
	}
	for _, w := range []way{
		{"release branches that are never merged back", func(p *product) {
			p.branch("release/autumn", "main")
			p.expectRelease(name("2025.12.0"), "app@2025.12.0")
			p.git("switch", "--quiet", "main")
			p.change("app", "feat: add wings")
			p.branch("release/winter", "main")
			p.expectRelease(bare, "app@2026.2.0")
		}},
		{"a tag on a merge that the branch lacks", func(p *product) {
			p.branch("develop", "main")
			p.change("app", "feat: add wings")
			p.merge("main", "--no-ff", "develop")
			p.git("tag", "app@2025.12.0")
			p.git("switch", "--quiet", "develop")
			p.change("app", "feat: add a beak")
			p.expectRelease(bare, "app@2026.2.0")
		}},
		{"a line without a later release", func(p *product) {
			p.branch("release/2025.11.x", "main")
			p.change("app", "fix: close a leak")
			p.expectRelease(bare, "app@2025.11.1")
		}},
		{"a line that has today's date", func(p *product) {
			p.release("2026.1.0")
			p.branch("2026.x", "main")
			p.change("app", "fix: close a leak")
			p.expectRelease(bare, "app@2026.2.0")
		}},
		{"a hotfix through a pull request with a late feature", func(p *product) {
			p.release("2025.12.0")
			p.branch("stable", "app@2025.11.0")
			p.change("app", "fix: close a leak")
			p.propose()
			p.change("app", "feat: add wings")
			p.expectRelease(bare, "app@2025.11.1")
		}},
		{"a hotfix whose version is taken", func(p *product) {
			p.release("2025.11.1")
			p.release("2025.12.0")
			p.branch("stable", "app@2025.11.0")
			p.change("app", "feat: add wings")
			p.expectRefusal(bare, "make the fix on a branch that starts at app@2025.11.1. Otherwise merge")
		}},
		{"only the cluster knows that main is ahead", func(p *product) {
			forgetDecember(p)
			p.change("app", "fix: close a leak")
			p.expectRefusal(bare, "below the released version 2025.12.0")
		}},
		{"only the cluster knows that the branch is a hotfix", func(p *product) {
			forgetDecember(p)
			p.branch("stable", "main")
			p.change("app", "fix: close a leak")
			if _, err := p.run(bare); err != nil || p.uploads["app"].version != "2025.11.1" || !p.uploads["app"].isBackport {
				p.t.Errorf("got the error %v and the uploads %v, want the backport 2025.11.1", err, p.uploads)
			}
		}},
		{"the clone has fetched the tag, but not main", func(p *product) {
			p.change("app", "feat: add wings")
			p.expectRelease(name("2025.12.0"), "app@2025.12.0")
			p.branch("stable", "app@2025.11.0")
			p.git("branch", "--delete", "--force", "main")
			p.change("app", "fix: close a leak")
			p.expectRelease(bare, "app@2025.11.1")
		}},
		{"main has released from the commit where the branch starts", func(p *product) {
			p.expectRelease(name("minor"), "app@2026.2.0")
			p.branch("stable", "app@2025.11.0")
			p.change("app", "fix: close a leak")
			p.expectRelease(bare, "app@2025.11.1")
		}},
		{"main has released the development version of the branch", func(p *product) {
			p.addApp("2025.12.0-SNAPSHOT")
			p.commit("chore: go on")
			p.release("2025.12.0")
			p.branch("stable", "main^")
			p.change("app", "fix: close a leak")
			p.expectRefusal(bare, "app@2025.12.0 is already released")
		}},
		{"the next free version is the highest anyway", func(p *product) {
			p.release("2025.11.1")
			p.branch("stable", "app@2025.11.0")
			p.change("app", "fix: close a leak")
			if _, err := p.run(publish.Options{NextFree: true}); err != nil || p.uploads["app"].version != "2026.2.0" {
				p.t.Errorf("got the error %v and the uploads %v, want 2026.2.0", err, p.uploads)
			}
		}},
		{"a new commit in the period after a failure", func(p *product) {
			p.change("app", "feat: add wings")
			p.fail()
			p.now = p.now.AddDate(0, 1, 0)
			p.change("app", "fix: repair the upload")
			p.expectRelease(bare, "app@2026.3.0")
		}},
	} {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			p := newProduct(t, scheme{name: "calver:YYYY.MM.MICRO", manifest: packageJSON}, true)
			p.start("2025.11.0")
			w.play(p)
		})
	}
}

// TestBranchBeforeFirstRelease checks that old code does not count from the 1970.1.0 with which the
// cluster has created the entity.
func TestBranchBeforeFirstRelease(t *testing.T) {
	p := newProduct(t, scheme{name: "calver:YYYY.MM.MICRO", manifest: packageJSON}, true)
	p.startWithoutApp()
	p.addApp("0.0.0")
	p.commit("chore: add app")
	p.git("branch", "old")
	p.change("app", "feat: add wings")
	p.expectRelease(publish.Options{}, "app@2026.2.0")

	p.git("switch", "--quiet", "old")
	p.change("app", "fix: close a leak")
	p.expectRefusal(publish.Options{}, "lacks the release app@2026.2.0")
}

// TestShortPreidInPython checks that tesd knows its own candidate 1.5.0-b.0, although the manifest
// has the same text for 1.5.0-beta.0.
func TestShortPreidInPython(t *testing.T) {
	p := newProduct(t, scheme{name: "semver", manifest: pyproject}, false)
	p.start("1.4.2")
	p.change("app", "feat: add wings")
	p.expectRelease(publish.Options{Preid: "b"}, "app@1.5.0-b.0")
	p.commit("docs: describe the wings")
	p.expectRelease(publish.Options{Preid: "b"})
	p.expectRelease(publish.Options{}, "app@1.5.0")
}
