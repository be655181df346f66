package plan

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// versionFile returns the file that has the version of a package, or "".
func (p *Package) versionFile() string {
	if spans := p.Declaration(); spans != nil {
		return spans[0].File.Path
	}
	return ""
}

// declares reports whether content, an earlier state of the [Package.versionFile], has a given version. That shows
// whether a tagged commit really has the version of its tag, or whether a pull request raises the version.
//
// It searches for the text that precedes the version in today's file, followed by that version. A version that is split
// into numbers, such as (1, 2, 3), is recognized only if it is today's version, by its unchanged lines.
func (p *Package) declares(content []byte, version string) bool {
	spans := p.Declaration()
	if len(spans) == 1 {
		before := spans[0].File.Text[:spans[0].Start]
		key := before[strings.LastIndexAny(before, "\n{,")+1:] // such as `"version": "`
		return hadText(content, spans[0], key+version)
	}
	hasChanged := func(at manifest.Span) bool {
		upToEnd := at.File.Text[:at.End]
		return !hadText(content, at, upToEnd[strings.LastIndexByte(upToEnd, '\n')+1:])
	}
	return version == p.Version && !slices.ContainsFunc(spans, hasChanged)
}

// hadText reports whether content has a text that ends in a version, such as `version = "1.2.0`, whatever the spaces
// and quotes. To keep 1.2.0-rc.1 from matching, the version must end there, or be followed by what follows the span at
// in today's file.
func hadText(content []byte, at manifest.Span, text string) bool {
	unformatted := strings.NewReplacer(" ", "", "\t", "", "'", `"`).Replace
	end := `$|[^\w.+-]`
	if rest, _, _ := strings.Cut(unformatted(at.File.Text[at.End:]), "\n"); rest != "" {
		end += "|" + regexp.QuoteMeta(rest)
	}
	pattern := regexp.QuoteMeta(unformatted(text)) + "(" + end + ")"
	found, _ := regexp.MatchString(pattern, unformatted(string(content))) // fails only for invalid UTF-8
	return found
}

// jumpTag returns the tag that makes a package count from a version above the declared one, such as v2024.1.5 for a
// manifest with 0.3.0. Unless tesd made it, such a tag may be no release at all.
func (bs *Bases) jumpTag(b *Base) (ReleaseTag, bool) {
	tag, tagged := b.Tags.Find(b.Last)
	above := b.Last.Final().Compare(b.Declared.Final()) > 0 && !b.TagsOnly
	return tag, tagged && above && bs.ReleasedOutsideTesd(b.Package, b.Last)
}

// manifestsAtJumps names the files that show whether a package ever had the version of its [Bases.jumpTag].
func (bs *Bases) manifestsAtJumps() (names []string) {
	for _, b := range bs.List {
		if tag, ok := bs.jumpTag(b); ok {
			names = append(names, tag.Commit+":"+b.versionFile())
		}
	}
	return names
}

// DoubtsTag reports whether a release counts from a [Bases.jumpTag] in a higher major version than
// its manifest, which had another version there too. That tag may be of a deployment, or of a tool
// that never committed its versions. Only the index can tell, so see [Plan.CheckDoubtfulTags].
//
// A placeholder raises no doubt, and a stated version makes the tag irrelevant. So does a member of
// the group that has reached the tag, as when Lerna leaves an unchanged package at 4.4.1 and tags
// the others as v5.6.1.
func (p *Plan) DoubtsTag(r *Release) bool {
	b := r.Base
	isPlaceholder := hasOnlyZeros(b.Declared) || IsDevelopment(b.Declared)
	if r.Private || r.isStated || isPlaceholder || b.Last.Part(0) <= b.Declared.Part(0) {
		return false
	}
	tag, jumps := p.Bases.jumpTag(b)
	old := p.changes.Old[tag.Commit+":"+b.versionFile()]
	hasReachedTag := func(member *Package) bool { return p.Bases.Of(member).Declared.Compare(b.Last) >= 0 }
	return jumps && old != nil && !b.declares(old, b.Last.String()) && !slices.ContainsFunc(b.VersionGroup.Members, hasReachedTag)
}

