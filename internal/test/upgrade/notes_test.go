//go:build unix

package upgrade_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/e2e"
)

// TestRerunKeepsNotes checks that this build can repeat a job of the last release. What that job has
// stored stays as it is.
func TestRerunKeepsNotes(t *testing.T) { withLastRelease(t, testRerunKeepsNotes) }

func testRerunKeepsNotes(t *testing.T, b *builds) {
	c := e2e.New(t, b.current)
	prepare := func(t *testing.T, registry string) *repository {
		r := newRepository(t, c, registry)
		r.sh(`first='## 1.0.0\n\nA security notice.\n\n- First\n'
			printf "$first" > lib/CHANGELOG.md
			git add . && git commit -q -m "docs: start" && git tag -f -m lib lib@1.0.0 && git push -q -f --tags origin main
			printf "## Unreleased\n\nBack up first.\n\n1. Stop.\n2. Start.\n\n$first" > lib/CHANGELOG.md`)
		r.fix()
		return r
	}
	run := func(t *testing.T, r *repository, binary string, args ...string) string {
		t.Helper()
		out, err := r.command(binary, args...).CombinedOutput()
		if err != nil || strings.Contains(string(out), "warning") {
			t.Fatalf("tesd %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return string(out)
	}

	for _, job := range []struct {
		name    string
		args    []string
		version string // whose notes the job stores
	}{
		{name: "publish", args: []string{"publish", "--push"}, version: "lib@1.0.1"},
		{name: "record", args: []string{"record", "--tags"}, version: "lib@1.0.0"},
	} {
		t.Run("finished "+job.name, func(t *testing.T) {
			r := prepare(t, job.name)
			source := r.sh("git rev-parse HEAD")
			run(t, r, b.old, job.args...)
			stored := func() string {
				return r.sh("git ls-remote --tags") + run(t, r, b.current, "show", job.version, "-o", "json")
			}
			before := stored()

			r.clone()
			r.sh("git reset -q --hard " + source)
			run(t, r, b.current, job.args...)

			if after := stored(); after != before {
				t.Errorf("the rerun has changed the tags or the details from\n%s\nto\n%s", before, after)
			}
		})
	}

	t.Run("failed publish", func(t *testing.T) {
		r := prepare(t, "failed")
		if out, err := r.publish(b.old, "exit 1"); err == nil {
			t.Fatalf("the interrupted run succeeded:\n%s", out)
		}

		r.clone() // it lacks the release commit, so the rerun builds that again
		r.release(b.current, "1.0.1")

		if message := r.sh("git cat-file tag lib@1.0.1"); !strings.Contains(message, "Back up first.\n\n1. Stop.\n2. Start.") {
			t.Errorf("the tag lacks the handwritten notes:\n%s", message)
		}
	})
}
