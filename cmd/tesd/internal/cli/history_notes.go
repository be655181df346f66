package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A notesWriter writes the difference between two points as a Markdown list.
type notesWriter struct {
	*Page
	changes  []client.PinChange
	contents bool // see [pointDiff.Contents]
	latestID func(id string) string
}

// releaseNotes writes the notes of each version, or else its reason. The entity that the second point names comes first, and the
// components of a nested product follow that product.
func (p *Page) releaseNotes(d *pointDiff, points []string, latestID func(id string) string) {
	p.Line("## Changes from `%s` to `%s`", points[0], points[1])
	p.Gap()
	if len(d.Changes) == 0 {
		p.Line("No versions changed.")
	}
	product, _, _ := splitRelease(points[1])
	sortKey := func(c client.PinChange) string {
		if pinName(c) == product {
			return ""
		}
		return pinName(c)
	}
	w := notesWriter{p, slices.Concat(d.Changes, d.Nested), d.Contents, latestID}
	slices.SortStableFunc(w.changes, func(a, b client.PinChange) int { return strings.Compare(sortKey(a), sortKey(b)) })
	for _, c := range w.changes {
		w.change(c)
	}
}

// item writes plain text, such as a reason, so that it stays in its list item.
func (w notesWriter) item(indent, text string) {
	w.Line("%s- %s", indent, changelog.EscapeLine(Printable(text)))
}

func (w notesWriter) change(c client.PinChange) {
	w.item("", "`"+pinName(c)+"` "+w.move(c)+w.rename(c))
	var unexplained []string
	for _, v := range c.Releases {
		switch reason := w.reason(v); {
		case v.Notes != "":
			w.notes(changelog.Outline(v.Version, v.Notes), "  ")
		case reason != "":
			w.item("  ", v.Version+": "+reason)
		case v.Version != optional(c.NewVersion):
			unexplained = append(unexplained, v.Version)
		}
	}
	if unexplained != nil {
		w.item("  ", "Also includes "+phrase.List(unexplained))
	}
	for _, v := range c.Missing {
		w.item("  ", strings.TrimSuffix("May no longer include "+v.Version+": "+summary(v), ": "))
	}
}

// reason says why a version was released, or returns "" if that is unknown.
func (w notesWriter) reason(v client.ReleaseInfo) string {
	if v.Cause != "" && slices.ContainsFunc(w.changes, func(c client.PinChange) bool { return c.EntityID == v.Cause }) {
		return "because of `" + v.Cause + "`" // the reason is listed there
	}
	text := why(v.Cause, v.Reason)
	if commit := cmp.Or(v.Commit, v.Ref); text != "" && commit != "" {
		text += " (" + commit + ")"
	}
	return text
}

// move says what happened to the version of an entity.
func (w notesWriter) move(c client.PinChange) string {
	switch {
	case w.contents && c.OldVersion == nil:
		return "added at " + *c.NewVersion
	case optional(c.OldVersion) == optional(c.NewVersion):
		return "stays at " + *c.NewVersion
	case c.NewVersion == nil:
		for _, other := range w.changes {
			if other.EntityID == c.EntityID && other.OldVersion == nil {
				return "was at " + *c.OldVersion + ", and moved to `" + pinName(other) + "`"
			}
		}
	}
	return moveText(client.Change{OldVersion: c.OldVersion, NewVersion: c.NewVersion})
}

// rename names the other id of a renamed entity. In a rollback, the new side has the former id.
func (w notesWriter) rename(c client.PinChange) string {
	if c.OldEntityID == "" {
		return ""
	}
	if latest := w.latestID(c.EntityID); latest != c.EntityID {
		return ", now called `" + latest + "`"
	}
	return ", formerly `" + c.OldEntityID + "`"
}
