package release

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
)

// edits returns the files that the plan changes, including what lost releases would have changed. needed is false if the
// checkout can be published without them, as after the merge of a pull request that raised the versions.
func (p *Plan) edits(ctx context.Context, withCommit bool) (files []workspace.FileEdit, needed bool, err error) {
	c := p.checkout
	versions, entries := make(map[string]string), make(map[*pkg][]entry)
	for _, pkg := range c.packages {
		for _, r := range pkg.lost() {
			behind := r.version.Compare(pkg.manifest) > 0
			if behind {
				versions[pkg.ID] = pkg.last.String()
				c.Logf("catching up with %s@%s, which was released from commit %.7s but not pushed", pkg, r.version, r.commit.id)
			}
			if !r.version.IsPrerelease() && (behind || r.notes != nil) && c.notesElsewhere(pkg) == "" {
				entries[pkg] = append(entries[pkg], c.lostEntry(pkg, r))
			}
		}
	}
	released := make(map[*pkg]*Release)
	for _, r := range p.Releases {
		if e, err := p.entry(r, withCommit); err != nil {
			return nil, false, err
		} else if e != nil {
			entries[r.pkg] = append(entries[r.pkg], *e)
		}
		versions[r.EntityID], released[r.pkg] = r.NewVersion, r
		needed = needed || r.new.Compare(r.pkg.pending) != 0
	}
	if len(entries) == 0 && len(versions) == 0 {
		return nil, false, nil
	}
	if files, err = c.versionEdits(ctx, versions, withCommit); err != nil {
		return nil, false, err
	}
	for _, s := range p.changesets {
		if s.consumed || p.command == plainCommand && s.isReleased(released) {
			files = append(files, workspace.FileEdit{Path: s.path, Old: s.content})
		}
	}
	for _, r := range p.Releases {
		for _, f := range r.fragments { // packages can share them
			if !r.new.IsPrerelease() && !slices.ContainsFunc(files, func(other workspace.FileEdit) bool { return other.Path == f.Path }) {
				files = append(files, f)
			}
		}
	}
	needed = needed || len(files) > 0 || len(c.Args) > 0
	if keep := c.placeholder(files); keep != nil {
		files = append(files, *keep)
	}
	files, err = c.withChangelogs(ctx, files, entries)
	if err == nil && needed {
		p.warnOfNewChangelog(files)
		err = p.warnOfOmissions(ctx, files)
	}
	return append(files, p.restoredNotes()...), needed, err
}

// entry returns the changelog entry of a release, or nil if its notes are kept elsewhere.
//
// Without a release commit, only a marker shows that the version of a package without tags awaits its release.
func (p *Plan) entry(r *Release, withCommit bool) (*entry, error) {
	c, pkg := p.checkout, r.pkg
	e := &entry{
		version: r.NewVersion, replaces: pkg.superseded(), previous: r.old, released: pkg.wasReleased, date: c.Now, tag: r.tag(),
		notes: r.notes, fragments: pkg.towncrier != nil,
	}
	e.marked = pkg.TagsOnly || !withCommit && (pkg.untagged || pkg.tags == nil || pkg.presumed != nil || pkg.last.IsZero() || isDevelopment(r.new) ||
		pkg.raised() && r.new.Compare(pkg.pending) != 0)
	repeatable := pkg.TagsOnly && c.changesets == nil && p.command == plainCommand // publish derives the same version
	required := e.marked && !withCommit && !repeatable
	switch elsewhere := c.notesElsewhere(pkg); {
	case required && pkg.changelogPath == "":
		return nil, fmt.Errorf(`%s needs a changelog to mark %s as planned; remove its "changelog: false" from tesd.yaml, or run "tesd publish" directly`, pkg, r.new)
	case required && elsewhere != "":
		c.Logf(`%s, but a pull request needs a changelog to mark %s as planned. To avoid that, run "tesd publish" directly`, elsewhere, r.new)
	case elsewhere != "":
		c.Logf("%s, so tesd writes no changelog. To get one, add to tesd.yaml: packages: {%q: {changelog: FILE}}", elsewhere, pkg.ID)
		return nil, nil
	case !withCommit && r.new.Part(2) > 0 && len(pkg.tags) >= precedents && c.isForeign(pkg, pkg.last):
		e.marked = true // or it could be taken for a forgotten tag
	}
	return e, nil
}

