package adopt

import (
	"context"
	"path"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// inferInternal proposes to leave out the internal packages that the project does not tag, unless something asks for them.
// A package is internal if it looks like a test, or if the latest releases skipped it and it is private or a tool.
func (in *inference) inferInternal(ctx context.Context, args []string) error {
	if in.Changesets != nil || len(in.Tags.ByName) == 0 || len(in.Packages) == 1 {
		return nil
	}
	releases, wanted := in.regularReleases(), in.wantedPackages(args)
	private := filter(in.Packages, func(p *plan.Package) bool { return p.Private && len(p.VersionGroup.Members) == 1 })
	privateAreTagged := 2*len(filter(private, func(p *plan.Package) bool { return p.Tags != nil })) >= len(private)
	candidates := filter(in.Packages, func(p *plan.Package) bool {
		_, configured := in.given.Packages[p.ID]
		if configured || wanted[p.ID] || len(p.VersionGroup.Members) > 1 {
			return false
		}
		untaggedKind := p.Private && !privateAreTagged
		internal := in.looksInternal(p) || untaggedKind
		return internal && (p.Tags == nil || isRetired(p, releases))
	})
	latest := first(releases, precedents)
	files, err := in.readPastAt(ctx, candidates, latest...)
	if err != nil {
		return err
	}
	var settings []config.Setting
	for _, p := range candidates {
		wasSkipped := files.existed(p, latest...) >= precedents
		isHelperCrate := p.Private && p.Ecosystem == workspace.Cargo && len(private) > 1
		looksLikeTool := len(latest) == precedents && (p.InAuxiliaryDir() || isHelperCrate) || p.IsHelper()
		var evidence string
		switch {
		case in.Proposal[p.ID].To != "": // a pull request has planned its release
			continue
		case wasSkipped:
			evidence = "The latest releases left this package out."
		case p.IsScaffolding(), looksLikeTool:
			evidence = "This package has no release tag, and looks like a test or a tool."
		default:
			continue
		}
		settings = append(settings, config.Setting{Key: keyOfPackage(p.ID, "release"), Value: new(false), Evidence: evidence})
	}
	return in.presume(settings...)
}

// inferChangesets3 keeps the default of Changesets 3, which leaves private packages alone. A
// repository in which tesd has already released a private package keeps the default of tesd.
func (in *inference) inferChangesets3(context.Context) error {
	if !in.given.Infers() || !in.Workspace.UsesChangesets3(in.ChangesetFolder) {
		return nil
	}
	for _, p := range in.Packages {
		isProposed := in.Proposal[p.ID].To != ""
		if p.Private && (isProposed || !in.ReleasedOutsideTesd(p, declared(p))) {
			return nil
		}
	}
	return in.propose(config.Setting{
		Key:      []string{"intents"},
		Value:    config.FromChangesets3,
		Evidence: "As in Changesets 3, private packages get versions only if privatePackages asks for them.",
	})
}

// regularReleases returns the releases without tesd, newest first. If the project tags them on other branches, they are
// the releases of the package in the root.
func (in *inference) regularReleases() []plan.ReleaseTag {
	for _, p := range in.Packages {
		if highest := in.sideRelease[p.ID]; p.Dir == "." && !highest.IsZero() {
			releases := filter(p.Tags, func(t plan.ReleaseTag) bool { return t.Version.Compare(highest) <= 0 })
			slices.Reverse(releases)
			return releases
		}
	}
	return in.outside
}

// wantedPackages returns the ids of the packages that an argument names, or that the users of a released package need.
func (in *inference) wantedPackages(args []string) map[string]bool {
	wanted := make(map[string]bool)
	for _, arg := range args {
		if p, _, err := in.SplitArgument(arg); err == nil { // the planner reports the error
			wanted[p.ID] = true
		}
	}
	for _, p := range in.Packages {
		for _, d := range p.Dependencies {
			if hasTags(p) && usersInstall(p, d) && d.Tied() {
				wanted[d.On.ID] = true
			}
		}
	}
	return wanted
}

// usersInstall reports whether the users of p also get one of its dependencies.
func usersInstall(p *plan.Package, d *workspace.Dependency) bool {
	if p.Ecosystem == workspace.Go {
		return true
	}
	bothPublic := !p.Private && !d.On.Private
	return bothPublic && d.Kind != workspace.Dev && !d.On.InAuxiliaryDir()
}

// looksInternal reports whether the manifest or the folder of a package suggests that nobody installs it. Go modules
// cannot be marked private, so any nested module qualifies.
func (in *inference) looksInternal(p *plan.Package) bool {
	switch {
	case p.IsScaffolding(), p.HasRetractions(), p.Version == "0.0.0" && !p.TagsOnly:
		return true
	case p.Ecosystem == workspace.Go && p.TagsOnly && path.Dir(p.TagPrefix) != ".":
		return true
	case in.isPublished(p) && !workspace.IsInitial(p.Version):
		return false
	}
	return p.LooksAuxiliary() || p.IsHelper() || mayBeEnvironment(p)
}

// isRetired reports whether a test or a tool once had tags, but got none in the latest releases.
func isRetired(p *plan.Package, releases []plan.ReleaseTag) bool {
	auxiliary := p.IsScaffolding() || p.Private && p.LooksAuxiliary()
	return auxiliary && len(releases) >= sampledTags && p.Tags.Highest().Time.Before(releases[sampledTags-1].Time)
}
