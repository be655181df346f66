package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/text/phrase"
)

// assignTags gives each package the format of its next tag, and the tags that it has in that format or in an earlier
// one. A package with "tag: false" still finds tags such as ui@1.0.0, because it may once have had them.
//
// For example, ui has the format "{name}@{version}", and "ui-v{version}" in old-tags. Its prefixes are then "ui@" and
// "ui-v", so both ui-v1.0.0 and ui@1.1.0 are its tags. With "tag: false" it has the same two, but gets no new ones.
func (pr *Project) assignTags() error {
	owner, err := pr.ownerOfNamelessFormats()
	if err != nil {
		return err
	}
	for _, p := range pr.Packages {
		p.TagFormat = pr.tagFormat(p, owner)
		if p.TagFormat == config.Off {
			if p.TagsOnly && !p.Excluded {
				return fmt.Errorf("%s: %s has its version only in tags, so it needs a tag format such as %q",
					pr.tagPosition(p), p, config.NamedTag)
			}
			p.Untagged = true
			p.TagFormat = config.NamedTag.For(p.ID, p.Dir) // only to find the tags that exist
		}
		var prefixes []string
		for _, format := range slices.Concat([]config.TagFormat{p.TagFormat}, pr.oldFormats(p, owner)) {
			prefixes = append(prefixes, format.For(p.ID, p.Dir).Prefix())
		}
		moduleTags := pr.moduleTags(p.Package)
		p.selfRetractions = pr.selfRetractions(p.Package, moduleTags)
		p.laterMajor = pr.highestOfLaterMajors(p, moduleTags)
		for _, tag := range pr.Tags.Of(p, prefixes...) {
			pr.assignTag(p, tag)
		}
		pr.warnOfOtherCase(p, prefixes)
		if !p.Untagged && !p.Excluded && !ValidTag(p.TagFormat.Tag("0")) {
			pr.Warnings.add("%s gets no tags, because git does not allow them to start with %q. "+
				"To choose another format, set packages.%[1]s.tag in %[3]s", p, p.TagFormat.Prefix(), config.FileName)
			p.Untagged = !p.TagsOnly // publish refuses a package that cannot do without tags
		}
	}
	return nil
}

// warnOfOtherCase reports the tags that would be releases of a package if their v had the other case, such as V1.1.0 beside v1.0.0.
// They do not count, so [checker.checkOtherCase] keeps their versions from being released again.
func (pr *Project) warnOfOtherCase(p *Package, prefixes []string) {
	otherCase := map[string]string{"v": "V", "V": "v"}
	for _, prefix := range prefixes {
		last := max(0, len(prefix)-1)
		other := prefix[:last] + otherCase[prefix[last:]]
		if p.Excluded || len(other) < len(prefix) || slices.Contains(prefixes, other) {
			continue
		}
		var names []string
		for _, tag := range slices.Backward(pr.Tags.Of(p, other)) {
			if !pr.IgnoresTag(tag.Name) {
				names = append(names, tag.Name)
				p.otherCase = append(p.otherCase, tag)
			}
		}
		warning := fmt.Sprintf("release tags start with %q, so these do not count: %s. If they are releases, add %q to the package's old-tags in %s, "+
			"and otherwise add them to ignore-tags", prefix, phrase.List(names), other+config.WholeVersion, config.FileName)
		if names != nil && !slices.Contains(pr.Warnings, warning) { // the members of a group can share tags
			pr.Warnings = append(pr.Warnings, warning)
		}
	}
}

// assignTag files a tag as a release of a package, or as ignored. A tag is no release if the settings say so, if it
// came from another repository, or if a group shares it but the upload of this member has failed.
// A retracted tag is usually ignored too, but not while a file such as versions.yaml has its version.
func (pr *Project) assignTag(p *Package, tag ReleaseTag) {
	v := tag.Version
	isNamed := slices.Contains(pr.Config.IgnoreTags, tag.Name) // in full, which withdraws the release
	isDeclared := !p.TagsOnly && p.Parse(p.Version).Compare(v) == 0
	isInMark := func(t Trace) bool { return slices.Contains(t.Versions, p.ID+"@"+v.String()) }

	// A release by tesd stands until the manifest goes back. Otherwise its changes would be released a second time.
	stands := isNamed && isDeclared && (!pr.ReleasedOutsideTesd(p, v) || slices.ContainsFunc(pr.Marks, isInMark))
	isIgnored := pr.IgnoresTag(tag.Name) && !stands
	isMissed := p.missedRelease(v) && !pr.IsMarkedFinished(p, v, p.History.Get(v).Ref)
	switch {
	case isIgnored, isMissed, pr.isUnrelated(tag.Commit, p):
		p.IgnoredTags = append(p.IgnoredTags, tag)
	case !isDeclared && pr.passesOver(p, v):
		p.IgnoredTags = append(p.IgnoredTags, tag)
		p.retracted = append(p.retracted, tag)
	default:
		p.Tags = append(p.Tags, tag)
	}
	if isNamed && !isDeclared {
		p.disowned = append(p.disowned, tag)
		if pr.Ancestry.Contains(tag.Commit) {
			p.disownedInHead = append(p.disownedInHead, tag)
		}
	}
}