// versionEdits returns the edits of versions, their copies, ranges and lock files.
func (c *checkout) versionEdits(ctx context.Context, versions map[string]string, withCommit bool) ([]workspace.FileEdit, error) {
	next := make(map[*pkg]version.Version)
	for id, text := range versions {
		// A merged pull request is published as it is.
		if p := c.byID[id]; !withCommit || text != p.pending.String() {
			next[p] = version.Adopt(p.scheme, text)
		}
	}
	copies, constants, err := c.findCopies(ctx, next)
	if err != nil {
		return nil, err
	}
	edits, err := c.workspace.Edit(versions, workspace.EditOptions{Raise: true, Copies: copies})
	if err != nil {
		return nil, err
	}
	c.warnOfConstants(constants, edits.Files)
	if edits.Copied != nil {
		c.Logf("also updating the version in %s, judging by earlier releases. To keep a file as it is, add to tesd.yaml: exclude: [%q]",
			enumerate(edits.Copied), edits.Copied[0])
	}
	if c.config.Prepare == "" { // they are about lock files
		for _, note := range edits.Notes {
			c.Logf("%s", note)
		}
	}
	return edits.Files, nil
}

// wasReleased reports whether a version has been released from any branch.
func (p *pkg) wasReleased(text string) bool {
	v := p.Parse(text)
	_, tagged := p.tag(v)
	return tagged || p.ledger[v.Key()].is(stateReleased)
}

// superseded returns the unreleased version whose changelog section the next release takes over, or "".
func (p *pkg) superseded() string {
	overtaken := p.ledger[p.manifest.Key()].is(stateAbandoned) && p.manifest.Compare(p.lastFinal()) > 0 // by a lost pre-release
	if p.pending.IsZero() && !overtaken {
		return ""
	}
	return p.manifest.String()
}

// restoredNotes returns changesets or fragments for the notes that pre-releases inherit from final versions. A failed
// release or a pull request has removed the originals, which the final release still needs.
func (p *Plan) restoredNotes() (files []workspace.FileEdit) {
	folder := p.checkout.changesets
	for _, r := range p.Releases {
		if !r.new.IsPrerelease() || r.pkg.manifest.IsPrerelease() {
			continue
		}
		for _, n := range sortNotes(r.inherited) {
			if folder != nil {
				l := level(max(0, slices.Index(changesetHeadings(), n.heading)))
				text := fmt.Sprintf("---\n%q: %s\n---\n\n%s\n", r.EntityID, l, n.text)
				name := fmt.Sprintf("%s/%.12s.md", folder.dir, digest([]byte(r.NewVersion+text)))
				files = append(files, workspace.FileEdit{Path: name, New: []byte(text)})
			} else if t := r.pkg.towncrier; t != nil {
				if f, ok := t.restore(n); ok {
					files = append(files, f)
				}
			}
		}
	}
	return files
}

// isReleased reports whether a changeset has served its purpose after these releases.
func (s *changeset) isReleased(released map[*pkg]*Release) bool {
	waiting := s.deferred
	for p := range s.levels {
		if r := released[p]; r != nil && !r.new.IsPrerelease() {
			return true
		} else if r != nil {
			waiting = true
		}
	}
	return !waiting
}

// lostEntry returns the changelog entry of a lost release.
func (c *checkout) lostEntry(p *pkg, r *pastRelease) entry {
	e := entry{version: r.version.String(), released: p.wasReleased, notes: slices.Clone(r.notes), marked: p.TagsOnly}
	e.date, _ = time.Parse(time.RFC3339, p.ledger[r.version.Key()].ReleaseTimestamp) // zero if unknown
	if p.ledger[p.manifest.Key()].is(stateAbandoned) {
		e.replaces = p.manifest.String()
	}
	for _, d := range p.Dependencies {
		for _, other := range c.byID[d.On.ID].lost() {
			if other.commit == r.commit && other.lostCommand == r.lostCommand && d.Kind != workspace.Dev && d.Tied() {
				e.notes = append(e.notes, dependencyNote(d.On.ID, other.version))
			}
		}
	}
	return e
}

// placeholder returns a file for the .changeset folder if the edits leave it empty. git would drop the folder, and the
// next clone would release from commits instead.
func (c *checkout) placeholder(files []workspace.FileEdit) *workspace.FileEdit {
	removed := slices.DeleteFunc(slices.Clone(files), func(f workspace.FileEdit) bool { return !c.changesets.has(f.Path) })
	if len(removed) == 0 || len(removed) < c.changesets.files {
		return nil
	}
	return &workspace.FileEdit{Path: c.changesets.dir + "/config.json", New: []byte("{}\n")}
}
