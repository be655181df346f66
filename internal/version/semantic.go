package version

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// maxPart is the largest number in a version. It fits into the signed integers of other languages.
const maxPart = math.MaxInt64

const (
	digits  = "0123456789"
	letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
)

// Semantic is a semantic version. It is parsed leniently and formatted strictly.
type Semantic struct {
	Major, Minor, Patch uint64
	Pre                 string // dot-separated pre-release identifiers, without the hyphen
	Build               string // dot-separated build identifiers, without the plus
}

// ParseSemantic parses a version: an optional "v", one to three numbers, and optionally a pre-release and a
// build as in SemVer 2.0.0. The numbers may have leading zeros, and missing ones are zero. Everything else
// is an error.
func ParseSemantic(s string) (Semantic, error) {
	v, err := parseSemantic(s)
	if err != nil {
		return Semantic{}, fmt.Errorf("version %s: %w", Quote(s), err)
	}
	return v, nil
}

func parseSemantic(s string) (v Semantic, err error) {
	s = strings.TrimPrefix(s, "v")
	if rest, build, ok := strings.Cut(s, "+"); ok {
		if err := checkIdentifiers(build, false); err != nil {
			return v, fmt.Errorf("build: %w", err)
		}
		s, v.Build = rest, build
	}
	if rest, pre, ok := strings.Cut(s, "-"); ok {
		if err := checkIdentifiers(pre, true); err != nil {
			return v, fmt.Errorf("pre-release: %w", err)
		}
		s, v.Pre = rest, pre
	}
	parts := [3]*uint64{&v.Major, &v.Minor, &v.Patch}
	for i := 0; ; i++ {
		part, rest, more := strings.Cut(s, ".")
		if i == len(parts) {
			return v, errors.New("more than three numeric parts")
		}
		if *parts[i], err = parsePart(part); err != nil {
			return v, err
		}
		if !more {
			return v, nil
		}
		s = rest
	}
}

// parsePart reads one of the numbers.
func parsePart(s string) (uint64, error) {
	n, err := strconv.ParseUint(s, 10, 63) // up to maxPart
	switch {
	case err == nil:
		return n, nil
	case s == "":
		return 0, errors.New("a numeric part is empty")
	case errors.Is(err, strconv.ErrRange):
		return 0, fmt.Errorf("part %s is above 9223372036854775807", Quote(s))
	}
	return 0, fmt.Errorf("part %s is not a number", Quote(s))
}

// checkIdentifiers checks a pre-release or a build by items 9 and 10 of SemVer 2.0.0: identifiers of
// [0-9A-Za-z-] that are not empty, and in a pre-release no numbers with leading zeros.
func checkIdentifiers(s string, pre bool) error {
	for id := range strings.SplitSeq(s, ".") {
		if id == "" {
			return errors.New("an identifier is empty")
		}
		if strings.Trim(id, digits+letters+"-") != "" {
			return fmt.Errorf("identifier %s has a character outside [0-9A-Za-z-]", Quote(id))
		}
		if pre && len(id) > 1 && id[0] == '0' && isNumeric(id) {
			return fmt.Errorf("numeric identifier %s has a leading zero", Quote(id))
		}
	}
	return nil
}

// CheckPreid returns an error unless s can name a pre-release.
func CheckPreid(s string) error { return checkIdentifiers(s, true) }

func isNumeric(s string) bool { return s != "" && strings.Trim(s, digits) == "" }

// String formats the version as strict SemVer 2.0.0.
func (v Semantic) String() string {
	b := make([]byte, 0, 24)
	b = strconv.AppendUint(b, v.Major, 10)
	b = strconv.AppendUint(append(b, '.'), v.Minor, 10)
	b = strconv.AppendUint(append(b, '.'), v.Patch, 10)
	if v.Pre != "" {
		b = append(append(b, '-'), v.Pre...)
	}
	if v.Build != "" {
		b = append(append(b, '+'), v.Build...)
	}
	return string(b)
}

// Compare returns -1, 0 or +1 by the precedence of SemVer 2.0.0 (item 11), which ignores the build.
func (v Semantic) Compare(w Semantic) int {
	if c := cmp.Or(cmp.Compare(v.Major, w.Major), cmp.Compare(v.Minor, w.Minor), cmp.Compare(v.Patch, w.Patch)); c != 0 {
		return c
	}
	switch {
	case v.Pre == w.Pre:
		return 0
	case v.Pre == "":
		return 1
	case w.Pre == "":
		return -1
	}
	return slices.CompareFunc(strings.Split(v.Pre, "."), strings.Split(w.Pre, "."), compareIdentifiers)
}

// compareIdentifiers orders the identifiers of pre-releases. Numbers are below words. They have no leading
// zeros, so the longer number is the larger one.
func compareIdentifiers(a, b string) int {
	switch na, nb := isNumeric(a), isNumeric(b); {
	case na && nb:
		return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
	case na:
		return -1
	case nb:
		return 1
	}
	return strings.Compare(a, b)
}

// Quote quotes s for a message, and truncates it if it is long.
func Quote(s string) string {
	const limit = 64
	if len(s) > limit {
		return strconv.Quote(s[:limit]) + "…"
	}
	return strconv.Quote(s)
}

// StepTo returns how far a version moves to the next one, as npm's diff does: Major, Minor or Patch.
func (v Semantic) StepTo(next Semantic) Scope {
	same := v.Major == next.Major && v.Minor == next.Minor && v.Patch == next.Patch
	if v.Pre != "" && next.Pre == "" { // the first release after a pre-release
		switch {
		case v.Minor == 0 && v.Patch == 0:
			return Major
		case same && v.Patch == 0:
			return Minor
		case same:
			return Patch
		}
	}
	switch {
	case v.Major != next.Major:
		return Major
	case v.Minor != next.Minor:
		return Minor
	}
	return Patch
}
