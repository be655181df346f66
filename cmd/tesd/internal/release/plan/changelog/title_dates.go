package changelog

import (
	"strconv"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// This file handles the dates in titles that end with the year: 31.12.2026, 31/12/2026 and
// 12/31/2026. A hyphen counts as a slash. These dates stay apart from titleDate, because a version
// such as 1.2.2026 looks the same.

const (
	dotDatePattern   = `\b\d\d?\.\d\d?\.(?:19|20)\d\d\b`
	slashDatePattern = `\b(\d\d?)[/-](\d\d?)[/-](?:19|20)\d\d\b`
)

var (
	slashDate         = lazyregexp.New(slashDatePattern)
	paddedDate        = lazyregexp.New(`^(?:19|20)\d\d\.\d\d\.\d\d\b`)
	yearLastDate      = lazyregexp.New(dotDatePattern + `|` + slashDatePattern)
	urlOrYearLastDate = lazyregexp.New(urlPattern + `|` + dotDatePattern + `|` + slashDatePattern)
	dateBeforeVersion = lazyregexp.New(`^\[?(?:\d\d\.\d\d\.|\d\d?[/-]\d\d?[/-])(?:19|20)\d\d[] :,(–—-]+(\[?(?:Version |Release )?v?\d+\.\d.*)`)
)

// withoutLeadingDate returns "1.2.0" for the title "31.12.2026 - 1.2.0". The start may be the version
// itself if it is not padded, as in 1.2.2026, or if the rest can be a date.
func withoutLeadingDate(title string) string {
	m := dateBeforeVersion.FindStringSubmatch(title)
	if m != nil && !yearLastDate.MatchString(m[1]) && !paddedDate.MatchString(m[1]) {
		return m[1]
	}
	return title
}

// A dateOrder says how a changelog writes a date with slashes.
type dateOrder int

const (
	unknownOrder dateOrder = iota
	dayFirst
	monthFirst
)

// dateOrder returns the order that a title needs to follow an example. The example decides if it
// can, and otherwise the first heading that has a day above 12.
func (l Log) dateOrder(example section) dateOrder {
	if !slashDate.MatchString(example.heading.title) {
		return unknownOrder
	}
	order := orderShownBy(example.heading)
	for h := range l.headings() {
		if order != unknownOrder {
			break
		}
		order = orderShownBy(h)
	}
	return order
}

func orderShownBy(h heading) dateOrder {
	m := slashDate.FindStringSubmatch(titleURL.ReplaceAllString(h.title, ""))
	if m == nil {
		return unknownOrder
	}
	first, _ := strconv.Atoi(m[1])
	second, _ := strconv.Atoi(m[2])
	switch {
	case first > 12:
		return dayFirst
	case second > 12:
		return monthFirst
	}
	return unknownOrder
}

// losesDate reports whether an entry gets a new heading that lacks a date only because the order of
// day and month is unknown.
func (l Log) losesDate(e Entry) bool {
	s, example := l.place(e)
	keepsHeading := s.version == e.Version && !l.isUnreleased(s)
	if keepsHeading || l.dateOrder(example) != unknownOrder {
		return false
	}
	return l.heading(e, s, example, unknownOrder).title != l.heading(e, s, example, dayFirst).title
}

// formatYearLast is like [formatLike] for an example that ends with the year. With dots, the day
// comes first. It returns "" for an example with slashes if the order is unknown.
func formatYearLast(example string, order dateOrder, date time.Time) string {
	separator := strings.TrimLeft(example, "0123456789")[:1]
	if separator == "." {
		order = dayFirst
	}
	fields := strings.Split(example, separator)
	first, second := "2", "1" // the day and the month, as package time names them
	if order == monthFirst {
		first, second = second, first
	}
	layout := padding(fields[0], fields[1]) + first + separator + padding(fields[1], fields[0]) + second + separator + "2006"
	if _, err := time.Parse(layout, example); err != nil || order == unknownOrder || date.IsZero() {
		return ""
	}
	return date.UTC().Format(layout)
}

// padding returns "0" if a field of a date is padded, and otherwise "". A number above 9 does not
// show that, so it follows the other field.
func padding(field, other string) string {
	if len(field) == 1 || field[0] != '0' && len(other) == 1 {
		return ""
	}
	return "0"
}
