package plan

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/release/workspace"
)

// A Changelog says where the notes of a package go. See [config.Changelog].
type Changelog struct {
	Path        string // can have {version}; empty for none
	Summary     string // empty for none
	Label       string // the name before the version in a heading, or ""
	Heading     string
	MarkersOnly bool
}

// assignChangelogs gives each package its changelog. The settings of the package come first, then those of another member
// of its group, and then those at the top level.
func (pr *Project) assignChangelogs() {
	top, ofGroup := pr.Config.Changelog, pr.groupChangelogs()
	var documents map[string]bool
	if len(ofGroup) > 0 {
		documents = make(map[string]bool)
		for _, name := range pr.Workspace.Documents {
			documents[name] = true
		}
	}
	labels := make(map[*Package]*bool)
	for _, p := range pr.Packages {
		own, fallback := pr.Config.Packages[p.ID].Changelog, path.Join(p.Dir, changelog.DefaultName)
		source := own // the setting that has the path
		if source.Path == "" && !documents[fallback] {
			source = ofGroup[p.Peers]
		}
		if source.Path == "" {
			source = top
		}
		p.Changelog = Changelog{
			Path: p.expand(cmp.Or(source.Path, fallback)), Heading: cmp.Or(own.Heading, source.Heading, top.Heading),
			MarkersOnly: own.MarkersOnly || source.MarkersOnly,
		}
		if summary := p.expand(cmp.Or(own.Summary, source.Summary, top.Summary)); summary != p.Changelog.Path && p.Changelog.Path != "" {
			p.Changelog.Summary = summary
		}
		if label := cmp.Or(own.Label, source.Label, top.Label); label != nil {
			labels[p] = label
		}
	}
	// A package that is never released writes no heading.
	writers := slices.DeleteFunc(slices.Clone(pr.Packages), func(p *Package) bool { return p.Excluded && p.Group == "" })
	for _, users := range Partition(writers, func(p *Package) string { return p.Changelog.Path }) {
		if NeedLabels(users) {
			for _, p := range users {
				labels[p] = cmp.Or(labels[p], new(true))
			}
		}
	}
	for p, label := range labels {
		if *label {
			p.Changelog.Label = p.ID
		}
	}
}

// groupChangelogs returns, for each group of several packages, the setting of the first member that has a path. A file
// wins over false.
func (pr *Project) groupChangelogs() map[*Group]config.Changelog {
	settings := make(map[*Group]config.Changelog)
	for _, p := range pr.Packages {
		own, found := pr.Config.Packages[p.ID].Changelog, settings[p.Peers].Path
		if own.Path != "" && len(p.Peers.Members) > 1 && (found == "" || found == config.Off) {
			settings[p.Peers] = own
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

// sharesSection reports whether the notes of two packages go under one heading.
func (p *Package) sharesSection(other *Package) bool {
	own := p.Changelog
	if own.Path == "" || own.Label != "" {
		return false
	}
	return own.Path == other.Changelog.Path || own.Path == other.Changelog.Summary
}

// MayHaveNews reports whether the settings of towncrier in the folder of a package would apply to it.
func (p *Package) MayHaveNews() bool { return p.Ecosystem == workspace.Python || p.Dir == "." }
