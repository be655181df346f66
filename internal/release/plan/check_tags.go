package plan

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/release/workspace"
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

// warnOfJump reports a [Bases.jumpTag] at whose commit the manifest had another version, because a real release would
// have changed the manifest. An argument with an exact version makes the tag irrelevant.
func (p *planner) warnOfJump(b *Base) {
	tag, jumps := p.jumpTag(b)
	old := p.changes.Old[tag.Commit+":"+b.versionFile()]
	if jumps && old != nil && !b.declares(old, b.Last.String()) && !p.moves[b].named {
		p.Warnings.add(`%s counts from the tag %s, although %s has another version there. `+
			`If the tag is no release, add it to ignore-tags in %s. If the version exists only in tags, set "version-from: tags"`,
			b, tag.Name, b.versionFile(), config.FileName)
	}
}

// warnOfHigherMajor reports the first release of a Go module if it is below a tag that the module cannot have. A module
// whose path lacks /v3 cannot count from v3.1.0, so it starts again below 1.0, which would surprise its author.
func (p *planner) warnOfHigherMajor(r *Release) {
	b := r.Base
	if b.Ecosystem != workspace.Go || !b.neverReleased() {
		return
	}
	series := p.Tags.Series(b.TagPrefix)
	if len(series) == 0 || series[0].Version.Compare(r.New) < 0 {
		return
	}
	top := series[0]
	isOwn := p.Ancestry.Contains(top.Commit) && !p.IgnoresTag(top.Name) && !p.isUnrelated(top.Commit, b.Package)
	if err := b.CheckVersion(top.Version.String()); err != nil && isOwn {
		p.Warnings.add("%s is below the tag %s, which does not count: %v. Correct go.mod, or add the tag to ignore-tags in %s",
			r, top.Name, err, config.FileName)
	}
}

// suggestFirstRelease says how to release the public packages that were never released, if the plan is empty. A version
// in a manifest does not ask for a first release by itself, because it may have been published without tesd.
func (p *planner) suggestFirstRelease() {
	if len(p.Releases) > 0 {
		return
	}
	isNewRepository := !slices.ContainsFunc(p.List, func(b *Base) bool { return !b.neverReleased() })
	const shown = 3
	var unreleased []*Base
	var arguments []string
	for _, b := range p.List {
		isWaiting := b.neverReleased() && (isNewRepository || !b.Untagged) // without tags, a release may not show
		if isWaiting && !b.Excluded && !b.Private {
			unreleased = append(unreleased, b)
			first := version.Max(b.Declared.Final(), b.Parse("0.0.1"))
			arguments = append(arguments, phrase.ShellQuote(b.ID+"="+first.String()))
		}
	}
	if len(arguments) > shown {
		arguments = append(arguments[:shown], "...")
	}
	switch command := "tesd publish " + strings.Join(arguments, " "); {
	case unreleased == nil:
	case isNewRepository:
		p.Warnings.add(`no package has a release yet. To release the versions in the manifests, run "%s"`, command)
	default:
		p.Warnings.add(`found no release of %s, and no change asks for one. Run "%s", or set baseline or release under packages.%s in %s`,
			phrase.List(unreleased), command, unreleased[0], config.FileName)
	}
}
