package release

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// warnOfGuesses reports what the plan assumes about versions without tags.
func (p *Plan) warnOfGuesses() {
	c := p.checkout
	presumed := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool {
		return p.presumed == nil || p.tags == nil || p.presumed.version.Compare(p.manifest) != 0
	})
	if len(presumed) > 0 {
		c.Logf("the versions of %s have no tags, but count as published, judging by the history. If one is not, pass it, as in %s=%s",
			enumerate(presumed), presumed[0], presumed[0].manifest)
	}
	for _, r := range p.Releases {
		if shared := r.pkg.sharedTag.Name; shared != "" && r.pkg.entity == nil {
			if tag, ok := c.tags[strings.TrimSuffix(shared, r.OldVersion)+r.NewVersion]; ok {
				c.Logf("%s may be released already: %s had its last version, and %s exists. If these are its tags, %s", r, shared, tag.Name, c.plainTagHint(r.pkg))
				break
			}
		}
	}
	// Before the first release, only tags say what is published.
	if i := slices.IndexFunc(p.Releases, func(r *Release) bool {
		return r.pkg.raised() && r.new.Compare(r.pkg.pending) == 0 && r.pkg.entity == nil && len(r.pkg.past) >= precedents && r.tag() != ""
	}); i >= 0 {
		c.Logf(`%s has no tag, so it counts as unreleased. If it was published, run "git tag %s COMMIT"`, p.Releases[i], p.Releases[i].tag())
	}
}

// warnOfSplit reports packages that the plan gives different versions, although they had the same in recent releases.
func (p *Plan) warnOfSplit(moves map[*pkg]*move) {
	c := p.checkout
	i := slices.IndexFunc(p.Releases, func(r *Release) bool {
		return r.Cause == "" && len(r.pkg.tags) > precedents+1 && !workspace.IsInitial(r.OldVersion)
	})
	if i < 0 || c.changesets != nil || !c.isForeign(p.Releases[i].pkg, p.Releases[i].old) {
		return
	}
	r := p.Releases[i]
	twins := slices.DeleteFunc(slices.Clone(c.packages), func(other *pkg) bool {
		missing := slices.DeleteFunc(slices.Clone(r.pkg.tags[len(r.pkg.tags)-precedents-2:]), func(t versionTag) bool {
			_, ok := other.tag(t.version)
			return ok
		})
		return len(missing) > 1 || other.from.Compare(r.old) != 0 || moves[other] != nil && moves[other].version.Compare(r.new) == 0
	})
	if len(twins) > 0 {
		c.Logf("%s had the same versions as %s so far. To keep it so, %s", enumerate(twins), r.pkg, groupHint(append([]*pkg{r.pkg}, twins...)))
	}
}

// warnOfGaps reports what users of the releases would miss: a dependency, or the tag of an earlier release.
func (p *Plan) warnOfGaps(moves map[*pkg]*move) {
	c := p.checkout
	for _, r := range p.Releases {
		if r.Private || r.pkg.tags == nil { // without tags, nothing shows what was released before tesd
			continue
		}
		for _, d := range r.pkg.Dependencies {
			switch on := c.byID[d.On.ID]; {
			case moves[on] != nil, on.Private, on.ignored, d.Kind == workspace.Dev, !d.Tied():
			case on.manifest.IsPrerelease() && !r.new.IsPrerelease() && r.old.IsPrerelease():
				c.Logf("%s depends on the pre-release %s@%s. To release both, pass %[2]s=%[4]s too", r, on, on.manifest, on.manifest.Final())
			case on.last.IsZero():
				c.Logf("%s is a dependency of this release, but has no release tag. If it is new, first publish %[1]s=%s", on, on.manifest)
			}
		}
	}
	for _, pkg := range c.packages {
		if _, tagged := pkg.tag(pkg.last); tagged || pkg.untagged || pkg.past == nil || c.history.shallow {
			continue
		}
		last := pkg.past[len(pkg.past)-1]
		if written := c.written(pkg, pkg.last); last.commit != nil && (written != nil || last.lostCommand != "") {
			at := last.commit
			if written != nil && slices.Equal(written.parents, []string{at.id}) { // not rebased
				at = written
			}
			c.Logf(`tags of the release at commit %.7s are missing. Fetch them, or repeat its "tesd publish" there and push them`, at.id)
		}
	}
}

