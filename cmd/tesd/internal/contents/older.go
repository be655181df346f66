// This file exists only for clusters below feature level 9, which take contents only through a describe, and do not check them.

package contents

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/wire"
)

// IsUnsupported reports whether a request was refused because the cluster is too old for its contents.
func IsUnsupported(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		return false
	}
	lacksField := e.Code == client.CodeInvalidRequest && len(e.Details) == 1 && e.Details[0].Path == "contents"
	return lacksField || e.Code == client.CodeNotFound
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

// storeAsDetails is [List.Store] for an older cluster.
func (l List) storeAsDetails(ctx context.Context, c *client.Client, id, version, commit string) error {
	request := client.DescribeRequest{Versions: []client.DescribedVersion{l.describe(id, version, commit)}}
	if _, err := c.Describe(ctx, request); err != nil {
		return err
	}
	// The cluster skips a version that has details, and does not say so.
	v, err := Find(ctx, c, id, version)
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
		return refuse(client.ErrConflict, "%s@%s already has details without contents, and details cannot change until all nodes run a newer tesd", v.EntityID, v.Version)
	case !maps.Equal(stored, l):
		return refuse(client.ErrConflict, "%s@%s already has other contents, which cannot change until all nodes run a newer tesd", v.EntityID, v.Version)
	}
	return nil
}
