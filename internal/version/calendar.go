package version

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrPeriodUsed reports that a calendar format without MICRO has no further version in the current period.
var ErrPeriodUsed = errors.New("the format allows only one version per period")

// calendar is the scheme calver:FORMAT. It holds a pointer so that schemes can be compared without a panic.
type calendar struct{ *layout }

type layout struct {
	format string
	fields []field
	units  string // of the fields, such as "ym#"
}

// A field is one token of a calendar format.
type field struct {
	token    string
	unit     byte // y, m, w, d, or # for MICRO
	width    int  // minimum number of digits
	min, max uint64
	after    string // the separator that follows
}

func tokens() []field {
	return []field{
		{"YYYY", 'y', 4, 1000, 9999, ""}, {"YY", 'y', 1, 0, 999, ""}, {"0Y", 'y', 2, 0, 999, ""},
		{"MM", 'm', 1, 1, 12, ""}, {"0M", 'm', 2, 1, 12, ""},
		{"WW", 'w', 1, 1, 53, ""}, {"0W", 'w', 2, 1, 53, ""},
		{"DD", 'd', 1, 1, 31, ""}, {"0D", 'd', 2, 1, 31, ""},
		{"MICRO", '#', 1, 0, maxPart, ""},
	}
}

func parseCalendar(format string) (Scheme, error) {
	l, known := &layout{format: format}, tokens()
	for rest, more := format, true; more; {
		i := slices.IndexFunc(known, func(f field) bool { return strings.HasPrefix(rest, f.token) })
		if i < 0 {
			return nil, fmt.Errorf("unknown calendar token %s in %s: use YYYY, YY, 0Y, MM, 0M, WW, 0W, DD, 0D or MICRO", Quote(splitFields(rest)[0]), Quote(format))
		}
		f := known[i]
		if n := len(l.fields); n > 0 && l.fields[n-1].after == "" && f.width == 1 {
			return nil, fmt.Errorf("calendar format %s is ambiguous: put a dot before %s, whose length varies", Quote(format), f.token)
		}
		rest = rest[len(f.token):]
		more = rest != ""
		f.after, rest = cutSeparator(rest)
		l.fields, l.units = append(l.fields, f), l.units+string(f.unit)
	}
	if !slices.Contains([]string{"y", "ym", "ymd", "yw"}, strings.TrimSuffix(l.units, "#")) {
		return nil, fmt.Errorf("calendar format %s does not sort by date: start with the year, then month and day or week, and put MICRO last", Quote(format))
	}
	return calendar{l}, nil
}

func (c calendar) String() string { return "calver:" + c.format }

func (c calendar) Adapt(step Step) (Step, error) { return withoutPrereleases(c, step) }

func (c calendar) Parse(text string) (Version, error) {
	if _, ok := c.values(text); !ok {
		const example = 1770681600000 // 2026-02-10
		return Version{}, fmt.Errorf("version %s does not match %v: use a version such as %s", Quote(text), c, c.text(c.period(example)))
	}
	parts, err := parseFields(text)
	return newVersion(c, text, 0, parts, suffixFinal), err
}

// values returns the value of each field. It scans backward, because only the first of adjacent fields varies in length.
func (c calendar) values(text string) ([]uint64, bool) {
	values, rest := make([]uint64, len(c.fields)), text
	for i, f := range slices.Backward(c.fields) {
		rest = strings.TrimSuffix(rest, f.after)
		start := len(strings.TrimRight(rest, digits))
		if i > 0 && c.fields[i-1].after == "" {
			start = max(start, len(rest)-f.width)
		}
		n, err := parsePart(rest[start:])
		if err != nil || n < f.min || n > f.max {
			return nil, false
		}
		values[i], rest = n, rest[:start]
	}
	// A short year has the same leap years as a full one, since 2000 is a multiple of 400.
	exists := !strings.HasPrefix(c.units, "ymd") || values[2] <= daysInMonth(values[0], values[1])
	return values, exists && c.text(values) == text
}

func (c calendar) text(values []uint64) string {
	var b []byte
	for i, f := range c.fields {
		b = fmt.Appendf(b, "%0*d%s", f.width, values[i], f.after)
	}
	return string(b)
}

// increment never goes back to an earlier period, even if the clock does.
func (c calendar) increment(v Version, step Step) (Version, error) {
	values, _ := c.values(v.text)
	switch now := c.period(step.Time); {
	case slices.Compare(now, values) > 0:
		values = now
	case strings.HasSuffix(c.units, "#"):
		values[len(values)-1]++
	default:
		return Version{}, ErrPeriodUsed
	}
	return parseNext(c, c.text(values))
}

// period returns the values of the first version at a time in Unix milliseconds. Weeks follow ISO 8601.
func (c calendar) period(time int64) []uint64 {
	day := uint64(max(time, 0)) / (24 * 60 * 60 * 1000)
	if strings.Contains(c.units, "w") {
		day = (day + 3) / 7 * 7 // a week belongs to the year of its Thursday, and day 0 was a Thursday
	}
	const cycle = 146097 // days in 400 years
	year, month := 1970+day/cycle*400, uint64(1)
	for day %= cycle; day >= daysInYear(year); year++ {
		day -= daysInYear(year)
	}
	week := day/7 + 1
	for ; day >= daysInMonth(year, month); month++ {
		day -= daysInMonth(year, month)
	}
	if c.fields[0].token != "YYYY" {
		year = max(year, 2000) - 2000
	}
	values := make([]uint64, len(c.fields))
	for i, f := range c.fields {
		values[i] = map[byte]uint64{'y': year, 'm': month, 'w': week, 'd': day + 1}[f.unit]
	}
	return values
}

func daysInYear(year uint64) uint64 { return 365 - 28 + daysInMonth(year, 2) }

func daysInMonth(year, month uint64) uint64 {
	if month == 2 && year%4 == 0 && (year%100 != 0 || year%400 == 0) {
		return 29
	}
	return [...]uint64{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}[month-1]
}

// parseFields parses numbers with any separators between them.
func parseFields(text string) ([]uint64, error) {
	return parseParts(strings.Join(splitFields(text), "."))
}
