package adopt

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// settingsFor returns rules that find exactly the places of the findings. It leaves out the places that the ecosystems or
// the settings already cover.
func (s *copySearch) settingsFor(found []finding) (settings []config.Setting) {
	if found == nil {
		return nil
	}
	var rules []config.Copy
	for _, p := range s.Packages {
		rules = append(rules, s.Config.Packages[p.ID].Copies...)
	}
	covered := config.CoveredPlaces(s.Workspace, rules)
	found = filter(found, func(f finding) bool { return !covered.Overlaps(f.at) })
	found = append(filter(found, func(f finding) bool { return !f.weak }), filter(found, func(f finding) bool { return f.weak })...)
	byPlace := make(map[place]finding)
	for _, f := range slices.Backward(found) { // the first finding for a place wins
		byPlace[placeOf(f.at)] = f
	}
	for _, f := range found {
		if covered.Overlaps(f.at) {
			continue
		}
		rule, places := s.ruleFor(f, byPlace)
		setting := config.Setting{Key: keyOfPackage(f.pkg.ID, "copies"), Item: true, Value: rule, Evidence: f.evidence, Weak: f.weak}
		if places == nil {
			setting.Weak, setting.Evidence = true, fmt.Sprintf("Line %d repeats the version, but this pattern also matches other lines.", f.at.Line())
		}
		for _, at := range append(places, f.at) {
			covered.Add(at)
		}
		settings = append(settings, setting)
	}
	return settings
}

// A place identifies a span, however it was found.
type place struct {
	file       *manifest.File
	start, end int
}

func placeOf(at manifest.Span) place { return place{at.File, at.Start, at.End} }

// ruleFor returns the rule with the least context that finds the place of f, and otherwise only findings like f. It also
// returns the places of that rule, which are nil if there is no such rule.
func (s *copySearch) ruleFor(f finding, byPlace map[place]finding) (config.Copy, []manifest.Span) {
	name := f.at.File.Path
	// Users should install a final version.
	rule := config.Copy{Path: name, Format: f.format, All: true, FinalOnly: f.format == wholeFormat && (path.Ext(name) == ".md" || path.Ext(name) == ".rst")}
	patterns := patternsFor(f.at)
	for _, rule.Pattern = range patterns {
		places, _ := s.Workspace.Places(workspace.CopyRule(rule)) // no match is no result
		findsOther := slices.ContainsFunc(places, func(at manifest.Span) bool {
			other := byPlace[placeOf(at)]
			return other.pkg != f.pkg || other.format != f.format || other.weak != f.weak
		})
		if !findsOther && slices.ContainsFunc(places, func(at manifest.Span) bool { return placeOf(at) == placeOf(f.at) }) {
			rule.All = len(places) > 1
			return rule, places
		}
	}
	rule.Pattern, rule.All = patterns[0], false
	return rule, nil
}

const (
	maxContext      = 60 // bytes of the line before a version
	maxContextLines = 8  // before the line of a version
	minContext      = 3  // letters before a version that make a pattern specific enough
)

// patternsFor returns patterns for a place, with more and more of the text around it. For the line
// "image: app:1.2.0", the first is "image: app:{version}".
func patternsFor(at manifest.Span) (patterns []string) {
	placeholder := workspace.VersionPlaceholder
	if at.IsNumber() { // a later version, such as 6.10, will need quotes
		placeholder = `"?` + placeholder + `"?`
	}
	text := at.File.Text
	start := strings.LastIndexByte(text[:at.Start], '\n') + 1
	before := text[start:at.Start]
	after, _, _ := strings.Cut(text[at.End:], "\n")
	near := strings.TrimLeft(before, " \t")
	if len(near) > maxContext {
		near = strings.TrimLeftFunc(near[len(near)-maxContext:], func(r rune) bool { return r == utf8.RuneError || unicode.IsLetter(r) })
		near = strings.TrimLeft(near, " \t")
	}
	if len(filter([]rune(near), unicode.IsLetter)) >= minContext {
		_, size := utf8.DecodeRuneInString(after)
		short := generalize(near) + placeholder
		patterns = append(patterns, short+generalize(strings.TrimSpace(after[:size])), short+generalize(strings.TrimRight(after, " ,")))
	}
	for range maxContextLines {
		patterns = append(patterns, "(?m)^"+generalize(text[start:at.Start])+placeholder+generalize(after)+"$")
		if start == 0 {
			return append(patterns, `\A`+generalize(text[:at.Start])+placeholder)
		}
		start = strings.LastIndexByte(text[:start-1], '\n') + 1
	}
	return patterns
}

// changingText matches what can change beside a copy: other versions, dates and numbers.
var changingText = lazyregexp.New(`\d+(?:[.-]\d+)+(?:-?[a-z]+\.?\d+)?|\b\d+\b`)

// generalize returns a pattern for a text that still matches after a release has changed its
// numbers. For example, "build 7 of 1.2.0" becomes `build \d+ of \d[\w.+-]*`.
func generalize(text string) string {
	var pattern strings.Builder
	end := 0
	for _, at := range changingText.FindAllStringIndex(text, -1) {
		number := `\d[\w.+-]*`
		if strings.Trim(text[at[0]:at[1]], "0123456789") == "" {
			number = `\d+`
		}
		pattern.WriteString(regexp.QuoteMeta(text[end:at[0]]) + number)
		end = at[1]
	}
	pattern.WriteString(regexp.QuoteMeta(text[end:]))
	return strings.NewReplacer("\n", `\n`, "\t", `\t`).Replace(pattern.String())
}
