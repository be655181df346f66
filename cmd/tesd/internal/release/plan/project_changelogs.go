package plan

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A Changelog says where the notes of a package go. See [config.Changelog].
type Changelog struct {
	Path        string // can have {version}; empty for none
	Summary     string // empty for none
	Label       string // the name before the version in a heading, or ""
	Heading     string
	MarkersOnly bool // tesd only reads it, because another tool writes the notes
}

// assignChangelogs gives each package its changelog. The path comes from the settings of the package, of another member
// of its group, or of the top level. A package that already has a CHANGELOG.md does not follow its group.
func (pr *Project) assignChangelogs() {
	top, ofGroup := pr.Config.Changelog, pr.groupChangelogs()
	// On macOS and Windows, CHANGELOG.md and Changelog.md are one file, so the existing one is
	// used.
	exists, byLowerCase := make(map[string]bool), make(map[string]string)
	for _, name := range pr.Workspace.Documents {
		exists[name] = true
		byLowerCase[strings.ToLower(name)] = name
	}
	spell := func(name string) string {
		if exists[name] {
			return name
		}
		return cmp.Or(byLowerCase[strings.ToLower(name)], name)
	}
	labels := make(map[*Package]*bool)
	for _, p := range pr.Packages {
		own, defaultPath := pr.Config.Packages[p.ID].Changelog, spell(path.Join(p.Dir, changelog.DefaultName))
		source := own // the setting that has the path
		if source.Path == "" && !exists[defaultPath] {
			source = ofGroup[p.VersionGroup]
		}
		if source.Path == "" {
			source = top
		}
		p.Changelog = Changelog{
			Path:        spell(p.expand(cmp.Or(source.Path, defaultPath))),
			Heading:     cmp.Or(own.Heading, source.Heading, top.Heading),
			MarkersOnly: own.MarkersOnly || source.MarkersOnly,
		}
		summary := spell(p.expand(cmp.Or(own.Summary, source.Summary, top.Summary)))
		if p.Changelog.Path != "" && summary != p.Changelog.Path {
			p.Changelog.Summary = summary
		}
		labels[p] = cmp.Or(own.Label, source.Label, top.Label)
	}
	pr.assignLabels(labels)
}

// assignLabels decides which packages have their name in the headings of their changelog, as in "ui 1.2.0". settings
// has the setting "label" of each. Where that is nil, a package gets a label if a version alone would be ambiguous.
func (pr *Project) assignLabels(settings map[*Package]*bool) {
	// An excluded package is still released if its manifest inherits the version of a group.
	writesNoHeading := func(p *Package) bool { return p.Excluded && p.Group == "" }
	writers := slices.DeleteFunc(slices.Clone(pr.Packages), writesNoHeading)
	for _, users := range Partition(writers, func(p *Package) string { return p.Changelog.Path }) {
		if NeedLabels(users) {
			for _, p := range users {
				settings[p] = cmp.Or(settings[p], new(true))
			}
		}
	}
	for p, hasLabel := range settings {
		if hasLabel != nil && *hasLabel {
			p.Changelog.Label = p.ID
		}
	}
}

// groupChangelogs returns the setting "changelog" that the members of each group follow if they have none of their own.
// It is that of the first member that names a file, or else false if a member says so.
func (pr *Project) groupChangelogs() map[*Group]config.Changelog {
	settings := make(map[*Group]config.Changelog)
	for _, p := range pr.Packages {
		own, found := pr.Config.Packages[p.ID].Changelog, settings[p.VersionGroup].Path
		if own.Path != "" && len(p.VersionGroup.Members) > 1 && (found == "" || found == config.Off) {
			settings[p.VersionGroup] = own
		}
	}
	return settings
}

// expand returns the path of a changelog for a package, or "" if the setting is false.
func (p *Package) expand(setting string) string {
	if setting == "" || setting == config.Off {
		return ""
	}
	return path.Clean(strings.ReplaceAll(setting, "{dir}", p.Dir))
}

// NeedLabels reports whether a version alone is ambiguous in a changelog that the packages share. It is not if they
// form a group, or are major versions of the Go module in the root.
func NeedLabels(users []*Package) bool {
	return SoleGroup(users) == nil && slices.ContainsFunc(users, func(p *Package) bool { return p.TagPrefix != "v" })
}

// sharesSection reports whether the notes of two packages go under one heading, as for a group with one changelog. A
// note that one of them was released with the other would then say nothing.
func (p *Package) sharesSection(other *Package) bool {
	own := p.Changelog
	if own.Path == "" || own.Label != "" {
		return false
	}
	return own.Path == other.Changelog.Path || own.Path == other.Changelog.Summary
}

// MayHaveNews reports whether the settings of towncrier in the folder of a package would apply to it.
func (p *Package) MayHaveNews() bool { return p.Ecosystem == workspace.Python || p.Dir == "." }
