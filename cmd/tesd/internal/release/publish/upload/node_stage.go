package upload

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"golang.org/x/mod/semver"
)

// What the package managers and the npm registries say about staging.
const (
	nodeMustStage     = `E_STAGE_REQUIRED|OIDC permission denied` // the latter also has other causes
	nodeAlreadyStaged = `(?i)cannot\s+stage\s+previously|previously\s+staged`
	nodeConflict      = `\bE409\b|\b409 \(?Conflict`
)

// requireForStaging returns an error unless a program is new enough to stage when it runs in dir.
func (p nodePackage) requireForStaging(ctx context.Context, tool, dir string) error {
	all := workspace.Managers()
	minimum := all[slices.IndexFunc(all, func(m workspace.Manager) bool { return m.Name == tool })].StagesFrom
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

func (p nodePackage) downloadStage(ctx context.Context, dir, id string) (string, error) {
	return p.download(ctx, dir, "stage", "download", id)
}
