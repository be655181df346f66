package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"github.com/tesd/tesd/internal/text/textfile"
	"go.yaml.in/yaml/v4"
)

// Find loads the nearest tesd.yaml in dir or above it. It does not look beyond the root of a git work tree.
func Find(dir string) (*Config, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	var misnamed *Misnamed
	for ; ; dir = filepath.Dir(dir) {
		c, err := Load(dir)
		if err != nil || c.Path != "" {
			return c, err
		}
		misnamed = cmp.Or(misnamed, c.Misnamed)
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil || dir == filepath.Dir(dir) {
			return &Config{Misnamed: misnamed}, nil
		}
	}
}

// Load reads the tesd.yaml of dir, if there is one. It follows no link out of dir, because error messages quote the file.
func Load(dir string) (*Config, error) {
	name := filepath.Join(dir, FileName)
	info, err := os.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return &Config{Misnamed: MisnamedIn(dir)}, nil
	} else if err != nil {
		return nil, err
	}
	if info.Size() > textfile.MaxInput {
		return nil, fmt.Errorf("%s is larger than %d MiB", name, textfile.MaxInput>>20)
	}
	root, err := manifest.Open(dir)
	if err != nil {
		return nil, err
	}
	f, err := root.Read(FileName)
	if err != nil && info.Mode()&fs.ModeSymlink != 0 {
		return nil, fmt.Errorf("%s:1: the file is a symbolic link whose target cannot be used (%w); replace the link with a regular file", name, err)
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return Parse(name, f.Raw)
}

// Parse decodes the content of a file. The error lists every problem with its line.
func Parse(name string, raw []byte) (*Config, error) {
	text, format, err := textfile.Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s:1: the file %w", name, err)
	}
	documents, err := yamlfile.Parse(text)
	if e, ok := errors.AsType[*yamlfile.Error](err); ok {
		return nil, fmt.Errorf("%s:%d: the file %s", name, e.Line, e.Message)
	}
	c := &Config{Path: name, text: text, format: format, lines: make(map[string]int), order: make(map[string]int)}
	d := &decoder{file: name, text: text, lines: c.lines, order: c.order}
	for i, document := range documents {
		switch root := document.Content[0]; {
		case configuresNode(root):
			return &Config{}, nil
		case i == 0:
			d.decode(root, reflect.ValueOf(c).Elem(), "", nil)
		case !isNull(root):
			d.errorf(root, "the file has more than one document")
		}
	}
	if d.errs != nil {
		return nil, errors.Join(d.errs...)
	}
	c.habits = d.habits
	return c, nil
}

// RegistryIn returns the registry that the content of a file names, or "". The other settings need not be valid, because the
// file may come from another branch, and be written for a newer tesd.
func RegistryIn(raw []byte) (string, error) {
	registry, err := settingIn(raw, "registry", yaml.ScalarNode)
	if err != nil {
		return "", err
	}
	return registry.Value, nil
}

// IgnoredTagsIn returns the setting "ignore-tags" in the content of a file. As with [RegistryIn], the other settings need not
// be valid.
func IgnoredTagsIn(raw []byte) ([]string, error) {
	list, err := settingIn(raw, "ignore-tags", yaml.SequenceNode)
	if err != nil {
		return nil, err
	}
	var tags []string
	for _, item := range list.Content {
		tags = append(tags, yamlfile.Resolve(item).Value)
	}
	return tags, nil
}

// settingIn returns the value of a top-level key in the content of a file, or an empty node if it is not set.
// A value of another kind is an error. So is invalid YAML, unless no line of the file looks as if it had the key.
func settingIn(raw []byte, name string, kind yaml.Kind) (*yaml.Node, error) {
	text, _, err := textfile.Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s:1: the file %w", FileName, err)
	}
	mayHaveKey := regexp.MustCompile(`(?m)^([^#\n]*[{,])?[ \t"']*` + name + `\b`).Match(text)
	_, err = yamlfile.Parse(text)
	if e, ok := errors.AsType[*yamlfile.Error](err); ok && mayHaveKey {
		return nil, fmt.Errorf("%s:%d: the file %s", FileName, e.Line, e.Message)
	}
	if root := rootOf(string(text)); root.Kind == yaml.MappingNode {
		for key, value := range yamlfile.Members(root) {
			value = yamlfile.Resolve(value)
			if key.Value != name || isNull(value) {
				continue
			}
			if value.Kind != kind {
				return nil, fmt.Errorf("%s:%d: %s has a value of the wrong type", FileName, key.Line, name)
			}
			return value, nil
		}
	}
	return &yaml.Node{}, nil
}

// Text returns the content of the file, or nil if there is none.
func (c *Config) Text() []byte { return c.format.Encode(c.text) }

// withLines returns the settings of the file after an edit of its lines.
func (c *Config) withLines(lines []string) (*Config, error) {
	return Parse(c.Path, c.format.Encode([]byte(strings.Join(lines, ""))))
}

// configuresNode reports whether a file is the configuration of "tesd serve", which may have the same name. A file that
// also has release settings is not, so that one wrong key cannot switch all of them off.
func configuresNode(root *yaml.Node) (found bool) {
	if root.Kind != yaml.MappingNode {
		return false
	}
	for key := range yamlfile.Members(root) {
		if _, isSetting := fieldByKey(reflect.TypeFor[Config](), key.Value); isSetting {
			return false
		}
		found = found || slices.Contains([]string{"node-id", "data-dir", "peers", "http", "raft"}, key.Value)
	}
	return found
}
