package git_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestPushTagsAfterFailure checks that four tags are pushed in two batches, and that the second is tried after a
// refusal, but not if the remote is unreachable. The server's command logs each push.
func TestPushTagsAfterFailure(t *testing.T) {
	testenv.Need(t, "git", "sh")
	for _, c := range []struct {
		name, server string
		pushes       int
	}{
		{name: "refused", server: "git -c receive.hideRefs=refs/tags receive-pack", pushes: 2},
		{name: "unreachable", server: "false", pushes: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			env := []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1", "SERVER=" + c.server}
			setup := exec.Command("sh", "-ec", `git init -q; git init -q --bare origin.git; git remote add origin origin.git
				git -c user.name=Ada -c user.email=ada@example.com commit -q --allow-empty -m start
				for tag in a b c d; do git tag $tag; done
				git config remote.origin.receivepack "echo push >> pushes; $SERVER"`)
			setup.Dir = dir
			setup.Env = env
			if output, err := setup.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, output)
			}
			repo, err := git.Open(t.Context(), dir, env)
			if err != nil {
				t.Fatal(err)
			}
			err = repo.PushTags(t.Context(), []string{"a", "b", "c", "d"})
			log, _ := os.ReadFile(filepath.Join(dir, "pushes"))
			if got := strings.Count(string(log), "push"); err == nil || got != c.pushes {
				t.Errorf("PushTags() = %v after %d pushes; want an error after %d", err, got, c.pushes)
			}
		})
	}
}
