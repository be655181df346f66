package plan

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A changeset is an [intent.Changeset] whose names are resolved.
type changeset struct {
	*intent.Changeset
	levels   map[*Base]intent.Level
	reasons  map[*Base]string // why it does not count for a package
	deferred bool             // it names a package that is excluded or left out
	consumed bool             // an unpushed release had it
}

// NeedChangesets reports whether the plan depends on the changesets. With arguments, they stay for a later release,
// unless an unpushed release has consumed them.
func (bs *Bases) NeedChangesets() bool {
	if bs.Changesets == nil {
		return false
	}
	return !bs.NamePackages() || slices.ContainsFunc(bs.List, func(b *Base) bool { return b.unpushed() != nil })
}

// oldChangesets names the changesets as they were at the last pre-releases, at the sources of unpushed releases, and
// before their deletions.
func (bs *Bases) oldChangesets(c *Changes) (names []string) {
	for _, s := range c.Changesets {
		for _, e := range c.Lives[s.Path] {
			if e.Deleted {
				names = append(names, e.Commit.Diff().From+":"+s.Path)
			}
		}
		for b := range bs.levelsOf(s) {
			if candidate := bs.lastCandidate(b); candidate != nil {
				names = append(names, candidate.ID+":"+s.Path)
			}
			for _, r := range b.unpushed() {
				if r.consumedChangesets() {
					names = append(names, r.Commit.ID+":"+s.Path)
				}
			}
		}
	}
	return names
}

// consumedChangesets reports whether the commit of an unpushed release removed the changesets.
func (r *PastRelease) consumedChangesets() bool {
	return r.unpushed == BareCommand && !r.Version.IsPrerelease()
}

// checkChangesets returns an error that lists every problem of the changesets with its line.
func (pr *Project) checkChangesets(sets []*intent.Changeset) error {
	var errs []error
	for _, s := range sets {
		errs = append(errs, s.Errors...)
		for _, line := range s.Lines {
			if pr.byName(line.Package) == nil && !slices.Contains(pr.Workspace.Skipped, line.Package) {
				errs = append(errs, fmt.Errorf("%s:%d: %s", s.Path, line.Number, pr.unknownPackage(line.Package)))
			}
		}
	}
	return errors.Join(errs...)
}

// readChangesets collects the intents of the changesets.
func (p *planner) readChangesets() error {
	if err := p.checkChangesets(p.changes.Changesets); err != nil {
		return err
	}
	for _, parsed := range p.changes.Changesets {
		s := &changeset{Changeset: parsed, levels: p.levelsOf(parsed), reasons: make(map[*Base]string)}
		if err := p.checkDepth(s); err != nil {
			return err
		}
		for _, line := range parsed.Lines {
			if pkg := p.byName(line.Package); pkg == nil || pkg.Excluded {
				p.Warnings.add("%s:%d: %s is not released, because it is ignored or left out; remove this line", s.Path, line.Number, line.Package)
				s.deferred = true
			}
		}
		p.addChangeset(s)
	}
	p.findRetractions()
	return nil
}

// addChangeset adds the intents of a changeset. Its note goes to the unpushed release that has consumed it, if any.
func (p *planner) addChangeset(s *changeset) {
	restored := false
	for b, level := range s.levels {
		i := s.Intent(level)
		if c, hidden := p.addedBy(s); c != nil && !hidden {
			i.Note = p.links.WithOrigin(i.Note, p.Ancestry.merges().origin(c))
		}
		if r := p.consumerOf(s, b); r != nil {
			p.unpushedNotes[r], s.consumed = append(p.unpushedNotes[r], i.Note), true
			s.reasons[b] = "already released in " + r.Version.String()
		} else if r := p.releaseOf(s, b); r != nil {
			s.reasons[b], restored = "restored, but already released in "+r.Version.String(), true
		} else {
			p.intents[b] = append(p.intents[b], i)
			if p.candidateHas(s, b) {
				p.inCandidate[b] = append(p.inCandidate[b], i.Note)
			} else if level != intent.None {
				p.changedSinceCandidate[b] = true
			}
		}
	}
	p.changesets = append(p.changesets, s)
	if restored {
		p.Warnings.add("%s does not count, because it was released before. Delete it, or reword it if it describes a new change", s.Path)
	}
}

// levelsOf returns the levels that a changeset gives to the packages that can be released.
func (bs *Bases) levelsOf(s *intent.Changeset) map[*Base]intent.Level {
	levels := make(map[*Base]intent.Level)
	for _, line := range s.Lines {
		if pkg := bs.byName(line.Package); pkg != nil && !pkg.Excluded {
			levels[bs.Of(pkg)] = max(levels[bs.Of(pkg)], line.Level)
		}
	}
	return levels
}

// consumerOf returns the unpushed release of a package whose source already had a changeset, or nil.
func (p *planner) consumerOf(s *changeset, b *Base) *PastRelease {
	for _, r := range b.unpushed() {
		old := intent.ParseChangeset(s.Path, p.changes.Old[r.Commit.ID+":"+s.Path])
		if old == nil || !r.consumedChangesets() || !maps.Equal(p.levelsOf(old), s.levels) {
			continue
		}
		// Until the files have caught up with the release, another summary is a rewording. Afterwards, it means that the
		// name of the file was used again.
		if old.Summary == s.Summary || r.Version.Compare(b.Declared) > 0 {
			return r
		}
	}
	return nil
}

// isReleased reports whether a changeset has served its purpose after the releases.
func (s *changeset) isReleased(released map[*Base]*Release) bool {
	waiting := s.deferred
	for b := range s.levels {
		if r := released[b]; r != nil && !r.New.IsPrerelease() {
			return true
		} else if r != nil {
			waiting = true
		}
	}
	return !waiting
}

// warnOfWaitingChangesets reports the changesets of the packages that arguments release, because their notes are left out.
func (p *planner) warnOfWaitingChangesets() {
	if !p.NamePackages() {
		return
	}
	waiting := slices.Clone(p.changes.Waiting)
	for _, s := range p.changesets {
		if !s.consumed {
			waiting = append(waiting, s.Changeset)
		}
	}
	var paths []string
	for _, s := range waiting {
		for b, level := range p.levelsOf(s) {
			if level != intent.None && p.Arguments.intents[b.Package] != nil {
				paths = append(paths, s.Path)
				break
			}
		}
	}
	if paths != nil {
		p.Warnings.add("the arguments decide, so the notes in %s stay for a later release. To use the changesets, leave out the arguments", phrase.List(paths))
	}
}
