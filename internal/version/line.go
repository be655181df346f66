package version

import "strings"

// A Line is the set of versions that start with the same numbers, such as 1.4.x.
type Line struct {
	epoch uint64
	parts []uint64
}

// ParseLine parses a line such as 1.4.x or 1.x, and reports whether text is one.
func ParseLine(text string) (l Line, ok bool) {
	if s, err := parseSemantic(text); err == nil && strings.HasPrefix(text, s.version().Final().text) {
		return Line{}, false // a pre-release such as 1.0.0-x
	}
	text, ok = strings.CutSuffix(strings.TrimPrefix(text, "v"), "x")
	if text = strings.TrimSuffix(text, "x."); !ok || text == "" || !strings.Contains(separators, text[len(text)-1:]) {
		return Line{}, false
	}
	var err error
	if epoch, rest, found := strings.Cut(text, "!"); found {
		if l.epoch, err = parsePart(epoch); err != nil {
			return Line{}, false
		}
		text = rest
	}
	l.parts, err = parseFields(text[:len(text)-1])
	return l, err == nil
}

// Line returns the line of the first n numbers of v.
func (v Version) Line(n int) Line {
	l := Line{v.epoch, make([]uint64, n)}
	copy(l.parts, v.parts)
	return l
}

// ParentLine returns the line within which v is a step: 1.4.x for 1.4.3, 1.x for 1.5.0, and all versions for 2.0.0.
func (v Version) ParentLine() Line {
	n := len(v.parts) - 1
	for n > 0 && v.parts[n] == 0 {
		n--
	}
	return v.Line(n)
}

// StepLine returns the line whose last number a step from v raises: 1.4.x for a patch from 1.4.2.
// It reports false for a step that starts another line, or that continues a pre-release.
func (v Version) StepLine(scope Scope) (_ Line, ok bool) {
	last := len(v.parts) - 1
	switch v.scheme.(type) {
	case Counter:
		return Line{}, false
	case calendar:
		return v.Line(last), true
	case Numeric:
		return v.Line(last), scope == Next || scope == Patch && last <= 2
	}
	continuesPrerelease := v.IsPrerelease() && (scope == Prerelease || scope == Release)
	return v.Line(2), !continuesPrerelease && (scope.Part() == Patch || scope == Next)
}

// Bounds returns two strings between which lie the keys of exactly the versions in the line. Neither is a key.
func (l Line) Bounds() (low, high string) {
	return newVersion(nil, "", l.epoch, l.parts, 0).key, string(append(appendParts(nil, l.epoch, l.parts), 0xff))
}

// Contains reports whether a version is in the line.
func (l Line) Contains(v Version) bool {
	low, high := l.Bounds()
	return low < v.key && v.key < high
}

// Len returns how many numbers the versions of the line share: 2 for 1.4.x.
func (l Line) Len() int { return len(l.parts) }
