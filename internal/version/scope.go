package version

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Errors of [Semantic.Inc].
var (
	ErrOverflow      = errors.New("a part of the version would exceed its maximum")
	ErrNotPrerelease = errors.New("the version is not a pre-release")
)

// Scope says how to increment a version.
type Scope uint8

// The scopes of a bump, as in npm. The zero value is not a scope. The log contains the numbers.
const (
	Major Scope = iota + 1
	Minor
	Patch
	Premajor   // the first pre-release of the next major version
	Preminor   // of the next minor version
	Prepatch   // of the next patch
	Prerelease // the next pre-release; after a final version like Prepatch
	Release    // the version of which this is a pre-release
	Next       // the smallest step of the scheme; not a scope of npm
)

// ScopeNames returns the names of the scopes, in the order of their numbers.
func ScopeNames() []string {
	return []string{"major", "minor", "patch", "premajor", "preminor", "prepatch", "prerelease", "release", "next"}
}

// ParseScope parses the name of a scope, such as "minor".
func ParseScope(s string) (Scope, error) {
	if i := slices.Index(ScopeNames(), s); i >= 0 {
		return Scope(i + 1), nil
	}
	return 0, fmt.Errorf("scope %s is not %s or next", Quote(s), strings.Join(ScopeNames()[:Release], ", "))
}

// String returns the name of the scope, for [ParseScope].
func (s Scope) String() string {
	if !s.Valid() {
		return "scope(" + strconv.Itoa(int(s)) + ")"
	}
	return ScopeNames()[s-1]
}

// Valid reports whether the scope exists.
func (s Scope) Valid() bool { return s >= Major && s <= Next }

// IsPre reports whether the results are pre-releases.
func (s Scope) IsPre() bool { return s >= Premajor && s <= Prerelease }

// Part returns Major, Minor, Patch or Next: what the scope increments in a version without a pre-release.
func (s Scope) Part() Scope {
	switch s {
	case Major, Premajor:
		return Major
	case Minor, Preminor:
		return Minor
	case Next:
		return Next
	}
	return Patch
}

// Bump is [Semantic.Inc] without a preid.
func (v Semantic) Bump(scope Scope) (Semantic, error) { return v.Inc(scope, "") }

// Inc increments the version like semver.inc(v, scope, preid) of npm. The preid names the pre-releases, such as
// "rc"; other scopes ignore it. The result has no build. The error is [ErrOverflow] if a number to increment is
// 2^63-1, and [ErrNotPrerelease] if there is no pre-release to finish.
func (v Semantic) Inc(scope Scope, preid string) (Semantic, error) {
	final := Semantic{Major: v.Major, Minor: v.Minor, Patch: v.Patch}
	switch scope {
	case Major, Minor, Patch:
		if v.Pre != "" && (scope == Patch || v.Patch == 0 && (scope == Minor || v.Minor == 0)) {
			return final, nil // it was a pre-release of the result
		}
		return final.increment(scope)
	case Next:
		return v.Inc(Patch, "")
	case Release:
		if v.Pre == "" {
			return Semantic{}, ErrNotPrerelease
		}
		return final, nil
	case Prerelease:
		if v.Pre != "" {
			return v.nextPre(preid), nil
		}
	case Premajor, Preminor, Prepatch:
	default:
		return Semantic{}, fmt.Errorf("unknown %v", scope)
	}
	next, err := final.increment(scope.Part())
	if err != nil {
		return Semantic{}, err
	}
	return next.nextPre(preid), nil
}

// increment adds 1 to a number of a final version.
func (v Semantic) increment(part Scope) (Semantic, error) {
	n := &v.Patch
	switch part {
	case Major:
		n, v.Minor, v.Patch = &v.Major, 0, 0
	case Minor:
		n, v.Patch = &v.Minor, 0
	}
	if *n >= maxPart {
		return Semantic{}, ErrOverflow
	}
	*n++
	return v, nil
}

// nextPre returns the next pre-release of the same version: the last identifier that is a number grows by 1.
// Without one, the result has a 0 at the end. With another preid than before, the numbers begin at 0.
func (v Semantic) nextPre(preid string) Semantic {
	var ids []string
	if v.Pre != "" {
		ids = strings.Split(v.Pre, ".")
	}
	i := lastNumber(ids)
	if i < 0 {
		ids = append(ids, "0")
	} else {
		n, _ := strconv.ParseUint(ids[i], 10, 64)
		ids[i] = strconv.FormatUint(n+1, 10)
	}
	if preid != "" {
		name := strings.Split(preid, ".")
		if len(ids) <= len(name) || !slices.Equal(ids[:len(name)], name) || isNaN(ids[len(name)]) {
			ids = append(name, "0")
		}
	}
	return Semantic{v.Major, v.Minor, v.Patch, strings.Join(ids, "."), ""}
}

// lastNumber returns the index of the identifier that counts pre-releases, or -1.
func lastNumber(ids []string) int {
	const largest = 1<<53 - 1 // what npm cannot count safely is text to it
	for i, id := range slices.Backward(ids) {
		if n, err := strconv.ParseUint(id, 10, 64); err == nil && n < largest {
			return i
		}
	}
	return -1
}

// isNaN mirrors JavaScript's isNaN, which npm applies to the identifier after the preid. It treats
// "-5", "1e5" and "0x1f" as numbers.
func isNaN(id string) bool {
	_, float := strconv.ParseFloat(id, 64)
	_, hex := strconv.ParseUint(id, 0, 64)
	return strings.ContainsAny(id, "nNpP") || float != nil && hex != nil
}
