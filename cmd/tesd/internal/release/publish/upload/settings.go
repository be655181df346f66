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
// [manager.checkSettings] reports the latter.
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

func (t target) checkSettings() error {
	base := t.facts.SettingsFile
	if base == "" {
		return nil
	}
	for _, dir := range foldersUp(t.Dir) {
		if _, err := parseSettings(t.path(path.Join(dir, base)), base); err != nil {
			return t.unreadable(err)
		}
	}
	return nil
}

// unreadable explains the failure to read a file that may choose the index.
func (t target) unreadable(err error) error {
	return fmt.Errorf("cannot tell to which index %s goes: %w.\nRepair that file", t.Name, err)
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

// resolvePath returns the path that a name has when it is read in a folder. It keeps "..", which
// may follow a link.
func resolvePath(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return strings.TrimSuffix(dir, string(filepath.Separator)) + string(filepath.Separator) + name
}
