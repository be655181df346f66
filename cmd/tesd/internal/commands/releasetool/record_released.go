package releasetool

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/product"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/wire"
)

// This file has what "tesd record" needs to know about versions that are already released.

// completeCorrection adds the contents of a file to a request. If the request has no ref, it adds that of the version.
func completeCorrection(ctx context.Context, r *cli.Remote, c *client.Client, file string, req *client.ContentsRequest) error {
	stored, err := contents.Find(ctx, c, req.EntityID, req.Version)
	cannotRead := wire.HasCode(err, client.CodeForbidden)
	switch {
	case cannotRead && req.Ref == "":
		return cli.Usagef("--replace needs --ref here, because the token may not read the commit of %s %s", req.EntityID, req.Version)
	case cannotRead:
		raw, err := r.ReadInput(file, "contents")
		if err == nil {
			req.Contents, err = contents.Parse(file, raw)
		}
		if slices.ContainsFunc(req.Contents, func(pin client.EntityVersion) bool { return strings.Contains(pin.Version, "+") }) {
			r.TellWarning("the token may not read, so tesd cannot check the build metadata of the pins. For that check, add the read permission.")
		}
		return err
	case err != nil:
		return err
	case stored.Version == "":
		return cli.NewError(cli.ExitNotFound, fmt.Sprintf("%q has no version %q to correct", req.EntityID, req.Version))
	}
	req.Ref = cmp.Or(req.Ref, stored.Commit, stored.Ref)
	if req.Ref == "" {
		return cli.Usagef("--replace needs --ref here, because %s %s has neither a commit nor a ref", req.EntityID, req.Version)
	}
	list, err := product.ReadContents(ctx, r, c, req.EntityID, file)
	if err != nil {
		return err
	}
	req.Contents = list.Pins()
	lookup.WarnOfOtherBuild(r.App, req.Version, stored)
	warnOfOtherRef(r, stored, req.Ref)
	return nil
}

// warnOfOtherRef warns if a version was released with another ref, which a record does not replace. That is not an error, because
// one of the two refs may be a tag or a digest.
func warnOfOtherRef(r *cli.Remote, v client.ReleaseInfo, ref string) {
	matches := func(stored string) bool {
		return stored != "" && (strings.HasPrefix(stored, ref) || strings.HasPrefix(ref, stored))
	}
	known := cmp.Or(v.Ref, v.Commit)
	wasReleased := v.State == client.StateReleased || v.State == client.StateReverted
	isSameRef := matches(v.Ref) || matches(v.Commit) || ref == v.Tag
	if wasReleased && known != "" && !isSameRef {
		r.Tell("tesd: warning: %s %s has the ref %s, not %s, and keeps it. Check that you named the right version.\n",
			v.EntityID, cli.Printable(v.Version), cli.Printable(known), cli.Printable(ref))
	}
}

// protectedBy returns those versions of a record without a transaction that it keeps from being freed. Only the versions of a bump
// or a batch can be freed, so the record makes no difference to other versions. It ignores errors, because a token may
// record without the permission to read.
func protectedBy(ctx context.Context, r *cli.Remote, c *client.Client, req client.RecordRequest) (protected []client.ReleaseInfo) {
	for _, named := range req.Versions {
		v, err := contents.Find(ctx, c, named.EntityID, named.Version)
		if err != nil || v.Uploaded {
			continue
		}
		e, _ := lookup.EventAt(ctx, c, v.Revision)
		if e.Kind == client.KindBump || e.Kind == client.KindBatch {
			protected = append(protected, v)
		}
	}
	return protected
}
