package upload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/mod/semver"
)

// What the package managers and the npm registries say about staging.
const (
	nodeMustStage     = `E_STAGE_REQUIRED|OIDC permission denied` // the latter also has other causes
	nodeAlreadyStaged = `(?i)cannot\s+stage\s+previously|previously\s+staged`
	nodeConflict      = `\bE409\b|\b409 \(?Conflict`
	nodeMayNotList    = nodeLoggedOut + `|` + accessDenied + `|No authentication configured|Invalid authentication`
)

// errStaged is a refusal as a duplicate that, unlike [ErrExists], never counts as the upload of an earlier run. Somebody else
// may have staged the version, and a maintainer can still reject it.
var errStaged = errors.New("the version is already staged, or was published before")

// A stager is a [manager] that can stage a version, which the index then hides until a maintainer approves it.
type stager interface {
	// spec returns NAME@VERSION as the index lists it.
	spec() string

	// checkStaging returns an error if the program that stages is missing or too old.
	checkStaging(ctx context.Context) error

	// listStages returns NAME@VERSION for the versions of the package that await approval in an index.
	listStages(ctx context.Context, x index) ([]string, error)
}

// IsStaged reports whether an upload of the package needs an approval.
func (p *Package) IsStaged() bool {
	return slices.ContainsFunc(p.artifacts, func(a *artifact) bool { return a.stager != nil })
}

// awaitsApproval reports whether the index lists the version as staged. A job that may not list, such as a trusted
// publisher, gets false. That is safe, because the index refuses a second stage, and that refusal never counts as success.
func (a *artifact) awaitsApproval(ctx context.Context) (bool, error) {
	if a.stager == nil {
		return false, nil
	}
	if err := a.stager.checkStaging(ctx); err != nil { // a look-up can precede [Batch.Check]
		return false, err
	}
	stages, err := a.stager.listStages(ctx, a.destination)
	if err != nil && !failedWith(err, nodeMayNotList) {
		return false, fmt.Errorf("cannot list the staged versions: %w\n"+
			"Unless that is an outage, %s may not offer staging. In that case, give %s an upload command in tesd.yaml", err, a.destination, a.pkg.ID)
	}
	return slices.Contains(stages, a.stager.spec()), nil
}

// requireForStaging returns an error unless a program has at least a version when it runs in dir.
func (p nodePackage) requireForStaging(ctx context.Context, tool, dir, minimum string) error {
	version, err := p.sharedQuery(ctx, command{dir: dir, args: []string{tool, "--version"}})
	if err != nil {
		return fmt.Errorf("publish.stage needs %s %s or later: %w", tool, minimum, err)
	}
	if semver.Compare("v"+version, "v"+minimum) < 0 {
		remedy := "Name a newer one in the field packageManager of package.json"
		if tool == "npm" {
			remedy = `Run "npm install --global npm@11" first`
		}
		return fmt.Errorf("publish.stage needs %s %s or later, but %s is version %s. %s", tool, minimum, tool, version, remedy)
	}
	return nil
}

// withRegistry directs "npm stage list" to an index, since it ignores the registries of the scope and of the manifest. It
// uses variables, because a command line would show a password in the address to every user of the machine.
func withRegistry(list command, x index) command {
	list.env = append(list.env, "npm_config_registry="+x.address, "NPM_CONFIG_REGISTRY="+x.address)
	return list
}

// queryStages runs "stage list --json" of npm or pnpm, and returns the staged versions:
// [{"packageName":"ui","version":"1.2.0"}] gives ui@1.2.0.
func (p nodePackage) queryStages(ctx context.Context, list command) (specs []string, err error) {
	output, err := p.query(ctx, withShortRetries(list))
	if err != nil {
		return nil, err
	}
	type stage struct{ PackageName, Version string }
	var stages []stage
	err = json.Unmarshal([]byte(output), &stages)
	if err != nil || slices.ContainsFunc(stages, func(s stage) bool { return s.PackageName == "" || s.Version == "" }) {
		return nil, fmt.Errorf("%s has printed %.200q, which is not a list of stages", list.args[0], p.printable(output))
	}
	for _, s := range stages {
		specs = append(specs, s.PackageName+"@"+s.Version)
	}
	return specs, nil
}

// publishArgs returns the arguments with which npm or pnpm uploads an archive.
func (p nodePackage) publishArgs(file string) []string {
	if p.Stages {
		return []string{"stage", "publish", file}
	}
	return []string{"publish", file}
}
