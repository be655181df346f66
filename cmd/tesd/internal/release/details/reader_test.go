package details

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) { testenv.Run(m) }

// TestManifestsOfAnotherCommit checks that the copies follow each kind of change between two
// commits, and that a manifest which both share is neither written nor parsed again.
func TestManifestsOfAnotherCommit(t *testing.T) {
	testenv.Need(t, "git", "sh")
	cmd := exec.Command("sh", "-ec", `git init -q --template=; git config user.name Ada; git config user.email ada@example.com
		add() { mkdir -p $1; echo '{"name": "'$2'", "version": "1.0.0", "dependencies": {"'$3'": "1"}}' > $1/package.json; }
		add same same as-committed; add edited edited old; add gone/package.json/deep gone old
		git add -A; git commit -qm first
		git rm -rq gone; add edited edited new; add gone added new
		git add -A; git commit -qm second`)
	cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	c, err := checkout.Open(t.Context(), checkout.Options{Dir: cmd.Dir, Environ: cmd.Env})
	if err != nil {
		t.Fatal(err)
	}
	folder, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer folder.Close()
	r, err := newReader(c, &plan.Project{}, nil, folder)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.readManifests(t.Context(), revision(t, cmd.Dir, "HEAD^")); err != nil {
		t.Fatal(err)
	}
	const marked = `{"name": "same", "version": "1.0.0", "dependencies": {"untouched": "1"}}`
	if err := folder.WriteFile("same/package.json", []byte(marked), 0o600); err != nil {
		t.Fatal(err)
	}

	declared, err := r.readManifests(t.Context(), revision(t, cmd.Dir, "HEAD"))

	got := make(map[string]string)
	for name, requirements := range declared {
		got[name.Name] = requirements[0].Name.Name
	}
	if diff := cmp.Diff(map[string]string{"same": "as-committed", "edited": "new", "added": "new"}, got); err != nil || diff != "" {
		t.Errorf("the error is %v, and the requirements differ (-want +got):\n%s", err, diff)
	}
	if copied, _ := folder.ReadFile("same/package.json"); string(copied) != marked {
		t.Errorf("the shared manifest was written again: %s", copied)
	}
}

func revision(t *testing.T, dir, name string) string {
	t.Helper()
	id, err := exec.Command("git", "-C", dir, "rev-parse", name).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(id))
}
