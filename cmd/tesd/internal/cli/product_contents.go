package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/fsm"
)

// AddContentsFlag adds the flag that names a file with the contents of a product's version.
func AddContentsFlag(c *cobra.Command, path *string) {
	c.Flags().StringVar(path, "contents", "", "store the ENTITY@VERSION lines of this `file` as the contents of the version; needs --ref")
}

// ReadContents reads the contents of a product from a file, and checks them against the registry.
func (r *Remote) ReadContents(ctx context.Context, c *client.Client, product, path string) (contents.List, error) {
	raw, err := r.ReadInput(path, "contents")
	if err != nil {
		return nil, err
	}
	list, reverted, err := contents.Read(ctx, c, product, path, raw)
	for _, pin := range reverted {
		r.Tell("tesd: warning: %s was reverted. Check that %s is meant to contain it.\n", Printable(pin), product)
	}
	return list, err
}

// StoreContents stores the contents of a released version, and says so.
func (r *Remote) StoreContents(ctx context.Context, c *client.Client, list contents.List, id, version, ref string) error {
	if err := list.Store(ctx, c, id, version, ref); err != nil {
		return err
	}
	r.Tell("tesd: %s %s contains %s.\n", id, version, Count(len(list), "component", "components"))
	return nil
}

// checkContains rejects a malformed value of --contains. Only the scheme of the component can judge the constraint.
func checkContains(text string) error {
	id, within, _ := splitRelease(text)
	if fsm.CheckEntityID(id) != nil || within == "" {
		return Usagef("--contains %q is not ENTITY@CONSTRAINT, such as auth@1.7.3 or 'auth@<1.7.4'", text)
	}
	return nil
}

// newSearch returns a search for the components that the values of --contains name.
func (r *Remote) newSearch(ctx context.Context, c *client.Client, product string, values []string) (*contents.Search, error) {
	var wanted []contents.Component
	for _, text := range values {
		id, within, _ := splitRelease(text)
		highest, err := r.findRelease(ctx, c, id, "")
		if err != nil {
			return nil, err
		}
		matches, err := r.rangeFor(ctx, c, highest, "--contains", within)
		if err != nil {
			return nil, err
		}
		isFinal, err := r.rangeFor(ctx, c, highest, "--contains", "*")
		if err != nil {
			return nil, err
		}
		wanted = append(wanted, contents.Component{ID: id, Matches: matches, IsFinal: isFinal})
	}
	return contents.NewSearch(product, wanted), nil
}

// containing returns the versions that q selects and that contain one of the components. It warns of those that it cannot judge.
func (r *Remote) containing(ctx context.Context, c *client.Client, q versionQuery, components []string) ([]client.ReleaseInfo, error) {
	search, err := r.newSearch(ctx, c, q.EntityID, components)
	if err != nil {
		return nil, err
	}
	showsDetails := q.Details
	q.Details, q.search = true, search
	list, err := r.releases(ctx, c, q)
	if err != nil {
		return nil, err
	}
	for _, doubt := range search.Doubts() {
		r.Tell("tesd: warning: check %s %s by hand: no contents, or a pre-release of the component.\n",
			doubt.Product, Printable(strings.Join(doubt.Versions, ", ")))
	}
	renames, err := search.Renames(ctx, c, r.Freshness()...)
	if err != nil {
		return nil, err
	}
	for _, warning := range renames {
		r.Tell("tesd: warning: %s\n", Printable(warning))
	}
	if !showsDetails {
		for i, v := range list {
			list[i].Details = client.Details{Commit: v.Commit, Tag: v.Tag}
		}
	}
	return list, nil
}
