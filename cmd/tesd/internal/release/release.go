package release

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
)

// A Release is the new version of one package.
type Release struct {
	EntityID   string   `json:"entityId"`
	Dir        string   `json:"dir"`
	Private    bool     `json:"private"`
	OldVersion string   `json:"oldVersion"`
	NewVersion string   `json:"newVersion"`
	Cause      string   `json:"cause,omitzero"` // the package that brought it along
	Notes      []string `json:"notes"`

	Why      string `json:"-"` // for people
	Current  string `json:"-"` // the version in the registry
	Backport bool   `json:"-"` // a higher final version is released

	pkg       *pkg
	old, new  version.Version
	notes     []note
	inherited []note               // those of notes that come from the section of a version that was never released
	fragments []workspace.FileEdit // they remove the news fragments that are among notes
	updated   []string             // the dependencies that move with it
}

func (r *Release) String() string { return r.EntityID + "@" + r.NewVersion }

func (r *Release) compareWithRegistry() {
	r.Current, r.Backport = r.OldVersion, r.new.Compare(r.pkg.highestFinal()) < 0
	if r.pkg.entity != nil {
		r.Current = r.pkg.entity.CurrentVersion
	}
}

// tag returns the name of its tag, or "" if it gets none.
func (r *Release) tag() string {
	if r.pkg.untagged {
		return ""
	}
	text := r.NewVersion
	if tags := r.pkg.tags; tags != nil { // it is spelled like the last one
		last := strings.TrimPrefix(tags[len(tags)-1].Name, tags[len(tags)-1].prefix)
		if !strings.Contains(last, "+") && r.pkg.Ecosystem == workspace.Cargo {
			text, _, _ = strings.Cut(text, "+")
		}
		if strings.Contains(last, "_") && !strings.Contains(last, ".") {
			text = strings.ReplaceAll(text, ".", "_")
		}
	}
	return r.pkg.tagPrefix + text
}

// describe returns the release of a package that moves.
func (c *checkout) describe(p *pkg, in []intent, moves map[*pkg]*move) (*Release, error) {
	m := moves[p]
	r := &Release{EntityID: p.ID, Dir: p.Dir, Private: p.Private, Notes: []string{}, Why: m.why, pkg: p, old: higher(p.manifest, p.last), new: m.version}
	if v := p.superseded(); v != "" {
		log, err := c.changelog(p, v)
		if err != nil {
			return nil, err
		}
		r.inherited = slices.DeleteFunc(log.notes(v), func(n note) bool { return n.heading == headingDependencies })
		r.notes = slices.Clone(r.inherited)
		if p.failed || !m.exact.IsZero() {
			r.old = orElse(p.last, r.old)
		}
		if p.raised() && !p.last.IsZero() && m.level != none {
			if due, err := p.last.Increment(version.Step{Scope: m.level.scope()}); err == nil && due.Compare(r.new.Final()) > 0 {
				c.Logf("%s is released as %s, although it has a %s change", p, r.new, m.level)
			}
		}
	}
	if r.old.Compare(r.new) == 0 && p.last.IsZero() && p.pending.IsZero() && m.cause == nil {
		r.Why = "first release"
	}
	r.OldVersion, r.NewVersion = r.old.String(), r.new.String()
	r.compareWithRegistry()
	if p.towncrier != nil {
		notes, fragments, err := c.readFragments(p.towncrier)
		if err != nil {
			return nil, err
		}
		r.notes, r.fragments = append(r.notes, notes...), fragments
	}
	// Fragments describe the commits, also those that a failed release has left in the changelog.
	described := p.towncrier != nil && c.changesets == nil && slices.ContainsFunc(r.notes, func(n note) bool { return !commitSuffix.MatchString(n.text) })
	for _, i := range in {
		if !described || i.note.heading == headingBreaking {
			r.notes = append(r.notes, i.note)
		}
	}
	for _, n := range sortNotes(r.notes) {
		if n.heading != headingCommits {
			r.Notes = append(r.Notes, n.text)
		}
	}
	for _, d := range p.Dependencies {
		if moved := moves[c.byID[d.On.ID]]; moved != nil && (d.Kind != workspace.Dev && d.Tied() || m.cause == c.byID[d.On.ID] && m.cause.group != p.group) {
			if r.updated = append(r.updated, d.On.ID); !p.sharesSection(c.byID[d.On.ID]) {
				r.notes = append(r.notes, dependencyNote(d.On.ID, moved.version))
			}
		}
	}
	if m.cause != nil {
		if r.Cause = m.cause.ID; len(sortNotes(r.notes)) == 0 && !p.sharesSection(m.cause) {
			r.notes = []note{{headingOther, releasedWith + "`" + r.Cause + "`."}}
		}
	}
	return r, nil
}

func dependencyNote(id string, v version.Version) note {
	return note{headingDependencies, "`" + id + "` " + v.String()}
}
