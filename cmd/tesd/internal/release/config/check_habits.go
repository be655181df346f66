package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A Habit is a valid value that was probably meant in the sense of another tool, such as "v${version}". tesd takes it
// literally, because a repository may have released with it.
type Habit struct {
	Key    string // the last part of the key
	Value  string // in its canonical form
	Line   int
	Advice string // what is odd, and what to write instead
}

func (h Habit) String() string { return fmt.Sprintf("%s:%d: %s", FileName, h.Line, h.Advice) }

// NamesTags reports whether the value is the format of new tags.
func (h Habit) NamesTags() bool { return h.Key == "tag" }

// NamesChangelog reports whether the value is the path of a changelog.
func (h Habit) NamesChangelog() bool {
	return h.Key == "changelog" || h.Key == "path" || h.Key == "summary"
}

// Habits returns the habits of the file, in its order.
func (c *Config) Habits() []Habit { return c.habits }

// foreignPlaceholder matches ${version}, $version and %s, and the like.
var foreignPlaceholder = lazyregexp.New(`\$\{[^{}]*\}?|(?i:\$(version|name)\b)|%[sv]\b`)

// habitAdvice returns the [Habit.Advice] for the text of a setting with the given type and tag, or "" if nothing is odd.
func habitAdvice(text string, t reflect.Type, tag reflect.StructTag) string {
	offWords := []string{"no", "off", "none", "never", "skip", "disable", "disabled"}
	if tag.Get("or") == Off && slices.Contains(offWords, strings.ToLower(text)) {
		return fmt.Sprintf("%s is taken as a name; to turn the setting off, write false", text)
	}
	if tag.Get("key") == "patch-types" {
		if err := checkCommitType(text); err != nil {
			return fmt.Sprintf("this entry of patch-types never matches, because %v", err)
		}
	}
	test := tag.Get("check")
	if test == "changelog" && strings.HasSuffix(text, "/") {
		return fmt.Sprintf("%s is taken as a file, not as a folder; write %[1]sCHANGELOG.md", text)
	}

	known := placeholdersOf(test)
	if t == reflect.TypeFor[TagFormat]() {
		names := NamePlaceholders()
		known = append(names[:], WholeVersion)
	}
	found := foreignPlaceholder.FindString(text)
	if found == "" || known == nil {
		return ""
	}
	if own := "{" + strings.ToLower(strings.Trim(found, "${}")) + "}"; slices.Contains(known, own) {
		known = []string{own}
	}
	return fmt.Sprintf("%s is a placeholder of another tool, so the %c stays in the text; write %s", found, found[0], phrase.AnyOf(known))
}
