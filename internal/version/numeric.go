package version

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Counter is the scheme of build numbers: a single integer.
type Counter struct{}

// maxCounter is the largest integer that JavaScript represents exactly.
const maxCounter = 1<<53 - 1

func (Counter) String() string { return "counter" }

// Parse accepts an integer up to 2^53-1.
func (c Counter) Parse(text string) (Version, error) {
	n, err := parsePart(text)
	if err != nil || n > maxCounter {
		return Version{}, fmt.Errorf("version %s is not a counter: use an integer up to %d, such as 41", Quote(text), uint64(maxCounter))
	}
	return newVersion(c, text, 0, []uint64{n}, suffixFinal), nil
}

// Adapt replaces the scopes of pre-releases.
func (c Counter) Adapt(step Step) (Step, error) { return withoutPrereleases(c, step) }

func (c Counter) increment(v Version, _ Step) (Version, error) {
	return parseNext(c, strconv.FormatUint(v.Part(0)+1, 10))
}

// Numeric is the scheme of two to four integers, such as 1.4.0.27.
type Numeric struct{}

func (Numeric) String() string { return "numeric" }

// Parse accepts two to four integers separated by dots.
func (n Numeric) Parse(text string) (Version, error) {
	parts, err := parseParts(text)
	if err != nil || len(parts) < 2 || len(parts) > 4 {
		return Version{}, fmt.Errorf("version %s is not numeric: use two to four integers, such as 1.4.0.27", Quote(text))
	}
	return newVersion(n, text, 0, parts, suffixFinal), nil
}

// Adapt replaces the scopes of pre-releases.
func (n Numeric) Adapt(step Step) (Step, error) { return withoutPrereleases(n, step) }

func (n Numeric) increment(v Version, step Step) (Version, error) {
	parts, i := slices.Clone(v.parts), len(v.parts)-1
	if step.Scope != Next {
		i = min(i, int(step.Scope-Major))
	}
	parts[i]++
	clear(parts[i+1:])
	return parseNext(n, formatParts(parts))
}

// withoutPrereleases implements [Scheme.Adapt] for a scheme that has only final versions.
func withoutPrereleases(scheme Scheme, step Step) (Step, error) {
	scope := step.Scope.Part()
	switch step.Scope {
	case scope:
		return step, nil
	case Prerelease, Release:
		scope = Next
	}
	return Step{Scope: scope, Time: step.Time}, fmt.Errorf("scheme %v has no pre-releases: use next, major, minor or patch instead of %v", scheme, step.Scope)
}

// parseNext parses a computed version, which can be invalid only because a number is too large.
func parseNext(scheme Scheme, text string) (Version, error) {
	v, err := scheme.Parse(text)
	if err != nil {
		return Version{}, ErrOverflow
	}
	return v, nil
}

func parseParts(text string) (parts []uint64, _ error) {
	for part := range strings.SplitSeq(text, ".") {
		n, err := parsePart(part)
		if err != nil {
			return nil, err
		}
		parts = append(parts, n)
	}
	return parts, nil
}

func formatParts(parts []uint64) string {
	var b []byte
	for _, n := range parts {
		b = strconv.AppendUint(append(b, '.'), n, 10)
	}
	return string(b[1:])
}
