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

// errStaged is a refusal as a duplicate that, unlike [ErrExists], has its own advice, because a
// maintainer can still reject or approve the version.
var errStaged = errors.New("the version is already staged, or was published before")

// A stager is a [manager] that can stage a version, which the index then hides until a maintainer approves it.
type stager interface {
	// spec returns NAME@VERSION as the index lists it.
	spec() string

	// checkStaging returns an error if the program that stages is missing or too old.
	checkStaging(ctx context.Context) error

	// listStages returns the versions of the package that await approval in an index.
	listStages(ctx context.Context, x index) ([]stage, error)
}

// A stage is a version that awaits approval.
type stage struct {
	spec, id string
	digest   string // of its archive; it can be empty
}

// IsStaged reports whether an upload of the package needs an approval.
func (p *Package) IsStaged() bool {
	return slices.ContainsFunc(p.artifacts, func(a *artifact) bool { return a.stager != nil })
}

// findStage returns the stage of the version, or nil. A job that may not list, such as a trusted
// publisher, gets nil. That is safe, because the index refuses a second stage.
func (a *artifact) findStage(ctx context.Context) (*stage, error) {
	if a.stager == nil {
		return nil, nil
	}
	if err := a.stager.checkStaging(ctx); err != nil { // a look-up can precede [Batch.Check]
		return nil, err
	}
	stages, err := a.stager.listStages(ctx, a.destination)
	if err != nil && !failedWith(err, nodeMayNotList) {
		return nil, fmt.Errorf("cannot list the staged versions: %w\n"+
			"Unless that is an outage, %s may not offer staging. In that case, give %s an upload command in tesd.yaml", err, a.destination, a.pkg.ID)
	}
	for _, s := range stages {
		if s.spec == a.stager.spec() {
			return &s, nil
		}
	}
	return nil, nil
}

// storedArchives is like [catalog.stored], but also finds the archive of a stage.
func (a *artifact) storedArchives(ctx context.Context) ([]storedArchive, error) {
	s, err := a.findStage(ctx)
	if err != nil {
		return nil, err
	}
	if s == nil {
		return a.catalog().stored(ctx)
	}
	download := func(ctx context.Context, dir string) (string, error) {
		return a.catalog().(nodeCatalog).download(ctx, dir, "stage", "download", s.id)
	}
	return []storedArchive{{digest: s.digest, download: download}}, nil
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

// queryStages runs "stage list --json" of npm or pnpm, which prints a list such as:
//
//	[{"id": "1de6f3db", "packageName": "ui", "version": "1.2.0", "shasum": "a94a"}]
func (p nodePackage) queryStages(ctx context.Context, list command) (stages []stage, err error) {
	output, err := p.query(ctx, withShortRetries(list))
	if err != nil {
		return nil, err
	}
	type item struct{ ID, PackageName, Version, Shasum string }
	var items []item
	err = json.Unmarshal([]byte(output), &items)
	if err != nil || slices.ContainsFunc(items, func(s item) bool { return s.PackageName == "" || s.Version == "" }) {
		return nil, fmt.Errorf("%s has printed %.200q, which is not a list of stages", list.args[0], p.printable(output))
	}
	for _, s := range items {
		stages = append(stages, stage{spec: s.PackageName + "@" + s.Version, id: s.ID, digest: s.Shasum})
	}
	return stages, nil
}

// publishArgs returns the arguments with which npm or pnpm uploads an archive.
func (p nodePackage) publishArgs(file string) []string {
	if p.Stages {
		return []string{"stage", "publish", file}
	}
	return []string{"publish", file}
}
