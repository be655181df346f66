package histories

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/text/phrase"
)

// TestReverts checks that a release is never lower than the changes that its tree has and the last release's tree lacks.
//
// Each change writes lines that state its level, so "git diff" knows what a release needs without reading a message.
// A tidy team only reverts the whole of what it has last done to a change. Its releases must not be too high either.
func TestReverts(t *testing.T) {
	begin(t)
	for i := range *count {
		seed := *firstSeed + i
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			r := newReverter(t, seed)
			for range 3 {
				for range 1 + r.random.IntN(6) {
					r.step()
				}
				r.release()
			}
		})
	}
}

// The levels of a change.
const (
	none = iota
	patch
	minor
	major
)

// A reverter is a team that reverts much of its work. Its packages do not depend on each other.
type reverter struct {
	*world
	random   *rand.Rand
	isTidy   bool
	style    string // how pull requests reach main: rebase, squash, github or gitlab
	changes  int
	pulls    int
	landings []landing         // those that the team may revert
	versions map[string][3]int // of the last releases
}

// A landing is a commit that has reached main.
type landing struct {
	id      string
	subject string // of the commit
	title   string // of its pull request
	pull    int    // 0 for one of several commits of a pull request
}

// maxChanges is the number of places that index.js has for changes.
const maxChanges = 40

func newReverter(t *testing.T, seed uint64) *reverter {
	r := &reverter{
		world: newWorld(t, *binary), random: rand.New(rand.NewPCG(seed, 0)),
		isTidy: seed%3 == 0, style: []string{"rebase", "squash", "github", "gitlab"}[seed%4],
		versions: map[string][3]int{core: {1, 0, 0}, ui: {1, 0, 0}},
	}
	r.do(`write package.json '{"private": true, "workspaces": ["p/*"]}'; write tesd.yaml 'infer: false'`)
	for _, pkg := range []string{core, ui} {
		r.do(`write p/%s/package.json '{"name": "%[1]s", "version": "1.0.0"}'; write p/%[1]s/index.js $(seq %d)`, pkg, 2*maxChanges)
	}
	r.run(`git init -q -b main; git config user.name Ada; git config user.email ada@example.com; git config maintenance.auto false`)
	r.run(`git add -A; git commit -qm 'chore: start'; git tag core@1.0.0; git tag ui@1.0.0`)
	return r
}

// run runs commands in the repository. Each call has a later date, so a seed always gives the same order of commits.
func (r *reverter) run(format string, args ...any) {
	r.do(`(set -e; cd "$W/dev"; export GIT_COMMITTER_DATE='%d +0000'; %s)`, 1_700_000_000+len(r.lines), fmt.Sprintf(format, args...))
}

func (r *reverter) git(args string) string { return strings.TrimSpace(r.look("git -C dev " + args)) }

func (r *reverter) oneOf(choices ...string) string { return choices[r.random.IntN(len(choices))] }

// slips reports whether the team now does something untidy.
func (r *reverter) slips() bool { return !r.isTidy && r.random.IntN(4) == 0 }

func (r *reverter) hasMerges() bool { return r.style == "github" || r.style == "gitlab" }

// step takes one pull request to main.
func (r *reverter) step() {
	r.run("git checkout -qB topic")
	title := r.commitSomething()
	if r.hasMerges() {
		if r.slips() { // main needs the commit before the pull request is ready
			r.run("git checkout -q main; git cherry-pick --allow-empty %s topic", r.oneOf("", "-x"))
			r.remember(title, 0)
			r.run("git checkout -q topic")
		}
		if r.slips() {
			r.remember(title, 0)
			r.commitSomething()
		}
		title = r.oneOf(title, fmt.Sprint("Work on topic ", r.pulls%2))
	}
	r.pulls++
	switch r.style {
	case "rebase":
		r.run("git checkout -qB main")
	case "squash":
		r.run(`git checkout -qB main; git log -1 --format='%%s (#%d)%%n%%n%%b' | git commit -q --amend --allow-empty -F -`, r.pulls)
	case "github":
		r.run("git checkout -q main; git merge -q --no-ff -X theirs topic -m 'Merge pull request #%d from acme/topic' -m %s", r.pulls, phrase.ShellQuote(title))
	case "gitlab":
		r.run(`git checkout -q main; git merge -q --no-ff -X theirs topic -m "Merge branch 'topic' into 'main'" -m %s -m 'See merge request acme/kelp!%d'`,
			phrase.ShellQuote(title), r.pulls)
	}
	r.remember(title, r.pulls)
}

// remember makes HEAD a commit that the team may revert.
func (r *reverter) remember(title string, pull int) {
	id, subject, _ := strings.Cut(r.git("log -1 --format='%H %s'"), " ")
	r.landings = append(r.landings, landing{id, subject, title, pull})
}

