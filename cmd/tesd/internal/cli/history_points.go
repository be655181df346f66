package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// checkPoints rejects arguments that cannot be points, such as file names.
func checkPoints(points ...string) error {
	for _, point := range points {
		_, notRevision := strconv.ParseUint(point, 10, 64)
		_, notDate := time.Parse(time.DateOnly, point)
		_, notTime := time.Parse(time.RFC3339, point)
		if point != "" && strings.LastIndexByte(point, '@') < 1 && notRevision != nil && notDate != nil && notTime != nil {
			const forms = "a revision (12), a time (2026-12-01 or 2026-12-01T09:00:00Z) or a release (ENTITY@VERSION)"
			if fsm.CheckEntityID(point) == nil && !unicode.IsDigit(rune(point[0])) {
				return Usagef("%q is not %s; for an entity, run: tesd get %s", point, forms, phrase.ShellQuote(point))
			}
			return Usagef("%q is not %s", point, forms)
		}
	}
	return nil
}

// splitRelease splits a point of the form ENTITY@VERSION.
func splitRelease(point string) (id, version string, ok bool) {
	i := strings.LastIndexByte(point, '@')
	if i < 1 {
		return "", "", false
	}
	return point[:i], point[i+1:], true
}

// at returns the versions that were current at a point.
func (r *remote) at(ctx context.Context, c *client.Client, point string) (*client.AtResponse, error) {
	if err := checkPoints(point); err != nil {
		return nil, err
	}
	at, err := c.At(ctx, point, r.freshness()...)
	id, version, isRelease := splitRelease(point)
	if err != nil || !isRelease {
		return at, err
	}
	i := slices.IndexFunc(at.Versions, func(v client.EntityVersion) bool { return v.EntityID == id })
	if i < 0 || at.Versions[i].Version == version {
		return at, nil
	}
	named, err := r.findRelease(ctx, c, id, version) // the cluster may spell the version differently, as without a "v"
	if err != nil {
		return nil, err
	}
	if r.format == formatMarkdown { // release notes are about the named version, even if it was a hotfix or recorded later
		at.Versions[i].Version = named.Version
	} else if current := at.Versions[i].Version; current != named.Version {
		r.tell("%s is revision %d, where the current version of %s was %s.\n", point, at.Revision, id, current)
	}
	return at, nil
}

// entityAt returns the version that an entity had at a point. Its other fields are not kept in the history.
func (r *remote) entityAt(ctx context.Context, c *client.Client, id, point string) (*pastEntity, error) {
	at, err := r.at(ctx, c, point)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, v := range at.Versions {
		if v.EntityID == id {
			past := &pastEntity{Revision: at.Revision}
			past.Entity.ID, past.Entity.CurrentVersion = id, v.Version
			return past, nil
		}
		ids = append(ids, v.EntityID)
	}
	return nil, &codeError{ExitNotFound, fmt.Sprintf("entity %q did not exist at revision %d%s", id, at.Revision, phrase.DidYouMean(id, ids))}
}

// pastEntity is the part of a [client.EntityResponse] that is known for the past.
type pastEntity struct {
	Entity struct {
		ID             string `json:"id"`
		CurrentVersion string `json:"currentVersion"`
	} `json:"entity"`
	Revision uint64 `json:"revision"`
}

func (p *Page) pastEntity(e *pastEntity) {
	p.facts("id", e.Entity.ID, "version", e.Entity.CurrentVersion, "revision", number(e.Revision))
}

func (p *Page) versionsAt(at *client.AtResponse) {
	var rows [][]string
	for _, v := range at.Versions {
		rows = append(rows, []string{v.EntityID, v.Version})
	}
	if len(rows) > 0 {
		p.Table([]string{"ENTITY", "VERSION"}, rows)
	}
	p.gap()
	p.line("%s at revision %d", count(len(rows), "entity", "entities"), at.Revision)
}

// pointDiff lists the current versions that differ between two revisions, sorted by entity.
type pointDiff struct {
	From    uint64        `json:"from"`
	To      uint64        `json:"to"`
	Changes []pointChange `json:"changes"`
}

