package version

import "strings"

// SemVer is the default scheme: SemVer 2.0.0, incremented as npm does it.
type SemVer struct{}

func (SemVer) String() string { return "semver" }

// Parse accepts what [ParseSemantic] accepts.
func (SemVer) Parse(text string) (Version, error) {
	s, err := ParseSemantic(text)
	if err != nil {
		return Version{}, err
	}
	return s.version(), nil
}

// Adapt returns step, because SemVer supports all steps.
func (SemVer) Adapt(step Step) (Step, error) { return step, nil }

func (SemVer) increment(v Version, step Step) (Version, error) {
	next, err := v.semantic().Inc(step.Scope, step.Preid)
	if err != nil {
		return Version{}, err
	}
	return next.version(), nil
}

// semantic converts a version of the SemVer scheme, dropping its build metadata.
func (v Version) semantic() Semantic {
	s := v.approximate()
	if v.IsPrerelease() {
		s.Pre, _, _ = strings.Cut(v.text[len(v.final)+1:], "+")
	}
	return s
}

func (v Semantic) version() Version {
	text, parts := v.String(), []uint64{v.Major, v.Minor, v.Patch}
	if v.Pre == "" {
		return newVersion(SemVer{}, text, 0, parts, suffixFinal)
	}
	suffix := []byte{suffixSemVerPre}
	for id := range strings.SplitSeq(v.Pre, ".") {
		if isNumeric(id) {
			suffix = appendDigits(append(suffix, 1), id)
		} else {
			suffix = append(suffix, "\x02"+id+"\x00"...)
		}
	}
	pre := newVersion(SemVer{}, text, 0, parts, append(suffix, 0)...)
	pre.final, _, _ = strings.Cut(text, "-")
	return pre
}
