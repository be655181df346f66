package plan

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/intent"
)

// A changeset is an [intent.Changeset] whose names are resolved.
type changeset struct {
	*intent.Changeset
	levels   map[*Base]intent.Level
	deferred bool // it names a package that is excluded or left out
	consumed bool // an unpushed release had it
}

// NeedChangesets reports whether the plan depends on the changesets. With arguments, they stay for a later release,
// unless an unpushed release has consumed them.
func (bs *Bases) NeedChangesets() bool {
	if bs.Changesets == nil {
		return false
	}
	return !bs.NamePackages() || slices.ContainsFunc(bs.List, func(b *Base) bool { return b.unpushed() != nil })
}

// OldChangesets returns the names, as COMMIT:PATH, that the changesets would have at the sources of unpushed releases.
func (bs *Bases) OldChangesets(sets []*intent.Changeset) (names []string) {
	for _, s := range sets {
		for _, line := range s.Lines {
			if p := bs.byID[line.Package]; p != nil {
				for _, r := range bs.Of(p).unpushed() {
					if r.consumedChangesets() {
						names = append(names, r.Commit.ID+":"+s.Path)
					}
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

// readChangesets collects the intents of the changesets. The note of a changeset that an unpushed release has consumed
// goes to that release. The error lists every problem with its line.
func (p *planner) readChangesets() error {
	var errs []error
	for _, parsed := range p.changes.Changesets {
		s := &changeset{Changeset: parsed, levels: p.levelsOf(parsed)}
		errs = append(errs, parsed.Errors...)
		for _, line := range parsed.Lines {
			switch pkg := p.byID[line.Package]; {
			case pkg == nil && !slices.Contains(p.Workspace.Skipped, line.Package):
				errs = append(errs, fmt.Errorf("%s:%d: %s", s.Path, line.Number, p.unknownPackage(line.Package)))
			case pkg == nil || pkg.Excluded:
				p.Warnings.add("%s:%d: %s is not released, because it is ignored or left out", s.Path, line.Number, line.Package)
				s.deferred = true
			}
		}
		for b, level := range s.levels {
			if r := p.consumerOf(s, b); r != nil {
				p.unpushedNotes[r], s.consumed = append(p.unpushedNotes[r], s.Intent(level).Note), true
			} else {
				p.intents[b] = append(p.intents[b], s.Intent(level))
			}
		}
		p.changesets = append(p.changesets, s)
	}
	return errors.Join(errs...)
}

// levelsOf returns the levels that a changeset gives to the packages that can be released.
func (p *planner) levelsOf(s *intent.Changeset) map[*Base]intent.Level {
	levels := make(map[*Base]intent.Level)
	for _, line := range s.Lines {
		if pkg := p.byID[line.Package]; pkg != nil && !pkg.Excluded {
			levels[p.Of(pkg)] = max(levels[p.Of(pkg)], line.Level)
		}
	}
	return levels
}

// consumerOf returns the unpushed release of a package whose source already had a changeset, or nil.
func (p *planner) consumerOf(s *changeset, b *Base) *PastRelease {
	for _, r := range b.unpushed() {
		old := intent.ParseChangeset(s.Path, p.changes.OldChangesets[r.Commit.ID+":"+s.Path])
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
