package upload

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"golang.org/x/mod/semver"
)

// pnpm and Bun read their settings differently from one version to the next, so tesd asks them
// where a package will go. The question is a dry run of the upload, which not every tool makes
// harmless: pnpm 7 really uploads, and pnpm 8 and Yarn run hooks. TestDryRunIsHarmless covers the
// versions that tesd asks.

// A dryRunner is a package manager whose dry run names the registry.
type dryRunner struct {
	program        knownProgram
	oldest, tooNew string // it is asked from the first version, and no longer from the second

	// publishCommand returns the command that uploads an archive.
	publishCommand func(ctx context.Context, file string) (command, error)

	env        []string // keeps the dry run harmless and its output readable
	versionEnv []string // for the question about its version
	versionDir string   // where it has the version that uploads
	place      string   // equal for the packages that have the same settings

	// lacksLogin, if set, returns the error for output which says that it has no login.
	lacksLogin func(output string) error
}

// dryRunAnswer matches the line in which pnpm or Bun names its registry:
//
//	📦 @acme/ui@1.2.0 → https://npm.acme.example/
//	Registry: https://npm.acme.example/
var dryRunAnswer = lazyregexp.New(`(?m)(?:📦 \S+ →|^Registry:) (https?://[^\s\x1b]+)`)

// askIndex returns the registry that pnpm or Bun names. Without an answer, it returns the one that
// predict reads from the settings.
func (p nodePackage) askIndex(ctx context.Context, predict func() index) (index, error) {
	address, err := p.dryRun(ctx)
	if errors.Is(err, ErrCredentials) { // without a login, nothing is uploaded anywhere
		return predict(), nil
	}
	if address == "" {
		return p.guessed(predict()), err
	}
	x := p.indexAt(ctx, address)
	x.isGeneral = p.scope() == "" || x.isAt(p.readSetting(p.Root, "registry"))
	for _, written := range []string{p.ownRegistry(), p.readSetting(p.Root, p.scopeKey()), p.readSetting(p.Root, "registry")} {
		if x.isAt(written) { // the answer lacks a login that is part of the address
			x.address = written
		}
	}
	return x, nil
}

// askWithoutSettings returns the registry that pnpm or Bun names in an empty folder, or "".
func (p nodePackage) askWithoutSettings(ctx context.Context) string {
	dir, err := temporaryFolder(map[string]string{"package.json": fmt.Sprintf(`{"packageManager": %q}`, p.tool())})
	if err != nil {
		return ""
	}
	defer os.RemoveAll(dir)
	empty := Open(dir, []string{"PATH=" + p.getenv("PATH"), "HOME=" + dir, "COREPACK_ENABLE_NETWORK=0"})
	a := workspace.Artifact{Ecosystem: p.Ecosystem, Name: "a", Version: "1.0.0", Dir: ".", Root: "."}
	m, err := empty.manager(a)
	if err != nil {
		return ""
	}
	address, _ := m.(nodeManager).node().dryRun(ctx)
	return address
}

// dryRun returns the registry to which pnpm or Bun would upload the package. It returns "" if the
// tool may not be asked, or gives no complete answer. The error matches [ErrCredentials] if Bun has
// no login for the registry of a scope. Any other says why tesd would not start the upload itself.
func (p nodePackage) dryRun(ctx context.Context) (address string, err error) {
	d := p.client.dryRunner()
	if d == nil || p.isForJob {
		return "", nil
	}
	dir, err := temporaryFolder(nil)
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "empty.tgz")
	c, err := d.publishCommand(ctx, file)
	if err != nil {
		return "", err
	}
	program := d.safeProgram(ctx, p.Checkout, p.tool())
	if program == "" {
		return "", nil
	}
	c.args = slices.Concat([]string{program}, c.args[1:], []string{"--dry-run"})
	c.env = slices.Concat(c.env, d.env, []string{"npm_config_dry_run=true", "NPM_CONFIG_DRY_RUN=true"}) // in case the flag gets lost
	c.withStderr = true

	// The name and the contents do not matter, so members with the same settings share the answer.
	registries := map[string]string{"registry": p.ownRegistry(), p.scopeKey(): p.ownScopeRegistry()}
	output, _ := p.once(fmt.Sprint("dry run of ", program, " in ", d.place, registries), func() (string, error) {
		if err := p.writeEmptyArchive(file, registries); err != nil {
			return "", err
		}
		return p.query(ctx, c)
	})
	if match := dryRunAnswer.FindStringSubmatch(output); match != nil && !strings.Contains(match[1], "***") {
		return match[1], nil
	}
	if d.lacksLogin != nil {
		return "", d.lacksLogin(output)
	}
	return "", nil
}

// writeEmptyArchive writes an archive that has only the name and the registries of the package,
// so that the question can precede the build.
func (p nodePackage) writeEmptyArchive(file string, registries map[string]string) error {
	maps.DeleteFunc(registries, func(_, address string) bool { return address == "" })
	text, err := json.Marshal(map[string]any{"name": p.Name, "version": "1.0.0", "publishConfig": registries})
	if err != nil {
		return err
	}
	var b bytes.Buffer
	compressed := gzip.NewWriter(&b)
	w := tar.NewWriter(compressed)
	headerErr := w.WriteHeader(&tar.Header{Name: "package/package.json", Mode: 0o644, Size: int64(len(text))})
	_, err = w.Write(text)
	return errors.Join(headerErr, err, w.Close(), compressed.Close(), os.WriteFile(file, b.Bytes(), 0o600))
}

// safeProgram returns the program that can safely make a dry run of an upload, or "".
func (d *dryRunner) safeProgram(ctx context.Context, c *Checkout, tool string) string {
	program, _ := c.once("program of "+tool, func() (string, error) { return d.program.find(tool), nil })
	if program == "" {
		return ""
	}
	name := program
	if program == fileOf(tool) { // no launcher is in between, so the tool may have answered already
		name = tool
	}
	version, err := c.sharedQuery(ctx, command{dir: d.versionDir, args: []string{name, "--version"}, env: d.versionEnv})
	release, _, _ := strings.Cut("v"+version, "-") // 13.0.0-rc.0 is too new, although it sorts below 13
	if err != nil || semver.Compare("v"+version, d.oldest) < 0 || semver.Compare(release, d.tooNew) >= 0 {
		return ""
	}
	return program
}
