// Package product implements the flag --contents. A product is an entity whose versions have
// contents, which are the exact versions of its components.
package product

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/wire"
)

// AddContentsFlag adds the flag that names a file with the contents of a product's version.
func AddContentsFlag(c *cobra.Command, path *string) {
	c.Flags().StringVar(path, "contents", "", "store the ENTITY@VERSION lines in this `file` as the contents of the version; needs --ref")
}

// ReadContents reads the contents of a product from a file, and checks them against the registry.
func ReadContents(ctx context.Context, r *cli.Remote, c *client.Client, product, path string) (contents.List, error) {
	raw, err := r.ReadInput(path, "contents")
	if err != nil {
		return nil, err
	}
	list, remarks, err := contents.Read(ctx, c, product, path, raw)
	for _, remark := range remarks {
		r.Tell("tesd: %s\n", cli.Printable(remark))
	}
	return list, err
}

// AddContents reads the contents in a file, and adds them to a bump or a reservation. It returns nil if path is empty.
func AddContents(ctx context.Context, r *cli.Remote, req *client.BumpRequest, path string) (contents.List, error) {
	switch {
	case path == "":
		return nil, nil
	case req.Ref == "":
		return nil, cli.Usagef("--contents needs --ref, such as the commit that is being released")
	case req.Once || ID(*req) == "":
		return nil, cli.Usagef("--contents cannot be combined with --once or --all")
	}
	c, err := r.Client()
	if err != nil {
		return nil, err
	}
	list, err := ReadContents(ctx, r, c, ID(*req), path)
	if err != nil {
		return nil, err
	}
	req.Contents = new(list.Pins())
	return list, nil
}

// ID returns the entity that gets the contents of a request.
func ID(req client.BumpRequest) string { return NamedEntities(req)[0] }

// OtherVersions removes the versions of one entity from a list of ENTITY@VERSION. A command that
// stores a product's contents with a second request uses it to avoid a false warning that they are
// missing.
func OtherVersions(names []string, id string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		entity, _, _ := wire.SplitRelease(name)
		return entity == id
	})
}

// TellContents says that a version has contents.
func TellContents(r *cli.Remote, id, version string, list contents.List) {
	r.Tell("tesd: %s %s contains %s.\n", id, version, cli.Count(len(list), "component", "components"))
}

// StoreAfterRelease stores or confirms the contents of a version that has just been released. It continues after a signal, because
// the release cannot be undone.
func StoreAfterRelease(ctx context.Context, r *cli.Remote, c *client.Client, req client.BumpRequest, version, path string, list contents.List) error {
	id := ID(req)
	err := list.Store(context.WithoutCancel(ctx), c, client.ContentsRequest{EntityID: id, Version: version, Ref: req.Ref})
	if err != nil && !errors.Is(err, client.ErrConflict) {
		r.Tell("tesd: %s %s is released, but its contents may not have been stored. To store them: %s\n", id, version, StoreCommand(r, req, version, path))
	}
	return cli.WithoutKeyAdvice("the write of the contents", err)
}

// StoreCommand returns the command line that stores the contents in a file afterwards.
func StoreCommand(r *cli.Remote, req client.BumpRequest, version, path string) string {
	return r.Suggest("record", []string{ID(req), version}, "--ref", req.Ref, "--contents", path)
}

// NamedEntities returns the entities that a request names.
func NamedEntities(req client.BumpRequest) (ids []string) {
	if req.Targets == nil {
		return []string{req.EntityID}
	}
	for _, target := range *req.Targets {
		if !slices.Contains(ids, target.EntityID) {
			ids = append(ids, target.EntityID)
		}
	}
	return ids
}
