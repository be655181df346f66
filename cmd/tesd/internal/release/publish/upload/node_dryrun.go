package upload

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"golang.org/x/mod/semver"
)

// pnpm and Bun read their settings differently from one version to the next, so tesd asks them
// where an archive will go. The question is a dry run of the upload, which not every tool makes
// harmless: pnpm 7 really uploads, and pnpm 8 and Yarn run hooks. TestDryRunIsHarmless covers the
// versions that tesd asks.

// A dryRunner is a package manager whose dry run names the registry.
type dryRunner struct {
	program        knownProgram
	oldest, tooNew string // it is asked from the first version, and no longer from the second

	// publishCommand returns the command that uploads an archive.
	publishCommand func(ctx context.Context, file string) (command, error)
}

// dryRunnerOf returns nil for a package manager that is never asked.
func dryRunnerOf(m manager) *dryRunner {
	switch m := m.(type) {
	case pnpm:
		return &dryRunner{
			program: knownProgram{
				packages: []string{"pnpm", "@pnpm/exe", "corepack"},
				marks:    []string{"'dist', 'pnpm.mjs'", "ERR_PNPM_GIT_NOT_CORRECT_BRANCH"}, // versions 11 and 12
			},
			oldest: "v11", tooNew: "v13", publishCommand: m.publishCommand,
		}
	case bun:
		return &dryRunner{
			program: knownProgram{packages: []string{"bun"}, marks: []string{"bunx npm login"}},
			oldest:  "v1.2.17", tooNew: "v2", publishCommand: m.publishCommand,
		}
	}
	return nil
}

// dryRunEnv returns the variables that keep a dry run harmless and its output readable.
func dryRunEnv() []string {
	return []string{
		"npm_config_dry_run=true", "NPM_CONFIG_DRY_RUN=true", // in case the flag gets lost
		"ACTIONS_ID_TOKEN_REQUEST_URL=", "NPM_ID_TOKEN=", // pnpm would exchange the job's ID token
		"pnpm_config_json=false", // pnpm 11 would name no registry
		beBun,
	}
}

// beBun makes an executable from "bun build --compile" act as Bun itself. Such a wrapper contains
// Bun, and so looks like it.
const beBun = "BUN_BE_BUN=1"

// dryRunAnswer matches the line in which pnpm or Bun names its registry:
//
//	📦 @acme/ui@1.2.0 → https://npm.acme.example/
//	Registry: https://npm.acme.example/
var dryRunAnswer = lazyregexp.New(`(?m)(?:📦 \S+ →|^Registry:) (https?://[^\s\x1b]+)`)

// ask returns the registry to which the package manager would upload an archive, whose manifest p
// has. It returns "" if the tool may not be asked, or gives no complete answer. The error says why
// tesd would not start the upload itself.
func (d *dryRunner) ask(ctx context.Context, p nodePackage, file string) (address string, err error) {
	c, err := d.publishCommand(ctx, file)
	if err != nil {
		return "", err
	}
	program := d.safeProgram(ctx, p.Checkout, c)
	if program == "" {
		return "", nil
	}
	c.args = slices.Concat([]string{program}, c.args[1:], []string{"--dry-run"}, p.publishFlags(Options{}))
	c.env = append(c.env, dryRunEnv()...)
	c.withStderr = true

	// The name and the contents do not matter, so members with the same settings share the answer.
	key := fmt.Sprintf("dry run of %s in %q for %q", program, c.dir, p.scope())
	for _, setting := range p.Manifest.All("publishConfig") {
		key += fmt.Sprintf(" %q=%q", setting.Key.Text, setting.Text)
	}
	output, _ := p.once(key, func() (string, error) { return p.query(ctx, c) }) // the upload reports a failure
	match := dryRunAnswer.FindStringSubmatch(output)
	if match == nil || strings.Contains(match[1], "***") {
		return "", nil
	}
	return match[1], nil
}

// safeProgram returns the program that can safely make a dry run of an upload, or "". It asks for
// the version in the folder of the upload, because Corepack and pnpm choose one by the folder.
func (d *dryRunner) safeProgram(ctx context.Context, c *Checkout, upload command) string {
	tool := upload.args[0]
	program, _ := c.once("program of "+tool, func() (string, error) { return d.program.find(tool), nil })
	if program == "" {
		return ""
	}
	version, err := c.sharedQuery(ctx, command{dir: upload.dir, args: []string{program, "--version"}, env: []string{beBun}})
	release, _, _ := strings.Cut("v"+version, "-") // 13.0.0-rc.0 is too new, although it sorts below 13
	if err != nil || semver.Compare("v"+version, d.oldest) < 0 || semver.Compare(release, d.tooNew) >= 0 {
		return ""
	}
	return program
}
