// Package schemechange finds the ways around two rules of the registry: an entity can get only
// versions of its scheme, and only a scheme that can read its current version. Its advice is text
// to append to an error.
package schemechange

import (
	"fmt"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// SwitchAdvice says how an entity at a version gets from one scheme to another. It returns "" if
// the switch works at once, or after a bump in the old scheme. SemVer, for example, can reach
// 2026.1.0, but drops the zero of 2026.01.0.
func SwitchAdvice(id, current string, from, to version.Scheme) string {
	example := version.Initial(to)
	if CanRead(to, current) || canWrite(from, example) {
		return ""
	}
	hasShortYear := version.IsCalendar(to) && version.Adopt(to, example).Part(0) == 0
	if hasShortYear && version.Adopt(from, current).Part(0) > 999 {
		return fmt.Sprintf("; every version of %v is lower than %s, so create another entity for it", to, current)
	}
	way := "delete it, and create it again with that scheme and a version"
	if scheme := schemeToReach(example, current); scheme != nil {
		way = fmt.Sprintf("first change its scheme to %v, and bump it to a version in the new format", scheme)
	}
	return fmt.Sprintf("; to switch %q to %v, %s that is higher than %s", id, to, way, current)
}

// AdviceFromSemVer is like [SwitchAdvice] for a caller that does not know the entity, which may
// still have SemVer. The version may just as well be a typo, so it never advises a deletion.
func AdviceFromSemVer(id, current string, to version.Scheme) string {
	isPossible := CanRead(version.SemVer{}, current) && schemeToReach(version.Initial(to), current) != nil
	advice := SwitchAdvice(id, current, version.SemVer{}, to)
	if !isPossible || advice == "" {
		return ""
	}
	return advice + " (unless the entity is new, or already has that scheme)"
}

// HotfixAdvice says how an entity at a version makes a hotfix of old, which dates from an earlier
// scheme.
func HotfixAdvice(id, current, old string, scheme version.Scheme) string {
	way := "create another entity with that scheme for its hotfixes"
	earlier := schemeToReach(old, current)
	if earlier == (version.Numeric{}) && strings.Count(old, ".") == 1 {
		earlier = version.PEP440{} // 3.2 may come from either, and a numeric patch would be 3.3
	}
	if earlier != nil {
		way = fmt.Sprintf("change the scheme to %v for the hotfix, and back to %v afterwards", earlier, scheme)
	}
	return fmt.Sprintf("; that line of %q dates from an earlier scheme, so %s", id, way)
}

// schemeToReach returns a scheme in which an entity at its current version can get a version that
// is spelled like example, or nil.
func schemeToReach(example, current string) version.Scheme {
	for _, scheme := range []version.Scheme{version.SemVer{}, version.Numeric{}, version.Counter{}, version.PEP440{}} {
		if canWrite(scheme, example) && CanRead(scheme, current) {
			return scheme
		}
	}
	return nil
}

// CanRead reports whether a scheme accepts a version.
func CanRead(scheme version.Scheme, text string) bool {
	_, err := scheme.Parse(text)
	return err == nil
}

// canWrite reports whether a scheme accepts a version and keeps its spelling.
func canWrite(scheme version.Scheme, text string) bool {
	v, err := scheme.Parse(text)
	return err == nil && v.String() == text
}
