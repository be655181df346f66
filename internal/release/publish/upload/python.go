package upload

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"deps.dev/util/pypi"
)

// pythonDuplicate is what uv, Poetry and the indexes say about a file that was uploaded before.
const pythonDuplicate = `(?i)already exists?|already been (taken|used)|409 Conflict|Error 409|index\s+file\s+do\s+not\s+match|updating asset`

// A pythonPackage has what uv and Poetry have in common.
type pythonPackage struct{ target }

// pythonUploader chooses Poetry for a project that uses it, and otherwise uv, which builds with any backend.
func (t target) pythonUploader() Uploader {
	p := pythonPackage{t}
	usesPoetry := t.has(t.Root, "poetry.lock") || t.Manifest.Get("tool", "poetry") != nil
	if usesPoetry && !t.has(t.Root, "uv.lock") {
		return poetry{p}
	}
	return uv{p}
}

// buildAndUpload builds into an empty folder, so that files of earlier builds are never uploaded. build returns the command
// for that folder.
//
// A version consists of several files, and an earlier run may have uploaded some. So each gets a folder and a call of
// upload of its own, and the error is [ErrExists] if any of them existed and all others were uploaded.
func (p pythonPackage) buildAndUpload(ctx context.Context, o Options, build func(dir string) command, upload func(file string) command) error {
	dir, err := os.MkdirTemp("", "tesd-dist-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	c := build(dir)
	// The tag does not exist yet, so backends that read it are told the version.
	for _, name := range []string{"SETUPTOOLS_SCM_PRETEND_VERSION", "PDM_BUILD_SCM_VERSION", "UV_DYNAMIC_VERSIONING_BYPASS", "POETRY_DYNAMIC_VERSIONING_BYPASS"} {
		c.env = append(c.env, name+"="+p.Version)
	}
	if err := p.run(ctx, o, c); err != nil {
		return err
	}
	files, err := p.distributions(dir)
	if err != nil {
		return err
	}
	var duplicate error
	for _, base := range files {
		file := filepath.Join(dir, base+".d", base)
		if err := os.Mkdir(filepath.Dir(file), 0o777); err != nil {
			return err
		} else if err := os.Rename(filepath.Join(dir, base), file); err != nil {
			return err
		}
		if err := p.run(ctx, o, upload(file)); failedWith(err, pythonDuplicate) {
			duplicate = fmt.Errorf("%w: %w", ErrExists, err)
		} else if err != nil {
			return err
		}
	}
	return duplicate
}

// distributions returns the names of the wheels and source archives in a folder. All must have the version.
func (p pythonPackage) distributions(dir string) (files []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		stem, isArchive := strings.CutSuffix(entry.Name(), ".tar.gz")
		if !isArchive && !strings.HasSuffix(stem, ".whl") {
			continue
		}
		if !slices.ContainsFunc(strings.Split(stem, "-")[1:], p.isVersion) {
			return nil, fmt.Errorf("the build of %s made %s, which is not version %s", p.Name, entry.Name(), p.Version)
		}
		files = append(files, entry.Name())
	}
	if files == nil {
		return nil, fmt.Errorf("the build of %s made no wheel and no source archive", p.Name)
	}
	return files, nil
}

func (p pythonPackage) isVersion(text string) bool {
	return pypi.CanonVersion(text) == pypi.CanonVersion(p.Version)
}

// temporaryFolder creates a folder with files, by name. The caller removes it.
func temporaryFolder(files map[string]string) (string, error) {
	dir, err := os.MkdirTemp("", "tesd-")
	if err != nil {
		return "", err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			os.RemoveAll(dir)
			return "", err
		}
	}
	return dir, nil
}
