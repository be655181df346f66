// Package intent turns arguments, changesets, commits and news fragments into reasons to release, and into notes. It
// knows nothing of the packages of a checkout, and does no I/O.
package intent

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/textfile"
	"github.com/tesd/tesd/internal/version"
)

// A Level is the size of a change.
type Level int

// The levels, from the smallest.
const (
	None Level = iota
	Patch
	Minor
	Major
)

func (l Level) String() string { return [...]string{"none", "patch", "minor", "major"}[l] }

// Scope returns the step from one version to the next. A package that moves at all takes at least a patch.
func (l Level) Scope() version.Scope {
	return [...]version.Scope{version.Patch, version.Patch, version.Minor, version.Major}[l]
}

// ParseLevel is the inverse of [Level.String].
func ParseLevel(text string) (Level, bool) {
	for l := range Major + 1 {
		if text == l.String() {
			return l, true
		}
	}
	return None, false
}

// An Intent is one reason to release a package: an argument, a line of a changeset, or a commit.
type Intent struct {
	Level    Level
	Exact    string // a version, which wins over all levels
	Commit   string // the id of the commit that it comes from, if any
	Named    bool   // it comes from an argument
	Breaking bool   // it comes from a commit with a breaking change
	Note     changelog.Note
}

// ParseArgument returns the intent of what follows "PACKAGE=" in an argument: a scope, or a version of the scheme.
func ParseArgument(text string, scheme version.Scheme, hasPreid bool) (Intent, error) {
	if scope, err := version.ParseScope(text); err == nil {
		if scope.IsPre() && !hasPreid && !version.HasPrereleases(scheme) {
			return Intent{}, fmt.Errorf("the scheme %s has no pre-releases; use major, minor, patch or a version", scheme)
		}
		if scope.IsPre() && !hasPreid {
			return Intent{}, errors.New("a pre-release needs a name, such as --preid rc")
		}
		level, _ := ParseLevel(scope.Part().String())
		return Intent{Level: max(level, Patch), Named: true}, nil
	}
	v, err := scheme.Parse(strings.TrimPrefix(text, "v"))
	if err != nil {
		return Intent{}, fmt.Errorf("%q is not major, minor, patch or a %s version", text, scheme)
	}
	return Intent{Exact: v.String(), Named: true}, nil
}

// normalize returns a text in UTF-8, and without the byte order mark and the carriage returns that editors on Windows add.
func normalize(text string) string {
	if decoded, _, err := textfile.Decode([]byte(text)); err == nil {
		text = string(decoded)
	}
	return strings.ReplaceAll(text, "\r\n", "\n")
}
