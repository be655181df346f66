package intent

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/config"
)

// The names in the settings that are not types of commits.
const (
	anyType      = "*"
	breakingType = "breaking"
)

// A Commit is what a commit message asks for.
type Commit struct {
	Intent
	LevelBelowOne Level // replaces Level for a package below 1.0

	// NoteOnly is set for a commit that no rule covers. Only releases by argument list such a commit, because a project
	// without conventional commits would otherwise get an empty changelog.
	NoteOnly bool
}

// CommitRules say what each type of commit means.
type CommitRules struct {
	levels, belowOne map[string]Level
	headings         map[string]string
	order            []string // of the headings, if the settings have any
	prefix           *regexp.Regexp
}

// NewCommitRules returns the rules of valid settings.
func NewCommitRules(c *config.Config) *CommitRules {
	r := &CommitRules{
		levels:   map[string]Level{breakingType: Major, "feat": Minor, "fix": Patch, "perf": Patch, "revert": Patch, "deps": Patch},
		belowOne: map[string]Level{breakingType: Minor},
		headings: map[string]string{
			breakingType: changelog.HeadingBreaking, "feat": changelog.HeadingFeatures, "fix": changelog.HeadingFixes, "perf": changelog.HeadingPerformance,
		},
	}
	for _, kind := range c.PatchTypes {
		r.levels[strings.ToLower(kind)] = max(r.levels[strings.ToLower(kind)], Patch)
	}
	for kind, level := range c.Commits.Types {
		r.levels[strings.ToLower(kind)], _ = parseLevel(level)
	}
	for kind, level := range c.Commits.BelowOne {
		r.belowOne[strings.ToLower(kind)], _ = parseLevel(level)
	}
	if c.Commits.Prefix != "" {
		r.prefix = regexp.MustCompile(`^(?:` + c.Commits.Prefix + `)`)
	}
	if len(c.Commits.Sections) > 0 {
		r.addSections(c)
	}
	return r
}

// addSections orders the headings: first those of the usual types, and then the others as the file lists them.
func (r *CommitRules) addSections(c *config.Config) {
	kinds := slices.Sorted(maps.Keys(c.Commits.Sections))
	slices.SortStableFunc(kinds, func(a, b string) int { return c.Order("commits", "sections", a) - c.Order("commits", "sections", b) })
	for _, kind := range kinds {
		r.headings[strings.ToLower(kind)] = c.Commits.Sections[kind]
	}
	for _, kind := range append([]string{breakingType, "feat", "fix", "perf"}, kinds...) {
		r.order = append(r.order, r.headings[strings.ToLower(kind)])
	}
}

// Sort puts the intents of commits into the order of the configured sections.
func (r *CommitRules) Sort(intents []Intent) {
	rank := func(i Intent) int {
		if at := slices.Index(r.order, i.Note.Heading); at >= 0 {
			return at
		}
		return len(r.order)
	}
	if r.order != nil {
		slices.SortStableFunc(intents, func(a, b Intent) int { return rank(a) - rank(b) })
	}
}

// routineTitle matches the commits that do not concern users, including those of bots that update dependencies.
var routineTitle = regexp.MustCompile(`(?i)^((build|chore|ci|docs?|refactor|release|style|tests?)[(:]|bump |merge |((prepare|release|version) )+v?\d|v?\d+\.\d\S*\s*$|\[pre-commit\.ci\]|\s*$)`)

// Parse returns what a commit asks for, or nil if it has neither a level, a version nor a note.
func (r *CommitRules) Parse(id, text string, parents int) *Commit {
	m := parseMessage(text, r.prefix)
	kind := m.kind
	if m.breaking {
		kind = breakingType
	}
	// The commits that a merge brings in count by themselves.
	plainMerge := kind == "" && parents > 1
	c := &Commit{Intent: Intent{Exact: m.releaseAs, Breaking: m.breaking}}
	level, known := r.levels[kind]
	heading := r.headings[kind]
	if !known && !plainMerge {
		level, heading = r.levels[anyType], cmp.Or(heading, r.headings[anyType])
	}
	c.Level, c.LevelBelowOne = level, level
	if level, ok := r.belowOne[kind]; ok {
		c.LevelBelowOne = level
	} else if level, ok := r.belowOne[anyType]; ok && !known && !plainMerge {
		c.LevelBelowOne = level
	}
	startsRelease := max(c.Level, c.LevelBelowOne) != None || c.Exact != ""
	switchedOff := known && !startsRelease
	if startsRelease || heading != "" && !switchedOff {
		c.Note = m.note(cmp.Or(heading, changelog.HeadingOther), id)
		return c
	}
	title, _, _ := strings.Cut(text, "\n")
	if switchedOff || parents != 1 || routineTitle.MatchString(title) {
		return nil
	}
	c.Note, c.NoteOnly = message{description: strings.TrimSpace(title)}.note(changelog.HeadingCommits, id), true
	return c
}

func (m message) note(heading, id string) changelog.Note {
	title := m.description
	if m.scope != "" {
		title = "**" + m.scope + ":** " + title
	}
	text := fmt.Sprintf("%s (%.7s)\n\n%s", title, id, m.explanation)
	return changelog.Note{Heading: heading, Text: strings.TrimSpace(strings.ToValidUTF8(text, "\uFFFD"))}
}
