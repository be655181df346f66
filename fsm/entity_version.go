package fsm

import "github.com/tesd/tesd/internal/version"

// Version is a semantic version.
type Version = version.Semantic

// Scope says how to increment a version.
type Scope = version.Scope

// These are the scopes of a bump.
const (
	Major      = version.Major
	Minor      = version.Minor
	Patch      = version.Patch
	Premajor   = version.Premajor
	Preminor   = version.Preminor
	Prepatch   = version.Prepatch
	Prerelease = version.Prerelease
	Release    = version.Release
	Next       = version.Next
)

// Version.Inc returns these errors.
var (
	ErrOverflow      = version.ErrOverflow
	ErrNotPrerelease = version.ErrNotPrerelease
)

// ParseVersion parses a semantic version. It also accepts a leading "v", leading zeros and fewer than three numbers.
func ParseVersion(s string) (Version, error) { return version.ParseSemantic(s) }

// ParseScope parses the name of a scope, such as "minor".
func ParseScope(s string) (Scope, error) { return version.ParseScope(s) }

// IsStrict reports whether s is a version in strict SemVer 2.0.0.
func IsStrict(s string) bool {
	v, err := ParseVersion(s)
	return err == nil && v.String() == s
}
