package stamp

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

// text is the text of a file. Patterns see it in UTF-8, without a byte-order mark, and with \n at the end of each line.
type text struct {
	lines    string
	ends     []string // how each line of the file ends, \n or \r\n
	encoding encoding.Encoding
}

func decode(raw []byte) (text, error) {
	t := text{encoding: encoding.Nop}
	switch {
	case bytes.HasPrefix(raw, []byte("\xef\xbb\xbf")):
		t.encoding = unicode.UTF8BOM
	case bytes.HasPrefix(raw, []byte("\xff\xfe")):
		t.encoding = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	case bytes.HasPrefix(raw, []byte("\xfe\xff")):
		t.encoding = unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
	}
	decoded, err := t.encoding.NewDecoder().Bytes(raw)
	if err != nil {
		return t, err
	}
	t.ends = regexp.MustCompile(`\r?\n`).FindAllString(string(decoded), -1)
	t.lines = strings.ReplaceAll(string(decoded), "\r\n", "\n")
	if same, err := t.encode(); err != nil || !bytes.Equal(same, raw) {
		return t, errors.New("has a byte-order mark, but its text is not valid Unicode")
	}
	return t, nil
}

// encode returns the text as the file had it. Lines that are new at the end of the file end like the last one before.
func (t *text) encode() ([]byte, error) {
	var b strings.Builder
	for i, line := range strings.SplitAfter(t.lines, "\n") {
		if len(t.ends) > 0 && strings.HasSuffix(line, "\n") {
			line = line[:len(line)-1] + t.ends[min(i, len(t.ends)-1)]
		}
		b.WriteString(line)
	}
	return t.encoding.NewEncoder().Bytes([]byte(b.String()))
}

// find returns where the pattern of a place and its groups match, as the regexp package does. The first group is the
// version.
func (t *text) find(p place) ([]int, error) {
	re, err := regexp.Compile(p.Pattern)
	if err != nil {
		return nil, p.fault(0, "is not RE2: %v", err)
	}
	found := re.FindAllStringSubmatchIndex(t.lines, 2)
	switch {
	case re.NumSubexp() == 0:
		return nil, p.fault(0, "has no group for the version")
	case len(found) == 0:
		return nil, p.fault(0, "does not match")
	case len(found) > 1:
		return nil, p.fault(t.line(found[0][0]), "matches more than once, also in line %d", t.line(found[1][0]))
	case found[0][2] < 0:
		return nil, p.fault(t.line(found[0][0]), "matches without its first group, the version")
	}
	return found[0], nil
}

// line returns the number of the line at an offset.
func (t *text) line(offset int) int { return 1 + strings.Count(t.lines[:offset], "\n") }

// set puts the version into its place, and returns the one that was there, and its line.
func (t *text) set(p *place) (old string, line int, err error) {
	m, err := t.find(*p)
	if err != nil {
		return "", 0, err
	}
	old, line = t.lines[m[2]:m[3]], t.line(m[2])
	if p.keeps(old) {
		p.version = old
	}
	if old == p.version {
		return old, line, nil
	}
	start, end, replacement := m[2], m[3], p.version
	if p.Replacement != "" {
		groups := []string{"$1", p.version}
		for n := 2; n < len(m)/2; n++ {
			groups = append(groups, fmt.Sprintf("$%d", n), t.lines[max(m[2*n], 0):max(m[2*n+1], 0)])
		}
		start, end, replacement = m[0], m[1], strings.NewReplacer(groups...).Replace(p.Replacement)
	}
	t.lines = t.lines[:start] + replacement + t.lines[end:]
	return old, line, nil
}

// check returns an error if the next run would not find the version in its place.
func (t *text) check(p place) error {
	m, err := t.find(p)
	if err != nil {
		return fmt.Errorf("%w once version %s is there", err, p.version)
	}
	if found := t.lines[m[2]:m[3]]; found != p.version {
		return p.fault(t.line(m[2]), "would find %q there, and not the new version %s", found, p.version)
	}
	return nil
}
