package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/testenv"
)

var workflowSeeds = flag.Uint64("workflow-seeds", 1, "number of random lists of changes for each git workflow")

// A plannedChange is the content of one pull request.
type plannedChange struct {
	name, pkg string
	level     int  // an index into changeTypes
	reverted  bool // by the next pull request
}

func changeTypes() []string { return []string{"docs", "fix", "feat", "feat!"} }

// A round is an urgent fix, which is released alone, followed by changes that are released together.
type round struct {
	fix     plannedChange
	changes []plannedChange
}

func randomRounds(seed uint64) (rounds []round) {
	random, n := rand.New(rand.NewPCG(seed, 0)), 0
	pick := func() string { return []string{"a", "b"}[random.IntN(2)] }
	change := func(pkg string, level int, reverted bool) plannedChange {
		n++
		return plannedChange{fmt.Sprintf("change-%02d", n), pkg, level, reverted}
	}
	for range 2 {
		// A squash of several changes does not say which of them belongs to which package, so they share one.
		r, pkg := round{fix: change(pick(), 1, false)}, pick()
		for range 2 + random.IntN(2) {
			r.changes = append(r.changes, change(pkg, random.IntN(len(changeTypes())), random.IntN(4) == 0))
		}
		rounds = append(rounds, r)
	}
	return rounds
}

// workflowPrelude has the steps that the workflows share. "change PACKAGE NAME TITLE" and "undo" commit to a new branch
// topic, which "land" then brings into the branch $trunk.
const workflowPrelude = `
n=0 trunk=main
change() { title=$3 n=$((n+1)); git switch -qC topic $trunk; echo $2 > $1/$2; git add -A; git commit -qm "$title"; land; }
undo() { title="Revert \"$title\"" n=$((n+1)); git switch -qC topic $trunk; git revert -m 1 --no-edit HEAD; land; }
land() { git switch -q $trunk; git merge -q --no-ff topic -m "Merge pull request #$n from ada/topic" -m "$title"; }
release() { $TESD publish; }
urgent() { change "$@"; release; }
git init -q -b main; mkdir a b
echo '{"private": true, "workspaces": ["*"]}' > package.json
for p in a b; do echo "{\"name\": \"$p\", \"version\": \"1.0.0\"}" > $p/package.json; done
git add -A; git commit -qm 'chore: start'; git tag a@1.0.0; git tag b@1.0.0
`

// workflows returns what each workflow does differently from the prelude.
func workflows() map[string]string {
	// A copy of develop has no merge commits, so a revert must name a plain commit there.
	const rebaseMerges = `land() { git switch -q $trunk; GIT_COMMITTER_NAME=Bot git cherry-pick topic; }` + "\n"
	gitFlow := func(promote string) string {
		return `trunk=develop; git branch develop; git branch promoted
			release() { git switch -q main; ` + promote + `; $TESD publish; git switch -q develop; git merge -q --no-edit main; git branch -f promoted; }
			urgent() { change "$@"; release; finish; }
			finish() { git switch -q main; git merge -q --no-ff --no-edit develop; }
			`
	}
	return map[string]string{
		"merge commits": "",
		"squash merges": `land() { git switch -q main; git merge -q --squash topic; git commit -qm "Topic (#$n)" -m "* $(git log -1 --format=%B topic)"; }`,
		"rebase merges": rebaseMerges,

		"git-flow":             gitFlow(`git merge -q --no-ff --no-edit develop`),
		"git-flow with squash": rebaseMerges + gitFlow(`git merge -q --squash develop; git commit -q --allow-empty --no-edit`),
		"git-flow with rebase": rebaseMerges + gitFlow(`GIT_COMMITTER_NAME=Host git cherry-pick $(git rev-list --reverse --topo-order --no-merges promoted..develop)`),

		// The fix waits until main has later changes, so it must be released from a branch.
		"hotfixes": `git branch stable
			urgent() { pkg=$1 name=$2 fix=$3; }
			release() {
				change $pkg $name "$fix"; git switch -q stable; GIT_COMMITTER_NAME=Host git cherry-pick topic; $TESD publish
				git switch -q main; git merge -q --no-edit stable; $TESD publish; git branch -f stable
			}`,
	}
}

// TestWorkflowsAgree takes one list of changes through each common git workflow. All must end with the versions that the
// list asks for, and must list each note once.
func TestWorkflowsAgree(t *testing.T) {
	testenv.SkipUnlessLong(t)
	testenv.Need(t, "git")
	for seed := range *workflowSeeds {
		rounds := randomRounds(seed)
		for name, steps := range workflows() {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				t.Parallel()
				script := workflowPrelude + "finish() { :; }\n" + steps + "\n" + scriptOf(rounds)
				cmd := exec.Command("sh", "-ec", script)
				cmd.Dir = t.TempDir()
				cmd.Env = append(gitEnviron(), "PATH="+os.Getenv("PATH"), "TESD="+commandName, "TESD_ENDPOINTS="+clienttest.New(t).URL, "GORACE=atexit_sleep_ms=0")
				output, err := cmd.CombinedOutput()
				if err != nil {
					t.Fatalf("%v\n%s\n%s", err, script, output)
				}
				if checkRounds(t, cmd.Dir, rounds); t.Failed() {
					t.Logf("%s\n%s", script, output)
				}
			})
		}
	}
}

func scriptOf(rounds []round) string {
	var b strings.Builder
	write := func(step string, c plannedChange) {
		fmt.Fprintf(&b, "%s %s %s '%s: %[3]s'\n", step, c.pkg, c.name, changeTypes()[c.level])
	}
	for _, r := range rounds {
		write("urgent", r.fix)
		for _, c := range r.changes {
			if write("change", c); c.reverted {
				b.WriteString("undo\n")
			}
		}
		b.WriteString("release\n")
	}
	return b.String() + "finish; $TESD publish\n"
}

// checkRounds compares the checkout with a model that knows nothing of git.
func checkRounds(t *testing.T, dir string, rounds []round) {
	for _, pkg := range []string{"a", "b"} {
		log, _ := os.ReadFile(filepath.Join(dir, pkg, "CHANGELOG.md")) // a package without releases has none
		parts := [3]int{1, 0, 0}
		for _, r := range rounds {
			for _, release := range [][]plannedChange{{r.fix}, r.changes} {
				level := 0
				for _, c := range release {
					want := 0
					if c.pkg == pkg && c.level > 0 && !c.reverted {
						level, want = max(level, c.level), 1
					}
					if got := strings.Count(string(log), c.name); got != want {
						t.Errorf("the changelog of %s lists %s %d times, want %d:\n%s", pkg, c.name, got, want, log)
					}
				}
				if level > 0 {
					parts[3-level]++
					clear(parts[4-level:])
				}
			}
		}
		manifest, err := os.ReadFile(filepath.Join(dir, pkg, "package.json"))
		if want := fmt.Sprintf(`"%d.%d.%d"`, parts[0], parts[1], parts[2]); err != nil || !strings.Contains(string(manifest), want) {
			t.Errorf("got %s, %v, want the version %s", manifest, err, want)
		}
	}
}