// CheckDoubtfulTags returns an error unless an index has the major version of each doubtful tag.
// offers has the answers of the indexes, by [workspace.Artifact.Key].
func (p *Plan) CheckDoubtfulTags(offers map[string]workspace.Offer) error {
	var problems []string
	for _, r := range p.Releases {
		b := r.Base
		hasMajor := func(a workspace.Artifact) bool {
			offer := offers[a.Key()]
			return slices.ContainsFunc(append([]string{offer.Latest}, offer.Versions...), func(text string) bool {
				major := b.ParseListed(text).Part(0)
				return major == b.Last.Part(0) || offer.IsPartial && major > b.Last.Part(0)
			})
		}
		if !p.DoubtsTag(r) || slices.ContainsFunc(b.Artifacts(r.NewVersion), hasMajor) {
			continue
		}
		advice := "write that version into the manifest"
		if len(b.VersionGroup.Members) == 1 { // the setting can take a package out of its group, and so away from the shared tags
			advice = `set "version-from: tags" under packages.` + b.ID
		}
		tag, _ := b.Tags.Find(b.Last)
		problems = append(problems, fmt.Sprintf("%s counts from the tag %s, although %s has another version there, and no index has confirmed that major version.\n"+
			"If the tag is no release, add it to ignore-tags in %s. If it is one, %s.", r, tag.Name, b.versionFile(), config.FileName, advice))
	}
	if problems == nil {
		return nil
	}
	return Conflictf("%s", strings.Join(problems, "\n"))
}

// higherMajorTags returns the tags that have come after the last release of a Go module, but have a
// higher major version than its path allows. An example is v2.4.0 for a path without /v2, as is
// common for programs. The highest comes first.
func (bs *Bases) higherMajorTags(b *Base) (names []string) {
	if b.Ecosystem != workspace.Go || b.Untagged {
		return nil
	}
	for _, tag := range bs.Tags.seriesOf(b.TagPrefix) {
		if tag.Version.Part(0) <= max(1, b.Declared.Part(0)) {
			break
		}
		commit := bs.Ancestry.Get(tag.Commit)
		if commit == nil || bs.IgnoresTag(tag.Name) || bs.isUnrelated(tag.Commit, b.Package) {
			continue
		}
		isLater := func(r *PastRelease) bool { return r.Commit != nil && r.Commit.Follows(commit) }
		ownsTag := func(other *Package) bool {
			own, _ := other.FindTag(other.Parse(tag.Version.String()))
			return own.Name == tag.Name
		}
		if !slices.ContainsFunc(b.Past, isLater) && !slices.ContainsFunc(bs.Packages, ownsTag) {
			names = append(names, tag.Name)
		}
	}
	return names
}

// checkHigherMajors refuses the releases that go back below one of the [Bases.higherMajorTags].
// Those who download a program would get the code of version 2 as 1.6.1.
func (ch *checker) checkHigherMajors() {
	for _, r := range ch.run.Releases {
		b := r.Base
		if tags := ch.higherMajorTags(b); tags != nil {
			ch.refuse("%s is below the tag %s, whose major version the module path does not allow.\n"+
				"To count from that tag, add its major version to the path in go.mod. "+
				"Or release a program as a plain package, with these entries under packages in %s:\n"+
				"  %s: {release: false}\n  %s-cli: {dir: %q, tag: %q}\n"+
				"If that major version was a mistake, add this instead:\n  ignore-tags: [\"%s\"]",
				r, tags[0], config.FileName, b, path.Base(b.ID), b.Dir, b.TagPrefix+"{version}", strings.Join(tags, `", "`))
		}
	}
}

// warnOfPresumedReleases reports the versions that count as published only because of an inferred baseline. If that
// guess is wrong, a version is never released. A version that is tagged under another name, such as v1.2.0, is no guess.
func (ch *checker) warnOfPresumedReleases() {
	var names, arguments []string
	for _, b := range ch.List {
		isInferred := b.Baseline != nil && ch.Config.Line("packages", b.ID, "baseline") == 0
		if isInferred && !b.Private && b.Baseline.Version.Compare(b.Declared) == 0 && !ch.hasOtherTag(b.Baseline) {
			names = append(names, b.ID+"@"+b.Declared.String())
			arguments = append(arguments, phrase.ShellQuote(b.ID+"="+b.Declared.String()))
		}
	}
	if names != nil {
		ch.Warnings.add(`assuming that these versions were published, although they have no tag: %s. `+
			`Run "tesd init" to record that, or release one with an argument such as %s`, phrase.List(names), arguments[0])
	}
}

