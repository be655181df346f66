package workspace

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"deps.dev/util/pypi"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// A field is the part of a version that a location holds, in the order of Python's sys.version_info.
type field int

const (
	wholeVersion field = iota
	majorField
	minorField
	microField
	levelField // "alpha", "beta", "rc", "dev" or "final"
	serialField
)

const (
	// tupleFields matches VERSION = (1, 2, 3), also as a named tuple and with a release level.
	tupleFields = `(?im)^_*version(?:_?info|_tuple)?_*(?: *:[^=\n]+)? *= *\w*[(\[]\s*(?:\w+=)?(\d+),\s*(?:\w+=)?(\d+),\s*(?:\w+=)?(\d+)` +
		`(?:,\s*(?:\w+=)?(?:None|""|''|["'](alpha|beta|rc|dev|final)["'](?:,\s*(?:\w+=)?(\d+))?))?,?\s*[)\]]`

	// constantFields matches consecutive assignments to names such as MAJOR, MINOR and PATCH.
	constantFields = `(?im)^_*(?:version_?)?major` + fieldValue + `\w*minor` + fieldValue + `\w*(?:micro|patch|build)` + fieldValue
	fieldValue     = `\w*(?: *: *\w+)? *= *["']?(\d+)["']?(?:\s|#.*|\z)+`

	// otherField matches an assignment that adds a suffix to the fields, in a way that only running the code would reveal.
	otherField = `(?im)^_*(?:version_)?((?:dev|suffix|extra|pre|pre_?release|release_?level)_* *= *(?:True|[1-9]|0x|["'][.\w])|is_?released? *= *False)`
)

// fields returns the fields from which a module computes its version, or nil.
func fields(f *manifest.File) (found []manifest.Span) {
	if f == nil || search(f, otherField) != nil {
		return nil
	}
	for _, pattern := range []string{tupleFields, constantFields} {
		if at := regexp.MustCompile(pattern).FindStringSubmatchIndex(f.Text); at != nil {
			for i := 2; i < len(at) && at[i] >= 0; i += 2 {
				found = append(found, f.Span(at[i], at[i+1]))
			}
			if len(found) == int(levelField) && !strings.Contains(f.Text, "final") {
				return nil // it has another way to write a final version
			}
			break
		}
	}
	return found
}

// joinFields returns the version that the fields stand for: (1, 2, 0, "rc", 1) is 1.2.0rc1. As in
// Django, (1, 2, 0, "alpha", 0) precedes the first pre-release, and is 1.2.0.dev0.
func joinFields(fields []manifest.Span) string {
	var text [serialField + 1]string
	for i, at := range fields {
		text[majorField+field(i)] = at.Text
	}
	v := strings.Join(text[majorField:levelField], ".")
	switch suffix := text[levelField] + text[serialField]; {
	case suffix == "alpha0":
		return v + ".dev0"
	case suffix != "" && text[levelField] != "final":
		return pypi.CanonVersion(v + suffix)
	}
	return v
}

// setFields makes fields the source of the version of m.
func (m *member) setFields(fields []manifest.Span) {
	for i, at := range fields {
		m.addLocation(location{Span: at, field: majorField + field(i)})
		m.version = joinFields(fields)
	}
}

// splitFields returns the text of each field of m for a version, or nil if they cannot hold it. The
// result is indexed by [field]: 1.2.0b1 gives ["1.2.0b1", "1", "2", "0", "beta", "1"].
func (m *member) splitFields(v string) []string {
	v, _ = m.spell(v)
	text := regexp.MustCompile(`^(\d+)\.(\d+)\.(\d+)(?:(a|b|rc)(\d+))?$`).FindStringSubmatch(v)
	hasSerial := slices.ContainsFunc(m.locations, func(at location) bool { return at.field == serialField })
	if text == nil || text[levelField] != "" && !hasSerial || strings.HasSuffix(v, "a0") {
		return nil
	}
	text[levelField] = map[string]string{"a": "alpha", "b": "beta", "rc": "rc", "": "final"}[text[levelField]]
	text[serialField] = cmp.Or(text[serialField], "0")
	return text
}
