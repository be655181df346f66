package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestAreasOfAChange checks which slow tests .ci/run chooses in a clone: those that the changes can
// affect, and all of them if it cannot tell.
func TestAreasOfAChange(t *testing.T) {
	testenv.SkipUnlessLong(t) // it needs a recent bash
	testenv.Need(t, "bash", "git")
	script, err := filepath.Abs("../../../.ci/areas")
	if err != nil {
		t.Fatal(err)
	}
	const setUp = `
		add() { mkdir -p "$(dirname "$1")"; echo "${2-text}" >> "$1"; }
		commit() { git add -A; git -c user.name=Ada -c user.email=ada@example.com commit -qm change; }
		git init -q origin; cd origin; add fsm/old.go; GIT_COMMITTER_DATE=2020-01-01T00:00Z commit
		add client/today.go; commit
		git clone -q . ../clone; cd ../clone
	`
	const plan, all = "cmd/tesd/internal/release/plan", "matrices other-systems page release-tool service"
	for _, c := range []struct{ name, change, want string }{
		{name: "the service", change: "add cluster/a.go; add CHANGELOG.md; commit", want: "service"},
		{name: "planning, not yet committed", change: "add " + plan + "/a.go; add docs/reference/limits.md", want: "release-tool"},
		{name: "the web page", change: "add httpapi/web/a.js", want: "page"},
		{name: "uploads", change: "add cmd/tesd/internal/release/publish/upload/a.go", want: "matrices release-tool"},
		{name: "a move from one area to another", change: "mkdir -p " + plan + "; git mv fsm/old.go " + plan, want: "release-tool service"},
		{name: "a file for one system", change: "add cluster/a_windows.go", want: "other-systems service"},
		{name: "a build constraint", change: "add cluster/a.go '//go:build unix'", want: "other-systems service"},
		{name: "only the README", change: "add README.md", want: ""},
		{name: "an unknown file", change: "add go.mod", want: all},
		{name: "the default branch looks back a day", change: "true", want: "release-tool service"},
		{name: "no remote", change: "git remote remove origin; add cluster/a.go", want: all},
		{name: "a shallow clone", change: "git clone -q --depth 1 file://$PWD ../shallow; cd ../shallow", want: all},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmd := exec.Command("bash", "-euo", "pipefail", "-c", setUp+c.change+`; source "$0"; affected_areas`, script)
			cmd.Dir = t.TempDir()
			cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}

			output, err := cmd.Output()

			if got := strings.TrimSpace(string(output)); err != nil || got != c.want {
				t.Errorf("after %q, the areas are %q (%v), want %q", c.change, got, err, c.want)
			}
		})
	}
}
