package upload

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/textfile"
)

// path returns the path of a name in the checkout. An absolute name stays as it is.
func (c *Checkout) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(c.root, name)
}

func (c *Checkout) has(dir, base string) bool {
	_, err := os.Stat(c.path(path.Join(dir, base)))
	return err == nil
}

// settings returns the content of a file. It returns nil for a missing or broken one.
// [artifact.checkSettings] reports the latter.
func (c *Checkout) settings(dir, base string) *manifest.Value {
	return readSettings(c.path(path.Join(dir, base)), base)
}

// PackageJSON returns the manifest of npm in a folder, or nil if it is missing or invalid.
func (c *Checkout) PackageJSON(dir string) *manifest.Value { return c.settings(dir, "package.json") }

// readSettings is like [parseSettings], but returns nil for a broken file.
func readSettings(name, like string) *manifest.Value {
	settings, _ := parseSettings(name, like)
	return settings
}

// checkSettings returns an error if tesd cannot read a file of the checkout that may state or choose
// the index of an artifact, or its login.
func (a *artifact) checkSettings(c *Checkout) error {
	base := map[string]string{"pnpm": "pnpm-workspace.yaml", "yarn": ".yarnrc.yml", "uv": "uv.toml", "poetry": "poetry.toml"}[a.tool()]
	for _, dir := range foldersUp(a.Dir) {
		var err error
		if base != "" {
			_, err = parseSettings(c.path(path.Join(dir, base)), base)
		}
		if npmrc := c.path(path.Join(dir, ".npmrc")); err == nil && a.Ecosystem == workspace.NPM && !isAbsent(npmrc) {
			_, err = textfile.Read(npmrc)
		}
		if err != nil {
			return fmt.Errorf("cannot tell to which index %s goes: %w.\nRepair that file", a.Name, err)
		}
	}
	return nil
}

// isAbsent reports whether there is no such file. As for the package managers, there is none in a folder that the user
// cannot enter, such as the home of another user.
func isAbsent(name string) bool {
	_, err := os.Stat(name)
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR)
}

// parseSettings parses a file in the format that the name like implies. It returns nil if the file is absent.
func parseSettings(name, like string) (*manifest.Value, error) {
	if isAbsent(name) {
		return nil, nil
	}
	raw, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	f, err := manifest.Decode(like, raw)
	if err == nil {
		err = f.Parse()
	}
	if err != nil {
		return nil, fmt.Errorf("%s:%s", name, strings.TrimPrefix(err.Error(), like+":"))
	}
	return f.Root, nil
}

func (c *Checkout) getenv(name string) string {
	for _, pair := range slices.Backward(c.environ) {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

func (c *Checkout) home() string { return cmp.Or(c.getenv("HOME"), c.getenv("USERPROFILE")) }

// inVariable spells the name of an index as Cargo and Poetry do in the names of their variables.
func inVariable(name string) string { return strings.ToUpper(strings.ReplaceAll(name, "-", "_")) }
