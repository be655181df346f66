package stamp

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A product's checkout has the versions of other entities: the pins of its components. This file has the checks for them.

// noteStalePins names the pins that a reservation leaves behind. They stay, because a hotfix needs its old pins.
func (s *stamper) noteStalePins(claims map[*manifest.File][]claim) {
	if s.Reservation == 0 || len(s.IDs) > 0 {
		return
	}
	for _, e := range s.entities {
		for _, f := range e.Files {
			if e.selected || shapeOf(f, e.ID) != handWritten {
				continue
			}
			file, err := s.dir.Read(f.Path)
			if err != nil {
				continue
			}
			found, err := find(file, f.Pattern)
			if err != nil || slices.ContainsFunc(claims[file], func(c claim) bool { return c.Overlaps(found[1]) }) {
				continue
			}
			p := site{File: f, entity: e, found: found}
			tag, _, _ := strings.Cut(found[1].Text, "@") // the group may include the digest of an image
			pinned := e.parse(tag)
			if !pinned.IsZero() && pinned.Compare(e.parse(e.version)) != 0 && !p.keeps(tag) {
				s.note("%s: %s stays at %v, although %s is current; to move it, run \"%s\" before the release",
					p.position(), e.ID, pinned, e.version, phrase.Tesd("stamp", []string{e.ID}))
			}
		}
	}
}

// checkRivals refuses to overwrite the version of an entity that is not selected. Entities of different repositories often
// have the same pattern for the same file, such as Chart.yaml, so only the file's text can tell whose it is. If the text does not
// name the other entity, checkRivals only warns.
func (s *stamper) checkRivals(ctx context.Context, p *site) error {
	e, at := p.entity, p.found[1]
	isFound := func(v string) bool { return v == at.Text }
	for _, rival := range s.byPath[p.file.Path] {
		if rival.selected || rival.version == e.version || !rival.finds(at) {
			continue
		}
		// An equal version alone may be a placeholder, such as the one that a new chart has.
		isMentioned := mentions(p.file, rival)
		looksOwn := mentions(p.file, e) || at.Text == "0.0.0"
		if !isMentioned && (looksOwn || rival.CurrentVersion != at.Text) {
			continue
		}
		fitsRival, err := s.knows(ctx, rival, isFound)
		if err != nil {
			return err
		}
		if !fitsRival {
			continue
		}
		fitsOwn, err := s.knows(ctx, e, isFound)
		switch {
		case err != nil:
			return err
		case isMentioned && !fitsOwn:
			return p.errorf("matches the version of %s", rival.ID)
		case !fitsOwn, isMentioned && at.Text != e.CurrentVersion:
			s.warn("%s: %s may be the version of %s, and not of %s. If so, restore it, and give each a pattern of its own.",
				p.position(), at.Text, rival.ID, e.ID)
		}
	}
	return nil
}

// mentions reports whether a file has the last part of an entity's id, such as shop for product:shop. Only a
// whole word counts, so that apiVersion does not mention api.
func mentions(f *manifest.File, e *entity) bool {
	name := e.ID[strings.LastIndexAny(e.ID, ":/")+1:]
	word := regexp.MustCompile(`(^|\W)` + regexp.QuoteMeta(name) + `($|\W)`)
	return word.MatchString(f.Text)
}

var (
	digestSuffix = lazyregexp.New(`^[\w.+-]*@sha\d+:`)
	digestField  = lazyregexp.New(`^[ -]*(digest|sha):\s*["']?(sha\d+:)?[0-9a-f]{64}`)
)

// hasDigest reports whether the tag of an image comes with a digest: after it, or in another field
// of its YAML mapping. Examples are "app:1.2.0@sha256:..." and "tag: 1.2.0" next to
// "digest: sha256:...".
func hasDigest(tag manifest.Span) bool {
	if digestSuffix.MatchString(tag.File.Text[tag.End:]) {
		return true
	}
	lines := strings.Split(tag.File.Text, "\n")
	indent := func(i int) int { return len(lines[i]) - len(strings.TrimLeft(lines[i], " -")) }
	continues := func(i int) bool { // the mapping of the line before
		return i > 0 && i < len(lines) && indent(i) == indent(i-1) && !strings.Contains(lines[i][:indent(i)], "-")
	}
	start, end := tag.Line()-1, tag.Line()
	for continues(start) {
		start--
	}
	for continues(end) {
		end++
	}
	return slices.ContainsFunc(lines[start:end], digestField.MatchString)
}
