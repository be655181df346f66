// Package config reads tesd.yaml, the optional settings in the root of a checkout.
package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
	"go.yaml.in/yaml/v4"
)

// FileName is the name of the settings file.
const FileName = "tesd.yaml"

// Dependents says when a release of a package also releases those that depend on it.
type Dependents string

// The values of [Dependents].
const (
	OutOfRange Dependents = "out-of-range"
	Never      Dependents = "never"
	Always     Dependents = "always"
)

// Config is the content of tesd.yaml. The zero value stands for a checkout without one.
type Config struct {
	Path       string // of the file
	Endpoints  []string
	Registry   string
	Exclude    []string // patterns of folders
	Groups     [][]Pattern
	Dependents Dependents
	PatchTypes []string
	Prepare    string // a shell command
	Packages   map[string]Package
}

// A Pattern selects packages by name.
type Pattern struct {
	Text string
	Line int
}

// A Package adds to what tesd finds about a package, or describes one that it cannot find.
type Package struct {
	workspace.PackageOptions
	Changelog   string // from the root; empty to find it
	NoChangelog bool
	TagPrefix   *string // what precedes the version in a tag
}

// Workspace returns the settings that decide which packages the checkout has.
func (c *Config) Workspace() workspace.Options {
	o := workspace.Options{Exclude: c.Exclude, Packages: make(map[string]workspace.PackageOptions)}
	for id, p := range c.Packages {
		o.Packages[id] = p.PackageOptions
	}
	return o
}

// Find loads the nearest tesd.yaml in dir or above it. It does not look beyond the root of a git work tree.
func Find(dir string) (*Config, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	for ; ; dir = filepath.Dir(dir) {
		c, err := Load(dir)
		if _, noRoot := os.Lstat(filepath.Join(dir, ".git")); err != nil || c.Path != "" || noRoot == nil || dir == filepath.Dir(dir) {
			return c, err
		}
	}
}

// Load reads the tesd.yaml of dir, if there is one. The error lists every problem with its line.
func Load(dir string) (*Config, error) {
	name := filepath.Join(dir, FileName)
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return &Config{}, nil
	} else if err != nil {
		return nil, err
	}
	documents, err := yamlfile.Parse(text)
	if e, ok := errors.AsType[*yamlfile.Error](err); ok {
		return nil, fmt.Errorf("%s:%d: the file %s", name, e.Line, e.Message)
	}
	c, d := &Config{Path: name}, &decoder{file: name}
	for i, document := range documents {
		if root := document.Content[0]; configuresNode(root) {
			return &Config{}, nil
		} else if i == 0 {
			d.config(root, c)
		} else if !isNull(root) {
			d.errorf(root, "the file has more than one document")
		}
	}
	if d.errs != nil {
		return nil, errors.Join(d.errs...)
	}
	return c, nil
}

// configuresNode reports whether a file is the configuration of "tesd serve", which may have the same name.
func configuresNode(root *yaml.Node) bool {
	if root.Kind == yaml.MappingNode {
		for key := range yamlfile.Members(root) {
			if slices.Contains([]string{"node-id", "data-dir", "peers", "http", "raft"}, key.Value) {
				return true
			}
		}
	}
	return false
}

func (d *decoder) config(n *yaml.Node, c *Config) {
	d.object(n, fields{
		"endpoints": func(n *yaml.Node) { c.Endpoints = list(d, n, d.string) },
		"registry":  func(n *yaml.Node) { c.Registry = d.checked(n, fsm.CheckRegistryID) },
		"exclude":   func(n *yaml.Node) { c.Exclude = list(d, n, d.folderPattern) },
		"groups":    func(n *yaml.Node) { c.Groups = list(d, n, d.group) },
		"dependents": func(n *yaml.Node) {
			if c.Dependents = Dependents(d.string(n)); !slices.Contains([]Dependents{OutOfRange, Never, Always, ""}, c.Dependents) {
				d.errorf(n, "dependents is %q; want out-of-range, never or always", c.Dependents)
			}
		},
		"patch-types": func(n *yaml.Node) { c.PatchTypes = list(d, n, d.string) },
		"prepare":     func(n *yaml.Node) { c.Prepare = d.string(n) },
		"packages": func(n *yaml.Node) {
			c.Packages = make(map[string]Package)
			d.mapping(n, func(key, value *yaml.Node) { c.Packages[d.checked(key, fsm.CheckEntityID)] = d.pkg(value) })
		},
	})
}

func (d *decoder) group(n *yaml.Node) []Pattern {
	return list(d, n, func(n *yaml.Node) Pattern { return Pattern{d.string(n), n.Line} })
}

func (d *decoder) folderPattern(n *yaml.Node) string {
	pattern := d.string(n)
	if !doublestar.ValidatePattern(pattern) {
		d.errorf(n, "%q is not a valid pattern", pattern)
	}
	return pattern
}

func (d *decoder) pkg(n *yaml.Node) (p Package) {
	d.object(n, fields{
		"dir":     func(n *yaml.Node) { p.Dir = d.path(n) },
		"scheme":  func(n *yaml.Node) { p.Scheme = d.checked(n, checkScheme) },
		"private": func(n *yaml.Node) { p.Private = new(d.bool(n)) },
		"changelog": func(n *yaml.Node) {
			if n.ShortTag() == "!!bool" {
				p.NoChangelog = !d.bool(n)
			} else if p.Changelog = d.path(n); !workspace.IsDocument(p.Changelog) {
				d.errorf(n, "the changelog must be false, or a file in Markdown, reStructuredText or plain text")
			}
		},
		"files": func(n *yaml.Node) { p.Files = list(d, n, d.versionFile) },
		"tag": func(n *yaml.Node) {
			prefix, ok := strings.CutSuffix(d.string(n), "{version}")
			if p.TagPrefix, p.OwnTags = &prefix, prefix != "v" && prefix != ""; !ok || strings.Contains(prefix, "{") {
				d.errorf(n, `tag must be a fixed text followed by {version}, such as "v{version}"`)
			}
		},
	})
	return p
}

func checkScheme(name string) error {
	_, err := version.ParseScheme(name)
	return err
}

func (d *decoder) versionFile(n *yaml.Node) (f workspace.File) {
	d.object(n, fields{
		"path":    func(n *yaml.Node) { f.Path = d.path(n) },
		"key":     func(n *yaml.Node) { f.Key = d.string(n) },
		"pattern": func(n *yaml.Node) { f.Pattern = d.string(n) },
	})
	if err := f.Check(); err != nil {
		d.errorf(n, "%v", err)
	}
	return f
}

func (d *decoder) path(n *yaml.Node) string {
	name := path.Clean(d.string(n))
	if !filepath.IsLocal(name) {
		d.errorf(n, "%q is outside the checkout; paths are relative to %s", n.Value, FileName)
	}
	return name
}
