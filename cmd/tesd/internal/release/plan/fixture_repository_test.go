package plan_test

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// Commits are numbered in the order of their creation, after an empty commit 0. The id of commit 1 is 1111111, and that
// of commit 10 is aaaaaaa.
const (
	maxCommits    = 15
	unknownCommit = "fffffff" // on another branch that starts at commit 0
)

func commitID(number int) string { return strings.Repeat(fmt.Sprintf("%x", number), 7) }

func commitNumber(word string) int {
	number, err := strconv.Atoi(word)
	if err != nil {
		panic(err)
	}
	return number
}

// A repository is a model of git in memory. An ordinary commit adds one line to each of its files.
type repository struct {
	commits  []*commit // by number
	branches map[string]*commit
	current  string // the branch of HEAD
	tags     map[string]plan.Tag
}

type commit struct {
	id, message string
	parents     []*commit
	tree        tree
	original    *commit  // of a cherry-pick
	wrote       []string // of a release commit, as "ID@VERSION"
	importedTo  string   // the folder into which a merge has put the files of another repository
}

// A tree has the lines of all files.
type tree map[line]bool

// A line is identified by its file and by the commit that wrote it first.
type line struct {
	file   string
	author int
}

// apply changes a tree in the way in which to differs from from.
func (t tree) apply(from, to tree) {
	for l := range from {
		if !to[l] {
			delete(t, l)
		}
	}
	for l := range to {
		if !from[l] {
			t[l] = true
		}
	}
}

// below returns the lines of the files whose paths have a prefix.
func (t tree) below(prefix string) tree {
	part := maps.Clone(t)
	maps.DeleteFunc(part, func(l line, _ bool) bool { return !strings.HasPrefix(l.file, prefix) })
	return part
}

// before returns the tree of the first parent.
func (c *commit) before() tree {
	if c.parents == nil {
		return nil
	}
	return c.parents[0].tree
}

func (c *commit) contains(other *commit) bool {
	return c == other || slices.ContainsFunc(c.parents, func(parent *commit) bool { return parent.contains(other) })
}

func newRepository(t *testing.T, steps []string) *repository {
	r := &repository{branches: make(map[string]*commit), current: "main", tags: make(map[string]plan.Tag)}
	r.commit("")
	for _, step := range steps {
		r.do(step)
	}
	if len(r.commits) > maxCommits {
		t.Fatalf("the fixture has ids for only %d commits", maxCommits)
	}
	return r
}

// do takes one step. These steps make no commit:
//
//	tag NAME...          tags HEAD
//	on BRANCH            switches to a branch; a new one starts at HEAD
//	unrelated BRANCH     switches to a new branch without commits, which stands for another repository
//
// The others make one. They can end in "|MESSAGE", and the usual ones otherwise get the message that git gives them:
//
//	FILE...              changes files; undo-N in place of a file undoes commit N, and undo-N:FILE one of its files
//	pick [-x] N          is "git cherry-pick"
//	revert N             is "git revert"
//	merge BRANCH         is "git merge --no-ff"
//	squash BRANCH        is "git merge --squash"
//	import BRANCH DIR    is "git subtree add"
//	release ID@VERSION   is a release commit of tesd, without its tags
func (r *repository) do(step string) {
	command, message, _ := strings.Cut(step, "|")
	verb, rest, _ := strings.Cut(command, " ")
	args := strings.Fields(rest)
	switch verb {
	case "tag":
		for _, name := range args {
			r.tags[name] = plan.Tag{Name: name, Commit: r.head().id}
		}
	case "on":
		r.branches[rest] = cmp.Or(r.branches[rest], r.head())
		r.current = rest
	case "unrelated":
		r.current = rest
	case "pick":
		r.pick(r.commits[commitNumber(args[len(args)-1])], args[0] == "-x", message)
	case "revert":
		r.revert(r.commits[commitNumber(rest)], message)
	case "merge", "squash":
		other := r.branches[rest]
		base := r.mergeBase(other)
		c := r.commit(cmp.Or(message, "Merge branch '"+rest+"'"))
		c.tree.apply(base.tree, other.tree)
		if verb == "merge" {
			c.parents = append(c.parents, other)
		}
	case "import":
		r.importBranch(r.branches[args[0]], args[1])
	case "release":
		r.commit("").wrote = args
	default:
		r.change(strings.Fields(command), message)
	}
}

func (r *repository) head() *commit { return r.branches[r.current] }

// commit adds an empty commit to the current branch.
func (r *repository) commit(message string) *commit {
	c := &commit{id: commitID(len(r.commits)), message: message, tree: make(tree)}
	if parent := r.head(); parent != nil {
		c.parents = []*commit{parent}
		maps.Copy(c.tree, parent.tree)
	}
	r.commits = append(r.commits, c)
	r.branches[r.current] = c
	return c
}

func (r *repository) change(files []string, message string) {
	c := r.commit(message)
	for _, file := range files {
		if number, undoes := strings.CutPrefix(file, "undo-"); undoes {
			number, only, _ := strings.Cut(number, ":")
			original := r.commits[commitNumber(number)]
			c.tree.apply(original.tree.below(only), original.before().below(only))
		} else {
			c.tree[line{file, len(r.commits)}] = true
		}
	}
}

