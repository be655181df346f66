package histories

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/text/phrase"
)

// TestProposals checks that a merge releases every proposed version that is not exempt. It also
// checks that the advice of a job which refuses to propose leads to a release.
//
// The promise holds only if nothing comes between a proposal and its merge, so these histories have
// no edits, late commits or faults. Instead, they are rich in packages whose version is in no file.
func TestProposals(t *testing.T) {
	begin(t)
	for i := range *count {
		seed := *firstSeed + i
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			r := newReviewer(t, seed)
			for range 2 {
				r.work()
				r.release()
			}
		})
	}
}

// A reviewer is a team that reads its release pull requests before it merges them.
type reviewer struct {
	*world
	dice
	layout
	changes int
}

func newReviewer(t *testing.T, seed uint64) *reviewer {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	r := &reviewer{world: newWorld(t, *binary), dice: d, layout: d.layout(seed)}
	r.writeFiles(r.files())
	r.do(`start "$FORGE/acme/ui.git"`)
	r.do("git -C \"$W/dev\" tag -d core@1.0.0 ui@1.0.0 icons@1.0.0")
	for _, m := range r.members {
		r.do("git -C \"$W/dev\" tag %s", r.tag(r.id(m.name)+"@1.0.0"))
	}
	return r
}

func (r *reviewer) writeFiles(files []file) {
	for _, f := range files {
		r.do("write %s %s", f.path, phrase.ShellQuote(f.text))
	}
}

func (r *reviewer) failf(format string, args ...any) {
	summary := fmt.Sprintf(format, args...)
	r.t.Fatalf("%s\n%s", summary, r.script(summary))
}

// work changes core, on which the chain rests, and perhaps more. It may first add a member.
func (r *reviewer) work() {
	if r.changes == 0 && r.chance(40) {
		r.addMember()
		r.writeFiles(r.files())
		if r.chance(40) { // the folder is a copy
			r.do("write p/forms/CHANGELOG.md '# Changelog' '' '## 1.4.0' '' '- More.' '' '## 1.0.0' '' '- Start.'")
		}
		r.do("commit main '%s: add forms'", pick(r.dice, "feat", "refactor"))
	}
	for _, name := range []string{core, pick(r.dice, core, ui, app, app)} {
		r.changes++
		r.do("write p/%s/change%d ''", name, r.changes)
		r.do("commit main '%s: change %d'", pick(r.dice, "fix", "feat"), r.changes)
	}
}

// release takes the changes through a release pull request.
func (r *reviewer) release() {
	r.merge(r.propose())
}

// A pullRequest is what a reviewer reads on the forge.
type pullRequest struct {
	number             int
	title, description string
	versions           []string // as ID@VERSION, without the exempt ones
}

func (r *reviewer) runJob() result {
	r.do("checkout main")
	return r.try("job publish --pull-request")
}

// propose runs a job, and returns the pull request that is open afterwards.
func (r *reviewer) propose() pullRequest {
	job := r.runJob()
	if job.exit != 0 && r.openPullRequest() == 0 {
		r.t.Log("the team follows the advice of a refusal")
		r.follow(job.stderr)
		job = r.runJob()
	}
	number := r.openPullRequest()
	if job.exit != 0 || number == 0 {
		r.failf("The job should propose a release, but exits with %d:\n%s", job.exit, job.stderr)
	}
	open := r.forge.Pulls()[number-1]
	pull := pullRequest{number: number, title: open.Title, description: open.Body}
	for _, row := range pull.find(`(?m)^\| CODE \|[^|]*\| (\S+) \|`) {
		if !r.isExempt(row[1]) {
			pull.versions = append(pull.versions, row[1]+"@"+row[2])
		}
	}
	if pull.versions == nil {
		r.failf("The description should list versions:\n%s", open.Body)
	}
	return pull
}

// find returns the matches of a pattern in the description. CODE is a group for a code span.
func (p pullRequest) find(pattern string) [][]string {
	return regexp.MustCompile(strings.ReplaceAll(pattern, "CODE", "`([^`]+)`")).FindAllStringSubmatch(p.description, -1)
}

// merge merges a pull request, runs its job, and checks that the proposed versions have tags.
func (r *reviewer) merge(pull pullRequest) {
	message := fmt.Sprintf("%s (#%d)\n\n%s", pull.title, pull.number, pick(r.dice, "", pull.description))
	r.do("merge_pull_request %d %s %s", pull.number, pick(r.dice, "--squash", "--no-ff"), phrase.ShellQuote(message))
	job := r.runJob()
	tags := r.remote().tags
	missing := slices.DeleteFunc(slices.Clone(pull.versions), func(v string) bool { return tags[r.tag(v)] != "" })
	if len(missing) > 0 {
		r.failf("The merge leaves out %v of this pull request:\n%s\n%s", missing, pull.description, job.stderr)
	}
}

// follow commits to main what a refusal advises.
func (r *reviewer) follow(refusal string) {
	advice := regexp.MustCompile(`(?m)^(\S+) is set not to be released.* Set "release: true" for it`)
	for _, match := range advice.FindAllStringSubmatch(refusal, -1) {
		r.member(match[1]).settings["release"] = "true"
	}
	r.writeFiles([]file{r.settingsFile()})
	r.do("commit main 'chore: follow the advice'")
}
