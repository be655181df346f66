package plan

import (
	"cmp"
	"slices"
	"strings"
)

// A trail has the states of one file before and after each commit of a [pair] that changes the file, oldest first.
type trail []fileAt

// A fileAt is a file as one commit has it.
type fileAt struct {
	commit, path string
	FileState
}

// submoduleMode is the mode of a submodule, whose content is in another repository.
const submoduleMode = "160000"

// name returns the key of the file in [OldFiles].
func (f fileAt) name() string { return f.commit + ":" + f.path }

// lines returns the lines of a file. Its path and mode count as a line too, and a submodule has its id as its content.
func (f fileAt) lines(old OldFiles) []string {
	content, ok := old[f.name()]
	if !ok {
		content = []byte(f.Blob)
	}
	return append(strings.Split(string(content), "\n"), f.Mode+" "+f.path)
}

// trails returns the trails of the files that the commits of a pair change, by [Work.pathAtRevert].
func (w *Work) trails(p *pair) map[string]trail {
	trails := make(map[string]trail)
	for _, c := range p.commits {
		d := c.Diff()
		for _, f := range w.files[d] {
			key := w.pathAtRevert(p, c, f.Path)
			trails[key] = append(trails[key], fileAt{d.From, cmp.Or(f.OldPath, f.Path), f.Before}, fileAt{d.To, f.Path, f.After})
		}
	}
	return trails
}

// A rename is a commit that moves files.
type rename struct {
	commit *Commit
	paths  map[string]string // the new ones, by the old ones
}

// findRenames finds the commits that [Work.pathAtRevert] follows.
func (w *Work) findRenames() {
	if len(w.pairs) == 0 {
		return
	}
	var commits []*Commit
	for _, c := range w.commits {
		paths := make(map[string]string)
		for _, f := range w.files[c.Diff()] {
			if f.OldPath != "" {
				paths[f.OldPath] = f.Path
			}
		}
		if len(paths) > 0 {
			w.renames = append(w.renames, rename{c.Commit, paths})
			commits = append(commits, c.Commit)
		}
	}
	w.hasRename = w.ancestry.containment(commits)
}

// pathAtRevert returns the path that a file of the commit c has after the revert of a pair, since git follows a renamed file
// when it reverts. Only the renames in between count. If index.js had moved before c, then the index.js of c is another file.
func (w *Work) pathAtRevert(p *pair, c *Commit, path string) string {
	for _, r := range slices.Backward(w.renames) {
		moved, ok := r.paths[path]
		if ok && w.hasRename(p.revert(), r.commit) && !w.hasRename(c, r.commit) {
			path = moved
		}
	}
	return path
}

// isClosed reports whether a file ends as it began. That is the usual case, and it needs no contents.
func (t trail) isClosed() bool {
	first, last := t[0], t[len(t)-1]
	return first.path == last.path && first.FileState == last.FileState
}

// mayCancel reports whether the contents of a trail that is not closed are worth reading. They are if another commit has
// changed the file between two commits of the pair, because nothing else can explain why it ends differently.
func (t trail) mayCancel() bool {
	for gap := range slices.Chunk(t[1:len(t)-1], 2) {
		if !gap.isClosed() {
			return true
		}
	}
	return false
}

// cancels reports whether the changes to a file undo each other, although other commits have changed it in between.
//
// Say that the original turns A into B, other commits turn B into C, and the revert turns C into D. The pair must
// remove each line as often as it adds that line. That alone would accept a line that comes back in another place. So D
// must also be no further from A than C is from B, which means that the other commits explain the whole difference.
func (t trail) cancels(old OldFiles) bool {
	var removed, added []string
	for change := range slices.Chunk(t, 2) {
		removed = append(removed, change[0].lines(old)...)
		added = append(added, change[1].lines(old)...)
	}
	slices.Sort(removed)
	slices.Sort(added)
	if !slices.Equal(removed, added) {
		return false
	}
	byOthers := 0
	for gap := range slices.Chunk(t[1:len(t)-1], 2) {
		byOthers += distance(gap[0].lines(old), gap[1].lines(old))
	}
	return distance(t[0].lines(old), t[len(t)-1].lines(old)) <= min(byOthers, maxDistance)
}

// maxDistance limits the work for one file, which grows with its square. All greater distances count as one more.
const maxDistance = 10_000

// distance returns the fewest lines that must be added and removed to turn a into b. It uses Myers's algorithm.
func distance(a, b []string) int {
	middle := len(a) + len(b) + 1
	next := make([]int, 2*middle+1) // at middle+k, one more than the highest i for which the edits turn a[:i] into b[:i-k]
	for edits := 0; ; edits++ {
		for k := -edits; k <= edits; k += 2 {
			i := max(next[middle+k-1], next[middle+k+1]-1) // remove a line, or add one
			for i < len(a) && i-k < len(b) && a[i] == b[i-k] {
				i++
			}
			if i >= len(a) && i-k >= len(b) || edits > maxDistance {
				return edits
			}
			next[middle+k] = i + 1
		}
	}
}
