package version

import "strings"

// ParseAny parses a version whose scheme is unknown, as SemVer or else as PEP 440. It returns the zero Version if the
// text is neither.
func ParseAny(text string) Version {
	v, err := SemVer{}.Parse(text)
	if err != nil {
		v, _ = PEP440{}.Parse(text)
	}
	return v
}

// WithoutBuild returns the text of a version without its build metadata: 1.2.0 for 1.2.0+linux.
func WithoutBuild(text string) string {
	text, _, _ = strings.Cut(text, "+")
	return text
}

// WithoutPadding returns the text of a version without the leading zeros of its first numbers, as npm
// stores it: 26.1.0 for 26.01.0.
func WithoutPadding(text string) string {
	rest := strings.TrimLeft(text, digits+".")
	numbers := strings.Split(strings.TrimSuffix(text, rest), ".")
	for i, number := range numbers {
		for len(number) > 1 && number[0] == '0' {
			number = number[1:]
		}
		numbers[i] = number
	}
	return strings.Join(numbers, ".") + rest
}

// Max returns the higher of two versions, or a if they are equal. The zero Version is below all others.
func Max(a, b Version) Version {
	if b.Compare(a) > 0 {
		return b
	}
	return a
}

// HasPrereleases reports whether a scheme has versions that are not final.
func HasPrereleases(s Scheme) bool {
	_, err := s.Adapt(Step{Scope: Prerelease})
	return err == nil
}

// IsCalendar reports whether the versions of a scheme depend on the clock.
func IsCalendar(s Scheme) bool {
	_, ok := s.(calendar)
	return ok
}

// Development returns a pre-release of the final version v that has the given text, such as
// 25.1.dev0 for 25.1. The scheme need not allow that text, so the result must not be incremented.
func (v Version) Development(text string) Version {
	d := newVersion(v.scheme, text, v.epoch, v.parts, suffixDev)
	d.final = v.text
	return d
}