// hasOtherTag reports whether the commit of a release has a tag that ends in its version, with whichever prefix.
func (pr *Project) hasOtherTag(r *PastRelease) bool {
	for name, tag := range pr.Tags.ByName {
		if _, hasVersion := cutVersion(name, r.Version); hasVersion && r.Commit != nil && tag.Commit == r.Commit.ID {
			return true
		}
	}
	return false
}

// cutVersion returns what precedes a version at the end of a tag. v11.3.0 does not end in 1.3.0.
func cutVersion(tag string, v version.Version) (prefix string, ok bool) {
	prefix, ok = strings.CutSuffix(tag, v.String())
	return prefix, ok && strings.TrimRight(prefix, "0123456789") == prefix
}

// checkOldTags refuses to replace a release that only looks failed, because the format of its tag
// has changed since. Without a cluster, nothing but that tag shows that a release has ended.
func (ch *checker) checkOldTags() {
	var problems, settings []string
	for _, r := range ch.Releases {
		b := r.Base
		for _, a := range b.History {
			if b.Untagged || !a.Is(Abandoned) || a.HasReservation() || a.Version.Compare(b.Last) <= 0 {
				continue
			}
			commit := cmp.Or(ch.Ancestry.ReleaseCommit(b.Package, a.Version), ch.Ancestry.Get(a.Ref))
			for name, tag := range ch.Tags.ByName {
				prefix, hasVersion := cutVersion(name, a.Version)
				if hasVersion && commit != nil && tag.Commit == commit.ID && !ch.knowsTag(name, a.Version) {
					problems = append(problems, fmt.Sprintf("the release of %s@%s looks failed, but its commit has the tag %s", b, a.Version, name))
					settings = append(settings, fmt.Sprintf("  %q: {old-tags: [%q]}", b.ID, prefix+config.WholeVersion))
				}
			}
		}
	}
	if problems != nil {
		ch.refuse("%s.\nIf the format of the tags has changed, add this under packages in %s:\n%s\nIf such a tag is no release, add it to ignore-tags.",
			strings.Join(sortedSet(problems), ", and\n"), config.FileName, strings.Join(sortedSet(settings), "\n"))
	}
}

// checkOtherCase refuses a version that has a tag whose v has the other case, such as V1.1.0.
func (ch *checker) checkOtherCase() {
	for _, r := range ch.run.Releases {
		for _, tag := range r.Base.otherCase {
			if tag.Version.Compare(r.New) == 0 {
				ch.refuse("%s may already be released, as the tag %s. If so, add that format to packages.%s.old-tags in %s, "+
					"and otherwise add the tag to ignore-tags.", r, tag.Name, r.Base, config.FileName)
			}
		}
	}
}

// knowsTag reports whether a tag of a version is that of a package, or is ignored.
func (pr *Project) knowsTag(name string, v version.Version) bool {
	return pr.IgnoresTag(name) || slices.ContainsFunc(pr.Packages, func(p *Package) bool {
		own, _ := p.FindTag(p.Parse(v.String()))
		return own.Name == name
	})
}

// suggestFirstRelease says how to release the public packages that were never released, if the plan is empty. A version
// in a manifest does not ask for a first release by itself, because it may have been published without tesd.
func (ch *checker) suggestFirstRelease() {
	if len(ch.Releases) > 0 {
		return
	}
	isNewRepository := !slices.ContainsFunc(ch.List, func(b *Base) bool { return !b.neverReleased() })
	var unreleased []*Base
	var arguments []string
	for _, b := range ch.List {
		isWaiting := b.neverReleased() && (isNewRepository || !b.Untagged) // without tags, a release may not show
		if isWaiting && !b.Excluded && !b.Private {
			unreleased = append(unreleased, b)
			first := version.Max(b.Declared.Final(), b.Parse("0.0.1"))
			if b.Declared.IsPrerelease() && !IsDevelopment(b.Declared) && !hasOnlyZeros(b.Declared.Final()) {
				first = b.Declared // advice must not end an alpha
			}
			arguments = append(arguments, b.ID+"="+first.String())
		}
	}
	switch command := phrase.Tesd("publish", arguments); {
	case unreleased == nil:
	case isNewRepository:
		ch.Warnings.add(`no package has a release yet. To make the first releases now, run "%s"`, command)
	default:
		ch.Warnings.add(`found no release of %s, and no change asks for one. Run "%s", or set baseline or release under packages.%s in %s`,
			phrase.List(unreleased), command, unreleased[0], config.FileName)
	}
}
