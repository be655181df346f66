package version

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// PEP440 is the scheme of Python packages.
type PEP440 struct{}

func (PEP440) String() string { return "pep440" }

// Parse accepts every spelling that PEP 440 normalizes, with numbers up to 2^63-1. It trims surrounding white space.
func (PEP440) Parse(text string) (Version, error) {
	p, err := parsePython(text)
	if err != nil {
		return Version{}, fmt.Errorf("version %s does not follow PEP 440 (%w): use a version such as 1.4.0 or 1.4.0rc1", Quote(text), err)
	}
	return p.version(strings.TrimSpace(text)), nil
}

// Adapt replaces a preid other than a, b, rc and dev.
func (PEP440) Adapt(step Step) (Step, error) {
	if slices.Contains([]string{"", "a", "b", "rc", "dev"}, step.Preid) {
		return step, nil
	}
	err := fmt.Errorf("scheme pep440 has no preid %s: use a, b, rc or dev", Quote(step.Preid))
	step.Preid = phaseOf(step.Preid)
	return step, err
}

// phaseOf normalizes the label of a pre-release.
func phaseOf(label string) string {
	switch label {
	case "a", "alpha", "b", "beta":
		return label[:1]
	}
	return "rc"
}

func (s PEP440) increment(v Version, step Step) (Version, error) {
	p, err := parsePython(v.text)
	if err != nil {
		return Version{}, err
	}
	if v.IsPrerelease() && step.Scope == Prerelease {
		return parseNext(s, p.nextPre(step.Preid).String())
	}
	base := v.approximate()
	if step.Scope <= Minor && v.Final().Compare(newVersion(s, "", p.epoch, p.release[:3], suffixFinal)) != 0 {
		base.Pre = "" // 1.0.0.1rc1 and 1.0.post1.dev0 do not lead to 1.0.0
	}
	n, err := base.Inc(step.Scope, "")
	if err != nil {
		return Version{}, err
	}
	next := python{epoch: p.epoch, release: []uint64{n.Major, n.Minor, n.Patch}}
	if step.Scope.IsPre() {
		next = next.firstPre(step.Preid)
	} else if slices.Equal(next.release, p.release[:3]) {
		return v.Final(), nil
	}
	return parseNext(s, next.String())
}

// python holds the segments of a PEP 440 version.
type python struct {
	epoch          uint64
	release        []uint64 // at least three numbers
	pre, post, dev segment
	local          []string
}

// A segment is a normalized label with its number. The label of an absent segment is empty.
type segment struct {
	label  string
	number uint64
}

func (s segment) present() bool { return s.label != "" }

// String formats the version without its local part.
func (p python) String() string {
	text := formatParts(p.release)
	if p.epoch != 0 {
		text = strconv.FormatUint(p.epoch, 10) + "!" + text
	}
	for _, s := range []segment{p.pre, p.post, p.dev} {
		if s.present() {
			text += s.label + strconv.FormatUint(s.number, 10)
		}
	}
	return text
}

func (p python) firstPre(preid string) python {
	first := python{epoch: p.epoch, release: p.release}
	if preid == "dev" {
		first.dev.label = ".dev"
	} else {
		first.pre.label = phaseOf(preid)
	}
	return first
}

func (p python) nextPre(preid string) python {
	switch {
	case p.dev.present() && (preid == "" || preid == "dev"):
		p.dev.number++
	case preid != "" && preid != p.pre.label:
		return p.firstPre(preid)
	case p.dev.present() && !p.post.present():
		p.dev = segment{} // 1.0rc1.dev2 leads to 1.0rc1
	default:
		p.pre.number++
		p.post, p.dev = segment{}, segment{}
	}
	return p
}

// semantic returns the SemVer equivalent of a simple pre-release: 1.0rc1 is 1.0.0-rc.1.
func (p python) semantic() (Semantic, bool) {
	s := cmp.Or(p.pre, p.dev)
	ok := p.epoch == 0 && len(p.release) == 3 && p.pre.present() != p.dev.present() && !p.post.present() && p.local == nil
	return Semantic{p.release[0], p.release[1], p.release[2], fmt.Sprintf("%s.%d", strings.TrimPrefix(s.label, "."), s.number), ""}, ok
}

