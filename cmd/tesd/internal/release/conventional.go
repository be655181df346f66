package release

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

var (
	conventionalSubject = regexp.MustCompile(`^([A-Za-z][\w-]*)(?:\((.*?)\))?(!)?:\s+(\S.*)`)
	footerStart         = regexp.MustCompile(`^(BREAKING CHANGES?|[\w-]+)(?::(?: |$)| #)`)
)

// parseConventional returns the intent of a conventional commit, or nil if it asks for no release.
func parseConventional(c git.Commit, patchTypes []string) *intent {
	subject, body, _ := strings.Cut(strings.ReplaceAll(strings.TrimPrefix(c.Message, byteOrderMark), "\r\n", "\n"), "\n")
	var (
		i          intent
		kind, bang string
	)
	if m := conventionalSubject.FindStringSubmatch(subject); m != nil {
		if kind, bang, subject = strings.ToLower(m[1]), m[3], m[4]; m[2] != "" {
			subject = "**" + m[2] + ":** " + subject
		}
	} else if strings.HasPrefix(subject, `Revert "`) { // as git writes it
		kind = "revert"
	}
	explanation, breaking, releaseAs := parseFooters(body)
	switch i.exact = releaseAs; {
	case breaking || bang != "":
		i.level, i.note.heading = major, headingBreaking
	case kind == "feat":
		i.level, i.note.heading = minor, headingFeatures
	case kind == "fix":
		i.level, i.note.heading = patch, headingFixes
	case kind == "perf":
		i.level, i.note.heading = patch, headingPerformance
	case kind == "revert", kind == "deps", slices.ContainsFunc(patchTypes, func(t string) bool { return strings.EqualFold(t, kind) }):
		i.level, i.note.heading = patch, headingOther
	case releaseAs != "":
		i.note.heading = headingOther
	default:
		return nil
	}
	i.note.text = strings.TrimSpace(strings.ToValidUTF8(fmt.Sprintf("%s (%.7s)\n\n%s", strings.TrimSpace(subject), c.ID, explanation), "\uFFFD"))
	return &i
}

// routineSubject matches the commits that do not concern users, including those of bots that update dependencies.
var routineSubject = regexp.MustCompile(`(?i)^((build|chore|ci|docs?|refactor|release|style|tests?)[(:]|bump |merge |((prepare|release|version) )+v?\d|v?\d+\.\d\S*\s*$|\[pre-commit\.ci\]|\s*$)`)

// parseCommit returns the intent of a commit, or nil. One that is not conventional has only a note. Releases by
// argument list these, because a project without that convention would get an empty changelog.
func (c *checkout) parseCommit(g git.Commit) *intent {
	if i := parseConventional(g, c.config.PatchTypes); i != nil {
		return i
	}
	subject, _, _ := strings.Cut(g.Message, "\n")
	if len(g.Parents) != 1 || routineSubject.MatchString(subject) {
		return nil
	}
	return &intent{note: note{headingCommits, strings.ToValidUTF8(fmt.Sprintf("%s (%.7s)", strings.TrimSpace(subject), g.ID), "\uFFFD")}}
}

// parseFooters returns the values of the footers BREAKING CHANGE and Release-As.
func parseFooters(body string) (explanation string, breaking bool, releaseAs string) {
	var text strings.Builder
	inBreaking, inCode := false, false
	for line := range strings.SplitSeq(body, "\n") {
		if inBreaking && strings.HasPrefix(line, "```") && strings.Count(line, "```") == 1 {
			inCode = !inCode
		}
		if m := footerStart.FindStringSubmatch(line); m != nil && !inCode {
			line = strings.TrimSpace(line[len(m[0]):])
			inBreaking = strings.HasPrefix(m[1], "BREAKING CHANGE") || m[1] == "BREAKING-CHANGE"
			breaking = breaking || inBreaking
			if strings.EqualFold(m[1], "Release-As") {
				releaseAs = strings.TrimPrefix(line, "v")
			}
		}
		if inBreaking {
			text.WriteString(line + "\n")
		}
	}
	return strings.TrimSpace(text.String()), breaking, releaseAs
}

// commitIntents returns the intents of the commits since the last release of each package. The notes of the commits that a
// lost release covers go to that release.
func (c *checkout) commitIntents(ctx context.Context) (intents, error) {
	shipped, err := c.placeStrayTags(ctx)
	if err != nil {
		return nil, err
	}
	// A package has one position in the walk, followed by one for each of its lost releases.
	position, anchors, n := make(map[*pkg]int), make(map[*commit][]int), 0
	lost := make(map[*pkg][]*pastRelease)
	for _, p := range c.packages {
		position[p] = n
		for _, r := range c.anchors(p) {
			if r.lostCommand == "" {
				anchors[r.commit] = append(anchors[r.commit], position[p])
			} else {
				n++
				anchors[r.commit], lost[p] = append(anchors[r.commit], n), append(lost[p], r)
			}
		}
		n++
	}
	var candidates []git.Commit
	byArgument := len(c.Args) > 0 || slices.ContainsFunc(c.packages, func(p *pkg) bool { return p.byArgument })
	c.history.walk(n, anchors, func(commit *commit, isNew func(int) bool) {
		if commit.truncated {
			i := slices.IndexFunc(c.packages, func(p *pkg) bool { return isNew(position[p]) })
			if i >= 0 && len(c.Args) == 0 { // with arguments, commits give only notes
				err = errShallow("commits of " + c.packages[i].ID)
			}
		} else if commit.intent != nil && (byArgument || !commit.intent.isPlain()) {
			candidates = append(candidates, git.Commit{ID: commit.id, Parents: commit.parents})
		}
	})
	in := make(intents)
	if err != nil || candidates == nil {
		return in, err
	}
	touched, err := c.touchedPackages(ctx, candidates)
	c.history.walk(n, anchors, func(commit *commit, isNew func(int) bool) {
		for _, p := range touched[commit.id] {
			covered := 0
			for covered < len(lost[p]) && isNew(position[p]+1+covered) {
				covered++
			}
			switch {
			case !isNew(position[p]), shipped[p][commit.id]:
			case commit.intent.isPlain() && (p.past == nil || len(c.Args) == 0 && !p.byArgument):
			case covered < len(lost[p]):
				lost[p][covered].notes = append(lost[p][covered].notes, commit.intent.note)
			default:
				in[p] = append(in[p], c.intentFor(p, commit))
			}
		}
	})
	err = cmp.Or(err, c.followAnnouncements(ctx, in))
	unreleased := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool { return in[p] == nil || p.ignored || len(c.anchors(p)) > 0 || p.candidate })
	if len(unreleased) > 0 && len(c.tags) > 0 && len(c.Args) == 0 {
		p := unreleased[0]
		hint := fmt.Sprintf("To count from a release, run \"git tag %sVERSION COMMIT\"", p.tagPrefix)
		if p.TagPrefix == "" {
			hint += "; if its tags have another form, such as v1.2.3, " + c.plainTagHint(p)
		}
		if p.Dir != "." {
			hint += fmt.Sprintf("; to leave it out, add to tesd.yaml: exclude: [%q]", p.Dir)
		}
		c.Logf("found no release tag of %s, so the whole history counts. %s", enumerate(unreleased), hint)
	}
	return in, err
}

