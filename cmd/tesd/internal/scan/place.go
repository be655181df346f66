package scan

import (
	"bytes"
	"regexp"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// place is where a version is written: a part of a value.
type place struct {
	in         *manifest
	value      *value
	named      *value // the value itself or one around it, whose name the pattern must have
	start, end int    // offsets
	major      string // the beginning that each version here must have; "" for any
}

// whole is the place of a whole value.
func (m *manifest) whole(v *value) *place {
	return &place{in: m, value: v, named: v, start: v.start, end: v.end}
}

// file returns how to find the place again when it has another version. It tries the value with its name, then with
// more and more of what is around it, until the pattern finds this place and no other. The result is nil if there is
// no such pattern.
func (p *place) file() *fsm.File {
	text := p.in.text
	after := `(` + p.major + `\S+)`
	if p.end < len(text) && !bytes.ContainsRune([]byte(" \t\r\n"), rune(text[p.end])) {
		stop := regexp.QuoteMeta(string(text[p.end : p.end+1]))
		after = "([^" + stop + "]+)" + stop
	}
	before := literal(text[p.value.key:p.start])
	named := p.named == p.value
	if named {
		if found := p.try(before + after); found != nil {
			return found
		}
		line := bytes.LastIndexByte(text[:p.value.key], '\n') + 1
		if indent := text[line:p.value.key]; len(bytes.TrimSpace(indent)) == 0 {
			if found := p.try("(?m)^" + literal(indent) + before + after); found != nil {
				return found
			}
		}
	}
	from := p.value.key
	for around := p.value.around; around != nil; around = around.around {
		if around.key < 0 { // a table of TOML without a line of its own
			continue
		}
		head, between := literal(text[around.key:around.start]), `[^}]*?`
		gap := text[around.start:max(from, around.start)]
		from = around.key
		switch {
		case len(bytes.Trim(gap, " ")) == 0: // it is the first one, on the same line
			between = string(gap)
		case around.lines:
			between = `(?:[^\[\n].*\n|\n)*?`
			if around.around != nil {
				between = `.*\n` + between
			}
		case around.kind == '[':
			between = `(?:[^]"]|"[^"]*")*?`
		}
		if around.around == nil {
			head = `\A` + head
		}
		before = head + between + before
		if named = named || around == p.named; named {
			if found := p.try(before + after); found != nil {
				return found
			}
		}
	}
	return nil
}

// try returns a pattern if it finds this place and no other.
func (p *place) try(pattern string) *fsm.File {
	if len(pattern) > fsm.MaxPattern {
		return nil
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil
	}
	found := re.FindAllSubmatchIndex(p.in.text, 2)
	if len(found) != 1 || found[0][2] != p.start || found[0][3] != p.end {
		return nil
	}
	return &fsm.File{Path: p.in.path, Pattern: pattern}
}

func literal(text []byte) string {
	return strings.ReplaceAll(regexp.QuoteMeta(string(text)), "\n", `\n`)
}