type pointChange struct {
	EntityID   string               `json:"entityId"`
	OldVersion *string              `json:"oldVersion"` // null if the entity did not exist
	NewVersion *string              `json:"newVersion"`
	Releases   []client.ReleaseInfo `json:"releases"` // above the old version up to the new one, highest first
}

func (r *remote) diffPoints(ctx context.Context, c *client.Client, points []string) (*pointDiff, error) {
	var revisions [2]uint64
	versions := make(map[string][2]*string)
	for side, point := range points {
		at, err := r.at(ctx, c, point)
		if err != nil {
			return nil, err
		}
		revisions[side] = at.Revision
		for _, v := range at.Versions {
			pair := versions[v.EntityID]
			pair[side] = &v.Version
			versions[v.EntityID] = pair
		}
	}
	d := &pointDiff{revisions[0], revisions[1], []pointChange{}}
	firstEntity, _, _ := splitRelease(points[0])
	for _, id := range slices.Sorted(maps.Keys(versions)) {
		change := pointChange{id, versions[id][0], versions[id][1], []client.ReleaseInfo{}}
		if optional(change.OldVersion) == optional(change.NewVersion) {
			continue
		}
		if r.format != FormatTable && change.NewVersion != nil {
			if err := r.addReleases(ctx, c, d, &change, r.format == formatMarkdown && id == firstEntity); err != nil {
				return nil, err
			}
		}
		d.Changes = append(d.Changes, change)
	}
	return d, nil
}

// addReleases looks up the releases that led to a change. They must have been entered after the first point, unless that
// point names the old version: one transaction can record many versions, in any order.
func (r *remote) addReleases(ctx context.Context, c *client.Client, d *pointDiff, change *pointChange, namesOldVersion bool) error {
	reached := false // whether the list has come down to the new version
	for v, err := range r.detailedReleases(ctx, c, client.ReleasesOptions{EntityID: change.EntityID, State: "all"}) {
		if err != nil || v.Version == optional(change.OldVersion) {
			return err
		}
		reached = reached || v.Version == *change.NewVersion
		inPeriod := (namesOldVersion || v.Revision > d.From) && v.Revision <= max(d.From, d.To)
		counts := v.State == "released" || v.Version == *change.NewVersion
		if reached && inPeriod && counts {
			change.Releases = append(change.Releases, v)
		}
	}
	return nil
}

func (p *Page) pointDiff(d *pointDiff) {
	var rows [][]string
	for _, c := range d.Changes {
		rows = append(rows, []string{c.EntityID, optional(c.OldVersion), "→", optional(c.NewVersion)})
	}
	if len(rows) > 0 {
		p.Table([]string{"ENTITY", "OLD", "", "NEW"}, rows)
	}
	p.gap()
	p.line("%s between revisions %d and %d", count(len(rows), "entity differs", "entities differ"), d.From, d.To)
}

// releaseNotes writes a difference as Markdown: the notes of each version, or else its reason. Reasons may use inline
// Markdown, but no HTML. Both stay in their list item.
func (p *Page) releaseNotes(d *pointDiff, points []string) {
	p.line("## Changes from `%s` to `%s`", points[0], points[1])
	p.gap()
	if len(d.Changes) == 0 {
		p.line("No versions changed.")
	}
	for _, c := range d.Changes {
		p.line("- `%s` %s", c.EntityID, moveText(client.Change{OldVersion: c.OldVersion, NewVersion: c.NewVersion}))
		for _, v := range c.Releases {
			if v.Notes != "" {
				p.line("  - %s", v.Version)
				p.gap()
				p.notes(v.Notes, "    ")
				p.gap()
				continue
			}
			text := why("", v.Reason)
			if v.Cause != "" { // the reason is listed there
				text = "because of `" + v.Cause + "`"
			} else if commit := cmp.Or(v.Commit, v.Ref); commit != "" {
				text += " (" + commit + ")"
			}
			if text != "" {
				p.line("  - %s: %s", v.Version, strings.ReplaceAll(strings.TrimSpace(text), "<", "&lt;"))
			}
		}
	}
}