// warnOfOmissions names the files that the latest release commits changed and this one does not, if another tool made them.
func (p *Plan) warnOfOmissions(ctx context.Context, files []workspace.FileEdit) error {
	c := p.checkout
	i := slices.IndexFunc(p.Releases, func(r *Release) bool { return len(r.pkg.past) > precedents && c.isForeign(r.pkg, r.pkg.last) })
	if i < 0 || c.config.Prepare != "" || c.changesets != nil {
		return nil
	}
	pkg := p.Releases[i].pkg
	var commits []git.Commit
	for _, r := range pkg.past[len(pkg.past)-precedents-1:] {
		if r.commit != nil && (r.commit.intent == nil || r.commit.intent.isPlain()) {
			commits = append(commits, git.Commit{ID: r.commit.id, Parents: r.commit.parents})
		}
	}
	changes := make(map[string]int)
	err := c.repo.ChangedFiles(ctx, commits, func(_, name string) { changes[name]++ })
	for _, f := range files {
		delete(changes, f.Path)
	}
	for _, other := range c.packages {
		delete(changes, other.changelogPath)
		for _, at := range other.Locations() {
			delete(changes, at.File.Path)
		}
	}
	maps.DeleteFunc(changes, func(name string, n int) bool {
		return n <= precedents || workspace.IsManifest(name) || lockFile.MatchString(name)
	})
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		text, _ := c.readFile(name) // it is only a hint
		if _, ok := newChangelog(name, string(text)).find(pkg.last.String()); text == nil {
			delete(changes, name)
		} else if ok && workspace.IsDocument(name) {
			c.Logf("to write the notes of %s to %s, add to tesd.yaml: packages: {%[1]q: {changelog: %[2]s}}", pkg, name)
			delete(changes, name)
		}
	}
	if len(changes) > 0 {
		c.Logf("earlier releases of %s also changed %s. To update such files with a script, add to tesd.yaml: prepare: COMMAND",
			pkg, enumerate(slices.Sorted(maps.Keys(changes))))
	}
	return err
}

// warnOfNewChangelog reports a changelog that lacks the releases before tesd, because these may be listed elsewhere.
func (p *Plan) warnOfNewChangelog(files []workspace.FileEdit) {
	c, old := p.checkout, make(map[string][]byte)
	for _, f := range files {
		old[f.Path] = f.Old
	}
	for _, r := range p.Releases {
		name := r.pkg.changelogPath
		text, edited := old[name]
		if !edited || len(r.pkg.past) <= precedents || c.config.Packages[r.EntityID].Changelog != "" || text != nil && !c.isForeign(r.pkg, r.pkg.last) {
			continue
		}
		problem := "creating " + name
		if latest := newChangelog(name, string(text)).latest(); latest != "" && !isOutdated(r.pkg.group.members, latest) {
			continue
		} else if text != nil {
			problem = name + " lacks the latest releases"
		}
		c.Logf("%s. If the notes belong elsewhere, add to tesd.yaml: packages: {%q: {changelog: FILE}}, or false for none", problem, r.EntityID)
		return
	}
}

// warnOfCalendar reports a package whose versions start with the year of their tags, but that has no calendar scheme.
func (p *Plan) warnOfCalendar() {
	for _, r := range p.Releases {
		if tag, ok := r.pkg.tag(r.pkg.last); ok && p.checkout.config.Packages[r.EntityID].Scheme == "" && strings.HasPrefix(r.pkg.last.String(), tag.Time.Format("2006.")) {
			p.checkout.Logf(`the versions of %s look like dates. To follow the calendar, add to tesd.yaml: packages: {%[1]q: {scheme: "calver:YYYY.MM.MICRO"}}`, r.pkg)
			return
		}
	}
}
