package diff

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// pointDiff lists the versions that differ between two points, sorted by entity.
type pointDiff struct {
	From    uint64             `json:"from"`
	To      uint64             `json:"to"`
	Changes []client.PinChange `json:"changes"`

	Contents  bool               `json:"contents,omitzero"`  // the versions are the contents of a product, and not the current ones
	Nested    []client.PinChange `json:"nested,omitzero"`    // the changes inside the products that it contains
	Lacking   []string           `json:"lacking,omitzero"`   // the versions of those products that have no contents, whatever the filter
	Truncated bool               `json:"truncated,omitzero"` // without Contents, all releases are listed, but hotfixes were not checked

	Jumps []client.Jump `json:"jumps,omitzero"` // the restores and rollbacks in between

	// Own compares the two named versions of one entity, unless both have contents. In JSON, Changes may have other versions of it,
	// because a hotfix never becomes current.
	Own *client.PinChange `json:"own,omitzero"`

	lacksContents   bool   // only one of two versions of a product has contents
	nonCurrentID    string // the entity whose named version has replaced its current one, if any; see [diffOptions.prefersNamed]
	namesNonCurrent bool   // other entities have changed too, and their notes may not belong to that version

	// warnings limit what the contents can show, whichever entities a filter keeps. They are sentences in Markdown.
	warnings []string
}

// diffOptions says which two points to compare, and what the result must contain.
type diffOptions struct {
	points []string // the old one and the new one
	filter string

	listsReleases bool // each change comes with the releases between its two versions
	writesNotes   bool // those releases become release notes, so the user is told what the notes leave out

	// prefersNamed puts the version that a point names in place of the one that was current at that point. The two differ if the
	// named version was a hotfix, or was recorded later.
	prefersNamed bool
}

// printPointDiff compares two points, and prints the result.
func printPointDiff(ctx context.Context, r *cli.Remote, points []string, filter string) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	if filter != "" && !strings.ContainsAny(filter, "*?") {
		warnOfUnknownFilter(ctx, r, c, filter)
	}
	o := diffOptions{points: points, filter: filter}
	write := writePointDiff
	switch r.Format {
	case cli.FormatTable:
		o.prefersNamed = true
	case cli.FormatJSON: // it has the named versions in [pointDiff.Own]
		o.listsReleases = true
	case cli.FormatMarkdown:
		o.prefersNamed, o.listsReleases, o.writesNotes = true, true, true
		write = func(p *cli.Page, d *pointDiff) {
			writeReleaseNotes(p, d, points, func(id string) string { return lastID(ctx, r, c, id) })
		}
	}
	return cli.CallAndPrint(r, func(c *client.Client) (*pointDiff, error) { return differ{r, c, o}.diffPoints(ctx) }, write)
}

// warnOfUnknownFilter warns if a filter names an id that the registry has never had. The result would claim that nothing has changed.
func warnOfUnknownFilter(ctx context.Context, r *cli.Remote, c *client.Client, id string) {
	_, err := lookup.FindRelease(ctx, r, c, id, "")
	isUnknown := wire.HasCode(err, client.CodeEntityNotFound) && client.RenamedTo(err) == ""
	if isUnknown || fsm.CheckEntityID(id) != nil {
		r.WarnOnce(`--filter %q matches no entity. Give one id, or a glob such as 'api-*'.`, id)
	}
}

// A differ compares two points.
type differ struct {
	r *cli.Remote
	c *client.Client
	diffOptions
}

// diffPoints chooses one of three comparisons, by what the points are:
//
//	two versions of one entity, both with contents  diffContents
//	any other two versions of one entity            diffVersions
//	anything else                                   diffPeriod
func (df differ) diffPoints(ctx context.Context) (*pointDiff, error) {
	isOneEntity, err := nameOneEntity(ctx, df.r, df.c, df.points)
	if err != nil {
		return nil, err
	}
	if !isOneEntity {
		warnOfTwoProducts(ctx, df.r, df.c, df.points)
		return df.diffPeriod(ctx)
	}
	versions, lacking, err := df.findVersions(ctx)
	switch {
	case cli.ExitCode(err) == cli.ExitNotFound: // reading the points gives a better error
		return df.diffVersions(ctx)
	case err != nil:
		return nil, err
	case len(lacking) == 0:
		return df.diffContents(ctx, versions)
	case len(lacking) == 2: // the entity is not a product
		return df.diffVersions(ctx)
	}
	df.r.Tell("tesd: warning: %s has no contents, so this compares what was current at the two times. Store them with \"tesd record --contents\".\n",
		cli.Printable(lacking[0]))
	d, err := df.diffVersions(ctx)
	if err != nil {
		return nil, err
	}
	d.lacksContents = true
	return d, nil
}

