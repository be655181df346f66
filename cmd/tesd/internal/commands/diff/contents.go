package diff

import (
	"context"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// nameOneEntity reports whether two points are versions of the same entity, under any of its ids.
func nameOneEntity(ctx context.Context, r *cli.Remote, c *client.Client, points []string) (bool, error) {
	id, oldVersion, _ := wire.SplitRelease(points[0])
	other, newVersion, _ := wire.SplitRelease(points[1])
	if oldVersion == "" || newVersion == "" {
		return false, nil
	}
	if id == other {
		return true, nil
	}
	// Unlike a lookup, a comparison also knows the ids of a deleted entity.
	resp, err := c.Compare(ctx, points[0], points[1], false, r.Freshness()...)
	if cli.ExitCode(err) == cli.ExitNotFound {
		// The comparison of points will say what is missing.
		return false, nil
	} else if err != nil {
		return false, err
	}
	return !resp.Unrelated, nil
}

// warnOfTwoProducts warns if two points are versions of different entities, and both have contents. The diff ignores those.
func warnOfTwoProducts(ctx context.Context, r *cli.Remote, c *client.Client, points []string) {
	for _, point := range points {
		id, version, _ := wire.SplitRelease(point)
		if version == "" {
			return
		}
		v, err := contents.Find(ctx, c, id, version)
		if err != nil || len(contents.Of(v.Details)) == 0 { // the comparison of points reports any error
			return
		}
	}
	r.Tell("tesd: warning: %s and %s are different products, so this compares what was current at the two times, and not their contents. "+
		"\"tesd show\" lists the contents of each.\n", cli.Printable(points[0]), cli.Printable(points[1]))
}

// findVersions looks up the two versions that the points name. lacking has the points whose versions have no contents.
func (df differ) findVersions(ctx context.Context) (versions [2]client.ReleaseInfo, lacking []string, err error) {
	for side, point := range df.points {
		id, version, _ := wire.SplitRelease(point)
		versions[side], err = lookup.FindRelease(ctx, df.r, df.c, id, version)
		if err != nil {
			return versions, nil, err
		}
		if len(contents.Of(versions[side].Details)) == 0 {
			lacking = append(lacking, point)
		}
	}
	return versions, lacking, nil
}

// diffContents compares the contents of two versions of one product, including nested products.
func (df differ) diffContents(ctx context.Context, versions [2]client.ReleaseInfo) (*pointDiff, error) {
	resp, err := df.c.Compare(ctx, df.points[0], df.points[1], df.listsReleases, df.r.Freshness()...)
	if err != nil {
		return nil, err
	}
	d := &pointDiff{From: versions[0].Revision, To: versions[1].Revision, Changes: []client.PinChange{}, Contents: true, Truncated: resp.Truncated}
	all := resp.Changes

	// These warnings hold whichever entities the filter keeps.
	d.Jumps = resp.Jumps
	lookup.WarnOfJumps(df.r, d.Jumps)
	for side, v := range versions {
		warnOfUnreleased(df.r, d, df.points[side], v)
	}
	warnOfLacking(df.r, d, all)
	if df.writesNotes {
		warnOfUnlinkedIDs(ctx, df.r, df.c, all)
	}

	kept, err := keepMatching(ctx, df.r, df.c, all, df.filter)
	if err != nil {
		return nil, err
	}
	if df.filter != "" {
		tellOtherPlaces(df.r, all, kept)
	}
	df.warnOfComparison(&client.CompareResponse{Changes: kept, Truncated: resp.Truncated})
	for _, change := range kept {
		if change.Via == nil {
			d.Changes = append(d.Changes, change)
		} else {
			d.Nested = append(d.Nested, change)
		}
	}
	slices.SortStableFunc(d.Changes, func(a, b client.PinChange) int { return strings.Compare(a.EntityID, b.EntityID) })
	return d, nil
}

// warnOfUnreleased warns if v, the version that a point names, is reserved or abandoned.
func warnOfUnreleased(r *cli.Remote, d *pointDiff, point string, v client.ReleaseInfo) {
	isUnreleased := v.State == client.StateReserved || v.State == client.StateAbandoned
	isOwn := v.Reservation != 0 && v.Reservation == r.EnclosingReservation() // a release job is writing its notes
	if isUnreleased && !isOwn {
		r.Tell("tesd: warning: %s was not released: it is %s.\n", cli.Printable(point), v.State)
	}
	if v.State == client.StateAbandoned { // the notes of a reserved version are usually published with it
		d.warnings = append(d.warnings, "`"+point+"` was not released: it is abandoned.")
	}
}

// warnOfLacking warns of each version of a nested product that has no contents, and adds it to d.Lacking.
func warnOfLacking(r *cli.Remote, d *pointDiff, changes []client.PinChange) {
	for _, change := range changes {
		d.Lacking = append(d.Lacking, change.Lacking...)
		for _, side := range change.Lacking {
			r.Tell("tesd: warning: %s has no contents, so the changes inside it are not listed. Store them with \"tesd record --contents\".\n", cli.Printable(side))
			d.warnings = append(d.warnings, "`"+side+"` has no stored contents, so the changes inside it are not listed.")
		}
	}
}

// tellOtherPlaces says where else a product has the changes that a filter has kept. If a nested product changes in the same way in
// several places, a comparison lists its components only at the first. The filter may have removed the rows of the other places.
func tellOtherPlaces(r *cli.Remote, all, kept []client.PinChange) {
	hasKept := make(map[string]bool) // by the names of nested products
	for _, change := range kept {
		for via := change.Via; len(via) > 0 && !hasKept[strings.Join(via, " > ")]; via = via[:len(via)-1] {
			hasKept[strings.Join(via, " > ")] = true
		}
	}
	firstPlace := make(map[[4]string]string)
	for _, change := range all {
		move := [4]string{change.OldEntityID, cli.OrDash(change.OldVersion), change.EntityID, cli.OrDash(change.NewVersion)}
		first, isRepeated := firstPlace[move]
		if !isRepeated {
			firstPlace[move] = pinName(change)
		} else if hasKept[first] {
			r.Tell("tesd: the changes inside %s are also in %s.\n", cli.Printable(first), cli.Printable(pinName(change)))
		}
	}
}

// compareOwn is [differ.compareVersions] for the two points. It returns nil if the filter leaves out their entity.
func (df differ) compareOwn(ctx context.Context, d *pointDiff) (*client.PinChange, error) {
	oldID, _, _ := wire.SplitRelease(df.points[0])
	newID, _, _ := wire.SplitRelease(df.points[1])
	kept, err := keepMatching(ctx, df.r, df.c, []client.PinChange{{EntityID: newID, OldEntityID: oldID}}, df.filter)
	if len(kept) == 0 {
		return nil, err
	}
	return df.compareVersions(ctx, d, df.points[0], df.points[1])
}

// compareVersions returns what lies between two versions of one entity, whatever their contents, and warns of a lost hotfix. It
// returns nil if the ledger lacks one of the versions. It also returns nil if there are too many
// versions to compare, and then marks d as truncated.
func (df differ) compareVersions(ctx context.Context, d *pointDiff, from, to string) (*client.PinChange, error) {
	resp, err := df.c.Compare(ctx, from, to, df.listsReleases, df.r.Freshness()...)
	if wire.HasCode(err, client.CodeRevisionNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	own := ownChange(resp)
	if own != nil {
		df.warnOfComparison(&client.CompareResponse{Changes: []client.PinChange{*own}})
	}
	if resp.Truncated {
		markTruncated(df.r, d)
		return nil, nil
	}
	return own, nil
}

// markTruncated notes that d was not checked for hotfixes, and warns of that once.
func markTruncated(r *cli.Remote, d *pointDiff) {
	if !d.Truncated {
		r.Tell("tesd: warning: there are too many versions to check for lost hotfixes. Compare versions that are closer to each other.\n")
	}
	d.Truncated = true
}

// ownChange returns what a comparison says about the two versions themselves, or nil if they do not differ.
func ownChange(resp *client.CompareResponse) *client.PinChange {
	if len(resp.Changes) > 0 {
		return &resp.Changes[0]
	}
	return resp.Own
}

// warnOfComparison says what the new version may have lost, and what the comparison leaves out.
func (df differ) warnOfComparison(resp *client.CompareResponse) {
	for _, change := range resp.Changes {
		name, version := cli.Printable(pinName(change)), cli.Printable(cli.OrDash(change.NewVersion))
		var missing []string
		for _, v := range change.Missing {
			missing = append(missing, v.Version)
		}
		if missing != nil {
			df.r.Tell("tesd: warning: %s %s does not follow %s, so it may lack changes that the old version had. Check that they were merged, or dropped on purpose.\n",
				name, version, cli.Printable(phrase.List(missing)))
		}
		if change.Partial != nil {
			df.r.Tell("tesd: warning: %s %s may include only part of %s. Check that the components' changes were merged, or dropped on purpose.\n",
				name, version, cli.Printable(phrase.List(change.Partial)))
		}
		if change.Later != nil && df.writesNotes {
			df.r.Tell("tesd: the notes leave out %s %s, whose changes %s may not include.\n", name, cli.Printable(phrase.List(change.Later)), version)
		}
	}
	if resp.Truncated {
		df.r.Tell("tesd: warning: the result is incomplete, because there is too much to list. Compare versions that are closer to each other.\n")
	}
}

// warnOfUnlinkedIDs warns if a product has gained a component, and lost one whose entity was deleted. That is how a rename looks if
// it was made by a copy, and the notes then lack the versions between the two pins.
func warnOfUnlinkedIDs(ctx context.Context, r *cli.Remote, c *client.Client, changes []client.PinChange) {
	if !slices.ContainsFunc(changes, func(change client.PinChange) bool { return change.OldVersion == nil }) {
		return
	}
	for _, change := range changes {
		if change.NewVersion != nil {
			continue
		}
		if _, err := c.Entity(ctx, change.EntityID, r.Freshness()...); wire.HasCode(err, client.CodeEntityNotFound) && client.RenamedTo(err) == "" {
			r.Tell("tesd: warning: %s was deleted, so the notes are incomplete if an added component continues it. In that case, give that entity \"formerly: %[1]s\".\n",
				cli.Printable(change.EntityID))
		}
	}
}

// pinName names a changed component, after the nested products that it is in.
func pinName(c client.PinChange) string {
	return strings.Join(append(slices.Clone(c.Via), c.EntityID), " > ")
}