// commitSomething commits a change or a revert, and returns its title.
func (r *reverter) commitSomething() string {
	edit := r.change
	if len(r.landings) > 0 && r.random.IntN(5) < 3 {
		edit = r.revert
	}
	title, body := edit()
	r.run("git add -A; git commit -q --allow-empty -m %s -m %s", phrase.ShellQuote(title), phrase.ShellQuote(body))
	return title
}

// change adds a file to one or both packages, and edits a file that all changes share. Titles repeat.
func (r *reverter) change() (title, body string) {
	r.changes++
	level := patch + r.random.IntN(3)
	for pkg := range strings.FieldsSeq(r.oneOf(core, ui, core+" "+ui)) {
		line := fmt.Sprintf("level %d of change %d in %s", level, r.changes, pkg)
		r.run(`cd p/%s; echo %s >%d.js; sed 's/^%d$/%[2]s/' index.js >new; mv new index.js`, pkg, line, r.changes, 2*r.changes)
	}
	description := r.oneOf("update dependencies", fmt.Sprint("change ", r.changes))
	if level == major && r.random.IntN(2) == 0 {
		return "fix: " + description, "BREAKING CHANGE: it is stricter"
	}
	return []string{patch: "fix: ", minor: "feat: ", major: "feat!: "}[level] + description, ""
}

// revert undoes a landing or a part of it, and returns the message that git or a forge would write.
func (r *reverter) revert() (title, body string) {
	i := r.random.IntN(len(r.landings))
	l := r.landings[i]
	if !r.slips() { // otherwise the team may revert it again
		r.landings = slices.Delete(r.landings, i, i+1)
	}
	r.run("git revert -n -m 1 -X no-renames %s; git revert --quit", l.id)
	if r.slips() {
		r.run("git restore -SW -s HEAD %s", r.oneOf("p/core", "p/ui/index.js", "p/*/index.js"))
	}
	usesButton := l.pull != 0 && r.random.IntN(2) == 0
	switch {
	case usesButton && r.style == "gitlab":
		return `Revert "` + l.subject + `"`, fmt.Sprint("This reverts merge request !", l.pull)
	case usesButton:
		return `Revert "` + l.title + `"`, r.oneOf("", fmt.Sprint("Reverts acme/kelp#", l.pull))
	}
	title = `Revert "` + l.subject + `"`
	if quoted, ok := strings.CutPrefix(l.subject, "Revert "); ok {
		title = r.oneOf(title, "Reapply "+quoted)
	}
	return r.oneOf(title, title, "fix: go back"), "This reverts commit " + l.id + "."
}

// release compares the plan with what git demands, and then tags its versions.
func (r *reverter) release() {
	output := r.look(`cd dev && "$TESD" plan --offline --explain -o json`)
	var plan struct {
		Releases []struct{ EntityID, NewVersion string }
	}
	if err := json.Unmarshal([]byte(output), &plan); err != nil {
		r.t.Fatal(err)
	}
	for _, pkg := range []string{core, ui} {
		old, next := r.versions[pkg], r.versions[pkg]
		for _, release := range plan.Releases {
			if release.EntityID != pkg {
				continue
			}
			if _, err := fmt.Sscanf(release.NewVersion, "%d.%d.%d", &next[0], &next[1], &next[2]); err != nil {
				r.t.Fatal(err)
			}
		}
		got := none
		for part := range next {
			if next[part] > old[part] {
				got = max(got, major-part)
			}
		}
		if want := r.levelSince(pkg, old); got < want || r.isTidy && got > want {
			summary := fmt.Sprintf("%s follows %s, but their trees differ by the level %s.",
				tagOf(pkg, next), tagOf(pkg, old), []string{"none", "patch", "minor", "major"}[want])
			r.t.Fatalf("%s\n%s\n%s", summary, r.look(`cd dev && "$TESD" plan --offline --explain`), r.script(summary))
		}
		if got != none {
			r.run("git tag %s", tagOf(pkg, next))
		}
		r.versions[pkg] = next
	}
}

// levelSince returns the highest level among the lines that a package has gained since a release. Any other
// difference needs a patch.
func (r *reverter) levelSince(pkg string, v [3]int) (highest int) {
	for _, line := range linesOf(r.git("diff --no-renames " + tagOf(pkg, v) + " HEAD -- p/" + pkg)) {
		var level int
		if _, err := fmt.Sscanf(line, "+level %d", &level); err != nil {
			level = patch
		}
		highest = max(highest, level)
	}
	return highest
}

func tagOf(pkg string, v [3]int) string { return fmt.Sprintf("%s@%d.%d.%d", pkg, v[0], v[1], v[2]) }
