package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/text/glob"
)

// A rename is the part of an apply that gives an entity a new id. The transaction lists it as a creation and a deletion.
type rename struct {
	EntityID string `json:"entityId"`
	FormerID string `json:"formerId"`
}

// renamesIn returns the renames of a transaction, which only its receipt names. If that cannot be read, it warns and returns none.
func (r *Remote) renamesIn(ctx context.Context, c *client.Client, e client.Event) (renames []rename) {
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
		r.warnOnce(`revision %d may be a rename, but its receipt cannot be read (%v). To find out, run %q.`,
			e.Revision, err, r.Suggest("show", []string{number(e.Revision)}))
	}
	for _, link := range request.Formerly {
		if !created[link.EntityID] { // a file keeps the field after the rename
			continue
		}
		i, _ := r.indexOfEntity(ctx, c, deleted, link.FormerID) // the file may name an even earlier id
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

// versions is like [eventVersions], but has one change for each rename, under the new id. The renames come first.
func (e renamingEvent) versions() []client.Change {
	changes := slices.Clone(eventVersions(e.Event))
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

// pick is the function [pick] for a transaction. If the change is a rename, which the glob may match under either id, it also
// returns that.
func (e renamingEvent) pick(wanted string) (shown client.Change, more string, renamed *rename) {
	if i := slices.IndexFunc(e.Renames, func(n rename) bool { return glob.Match(wanted, n.FormerID) }); i >= 0 {
		wanted = e.Renames[i].EntityID
	}
	shown, more = pick(allVersions(e.versions(), []client.Change{{}}), wanted)
	if i := slices.IndexFunc(e.Renames, func(n rename) bool { return n.EntityID == shown.EntityID }); i >= 0 {
		renamed = &e.Renames[i]
	}
	return shown, more, renamed
}

// text is like [eventText], but calls a rename by its name.
func (e renamingEvent) text(wanted string) string {
	if e.Renames == nil {
		return eventText(e.Event, wanted)
	}
	shown, more, renamed := e.pick(wanted)
	if renamed == nil {
		return changesText(e.versions(), wanted)
	}
	return renamed.FormerID + " renamed to " + renamed.EntityID + " at " + optional(shown.NewVersion) + more
}

// renamesText lists the renames of a transaction in one line.
func (e renamingEvent) renamesText() string {
	var texts []string
	for _, n := range e.Renames {
		texts = append(texts, n.FormerID+" → "+n.EntityID)
	}
	return strings.Join(texts, ", ")
}
