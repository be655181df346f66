// Package contents reads, stores and searches the versions of the components that a version of a product consists of.
//
// The contents are requirements in the details of the product's version, with the ecosystem [wire.ContentsEcosystem].
package contents

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/wire"
)

// A List has the version of each component, by entity id.
type List map[string]string

// Of returns the contents among the details of a version. The list is empty if there are none.
func Of(d client.Details) List {
	list := List{}
	for _, r := range d.Requirements() {
		if r.Ecosystem == wire.ContentsEcosystem {
			list[r.Name] = r.Range
		}
	}
	return list
}

// describe returns a version whose details are the list and a commit.
func (l List) describe(id, version, commit string) client.DescribedVersion {
	var requires []client.Requirement
	for _, name := range slices.Sorted(maps.Keys(l)) {
		component := client.Package{Ecosystem: wire.ContentsEcosystem, Name: name}
		requires = append(requires, client.Requirement{Package: component, Range: l[name]})
	}
	return client.DescribedVersion{EntityID: id, Version: version, Details: client.Details{Commit: commit, Requires: &requires}}
}

// Check returns a [client.ErrConflict] if the list cannot become the contents of a version, because that has other details.
func (l List) Check(ctx context.Context, c *client.Client, id, version string) error {
	v, err := find(ctx, c, id, version)
	if err != nil || v.Commit == "" {
		return err
	}
	return l.compare(v)
}

// Store makes the list the contents of a released version. It succeeds if the version has the same contents already.
func (l List) Store(ctx context.Context, c *client.Client, id, version, commit string) error {
	request := client.DescribeRequest{Versions: []client.DescribedVersion{l.describe(id, version, commit)}}
	if _, err := c.Describe(ctx, request); err != nil {
		return err
	}
	// The cluster skips a version that has details, and does not say so.
	v, err := find(ctx, c, id, version)
	if err != nil {
		return err
	}
	if v.Commit == "" {
		return fmt.Errorf("the cluster has not stored the contents of %s@%s", id, version)
	}
	return l.compare(v)
}

// compare returns an error unless a version with details has the list as its contents.
func (l List) compare(v client.ReleaseInfo) error {
	switch stored := Of(v.Details); {
	case len(stored) == 0:
		return refuse(client.ErrConflict, "%s@%s already has details without contents, and details cannot change", v.EntityID, v.Version)
	case !maps.Equal(stored, l):
		return refuse(client.ErrConflict, "%s@%s already has other contents, which cannot change", v.EntityID, v.Version)
	}
	return nil
}

// find returns a version in any state with its details, or the zero value if the entity has no such version.
func find(ctx context.Context, c *client.Client, id, version string) (client.ReleaseInfo, error) {
	for v, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: id, Version: version, State: "all", Details: true, Limit: 1}) {
		return v, err
	}
	return client.ReleaseInfo{}, nil
}

// A refusal is an error that this package has found, in one of the client's classes of errors.
type refusal struct {
	class   error
	message string
}

func refuse(class error, format string, args ...any) error {
	return &refusal{class, fmt.Sprintf(format, args...)}
}

func (r *refusal) Error() string { return r.message }
func (r *refusal) Unwrap() error { return r.class }
