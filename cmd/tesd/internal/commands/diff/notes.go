package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// A notesWriter writes the difference between two points as a Markdown list.
type notesWriter struct {
	*cli.Page
	changes  []client.PinChange
	contents bool // see [pointDiff.Contents]
	latestID func(id string) string
}

// writeReleaseNotes writes the notes of each version, or else its reason. The entity that the second point names comes first, and the
// components of a nested product follow that product.
func writeReleaseNotes(p *cli.Page, d *pointDiff, points []string, latestID func(id string) string) {
	p.Line("## Changes from `%s` to `%s`", points[0], points[1])
	p.Gap()
	writeNotesWarnings(p, d)
	if len(d.Changes) == 0 && len(d.Nested) == 0 {
		p.Line("No versions changed.")
	}
	product, _, _ := wire.SplitRelease(points[1])
	sortKey := func(c client.PinChange) string {
		if pinName(c) == product {
			return ""
		}
		return pinName(c)
	}
	w := notesWriter{p, slices.Concat(d.Changes, d.Nested), d.Contents, latestID}
	slices.SortStableFunc(w.changes, func(a, b client.PinChange) int { return strings.Compare(sortKey(a), sortKey(b)) })
	for _, c := range w.changes {
		if !slices.ContainsFunc(w.changes, func(other client.PinChange) bool { return isRelocation(c, other) }) {
			w.change(c)
		}
	}
}

// writeNotesWarnings writes what a reader must know before trusting the notes, because readers do not see standard error.
func writeNotesWarnings(p *cli.Page, d *pointDiff) {
	warn := func(text string) {
		p.Line("> **Warning:** %s", text)
		p.Gap()
	}
	if d.lacksContents {
		warn("Without stored contents, these notes list the versions that were current, which may not be those that were shipped.")
	} else if d.namesNonCurrent {
		p.Line("Other entities are shown at the versions that were current at the time.")
		p.Gap()
	}
	if d.Truncated && d.Contents {
		warn("These notes are incomplete, because there is too much to list.")
	} else if d.Truncated {
		warn("There are too many versions to check for lost hotfixes.")
	}
	for _, text := range d.warnings {
		warn(text)
	}
	var regressed []string
	for _, c := range slices.Concat(d.Changes, d.Nested) {
		if len(c.Missing) > 0 || len(c.Partial) > 0 {
			regressed = append(regressed, "`"+pinName(c)+"`")
		}
	}
	if regressed != nil {
		warn("Earlier changes may have been lost in " + strings.Join(regressed, ", ") + ".")
	}
}

// isRelocation reports whether two changes remove a component from one part of a product, and add it to another.
func isRelocation(removed, added client.PinChange) bool {
	return removed.EntityID == added.EntityID && removed.NewVersion == nil && added.OldVersion == nil
}

// item writes plain text, such as a reason, so that it stays in its list item.
func (w notesWriter) item(indent, text string) {
	w.Line("%s- %s", indent, changelog.EscapeLine(cli.Printable(text)))
}

func (w notesWriter) change(c client.PinChange) {
	w.item("", "`"+pinName(c)+"` "+w.move(c)+remark(c)+w.rename(c))
	for _, v := range c.Missing {
		text := strings.TrimSuffix("May no longer include "+v.Version+": "+render.Summary(v), ": ")
		w.Line("  - **Warning:** %s", changelog.EscapeLine(cli.Printable(text)))
	}
	var unexplained []string
	for _, v := range c.Releases {
		isPartial := slices.Contains(c.Partial, v.Version)
		if isPartial {
			w.Line("  - **Warning:** %s", changelog.EscapeLine(cli.Printable(v.Version+" may be only partly included")))
		}
		switch notes, reason := ownNotes(v, c.Releases), w.reason(v); {
		case notes != "":
			render.Notes(w.Page, changelog.Outline(v.Version, notes), "  ")
		case reason != "" && v.Notes == "":
			w.item("  ", v.Version+": "+reason)
		case v.Version != cli.OrDash(c.NewVersion) && !isPartial:
			unexplained = append(unexplained, v.Version)
		}
	}
	if unexplained != nil {
		w.item("  ", "Also includes "+phrase.List(unexplained))
	}
}

// ownNotes returns the notes of a version. For a pre-release, it leaves out those that a listed final version repeats.
func ownNotes(v client.ReleaseInfo, listed []client.ReleaseInfo) string {
	if parsed := version.ParseAny(v.Version); parsed.IsPrerelease() {
		final := parsed.Final().String()
		if i := slices.IndexFunc(listed, func(r client.ReleaseInfo) bool { return r.Version == final }); i >= 0 {
			return changelog.WithoutRepeated(v.Notes, listed[i].Notes)
		}
	}
	return v.Notes
}

// reason says why a version was released, or returns "" if that is unknown.
func (w notesWriter) reason(v client.ReleaseInfo) string {
	if v.Cause != "" && slices.ContainsFunc(w.changes, func(c client.PinChange) bool { return c.EntityID == v.Cause }) {
		return "because of `" + v.Cause + "`" // the reason is listed there
	}
	text := render.ReasonText(v.Cause, v.Reason)
	if commit := cmp.Or(v.Commit, v.Ref); text != "" && commit != "" {
		text += " (" + commit + ")"
	}
	return text
}

// move says what happened to the version of an entity.
func (w notesWriter) move(c client.PinChange) string {
	var origins []string
	for _, other := range w.changes {
		if isRelocation(other, c) {
			origins = append(origins, "`"+pinName(other)+"` "+*other.OldVersion)
		}
	}
	switch {
	case origins != nil:
		return *c.NewVersion + ", moved from " + strings.Join(origins, " and ")
	case w.contents && c.OldVersion == nil:
		return "added at " + *c.NewVersion
	case cli.OrDash(c.OldVersion) == cli.OrDash(c.NewVersion):
		return "stays at " + *c.NewVersion
	}
	return render.MoveText(client.Change{OldVersion: c.OldVersion, NewVersion: c.NewVersion})
}

// remark points out a new version that precedes the old one, or that has been reverted.
func remark(c client.PinChange) string {
	switch {
	case len(c.Releases) == 0 && len(c.Missing) > 0:
		return " (downgrade)"
	case len(c.Releases) > 0 && c.Releases[0].State == client.StateReverted:
		return " (reverted)"
	}
	return ""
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