// diffPeriod compares the versions that were current at the two points. The releases of a change are those of the period in between.
func (df differ) diffPeriod(ctx context.Context) (*pointDiff, error) {
	d, err := df.changesOfPoints(ctx)
	if err != nil || !df.listsReleases {
		return d, err
	}
	for i := range d.Changes {
		if err := df.addReleasesOfPeriod(ctx, d, &d.Changes[i]); err != nil {
			return nil, err
		}
		if err := df.leaveOutHotfixes(ctx, d, &d.Changes[i]); err != nil {
			return nil, err
		}
	}
	df.warnOfNonCurrent(d)
	return d, nil
}

// diffVersions is like diffPeriod, for two versions of one entity. It also compares those two versions themselves. The releases of a
// change are those that lead from its old version to its new one, whenever they were made.
func (df differ) diffVersions(ctx context.Context) (*pointDiff, error) {
	d, err := df.changesOfPoints(ctx)
	if err != nil {
		return nil, err
	}
	d.Own, err = df.compareOwn(ctx, d)
	if err != nil {
		return nil, err
	}
	if d.Own != nil && df.prefersNamed {
		if err := preferOwn(ctx, df.r, df.c, d); err != nil {
			return nil, err
		}
	}
	if !df.listsReleases {
		return d, nil
	}
	for i := range d.Changes {
		if err := df.addReleasesBetween(ctx, d, &d.Changes[i]); err != nil {
			return nil, err
		}
	}
	df.warnOfNonCurrent(d)
	return d, nil
}

// changesOfPoints returns the versions that differ between the two points and pass the filter, without their releases.
func (df differ) changesOfPoints(ctx context.Context) (*pointDiff, error) {
	var revisions [2]uint64
	var nonCurrentID string
	versions := [2]map[string]string{{}, {}}
	for side, point := range df.points {
		at, nonCurrent, err := lookup.VersionsAtRelease(ctx, df.r, df.c, point)
		if err != nil {
			return nil, err
		}
		revisions[side] = at.Revision
		for _, v := range at.Versions {
			versions[side][v.EntityID] = v.Version
		}
		if nonCurrent != nil && df.prefersNamed {
			nonCurrentID = nonCurrent.EntityID
			versions[side][nonCurrentID] = nonCurrent.Version
		}
	}
	changes, err := joinRenames(ctx, df.r, df.c, changesBetween(versions[0], versions[1]))
	if err != nil {
		return nil, err
	}
	changes, err = keepMatching(ctx, df.r, df.c, changes, df.filter)
	if err != nil {
		return nil, err
	}
	jumps, err := lookup.WarnOfLostTime(ctx, df.r, df.c, df.points[0], df.points[1])
	return &pointDiff{From: revisions[0], To: revisions[1], Changes: changes, Jumps: jumps, nonCurrentID: nonCurrentID}, err
}

// warnOfNonCurrent warns if d has a named version that was not current, beside the current versions of other entities.
func (df differ) warnOfNonCurrent(d *pointDiff) {
	id := d.nonCurrentID
	isOtherEntity := func(change client.PinChange) bool { return change.EntityID != id && change.OldEntityID != id }
	if id != "" && slices.ContainsFunc(d.Changes, isOtherEntity) {
		d.namesNonCurrent = true
		df.r.Tell("tesd: warning: the notes of the other entities may belong to another version of %s. "+
			"For exact notes, store the contents of both versions with \"tesd record --contents\".\n", id)
	}
}

// preferOwn makes sure that the only row of the named entity is between the named versions. After a merge, it may have had other
// versions at the two times, under several ids.
func preferOwn(ctx context.Context, r *cli.Remote, c *client.Client, d *pointDiff) error {
	ids, _, err := lookup.AllIDs(ctx, r, c, d.Own.EntityID)
	row := *d.Own
	if i := slices.IndexFunc(d.Changes, func(change client.PinChange) bool { return isSameMove(ctx, r, c, change, row) }); i >= 0 {
		row = d.Changes[i] // it shows a rename between the two times
	}
	ids = append(ids, row.EntityID)
	d.Changes = slices.DeleteFunc(d.Changes, func(change client.PinChange) bool { return slices.Contains(ids, change.EntityID) })
	d.Changes = append(d.Changes, row)
	slices.SortStableFunc(d.Changes, func(a, b client.PinChange) int { return strings.Compare(a.EntityID, b.EntityID) })
	return err
}

// isSameMove reports whether two changes are between the same versions of one entity, under any of its ids.
func isSameMove(ctx context.Context, r *cli.Remote, c *client.Client, a, b client.PinChange) bool {
	if cli.OrDash(a.OldVersion) != cli.OrDash(b.OldVersion) || cli.OrDash(a.NewVersion) != cli.OrDash(b.NewVersion) {
		return false
	}
	return lastID(ctx, r, c, a.EntityID) == lastID(ctx, r, c, b.EntityID)
}

