package releasetool

import (
	"context"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/product"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
)

// recordContents records the one version in the arguments, and stores its contents.
func recordContents(ctx context.Context, r *cli.Remote, o recordOptions) error {
	req := o.request()
	send := func(c *client.Client, key client.WriteOption) (*client.BumpResponse, error) {
		resp, err := recordAndStore(ctx, r, c, req, key, o.contentsFile)
		if err == nil && !o.dryRun {
			warnOfIgnoredOrigins(ctx, r, c, req.Versions, resp, false) // recordAndStore has checked the ref
			tellOfMissingDates(ctx, r, c, req.Versions[0], resp)
		}
		return resp, err
	}
	return cli.WriteAndPrint(r, send, func(p *cli.Page, resp *client.BumpResponse) {
		// If the version is not new, its contents may still be, so "Nothing new to record" would be wrong.
		if done := newlyRecorded(o, resp); len(done.Versions) > 0 {
			writeRecorded(p, done)
		}
	})
}

// recordAndStore makes the two writes of [recordContents], and returns the response to the record.
func recordAndStore(ctx context.Context, r *cli.Remote, c *client.Client, req client.RecordRequest, key client.WriteOption, file string) (*client.BumpResponse, error) {
	v := req.Versions[0]
	list, err := product.ReadContents(ctx, r, c, v.EntityID, file)
	if err != nil {
		return nil, err
	}
	stored, err := contents.Find(ctx, c, v.EntityID, v.Version)
	if err != nil {
		return nil, err
	}
	set := client.ContentsRequest{EntityID: v.EntityID, Version: v.Version, Ref: v.Ref}
	set.Reservation = contents.PendingReservation(stored)
	// The contents of a failed release can be replaced only before it is recorded. But the details of
	// another id's release may not be those of this one, which must get none if the record fails.
	storeFirst := stored.Commit != "" && (stored.EntityID == v.EntityID || set.Reservation != 0)
	if storeFirst && !req.DryRun {
		err = list.Store(ctx, c, set)
	} else {
		err = list.Check(ctx, c, set, stored)
	}
	if err != nil {
		return nil, err
	}
	resp, err := c.Record(ctx, req, key)
	if err != nil {
		return nil, err
	}
	resp.MissingContents = product.OtherVersions(resp.MissingContents, v.EntityID)
	warnOfOtherRef(r, stored, v.Ref)
	if req.DryRun {
		r.Tell("tesd: %s %s would contain %s.\n", v.EntityID, v.Version, cli.Count(len(list), "component", "components"))
		return resp, nil
	}
	if !storeFirst {
		if err := list.Store(ctx, c, set); err != nil {
			return nil, err
		}
	}
	product.TellContents(r, v.EntityID, v.Version, list)
	return resp, nil
}

// replaceContents corrects the contents of a released version.
func replaceContents(ctx context.Context, r *cli.Remote, o recordOptions) error {
	req := client.ContentsRequest{
		EntityID: o.entity, Version: o.versions[0].Version, Ref: o.ref, Replace: true, Reason: o.reason, DryRun: o.dryRun,
	}
	return cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.BumpResponse, error) {
		if err := completeCorrection(ctx, r, c, o.contentsFile, &req); err != nil {
			return nil, err
		}
		return c.SetContents(ctx, req, key)
	}, func(p *cli.Page, resp *client.BumpResponse) {
		switch {
		case len(resp.Allocated) == 0:
			p.Line("Nothing to correct: %s %s already has these contents.", req.EntityID, req.Version)
		case req.DryRun:
			p.Line("Dry run: would correct the contents of %s %s.", req.EntityID, req.Version)
		default:
			p.Line("Corrected the contents of %s %s.", req.EntityID, req.Version)
		}
	})
}
