package config

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A TagFormat is the form of release tags: text with placeholders for a package, followed by the version. The version is
// written as {version}, or as {major}_{minor}_{patch} or {major}.{minor}.{patch}, which leave out build metadata.
type TagFormat string

// The default formats.
const (
	NamedTag TagFormat = "{name}@{version}"
	PlainTag TagFormat = "v{version}"
)

// The ways to write the version in a [TagFormat].
const (
	WholeVersion      = "{version}"
	DottedNumbers     = "{major}.{minor}.{patch}"
	UnderscoreNumbers = "{major}_{minor}_{patch}"
)

// NamePlaceholders returns the placeholders for a package in a [TagFormat], the most specific first.
func NamePlaceholders() [4]string { return [...]string{"{name}", "{unscoped}", "{dir}", "{folder}"} }

// TagNames returns the value of each of the [NamePlaceholders].
func TagNames(name, dir string) [4]string {
	return [...]string{name, path.Base(name), dir, path.Base(dir)}
}

// split returns the text before the version, and the way in which the version is written. That is "" if f is invalid.
func (f TagFormat) split() (prefix, spelling string) {
	for _, spelling := range []string{WholeVersion, DottedNumbers, UnderscoreNumbers} {
		if prefix, ok := strings.CutSuffix(string(f), spelling); ok {
			return prefix, spelling
		}
	}
	return string(f), ""
}

// For returns the format for one package, in which no placeholder for a name is left.
func (f TagFormat) For(name, dir string) TagFormat {
	text, names := string(f), TagNames(name, dir)
	for i, placeholder := range NamePlaceholders() {
		text = strings.ReplaceAll(text, placeholder, names[i])
	}
	return TagFormat(text)
}

// Prefix returns the text before the version.
func (f TagFormat) Prefix() string {
	prefix, _ := f.split()
	return prefix
}

// NamesPackage reports whether the format has a placeholder for the package.
func (f TagFormat) NamesPackage() bool { return strings.Contains(f.Prefix(), "{") }

// IsPlain reports whether the tags look like v1.2.3 or 1.2.3.
func (f TagFormat) IsPlain() bool { return f.Prefix() == "v" || f.Prefix() == "" }

// Tag returns the tag of a version.
func (f TagFormat) Tag(version string) string {
	prefix, spelling := f.split()
	if spelling != WholeVersion {
		version, _, _ = strings.Cut(version, "+")
	}
	if spelling == UnderscoreNumbers {
		version = strings.ReplaceAll(version, ".", "_")
	}
	return prefix + version
}

var placeholder = lazyregexp.New(`\{[^{}]*\}?`)

var errNoVersion = errors.New(`a tag format must end in {version}, as "v{version}" does`)

func (f TagFormat) check() error {
	if f == Off || f == "" {
		return nil
	}
	prefix, spelling := f.split()
	if spelling == "" {
		return errNoVersion
	}
	names := NamePlaceholders()
	if err := checkPlaceholders(prefix, names[:]...); err != nil {
		return fmt.Errorf("before the version, the tag format %w", err)
	}
	return nil
}
