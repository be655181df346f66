// Package version parses, compares and increments versions in all the schemes that tesd supports.
//
// The state machine replays its log with this package and stores the result of [Version.Key]. Once released, a result
// must never change, which is why no library is used.
package version

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"strings"
)

// A Scheme defines the syntax, order and arithmetic of versions.
type Scheme interface {
	// String returns the name that [ParseScheme] accepts.
	String() string

	// Parse parses a version.
	Parse(text string) (Version, error)

	// Adapt returns the closest step that the scheme supports, for a cascade that started in another scheme.
	// If that differs from step, the error explains why.
	Adapt(step Step) (Step, error)

	// increment applies a supported step.
	increment(v Version, step Step) (Version, error)
}

// ParseScheme returns the scheme with the given name. The empty name means [SemVer].
func ParseScheme(name string) (Scheme, error) {
	switch name {
	case "", "semver":
		return SemVer{}, nil
	case "counter":
		return Counter{}, nil
	case "numeric":
		return Numeric{}, nil
	case "pep440":
		return PEP440{}, nil
	}
	if format, ok := strings.CutPrefix(name, "calver:"); ok {
		return parseCalendar(format)
	}
	return nil, fmt.Errorf("unknown scheme %s: use semver, counter, numeric, pep440 or calver:FORMAT, such as calver:YYYY.0M.MICRO", Quote(name))
}

// A Step describes one increment.
type Step struct {
	Scope Scope
	Preid string // name of the pre-release, such as "rc"
	Time  int64  // Unix milliseconds, for calendar versions
}

// A Version is a parsed version. The zero value sorts below all others.
type Version struct {
	scheme Scheme
	text   string
	final  string // the version that a pre-release leads to; empty for other versions
	epoch  uint64
	parts  []uint64
	key    string
}

// newVersion returns a version whose key ends with suffix, which orders the versions that have the same numbers.
func newVersion(scheme Scheme, text string, epoch uint64, parts []uint64, suffix ...byte) Version {
	n := len(parts)
	for n > 0 && parts[n-1] == 0 {
		n--
	}
	key := append(appendParts(make([]byte, 0, 64), epoch, parts[:n]), 0)
	return Version{scheme: scheme, text: text, epoch: epoch, parts: parts, key: string(append(key, suffix...))}
}

// The first byte of a key's suffix, in ascending order.
const (
	suffixSemVerPre = 0x10
	suffixDev       = 0x20 // PEP 440's a, b and rc follow
	suffixFinal     = 0x80
	suffixPost      = 0x81 // also local versions
)

func appendParts(key []byte, epoch uint64, parts []uint64) []byte {
	key = appendNumber(key, epoch)
	for _, n := range parts {
		key = appendNumber(key, n)
	}
	return key
}

// appendNumber appends n in an order-preserving encoding whose first byte is neither 0 nor 0xff.
func appendNumber(key []byte, n uint64) []byte {
	const long = 0xf0
	if n < long {
		return append(key, byte(n+1))
	}
	size := (bits.Len64(n) + 7) / 8
	return append(append(key, byte(long+size)), binary.BigEndian.AppendUint64(nil, n)[8-size:]...)
}

// appendDigits is like appendNumber for a decimal number of any length.
func appendDigits(key []byte, number string) []byte {
	number = strings.TrimLeft(number, "0")
	return append(appendNumber(key, uint64(len(number))), number...)
}

// String returns the version as it was spelled, except that [SemVer] normalizes it.
func (v Version) String() string { return v.text }

// IsZero reports whether v is the zero value.
func (v Version) IsZero() bool { return v.key == "" }

// Key returns a byte string that sorts like the version. No key is a prefix of another. Versions that consist of the
// same numbers have the same key in every scheme: 41 equals 41.0.0.
func (v Version) Key() string { return v.key }

// Compare returns -1, 0 or +1 depending on whether v is below, equal to or above w.
func (v Version) Compare(w Version) int { return strings.Compare(v.key, w.key) }

// Part returns the i'th number of the version, counting from 0. Missing numbers are 0.
func (v Version) Part(i int) uint64 {
	if i < len(v.parts) {
		return v.parts[i]
	}
	return 0
}

// IsPrerelease reports whether v is a pre-release.
func (v Version) IsPrerelease() bool { return v.final != "" }

// Final returns the version that a pre-release leads to, or v itself if it is not a pre-release.
func (v Version) Final() Version {
	if !v.IsPrerelease() {
		return v
	}
	return Adopt(v.scheme, v.final)
}

// Increment returns the version after v. The error is [ErrOverflow], [ErrNotPrerelease], [ErrPeriodUsed], or that of
// [Scheme.Adapt].
func (v Version) Increment(step Step) (Version, error) {
	if _, err := v.scheme.Adapt(step); err != nil {
		return Version{}, err
	}
	return v.scheme.increment(v, step)
}

// HasLines reports whether the scheme of v distinguishes major, minor and patch releases.
func (v Version) HasLines() bool {
	switch v.scheme.(type) {
	case Counter, calendar:
		return false
	}
	return true
}

// StepTo returns the size of the step from v to next, as dependents see it: Major, Minor or Patch.
func (v Version) StepTo(next Version) Scope {
	switch {
	case !v.HasLines():
		return Patch
	case v.epoch != next.epoch:
		return Major
	}
	return v.approximate().StepTo(next.approximate())
}

// approximate returns a semantic version with the first three numbers of v, which is a pre-release if v is.
func (v Version) approximate() Semantic {
	s := Semantic{Major: v.Part(0), Minor: v.Part(1), Patch: v.Part(2)}
	if v.IsPrerelease() {
		s.Pre = "0"
	}
	return s
}

// Adopt parses a version that is known to be valid, though perhaps only in a scheme that its entity had earlier. Such
// a version can be compared with those of scheme, but should not be incremented.
func Adopt(scheme Scheme, text string) Version {
	if v, err := scheme.Parse(text); err == nil {
		return v
	}
	if parts, err := parseFields(text); err == nil && strings.Count(text, ".") < 2 { // a date such as 2026-02-10
		return newVersion(Numeric{}, text, 0, parts, suffixFinal)
	}
	if v, err := (SemVer{}).Parse(text); err == nil {
		return v
	}
	p, err := parsePython(text)
	if err != nil {
		return Version{scheme: scheme, text: text, key: "\x00" + text + "\x00"}
	}
	if s, ok := p.semantic(); ok {
		return s.version()
	}
	return p.version(text)
}

// Plausible reports whether text may be a version in some scheme.
func Plausible(text string) bool {
	if _, err := parseSemantic(text); err == nil {
		return true
	}
	if _, err := parseFields(text); err == nil {
		return true
	}
	_, err := parsePython(text)
	return err == nil
}

// Initial returns the version of something that has had no release in a scheme.
func Initial(s Scheme) string {
	switch s := s.(type) {
	case Counter:
		return "0"
	case calendar:
		return s.text(s.period(0))
	}
	return "0.0.0"
}