func (r *repository) pick(original *commit, namesOriginal bool, message string) {
	c := r.commit(cmp.Or(message, original.message))
	if namesOriginal {
		c.message += "\n\n(cherry picked from commit " + original.id + ")"
	}
	c.original = original
	c.tree.apply(original.before(), original.tree)
}

func (r *repository) revert(original *commit, message string) {
	title, _, _ := strings.Cut(original.message, "\n")
	body := "This reverts commit " + original.id
	if len(original.parents) > 1 {
		body += ", reversing\nchanges made to " + original.parents[0].id
	}
	c := r.commit(cmp.Or(message, `Revert "`+title+"\"\n\n"+body+"."))
	c.tree.apply(original.tree, original.before())
}

func (r *repository) importBranch(other *commit, dir string) {
	c := r.commit("Add '" + dir + "/' from commit '" + other.id + "'")
	c.parents = append(c.parents, other)
	c.importedTo = dir
	for l := range other.tree {
		c.tree[line{dir + "/" + l.file, l.author}] = true
	}
}

// mergeBase returns the newest commit that both HEAD and another commit contain.
func (r *repository) mergeBase(other *commit) *commit {
	for _, c := range slices.Backward(r.commits) {
		if r.head().contains(c) && other.contains(c) {
			return c
		}
	}
	return r.commits[0]
}

// get returns the commit with an id. For "", which precedes a root commit, it returns an empty one.
func (r *repository) get(id string) *commit {
	if i := slices.IndexFunc(r.commits, func(c *commit) bool { return c.id == id }); i >= 0 {
		return r.commits[i]
	}
	return &commit{}
}

// addTo adds the tags and the ancestry of HEAD to the facts. In a shallow clone, commit 0 lacks its parents.
func (r *repository) addTo(facts *plan.Facts, rules *intent.CommitRules, shallow bool) {
	facts.Tags = plan.NewTagIndex(r.tags)
	facts.Ancestry.Shallow = shallow
	for number, c := range slices.Backward(r.commits) {
		if !r.head().contains(c) {
			continue
		}
		added := &plan.Commit{ID: c.id, Truncated: shallow && number == 0}
		for _, parent := range c.parents {
			added.Parents = append(added.Parents, parent.id)
		}
		if c.wrote != nil {
			added.Reservation = 7
		} else if number > 0 {
			added.Message = rules.Text(c.message, len(c.parents))
		}
		facts.Ancestry.Add(added, c.wrote...)
	}
	for _, imp := range facts.Ancestry.FindImports() {
		imp.Placed = make(map[string]string)
		for l := range r.get(imp.Foreign).tree {
			imp.Placed[r.get(imp.Merge).importedTo+"/"+l.file] = l.file
		}
	}
}

// forks relates commits on other branches to HEAD.
func (r *repository) forks(ids []string) map[string]plan.Fork {
	forks := make(map[string]plan.Fork)
	for _, id := range ids {
		tip := r.get(id)
		fork := plan.Fork{Point: r.mergeBase(tip).id, Copies: make(map[string]bool)}
		for _, c := range r.commits {
			if c.original != nil && tip.contains(c) {
				fork.Copies[c.original.id] = true
			}
			if c.original != nil && tip.contains(c.original) {
				fork.Copies[c.id] = true
			}
		}
		forks[id] = fork
	}
	return forks
}

// changedLines returns the lines that a diff adds, as true, and those that it removes, as false.
func (r *repository) changedLines(d plan.Diff) map[line]bool {
	from, to := r.get(d.From).tree, r.get(d.To).tree
	changed := make(map[line]bool)
	for _, t := range []tree{from, to} {
		for l := range t {
			if from[l] != to[l] {
				changed[l] = to[l]
			}
		}
	}
	return changed
}

func (r *repository) files(diffs []plan.Diff) map[plan.Diff][]plan.FileChange {
	files := make(map[plan.Diff][]plan.FileChange)
	for _, d := range diffs {
		for l := range r.changedLines(d) {
			f := plan.FileChange{Path: l.file, Status: plan.Modified}
			f.Before.Blob = r.content(d.From + ":" + l.file)
			f.After.Blob = r.content(d.To + ":" + l.file)
			if !slices.Contains(files[d], f) {
				files[d] = append(files[d], f)
			}
		}
	}
	return files
}

// content returns the text of the file COMMIT:PATH, which also serves as its id.
func (r *repository) content(name string) (text string) {
	id, file, _ := strings.Cut(name, ":")
	for author := range maxCommits + 1 {
		if r.get(id).tree[line{file, author}] {
			text += fmt.Sprintln(author)
		}
	}
	return text
}

// fingerprints hashes diffs. The neighbors of a changed line are all other lines of its file.
func (r *repository) fingerprints(diffs []plan.Diff) map[plan.Diff]plan.Fingerprint {
	seed := maphash.MakeSeed()
	prints := make(map[plan.Diff]plan.Fingerprint)
	for _, d := range diffs {
		var f plan.Fingerprint
		for l, isAdded := range r.changedLines(d) {
			if isAdded {
				f.Sum += maphash.Comparable(seed, l)
			} else {
				f.Sum -= maphash.Comparable(seed, l)
			}
			for neighbor := range r.get(d.From).tree {
				if neighbor.file == l.file {
					f.Exact += maphash.Comparable(seed, [2]line{l, neighbor})
				}
			}
		}
		f.Exact += f.Sum
		prints[d] = f
	}
	return prints
}
