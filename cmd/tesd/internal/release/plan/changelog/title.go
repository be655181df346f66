package changelog

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

const urlPattern = `(?:https?://|\.\./)[^\s)>]+`

const month = `(Jan|Feb|Ma[ry]|Apr|Ju[nl]|Aug|Sep|Oct|Nov|Dec)[a-z]*`

var (
	titleURL   = lazyregexp.New(urlPattern)
	comparison = lazyregexp.New(`/compare/\S+?(\.\.\.?)([^\s)>]+)`)
	titleDate  = lazyregexp.New(`\b(\d{4}[-/]\d\d?[-/]\d\d?|` + month + `\.? \d\d?(st|nd|rd|th)?,? \d{4}|(\d\d?(st|nd|rd|th)?[ -])?` + month + `,?[ -]\d{4})\b`)
	anchor     = lazyregexp.New(` *(</?a\b[^>]*>|<!--.*-->|(#+ )?\{:? *#.*\}|[^[:ascii:]\pL]+$)`) // or a final emoji
	withdrawn  = lazyregexp.New(`(?i)[ *_\\(\[-]+(yanked|withdrawn|retracted)[\\)\]*_]*`)
	ordinal    = lazyregexp.New(`(\d)(st|nd|rd|th)\b`)
	decoration = lazyregexp.New(`^(?i:[[:punct:]\s–—]|released?|date|on|notes|</\w+>)*$`)
)

// title returns the title of e in the style of an earlier section, with the same prefix and an
// updated date and link. If the earlier title says more, such as a code name, only its prefix
// stays:
//
//	[1.1.0] - 2026-01-02  →  [1.2.0] - 2026-03-04
//	v1.1.0 "Otter"        →  v1.2.0
func (e Entry) title(example section, order dateOrder) string {
	if example.version == "" {
		return e.Version
	}
	prefix, suffix := cutAtVersion(anchor.ReplaceAllString(withdrawn.ReplaceAllString(example.heading.title, ""), ""), example.version)
	rest := titleDate.ReplaceAllString(titleURL.ReplaceAllString(suffix, ""), "")
	complete := decoration.MatchString(yearLastDate.ReplaceAllString(rest, ""))
	suffix = titleURL.ReplaceAllStringFunc(suffix, func(url string) string {
		url = e.link(url, example.version)
		complete = complete && url != ""
		return url
	})
	title := titleDate.ReplaceAllStringFunc(prefix+"\n"+suffix, func(date string) string {
		date = formatLike(date, e.Date)
		complete = complete && date != ""
		return date
	})
	title = urlOrYearLastDate.ReplaceAllStringFunc(title, func(text string) string {
		if titleURL.MatchString(text) { // in a link, 1.2.2024 is a version
			return text
		}
		date := formatYearLast(text, order, e.Date)
		complete = complete && date != ""
		return date
	})
	if !complete {
		return strings.NewReplacer("[", "", "*", "", "`", "").Replace(example.label+versionPrefix(prefix)) + e.Version
	}
	return strings.Replace(title, "\n", e.Version, 1)
}

// cutAtVersion returns the text of a title before and after its version. It skips a leading date,
// because 31.12.2025 contains the version 1.12.2.
func cutAtVersion(title, version string) (before, after string) {
	rest := withoutLeadingDate(title)
	before, after, _ = strings.Cut(rest, version)
	return strings.TrimSuffix(title, rest) + before, after
}

func versionPrefix(text string) string { return text[len(strings.TrimSuffix(text, "v")):] }

// dateLine returns a line such as "Released 2026-01-02." if the body of an earlier section starts with one, or "".
func (e Entry) dateLine(example string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(example), "\n")
	old := titleDate.FindString(line)
	if date := formatLike(old, e.Date); date != "" && decoration.MatchString(strings.Replace(line, old, "", 1)) && !listItem.MatchString(line) {
		return strings.TrimSpace(strings.Replace(line, old, date, 1))
	}
	return ""
}