func (p python) version(text string) Version {
	v := newVersion(PEP440{}, text, p.epoch, p.release, p.suffix()...)
	if p.pre.present() {
		v.final = python{epoch: p.epoch, release: p.release}.String()
	} else if p.dev.present() {
		v.final = python{epoch: p.epoch, release: p.release, post: p.post}.String()
	}
	return v
}

// suffix returns the end of the version's key.
func (p python) suffix() (key []byte) {
	switch {
	case p.pre.present():
		phase := slices.Index([]string{"a", "b", "rc"}, p.pre.label)
		key = appendNumber([]byte{suffixDev + 1 + byte(phase)}, p.pre.number)
	case p.dev.present() && !p.post.present():
		key = []byte{suffixDev}
	case p.post.present() || p.local != nil:
		key = []byte{suffixPost}
	default:
		return []byte{suffixFinal}
	}
	key = p.dev.appendKey(p.post.appendKey(key, 0), 0xff)
	for _, id := range p.local {
		if isNumeric(id) {
			key = appendDigits(append(key, 2), id)
		} else {
			key = append(key, "\x01"+id+"\x00"...)
		}
	}
	return append(key, 0)
}

func (s segment) appendKey(key []byte, absent byte) []byte {
	if !s.present() {
		return append(key, absent)
	}
	return appendNumber(key, s.number)
}

func parsePython(text string) (p python, _ error) {
	text = strings.Trim(text, " \t\n\r\f\v")
	if rest := strings.Trim(text, digits+letters+separators+"!+"); rest != "" {
		return p, fmt.Errorf("unexpected %s", Quote(rest))
	}
	s := scanner{rest: strings.TrimPrefix(strings.ToLower(text), "v")}
	first := s.number()
	if s.beforeNumber("!") {
		p.epoch, first = first, s.number()
	}
	for p.release = []uint64{first}; s.beforeNumber("."); {
		p.release = append(p.release, s.number())
	}
	p.release = append(p.release, make([]uint64, max(0, 3-len(p.release)))...)
	if p.pre = s.segment("alpha", "a", "beta", "b", "preview", "pre", "c", "rc"); p.pre.present() {
		p.pre.label = phaseOf(p.pre.label)
	}
	if s.beforeNumber("-") {
		p.post = segment{".post", s.number()}
	} else if p.post = s.segment("post", "rev", "r"); p.post.present() {
		p.post.label = ".post"
	}
	if p.dev = s.segment("dev"); p.dev.present() {
		p.dev.label = ".dev"
	}
	if local, ok := strings.CutPrefix(s.rest, "+"); ok && !strings.ContainsAny(local, "!+") {
		if p.local = splitFields(local); !slices.Contains(p.local, "") {
			s.rest = ""
		}
	}
	if s.err == nil && s.rest != "" {
		s.err = fmt.Errorf("unexpected %s", Quote(s.rest))
	}
	return p, s.err
}

// separators may appear between the fields of PEP 440 and calendar versions.
const separators = ".-_"

func splitFields(s string) []string {
	return strings.Split(strings.ReplaceAll(strings.ReplaceAll(s, "-", "."), "_", "."), ".")
}

func cutSeparator(s string) (separator, rest string) {
	if strings.IndexAny(s, separators) == 0 {
		return s[:1], s[1:]
	}
	return "", s
}

func countDigits(s string) int { return len(s) - len(strings.TrimLeft(s, digits)) }

// A scanner consumes a PEP 440 version and keeps the first error.
type scanner struct {
	rest string
	err  error
}

func (s *scanner) number() uint64 {
	end := countDigits(s.rest)
	n, err := parsePart(s.rest[:end])
	s.rest, s.err = s.rest[end:], cmp.Or(s.err, err)
	return n
}

// beforeNumber consumes prefix if a number follows it.
func (s *scanner) beforeNumber(prefix string) bool {
	rest, ok := strings.CutPrefix(s.rest, prefix)
	if ok = ok && countDigits(rest) > 0; ok {
		s.rest = rest
	}
	return ok
}

// segment consumes the first label that matches, with its optional separators and number.
func (s *scanner) segment(labels ...string) segment {
	_, start := cutSeparator(s.rest)
	for _, label := range labels {
		if rest, ok := strings.CutPrefix(start, label); ok {
			if _, s.rest = cutSeparator(rest); countDigits(s.rest) == 0 {
				return segment{label, 0}
			}
			return segment{label, s.number()}
		}
	}
	return segment{}
}