// changesBetween compares two sets of versions, which are keyed by entity.
func changesBetween(before, after map[string]string) []client.PinChange {
	all := maps.Clone(before)
	maps.Copy(all, after)
	changes := []client.PinChange{}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if before[id] != after[id] {
			changes = append(changes, client.PinChange{
				EntityID: id, OldVersion: versionIn(before, id), NewVersion: versionIn(after, id), Releases: []client.ReleaseInfo{},
			})
		}
	}
	return changes
}

// versionIn returns the version of an entity, or nil if the set lacks it.
func versionIn(versions map[string]string, id string) *string {
	if version, ok := versions[id]; ok {
		return &version
	}
	return nil
}

// addReleasesBetween adds the releases that lead from the old version of a change to its new one. If the cluster cannot compare
// the two, it adds the releases of the period instead.
func (df differ) addReleasesBetween(ctx context.Context, d *pointDiff, change *client.PinChange) error {
	if own := d.Own; own != nil && isSameMove(ctx, df.r, df.c, *change, *own) { // they have already been compared
		change.Releases, change.Missing, change.Later, change.Partial = own.Releases, own.Missing, own.Later, own.Partial
		return nil
	}
	if change.OldVersion != nil && change.NewVersion != nil {
		from := cmp.Or(change.OldEntityID, change.EntityID) + "@" + *change.OldVersion
		compared, err := df.compareVersions(ctx, d, from, change.EntityID+"@"+*change.NewVersion)
		if err != nil {
			return err
		}
		if compared != nil {
			*change = *compared
			return nil
		}
	}
	return df.addReleasesOfPeriod(ctx, d, change)
}

// addReleasesOfPeriod adds the releases between the two versions of a change that the registry got between the two points.
func (df differ) addReleasesOfPeriod(ctx context.Context, d *pointDiff, change *client.PinChange) error {
	if change.NewVersion == nil {
		return nil
	}
	// If the first point names the old version, notes also include releases from before that point: one transaction can record
	// many versions, in any order.
	firstEntity, _, isRelease := wire.SplitRelease(df.points[0])
	namesOldVersion := isRelease && (change.EntityID == firstEntity || change.OldEntityID == firstEntity)
	includesEarlier := df.writesNotes && namesOldVersion
	inPeriod := func(v client.ReleaseInfo) bool {
		return (includesEarlier || v.Revision > d.From) && v.Revision <= max(d.From, d.To)
	}
	reached := false // whether the list has come down to the new version
	o := client.ReleasesOptions{EntityID: change.EntityID, State: client.StateAll, Details: true}
	for v, err := range df.c.Releases(ctx, o, df.r.Freshness()...) {
		if err != nil || v.Version == cli.OrDash(change.OldVersion) {
			return err
		}
		isNew := v.Version == *change.NewVersion
		reached = reached || isNew
		if reached && (isNew || v.State == client.StateReleased) && inPeriod(v) {
			change.Releases = append(change.Releases, v)
		}
	}
	return nil
}

// leaveOutHotfixes moves the versions that came too late for the new version from change.Releases to change.Later.
func (df differ) leaveOutHotfixes(ctx context.Context, d *pointDiff, change *client.PinChange) error {
	if len(change.Releases) < 2 {
		return nil
	}
	from := change.EntityID + "@" + change.Releases[len(change.Releases)-1].Version // for a new entity, its lowest version
	if change.OldVersion != nil {
		from = cmp.Or(change.OldEntityID, change.EntityID) + "@" + *change.OldVersion
	}
	resp, err := df.c.Compare(ctx, from, change.EntityID+"@"+*change.NewVersion, false, df.r.Freshness()...)
	if cli.ExitCode(err) == cli.ExitNotFound { // a version was freed
		return nil
	} else if err != nil {
		return err
	}
	if resp.Truncated {
		markTruncated(df.r, d)
	}
	own := ownChange(resp)
	if own == nil {
		return nil
	}
	included := []client.ReleaseInfo{} // not null in JSON
	for _, v := range change.Releases {
		if slices.Contains(own.Later, v.Version) {
			change.Later = append(change.Later, v.Version)
		} else {
			included = append(included, v)
		}
	}
	change.Releases = included
	df.warnOfComparison(&client.CompareResponse{Changes: []client.PinChange{*change}})
	return nil
}

func writePointDiff(p *cli.Page, d *pointDiff) {
	var rows [][]string
	for _, c := range slices.Concat(d.Changes, d.Nested) {
		old := cli.OrDash(c.OldVersion)
		if c.OldEntityID != "" {
			old = c.OldEntityID + "@" + old
		}
		rows = append(rows, []string{pinName(c), old, "→", cli.OrDash(c.NewVersion)})
	}
	if len(rows) > 0 {
		p.Table([]string{"ENTITY", "OLD", "", "NEW"}, rows)
	}
	p.Gap()
	where := fmt.Sprintf("between revisions %d and %d", d.From, d.To)
	if d.Contents {
		where = "in the recorded contents"
	}
	p.Line("%s %s", cli.Count(len(rows), "entity differs", "entities differ"), where)
}
