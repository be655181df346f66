package releasetool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
)

// recordContents records the one version of a request, and stores its contents.
func recordContents(ctx context.Context, r *cli.Remote, c *client.Client, req client.RecordRequest, key client.WriteOption, file string) (*client.BumpResponse, error) {
	v := req.Versions[0]
	list, err := r.ReadContents(ctx, c, v.EntityID, file)
	if err != nil {
		return nil, err
	}
	stored, err := contents.Find(ctx, c, v.EntityID, v.Version)
	if err != nil {
		return nil, err
	}
	set := client.ContentsRequest{EntityID: v.EntityID, Version: v.Version, Ref: v.Ref, Reservation: contents.PendingReservation(stored)}
	storeFirst := stored.Commit != "" // the contents of a failed release can be replaced only before it is recorded
	if req.DryRun {
		err = list.Check(ctx, c, stored)
	} else if storeFirst {
		err = list.Store(ctx, c, set)
	}
	if err != nil {
		return nil, err
	}
	resp, err := c.Record(ctx, req, key)
	if err != nil {
		return nil, err
	}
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
	r.TellContents(v.EntityID, v.Version, list)
	return resp, nil
}

// replaceContents corrects the contents of a released version.
func replaceContents(ctx context.Context, r *cli.Remote, file string, req client.ContentsRequest) error {
	return cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.BumpResponse, error) {
		list, err := r.ReadContents(ctx, c, req.EntityID, file)
		if err != nil {
			return nil, err
		}
		stored, err := contents.Find(ctx, c, req.EntityID, req.Version)
		if err != nil {
			return nil, err
		}
		if stored.Version == "" {
			return nil, cli.NewError(cli.ExitNotFound, fmt.Sprintf("%q has no version %q to correct", req.EntityID, req.Version))
		}
		warnOfOtherRef(r, stored, req.Ref)
		req.Contents = list.Pins()
		resp, err := c.SetContents(ctx, req, key)
		if contents.IsUnsupported(err) {
			return nil, errors.New("contents can be corrected only once all nodes run a newer tesd")
		}
		return resp, err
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

// warnOfOtherRef warns if a version was released with another ref, which a record does not replace. That is not an error, because
// one of the two refs may be a tag or a digest.
func warnOfOtherRef(r *cli.Remote, v client.ReleaseInfo, ref string) {
	matches := func(stored string) bool {
		return stored != "" && (strings.HasPrefix(stored, ref) || strings.HasPrefix(ref, stored))
	}
	known := cmp.Or(v.Ref, v.Commit)
	wasReleased := v.State == client.StateReleased || v.State == client.StateReverted
	if wasReleased && known != "" && !matches(v.Ref) && !matches(v.Commit) && ref != v.Tag {
		r.Tell("tesd: warning: %s %s has the ref %s, not %s, and keeps it. Check that you named the right version.\n",
			v.EntityID, cli.Printable(v.Version), cli.Printable(known), cli.Printable(ref))
	}
}
