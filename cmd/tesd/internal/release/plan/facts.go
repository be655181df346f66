package plan

import (
	"cmp"
	"fmt"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// Facts are what the files, git and the cluster say about a checkout.
type Facts struct {
	Workspace       *workspace.Workspace
	ChangesetFolder workspace.ChangesetFolder

	// DirsInGit has git's names for each folder of a member that it spells in another case.
	DirsInGit map[string][]string

	Ancestry Ancestry
	Tags     TagIndex
	Marks    []Trace
	Branch   Branch
	Clone    Clone

	// Proposal is that of the last release pull request, or nil.
	Proposal Proposal

	// Modules has the go.mod of the tags that [Facts.UnreadModules] has asked for, by name.
	// ModulesErr is set if some of them could not be read.
	Modules    map[string]workspace.GoMod
	ModulesErr error

	Entities  map[string]Entity         // by id; empty without a cluster
	Histories map[string]VersionHistory // by the id of the package
}

// A Branch describes what HEAD is on.
type Branch struct {
	Name            string   // empty if unknown
	Detached        bool     // HEAD is not on a local branch
	Fetched         string   // the tip at the remote when it was last fetched; empty if unknown
	Upstream        string   // the remote that it tracks; empty if none
	Default         string   // the name of the default branch; empty if unknown
	DefaultNames    []string // Default, or else the usual names of a default branch
	IsDefault       bool
	HasDefault      bool // the clone has the default branch
	ContainsDefault bool // it is the default branch or starts from its tip, as the branch of a pull request does
}

// A Clone says which tags git was told not to fetch.
type Clone struct {
	SingleBranch bool // those of other branches
	NoTags       bool // all of them
}

// An Entity is what the registry knows about a package.
type Entity struct{ Scheme, Group, CurrentVersion string }

// SchemeOf returns the version scheme of a package: its own, or else that of its entity.
func (f *Facts) SchemeOf(p *workspace.Package) (version.Scheme, error) {
	scheme, err := version.ParseScheme(cmp.Or(p.Scheme, f.Entities[p.ID].Scheme))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.ID, err)
	}
	return scheme, nil
}
