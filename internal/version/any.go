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

// Max returns the higher of two versions, or a if they are equal. The zero Version is below all others.
func Max(a, b Version) Version {
	if b.Compare(a) > 0 {
		return b
	}
	return a
}
