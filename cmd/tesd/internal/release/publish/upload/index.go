package upload

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/redact"
)

// An index is the place to which a package manager uploads an artifact.
type index struct {
	name        string // in the settings; it can be empty
	address     string // for uploads; it can be empty, or contain credentials
	description string // replaces the name and the address in messages
	doubt       string // a warning, if the user may have meant another index

	// conflict is set if settings that the upload does not read name another index. It forbids the
	// upload, but no look-up, so that a release whose uploads have ended can still finish.
	conflict error

	public         bool // it is the public index of its ecosystem
	isGeneral      bool // it is the npm registry for all packages, and not that of a scope or a manifest
	isOfScope      bool // it is the npm registry of a scope, which npm prefers to publishConfig.registry
	lacksVariable  bool // its setting has a variable that tesd has had to leave out
	addsProvenance bool // the trial of trusted publishing has shown that npm adds provenance by itself
}

// String describes the index for people, without credentials.
func (x index) String() string {
	address := redact.URLs(bunLoginSuffix.ReplaceAllString(x.address, ""))
	if x.name != "" && address != "" {
		address = " (" + address + ")"
	}
	return cmp.Or(x.description, x.name+address)
}

// checkReadable returns an error if one of some TOML files exists but cannot be read, because it may name a private index.
func (t target) checkReadable(variable string, files ...string) error {
	for _, file := range files {
		if _, err := parseSettings(file, "settings.toml"); err != nil {
			return t.unknownIndexError(err, variable)
		}
	}
	return nil
}

// unknownIndexError says that the settings cannot be read, and which variable would choose an index without them.
func (t target) unknownIndexError(cause error, variable string) error {
	return fmt.Errorf("cannot tell to which index %s goes: %w.\nRepair that file, or choose an index. %s", t.Name, cause, adviseVariable(variable))
}

// adviseVariable states a condition, because such a variable can make a private package public.
func adviseVariable(variable string) string {
	return "If all packages go to the same index, set " + variable + "; the variable applies to every package"
}

// DescribeIndex names the index of an artifact, as far as the files and the variables show it. It runs no program, because
// a package manager may download itself when it starts. doubt is the warning that a release would print, and the
// error says why it would be refused. isForJob says whether a generated job will upload it.
func DescribeIndex(ctx context.Context, root string, environ []string, a workspace.Artifact, isForJob bool) (name, doubt string, err error) {
	c := Open(root, environ)
	c.runsNoQueries = true
	c.isForJob = isForJob
	x, err := c.manager(a).index(ctx)
	return x.String(), x.doubt, cmp.Or(err, x.conflict)
}

// Route says with what and to where a package is uploaded, as in "with cargo to in-house". [Batch.Check] finds the indexes.
func (p *Package) Route() string {
	if p.Script != "" {
		return "with its command"
	}
	var routes []string
	for _, a := range p.artifacts {
		route := fmt.Sprintf("with %s to %s", a.tool(), a.destination)
		if a.stager != nil {
			route += " (staged for approval)"
		}
		routes = append(routes, route)
	}
	return strings.Join(routes, " and ")
}
