package history

import (
	"context"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/internal/text/glob"
)

// A rename is the part of an apply that gives an entity a new id. The transaction lists it as a creation and a deletion.
type rename struct {
	EntityID string `json:"entityId"`
	FormerID string `json:"formerId"`
}

// renamesIn returns the renames of a transaction, which only its receipt names. If that cannot be read, it warns and returns none.
func renamesIn(ctx context.Context, r *cli.Remote, c *client.Client, e client.Event) (renames []rename) {
	created := make(map[string]bool)
	var deleted []client.EntityVersion
	for _, change := range e.Changes {
		if change.OldVersion == nil {
			created[change.EntityID] = true
		} else if change.NewVersion == nil {
			deleted = append(deleted, client.EntityVersion{EntityID: change.EntityID})
		}
	}
	if len(created) == 0 || len(deleted) == 0 {
		return nil
	}
	request, err := requestOf[struct{ Formerly []rename }](ctx, r, c, e.Revision)
	if err != nil {
		r.WarnOnce(`revision %d may be a rename, but its receipt cannot be read (%v). To find out, run %q.`,
			e.Revision, err, r.Suggest("show", []string{cli.Number(e.Revision)}))
	}
	for _, link := range request.Formerly {
		if !created[link.EntityID] { // a file keeps the field after the rename
			continue
		}
		i, _ := lookup.IndexOfEntity(ctx, r, c, deleted, link.FormerID) // the file may name an even earlier id
		if i >= 0 {
			renames = append(renames, rename{link.EntityID, deleted[i].EntityID})
		}
	}
	return renames
}

// A renamingEvent is a transaction with its renames, if it has any.
type renamingEvent struct {
	client.Event
	Renames []rename `json:"renames,omitzero"`
}

// versions is like [render.EventVersions], but has one change for each rename, under the new id. The renames come first.
func (e renamingEvent) versions() []client.Change {
	changes := slices.Clone(render.EventVersions(e.Event))
	index := func(id string) int {
		return slices.IndexFunc(changes, func(c client.Change) bool { return c.EntityID == id })
	}
	var renamed []client.Change
	for _, n := range e.Renames {
		change := changes[index(n.EntityID)]
		change.OldVersion = changes[index(n.FormerID)].OldVersion
		renamed = append(renamed, change)
	}
	return append(renamed, slices.DeleteFunc(changes, func(c client.Change) bool {
		return slices.ContainsFunc(e.Renames, func(n rename) bool { return c.EntityID == n.EntityID || c.EntityID == n.FormerID })
	})...)
}

// pick is like [render.PickChange] for a transaction. If the change is a rename, which the glob may
// match under either id, it also returns that rename.
func (e renamingEvent) pick(wanted string) (shown client.Change, more string, renamed *rename) {
	if i := slices.IndexFunc(e.Renames, func(n rename) bool { return glob.Match(wanted, n.FormerID) }); i >= 0 {
		wanted = e.Renames[i].EntityID
	}
	shown, more = render.PickChange(cli.AllVersions(e.versions(), []client.Change{{}}), wanted)
	if i := slices.IndexFunc(e.Renames, func(n rename) bool { return n.EntityID == shown.EntityID }); i >= 0 {
		renamed = &e.Renames[i]
	}
	return shown, more, renamed
}

// text summarizes the transaction in one line, preferably by an entity that matches the glob
// wanted. A rename reads "auth renamed to login at 1.2.0 (+2)", where +2 counts the other changes.
func (e renamingEvent) text(wanted string) string {
	if e.Renames == nil {
		return eventText(e.Event, wanted)
	}
	shown, more, renamed := e.pick(wanted)
	if renamed == nil {
		return render.ChangesText(e.versions(), wanted)
	}
	return renamed.FormerID + " renamed to " + renamed.EntityID + " at " + cli.OrDash(shown.NewVersion) + more
}

// renamesText lists the renames of a transaction in one line.
func (e renamingEvent) renamesText() string {
	var texts []string
	for _, n := range e.Renames {
		texts = append(texts, n.FormerID+" → "+n.EntityID)
	}
	return strings.Join(texts, ", ")
}

// eventText summarizes a transaction in one line.
func eventText(e client.Event, wanted string) string {
	if e.Kind == client.KindDescribe {
		return "details of released versions"
	}
	if e.Kind == client.KindContents && len(e.Allocated) == 1 {
		return "contents of " + e.Allocated[0].EntityID + " " + cli.OrDash(e.Allocated[0].NewVersion)
	}
	versions := cli.AllVersions(e.Allocated, e.Changes, e.Reserved)
	text := render.ChangesText(versions, wanted)
	if len(versions) == 0 {
		return text
	}
	switch shown, more := render.PickChange(versions, wanted); {
	case e.Kind == client.KindRecord && cli.OrDash(shown.OldVersion) == cli.OrDash(shown.NewVersion): // it was already the current version
		return shown.EntityID + " " + cli.OrDash(shown.NewVersion) + " recorded" + more
	case e.Kind == client.KindReserve || e.Kind == client.KindJoin || e.Kind == client.KindAbandon:
		return "reserved " + text
	case e.Kind == client.KindProgress:
		return "uploaded " + text
	case !slices.ContainsFunc(e.Changes, func(c client.Change) bool { return c.EntityID == shown.EntityID }):
		return "not current: " + text
	}
	return text
}
