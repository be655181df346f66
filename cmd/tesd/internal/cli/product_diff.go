package cli

import (
	"context"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
)

// diffContents compares the contents of two versions of one product. It returns nil unless the points are such versions.
func (r *Remote) diffContents(ctx context.Context, c *client.Client, points []string) (*pointDiff, error) {
	product, oldVersion, _ := splitRelease(points[0])
	other, newVersion, _ := splitRelease(points[1])
	if product != other || oldVersion == "" || newVersion == "" {
		return nil, nil
	}
	var versions [2]client.ReleaseInfo
	for side, version := range []string{oldVersion, newVersion} {
		v, err := r.findRelease(ctx, c, product, version)
		if exitCode(err) == ExitNotFound { // the comparison of points says more about it
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		versions[side] = v
	}
	before, after := contents.Of(versions[0].Details), contents.Of(versions[1].Details)
	if len(before) == 0 && len(after) == 0 {
		return nil, nil
	}
	for side, list := range []contents.List{before, after} {
		if len(list) == 0 {
			r.Tell("tesd: warning: %s has no contents, so this compares what was current at the two times. Store them with \"tesd record --contents\".\n",
				Printable(points[side]))
			return nil, nil
		}
	}
	before[product], after[product] = versions[0].Version, versions[1].Version
	d := &pointDiff{From: versions[0].Revision, To: versions[1].Revision, Changes: changesBetween(before, after), Contents: true}
	for i, change := range d.Changes {
		// The pins decide, and not the times. A new component has only the notes of its pinned version.
		isNew := change.OldVersion == nil
		counts := func(v client.ReleaseInfo) bool { return !isNew || v.Version == after[change.EntityID] }
		if change.EntityID == product { // a version cannot contain a hotfix that came after it
			counts = func(v client.ReleaseInfo) bool {
				return v.Revision <= d.To || releaseTime(v).Before(releaseTime(versions[1])) // it may have been imported later
			}
		}
		if err := r.addReleases(ctx, c, &d.Changes[i], counts); err != nil && !HasCode(err, client.CodeEntityNotFound) {
			return nil, err
		}
	}
	return d, nil
}
