package plan

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/internal/extglob"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// A Project has the facts of a checkout, and its packages with their settings.
type Project struct {
	*Facts
	Config     *config.Config
	Changesets *intent.ChangesetSettings // nil if commits decide
	Packages   []*Package                // sorted by id
	Warnings   Warnings

	byID     map[string]*Package
	imported map[*Import]map[*Package]string // see [Project.cameWith]
}

// A Package is a package of the workspace with its settings, and with what git and the cluster know about it.
type Package struct {
	*workspace.Package
	Versioning   version.Scheme
	Excluded     bool   // it is never released, but its ranges move
	VersionGroup *Group // the packages that share its version, including itself

	TagFormat   config.TagFormat // without placeholders for names
	Untagged    bool             // its releases get no tags
	Tags        ReleaseTags      // on all branches
	IgnoredTags ReleaseTags      // they are not releases, but their versions are taken
	otherCase   ReleaseTags      // see [Project.warnOfOtherCase]

	Changelog Changelog

	Registered  bool // the registry has an entity for it
	LacksScheme bool // that entity has no scheme, although the package needs another one than the default
	History     VersionHistory

	// Elsewhere has the versions that other branches have uploaded without a tag, as far as marks show them. The Ref of
	// each is the commit that would have the tag. They are not in History, because this branch must not count from them.
	Elsewhere VersionHistory

	// Naming a tag in "ignore-tags" in full, without a pattern, withdraws its release.
	disowned       ReleaseTags // the tags that are named like that, unless the manifest still has their version
	disownedInHead ReleaseTags // those of disowned that HEAD contains

	// These are only for a Go module; see retracted.go.
	retracted       ReleaseTags     // the IgnoredTags that are there only because they are retracted
	selfRetractions selfRetractions // of all its major versions
	laterMajor      version.Version // see [Project.highestOfLaterMajors]

	index int // in Project.Packages
}

func (p *Package) String() string { return p.ID }

// Configure applies the settings to the facts of a checkout. By default, changesets decide if the checkout has a folder
// for them. Groups come before tags and changelogs, because a group can share those.
func Configure(c *config.Config, facts *Facts) (_ *Project, err error) {
	pr := &Project{Facts: facts, Config: c, byID: make(map[string]*Package), imported: make(map[*Import]map[*Package]string)}
	folder := facts.ChangesetFolder
	byDefault := c.Intents == "" && folder.Dir != ""
	isVersion3 := c.Intents == config.FromChangesets3
	if byDefault || isVersion3 || c.Intents == config.FromChangesets {
		pr.Changesets, err = intent.ParseChangesetSettings(cmp.Or(folder.Dir, ".changeset"), folder.Config, isVersion3)
		if err != nil {
			return nil, err
		}
	}
	for _, member := range facts.Workspace.Packages {
		if err := pr.addPackage(member); err != nil {
			return nil, err
		}
	}
	if err := pr.assignGroups(); err != nil {
		return nil, err
	}
	if err := pr.assignTags(); err != nil {
		return nil, err
	}
	pr.assignChangelogs()
	if pr.Changesets != nil {
		pr.checkChangesetNames()
	}
	pr.checkPatterns()
	return pr, nil
}

// addPackage adds a member of the workspace, and decides whether it is released and tagged. The settings of Changesets
// apply as they do in that tool, but the setting "release" in tesd.yaml has the last word.
func (pr *Project) addPackage(member *workspace.Package) error {
	scheme, err := pr.SchemeOf(member)
	if err != nil {
		return err
	}
	p := &Package{Package: member, Versioning: scheme, History: pr.Histories[member.ID], index: len(pr.Packages)}
	entity, isRegistered := pr.Entities[p.ID]
	p.Registered = isRegistered
	p.LacksScheme = isRegistered && entity.Scheme == "" && scheme != version.SemVer{}
	if settings := pr.Changesets; settings != nil {
		p.Excluded = extglob.Selects(settings.Ignore, p.ID) || (p.Private && !settings.Private.Version)
		p.Untagged = p.Private && !settings.Private.Tag && !p.TagsOnly
	}
	if release := pr.Config.Packages[p.ID].Release; release != nil {
		p.Excluded = !*release
	}
	pr.Packages = append(pr.Packages, p)
	pr.byID[p.ID] = p
	return nil
}

// Package returns the package with an id, or nil.
func (pr *Project) Package(id string) *Package { return pr.byID[id] }

// byName returns the package with an id, or with a name in any spelling that its ecosystem allows. It can return nil.
func (pr *Project) byName(name string) *Package {
	if p := pr.Workspace.Named(name); p != nil {
		return pr.byID[p.ID]
	}
	return nil
}