// placeStrayTags handles releases whose version is in the manifest although HEAD does not contain their tag, as after a
// squash merge. Commits count from where the tag's branch forked, except those that it returns: the branch has them too.
func (c *checkout) placeStrayTags(ctx context.Context) (shipped map[*pkg]map[string]bool, err error) {
	var commits []string
	for _, p := range c.packages {
		for _, r := range p.past {
			if tag, ok := p.tag(r.version); ok && r.commit == nil {
				commits = append(commits, tag.Commit)
			}
		}
	}
	if commits == nil {
		return nil, nil
	}
	forks, err := c.repo.Forks(ctx, commits)
	shipped = make(map[*pkg]map[string]bool)
	for _, p := range c.packages {
		for _, r := range p.past {
			if tag, ok := p.tag(r.version); ok && r.commit == nil {
				if r.commit = c.history.byID[forks[tag.Commit].Point]; !r.version.IsPrerelease() {
					shipped[p] = forks[tag.Commit].Copies
				}
			}
		}
	}
	return shipped, err
}

// anchors returns the releases whose commits no longer count for a package. A final release repeats the notes of its
// pre-releases, so these are left out, unless the package has only pre-releases that another tool made.
func (c *checkout) anchors(p *pkg) []*pastRelease {
	known := slices.DeleteFunc(slices.Clone(p.past), func(r *pastRelease) bool { return r.commit == nil })
	finals := slices.DeleteFunc(slices.Clone(known), func(r *pastRelease) bool { return r.version.IsPrerelease() })
	if len(finals) > 0 || p.candidate {
		return finals
	}
	id := c.tags["v"+p.Version].Commit
	if !workspace.IsInitial(p.Version) {
		id = cmp.Or(id, c.tags[p.Version].Commit, p.sharedTag.Commit)
	}
	if shared := c.history.byID[id]; shared != nil && len(known) == 0 && !c.releasedWithout(p, id) {
		return []*pastRelease{{commit: shared}} // one tag for several packages
	}
	return known
}

// intentFor returns what a commit means for a package.
func (c *checkout) intentFor(p *pkg, commit *commit) intent {
	i := *commit.intent
	if i.level == major && p.from.Part(0) == 0 {
		i.level = minor
	}
	if i.exact != "" { // a commit cannot be corrected, so a bad footer must not block all releases
		if v, err := p.scheme.Parse(i.exact); err != nil || v.Compare(p.last) <= 0 || v.Compare(p.from) < 0 && p.pending.IsZero() && !p.TagsOnly {
			c.Logf("commit %.7s: ignoring \"Release-As: %s\", which is not a version above %s@%s", commit.id, i.exact, p, higher(p.last, p.manifest))
			i.exact = ""
		}
	}
	return i
}

// touchedPackages returns the innermost packages of the files of each commit. A commit without files counts for the
// package that stands for the repository.
func (c *checkout) touchedPackages(ctx context.Context, commits []git.Commit) (map[string][]*pkg, error) {
	byDir := map[string][]*pkg{".": {}}
	for _, dir := range c.workspace.SkippedDirs {
		byDir[dir] = []*pkg{}
	}
	for _, p := range c.packages {
		for _, dir := range p.Dirs {
			byDir[dir] = append(byDir[dir], p)
		}
	}
	touched, lastCommit := make(map[string][]*pkg), make(map[*pkg]string)
	err := c.repo.ChangedFiles(ctx, commits, func(commit, name string) {
		for byDir[name] == nil {
			name = path.Dir(name)
		}
		list := touched[commit]
		for _, p := range byDir[name] {
			if lastCommit[p] != commit {
				list, lastCommit[p] = append(list, p), commit
			}
		}
		touched[commit] = list
	})
	whole := c.single()
	if whole == nil {
		whole = byDir["."]
	}
	for _, commit := range commits {
		if _, hasFiles := touched[commit.ID]; !hasFiles {
			touched[commit.ID] = whole
		}
		if len(touched[commit.ID]) == 0 && c.history.byID[commit.ID].intent.exact != "" {
			c.Logf("commit %.7s: ignoring Release-As, because the commit touches no package", commit.ID)
		}
	}
	return touched, err
}