// link adapts example, which links to the tag or the commits of an earlier version, to the version
// of e. It returns "" if the URL is not about that earlier version. From 1.1.0 to 1.2.0:
//
//	.../releases/tag/v1.1.0      →  .../releases/tag/v1.2.0
//	.../compare/v1.0.0...v1.1.0  →  .../compare/v1.1.0...v1.2.0
func (e Entry) link(example, version string) string {
	if !strings.Contains(titleURL.FindString(example), version) {
		return ""
	}
	at := comparison.FindStringSubmatchIndex(example)
	if at == nil {
		return strings.ReplaceAll(example, version, e.Version)
	}
	dots, tag := example[at[2]:at[3]], example[at[4]:at[5]]
	if !strings.HasSuffix(tag, version) {
		return ""
	}
	next := strings.NewReplacer(version, e.Version).Replace
	return next(example[:at[0]]) + "/compare/" + tag + dots + cmp.Or(e.Tag, next(tag)) + example[at[1]:]
}

// defineLink returns text with the link definition that the title of e needs, above that of the
// example. If somebody has forgotten that one, it is derived from that of an older release.
func (l Log) defineLink(text string, e Entry, example section, newline string) string {
	model := example.version
	if !linkDefinition(model).MatchString(text) && !titleURL.MatchString(example.heading.title) {
		model = l.firstLinkedVersion()
	}
	at := linkDefinition(model).FindStringIndex(text)
	if model == "" || at == nil || linkDefinition(e.Version).MatchString(text) {
		return text
	}
	line := text[at[0]:at[1]]
	if model != example.version {
		line = Entry{Version: example.version}.link(line, model)
	}
	line = e.link(line, example.version)
	if line == "" {
		return text
	}
	return text[:at[0]] + line + newline + text[at[0]:]
}

var versionDefinition = lazyregexp.New(`(?m)^(?:\[|\.\. _\x60?)v?(\d+\.[\w.+-]+)[\]\x60]?: `)

// firstLinkedVersion returns the first release among the link definitions, or "".
func (l Log) firstLinkedVersion() string {
	for _, m := range versionDefinition.FindAllStringSubmatch(l.text, -1) {
		if l.Has(m[1]) {
			return m[1]
		}
	}
	return ""
}

// linkDefinition returns a pattern for the line that defines the link of a version: "[1.2.0]: URL"
// in Markdown, or ".. _1.2.0: URL" in reStructuredText.
func linkDefinition(version string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^(\[|\.\. _\x60?)v?` + regexp.QuoteMeta(version) + `[\]\x60]?: [^\r\n]+`)
}

var (
	dateField    = lazyregexp.New(`\d+|[A-Z][a-z]+`)
	unpaddedDate = lazyregexp.New(`^\d{4}[-/]\d[-/][1-3]\d$`) // in 2025/7/27, only the month shows it
)

// formatLike formats a date like an example: given "Jan 2nd, 2026", it writes "Mar 4, 2026". It
// returns "" if the example is not a date, or if date is zero.
func formatLike(example string, date time.Time) string {
	example = ordinal.ReplaceAllString(example, "$1")
	small := []string{"01", "02"}
	layout := dateField.ReplaceAllStringFunc(example, func(field string) string {
		switch {
		case field[0] > '9' && len(field) == 3 && field != "May":
			return "Jan"
		case field[0] > '9':
			return "January"
		case len(field) == 4:
			return "2006"
		case strings.ToLower(example) != example: // the month is a word
			return "2"
		}
		field, small = small[0][2-len(field):], small[1:]
		return field
	})
	if unpaddedDate.MatchString(example) {
		layout = strings.TrimSuffix(layout, "02") + "2"
	}
	if _, err := time.Parse(layout, example); err != nil || date.IsZero() {
		return ""
	}
	return date.UTC().Format(layout)
}
