package workspace

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version"
)

// A Format says how a file writes the numbers of a version, such as "{major}, {minor}, {patch}". The empty format
// stands for the version as it is.
type Format string

var formatField = lazyregexp.New(`\{(major|minor|patch)\}`)

// Check returns an error if the format has no number, or an unknown placeholder.
func (f Format) Check() error {
	rest := formatField.ReplaceAllString(string(f), "")
	if f != "" && rest == string(f) || strings.Contains(rest, "{") {
		return fmt.Errorf(`the format %q must consist of {major}, {minor}, {patch} and fixed text, as in "{major}.{minor}"`, string(f))
	}
	return nil
}

// Spell returns a version in the format, without its build metadata. It returns "" if the format cannot hold the version,
// as is the case for a pre-release.
func (f Format) Spell(v version.Version) string {
	text := version.WithoutBuild(v.String())
	if f == "" {
		return text
	}
	if v.IsPrerelease() || strings.Count(text, ".") != 2 {
		return ""
	}
	number := func(i int) string { return strconv.FormatUint(v.Part(i), 10) }
	return strings.NewReplacer("{major}", number(0), "{minor}", number(1), "{patch}", number(2)).Replace(string(f))
}

// pattern returns a regular expression for text in the format, with the given expression for each number.
func (f Format) pattern(number string) string {
	fixed := formatField.Split(string(f), -1)
	for i := range fixed {
		fixed[i] = regexp.QuoteMeta(fixed[i])
	}
	return strings.Join(fixed, number)
}

// addFields adds a place at which the three numbers of the version of m are written in a format.
func (m *member) addFields(at manifest.Span, f Format) error {
	if strings.Join(formatField.FindAllString(string(f), -1), "") != "{major}{minor}{patch}" {
		return fmt.Errorf("the format %q needs {major}, {minor} and {patch} in this order; list other places under copies", string(f))
	}
	offsets := regexp.MustCompile(`^` + f.pattern(`(\d+)`) + `$`).FindStringSubmatchIndex(at.Text)
	if offsets == nil {
		return at.Errorf("%s does not have the format %q", version.Quote(at.Text), string(f))
	}
	isSource := len(m.locations) == 0
	var fields []manifest.Span
	for i := range 3 {
		fields = append(fields, at.Slice(offsets[2*i+2], offsets[2*i+3]))
		m.addLocation(location{Span: fields[i], custom: true, field: majorField + field(i)})
	}
	if isSource {
		m.version = joinFields(fields)
	}
	return nil
}