// IgnoresTag reports whether the settings say that a tag is not a release.
func (pr *Project) IgnoresTag(name string) bool { return matchesAny(pr.Config.IgnoreTags, name) }

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return doublestar.MatchUnvalidated(pattern, name) })
}

// tagFormat returns the format of a package's tags: its own setting, what its ecosystem demands, or the top-level
// setting. The default gives v1.0.0 for a single package, and ui@1.0.0 for several. For owner, see [Package.canHave].
func (pr *Project) tagFormat(p *Package, owner *Group) config.TagFormat {
	own, shared := pr.Config.Packages[p.ID].Tag, pr.Config.Tag
	format := config.NamedTag
	switch {
	case own != "":
		format = own
	case p.TagPrefix != "":
		return config.TagFormat(p.TagPrefix + config.WholeVersion)
	case shared == "" && len(pr.Packages) == 1:
		format = config.PlainTag
	case shared == config.Off, shared != "" && p.canHave(shared, owner):
		format = shared
	}
	return format.For(p.ID, p.Dir)
}

// oldFormats returns the formats from "old-tags" that apply to a package, so that its earlier releases still count.
func (pr *Project) oldFormats(p *Package, owner *Group) (formats []config.TagFormat) {
	for _, format := range pr.Config.OldTags {
		if p.TagPrefix == "" && p.canHave(format, owner) {
			formats = append(formats, format)
		}
	}
	return append(formats, pr.Config.Packages[p.ID].OldTags...)
}

// canHave reports whether a top-level format applies to a package. One without a name, such as "v{version}", can serve
// only the owner. One with the folder cannot serve the package in the root, whose tags would start with a dot.
func (p *Package) canHave(format config.TagFormat, owner *Group) bool {
	if !format.NamesPackage() {
		return p.VersionGroup == owner
	}
	namesFolder := strings.Contains(string(format), "{dir}") || strings.Contains(string(format), "{folder}")
	return p.Dir != "." || !namesFolder
}

// ownerOfNamelessFormats returns the group whose tags have the top-level formats without a package name, such as
// "v{version}", or nil. v1.2.0 can serve only one group, so a tie is an error. A group of several packages or the
// package in the root wins over the others. Packages that are excluded or have their own format do not compete.
func (pr *Project) ownerOfNamelessFormats() (*Group, error) {
	key, format := "tag", pr.Config.Tag
	if format == "" || format == config.Off || format.NamesPackage() {
		i := slices.IndexFunc(pr.Config.OldTags, func(f config.TagFormat) bool { return !f.NamesPackage() })
		if i < 0 {
			return nil, nil
		}
		key, format = "old-tags", pr.Config.OldTags[i]
	}
	var all, preferred []*Package // one package of each group
	seen := make(map[*Group]bool)
	for _, p := range pr.Packages {
		if p.Excluded || p.TagPrefix != "" || pr.Config.Packages[p.ID].Tag != "" || seen[p.VersionGroup] {
			continue
		}
		seen[p.VersionGroup] = true
		all = append(all, p)
		if p.Dir == "." || len(p.VersionGroup.Members) > 1 {
			preferred = append(preferred, p)
		}
	}
	if len(preferred) == 0 {
		preferred = all
	}
	switch len(preferred) {
	case 0:
		return nil, nil
	case 1:
		return preferred[0].VersionGroup, nil
	}
	return nil, sameTagsError(pr.Config.Position(key), preferred[0], preferred[1], format)
}

// CheckTagFormats returns an error if two packages that can have different versions have the same tag format, because
// each would count from the other's tags. The major versions of a Go module may: v1.4.0 and v2.1.0 cannot clash.
func (pr *Project) CheckTagFormats() error {
	users := make(map[string]*Package)
	for _, p := range pr.Packages {
		if p.Excluded || p.Untagged {
			continue
		}
		prefix := p.TagFormat.Prefix()
		other := cmp.Or(users[prefix], p)
		users[prefix] = other
		majorsOfOneModule := prefix != "" && prefix == p.TagPrefix && prefix == other.TagPrefix
		if other.VersionGroup == p.VersionGroup || majorsOfOneModule {
			continue
		}
		configured := p
		if pr.Config.Packages[p.ID].Tag == "" {
			configured = other
		}
		return sameTagsError(pr.tagPosition(configured), other, p, p.TagFormat)
	}
	return nil
}

func sameTagsError(position string, a, b *Package, format config.TagFormat) error {
	return fmt.Errorf("%s: %s and %s would both have the tags %q; "+
		"give another format, such as %q, to the one that has no such tags yet, in packages.ID.tag, or put both into one of the groups",
		position, a, b, format, config.NamedTag)
}

// tagPosition returns the place of the setting that decides the tag format of a package.
func (pr *Project) tagPosition(p *Package) string {
	if pr.Config.Packages[p.ID].Tag != "" {
		return pr.Config.Position("packages", p.ID, "tag")
	}
	return pr.Config.Position("tag")
}
