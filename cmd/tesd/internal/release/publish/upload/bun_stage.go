package upload

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/tesd/tesd/internal/text/textfile"
)

// stagingBun packs with Bun, and lets npm stage the archive, because Bun cannot stage. So npm needs the credentials.
type stagingBun struct{ bun }

// index decides where the archive goes, so it refuses settings that it cannot read. It also refuses an address that npm
// cannot be given. npm would replace an invalid one with the public registry, and a command line would show a password.
func (b stagingBun) index(ctx context.Context) (index, error) {
	if err := b.checkSettings(); err != nil {
		return index{}, fmt.Errorf("cannot tell to which index %s goes: %w", b.Name, err)
	}
	x, err := b.bun.index(ctx)
	isPlain := regexp.MustCompile(`^https?://[\w.:\[\]-]+(/[^$]*)?$`).MatchString(x.address)
	if err == nil && x.address != "" && !isPlain {
		return x, fmt.Errorf("npm stages %s for Bun, but cannot use the registry %s. Name it by a plain URL, and put its credentials into .npmrc", b.Name, x)
	}
	return x, err
}

// checkSettings returns an error if Bun may take its registry from a file that [bun.index] cannot or does not read.
func (b stagingBun) checkSettings() error {
	root := b.path(b.settingsDir())
	for _, file := range []string{filepath.Join(root, "bunfig.toml"), b.userBunfig()} {
		if _, err := parseSettings(file, "bunfig.toml"); err != nil {
			return err
		}
	}
	readByNPM := []string{filepath.Join(root, ".npmrc"), b.userNPMRC()}
	files := append([]string{filepath.Join(filepath.Dir(b.userBunfig()), ".npmrc")}, readByNPM...)
	for _, name := range bunDotenvFiles() {
		files = append(files, filepath.Join(root, name), filepath.Join(b.path(b.Dir), name))
	}
	namesRegistry := regexp.MustCompile(`(?im)^\s*(export\s+)?(\w+_config_|@\S+:)?registry\s*=`)
	for _, file := range files {
		if isAbsent(file) || isFolder(file) { // a virtual environment of Python is often called .env
			continue
		}
		text, err := textfile.Read(file)
		if err != nil {
			return err
		}
		if !slices.Contains(readByNPM, file) && namesRegistry.Match(text) {
			return fmt.Errorf("%s names a registry, but npm stages for Bun and does not read that file. Move the setting to the project's .npmrc", file)
		}
	}
	return nil
}

func isFolder(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

func (b stagingBun) asksForProvenance(ctx context.Context) bool {
	return npm{b.nodePackage}.asksForProvenance(ctx)
}

func (b stagingBun) check(ctx context.Context, to *index) error {
	if err := b.refuseOwnDirectory(); err != nil {
		return err
	}
	return b.checkLoginOrTrust(ctx, b.npmCommand("whoami"), b.settingsDir(), to)
}

func (b stagingBun) checkStaging(ctx context.Context) error {
	return npm{b.nodePackage}.checkStaging(ctx)
}

func (b stagingBun) listStages(ctx context.Context, x index) ([]string, error) {
	return b.queryStages(ctx, withRegistry(b.npmCommand("stage", "list", b.Name, "--json"), x))
}

// upload names the registry, because npm does not read bunfig.toml.
func (b stagingBun) upload(ctx context.Context, files []string, o Options) error {
	x, err := b.index(ctx)
	if err != nil {
		return err
	}
	args := append(b.publishArgs(files[0]), b.registryFlags(x)...)
	return b.publishOrAsk(ctx, o, allowingArchive(b.npmCommand(args...)))
}

// npmCommand returns a call of npm. Without --force, npm refuses to run in a project whose field devEngines names Bun.
// The flag also turns off npm's guard against moving "latest" back, so only the dist-tag that tesd chooses prevents that.
func (b stagingBun) npmCommand(args ...string) command {
	return command{dir: b.settingsDir(), args: slices.Concat([]string{"npm"}, args, []string{"--force"})}
}