// byShortName is like byName, but also accepts the last part of an id, such as ui for @harbor/ui, if it is unambiguous.
func (pr *Project) byShortName(name string) *Package {
	if p := pr.byName(name); p != nil || name == "" {
		return p
	}
	short := slices.DeleteFunc(slices.Clone(pr.Packages), func(p *Package) bool { return path.Base(p.ID) != name })
	if len(short) != 1 || slices.Contains(pr.Workspace.Skipped, name) {
		return nil
	}
	return short[0]
}

// Whole returns the packages that stand for the whole repository: the only one, the only public one, or a group that
// has all public ones. Otherwise it returns nil. An argument or a commit that names no package is meant for them.
func (pr *Project) Whole() []*Package {
	public := slices.DeleteFunc(slices.Clone(pr.Packages), func(p *Package) bool { return p.Private || p.Excluded })
	if len(public) == 0 {
		public = pr.Packages
	}
	return SoleGroup(public)
}

// ReleasedOutsideTesd reports whether tesd had no part in a version: it neither reserved nor wrote it.
func (pr *Project) ReleasedOutsideTesd(p *Package, v version.Version) bool {
	return !p.History.Get(v).IsByTesd() && pr.Ancestry.ReleaseCommit(p, v) == nil
}

// LastTaggedCommit returns the latest commit of HEAD that has a release tag, or nil.
func (pr *Project) LastTaggedCommit() *Commit {
	if tagged := pr.TaggedCommits(); len(tagged) > 0 {
		return tagged[0]
	}
	return nil
}

// TaggedCommits returns the commits of HEAD that have a release tag, newest first.
func (pr *Project) TaggedCommits() (tagged []*Commit) {
	for _, p := range pr.Packages {
		for _, tag := range p.TagsWithRetracted() {
			if c := pr.Ancestry.Get(tag.Commit); c != nil {
				tagged = append(tagged, c)
			}
		}
	}
	slices.SortFunc(tagged, newestFirst)
	return slices.Compact(tagged)
}

// unknownPackage explains that no package has a name.
func (pr *Project) unknownPackage(name string) string {
	if slices.Contains(pr.Workspace.Skipped, name) {
		return fmt.Sprintf("package %q is left out, so it cannot be released", name)
	}
	similar := slices.DeleteFunc(slices.Clone(pr.Packages), func(p *Package) bool { return !strings.Contains(p.ID, path.Base(name)) })
	return fmt.Sprintf("unknown package %q; the checkout has %s", name, cmp.Or(phrase.List(similar), phrase.List(pr.Packages)))
}

// WasReleased reports whether any branch has released a version.
func (p *Package) WasReleased(text string) bool {
	v := p.Parse(text)
	return p.HasTag(v) || p.History.Get(v).Is(Released)
}

// HighestFinal returns the highest final release on any branch, below which a version is a backport. An upload of a
// running release counts. A version that the package cannot have does not, such as 2.0.0 for a Go module without /v2.
// Nor does a retracted one.
func (p *Package) HighestFinal() (top version.Version) {
	for _, tag := range p.Tags {
		if !tag.Version.IsPrerelease() && !p.History.Get(tag.Version).Is(Reverted) && !p.IsRetracted(tag.Version) {
			top = tag.Version
		}
	}
	for _, a := range p.History {
		isInIndex := p.isRelease(a) || (a.Is(Reserved) && a.Uploaded)
		if !isInIndex || a.Version.IsPrerelease() || a.Version.Compare(top) <= 0 {
			continue
		}
		if p.CheckVersion(a.Version.String()) == nil && !p.IsRetracted(a.Version) {
			top = a.Version
		}
	}
	return top
}

// IsBelowLatest reports whether a version must not become the latest release. Besides a backport,
// that is a version of a Go module that has gone on under the path of a higher major version.
func (p *Package) IsBelowLatest(v version.Version) bool {
	return v.Compare(version.Max(p.HighestFinal(), p.laterMajor)) < 0
}

// hasHigherFinalElsewhere reports whether [Package.Elsewhere] has a final version above v that is
// not known to be withdrawn.
func (p *Package) hasHigherFinalElsewhere(v version.Version) bool {
	for _, a := range p.Elsewhere {
		if !a.Version.IsPrerelease() && a.Version.Compare(v) > 0 && !p.History.Get(a.Version).Is(Reverted) {
			return true
		}
	}
	return false
}

// isRelease reports whether an allocation counts as a release. It does not if "ignore-tags" names its tag in full. A
// pattern such as "v9.*" is weaker: it cancels a recorded version, but not one that tesd has released.
// Nor does a retracted version count if the package passes over its tag.
func (p *Package) isRelease(a *Allocation) bool {
	if !a.Is(Released) || p.disowned.Has(a.Version) || p.retracted.Has(a.Version) {
		return false
	}
	return a.IsByTesd() || !p.IgnoredTags.Has(a.Version)
}
