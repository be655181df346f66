package release

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/version"
)

// recordBatch keeps a request below the cluster's limit of 1 MiB.
const recordBatch = 2000

// RecordTags records the release tags of all branches that the ledger lacks, and returns their versions. It creates the
// entities that are missing.
func RecordTags(ctx context.Context, o Options, dryRun bool) ([]client.RecordedVersion, error) {
	c, err := findRepository(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := c.read(ctx); err != nil {
		return nil, err
	}
	if c.history.shallow {
		return nil, errShallow("release tags")
	}
	others := maps.Clone(c.tags)
	for _, p := range c.packages {
		for _, tag := range p.tags {
			delete(others, tag.Name)
		}
	}
	if len(others) > 0 {
		c.Logf("skipping tags that are not releases of a package: %s", enumerate(slices.Sorted(maps.Keys(others))))
	}
	versions := unrecordedTags(c.packages)
	if dryRun {
		return versions, nil
	}
	return versions, c.register(ctx, c.packages, nil)
}

func unrecordedTags(packages []*pkg) []client.RecordedVersion {
	versions := []client.RecordedVersion{}
	for _, p := range packages {
		for i, tag := range p.tags {
			a := p.ledger[tag.version.Key()]
			if !a.is(stateReleased) && !a.is(stateReverted) && (i == 0 || tag.version.Compare(p.tags[i-1].version) != 0) {
				versions = append(versions, client.RecordedVersion{EntityID: p.ID, Version: tag.version.String(), Ref: tag.Commit, ReleasedAt: tag.Time})
			}
		}
	}
	return versions
}

// register records the tags of packages, and creates the entities that they and the releases need. A package without
// either gets no entity, because its initial version would count as released.
func (c *checkout) register(ctx context.Context, packages []*pkg, releases []*Release) error {
	initial := make(map[*pkg]version.Version)
	for _, r := range releases {
		initial[r.pkg] = r.from()
	}
	var entities []client.Entity
	for _, p := range packages {
		if len(p.tags) > 0 {
			initial[p] = p.tags[0].version
		}
		switch {
		case initial[p].IsZero():
		case p.entity == nil:
			entities = append(entities, client.Entity{
				ID: p.ID, Type: "component", UpdateStrategy: "independent", DisplayName: p.ID, DisplayInUI: true,
				Scheme: p.Scheme, CurrentVersion: initial[p].String(),
			})
		case p.entity.Scheme == "" && p.scheme != version.SemVer{}: // it is from before schemes
			e := *p.entity
			e.Scheme = p.Scheme
			entities = append(entities, e)
		}
	}
	if entities != nil {
		if _, err := c.Client.Apply(ctx, client.ApplyRequest{Entities: entities}); err != nil {
			return err
		}
	}
	versions := unrecordedTags(packages)
	for _, r := range releases { // later runs must count from the same commit, although the evidence changes
		if past := r.pkg.presumed; past != nil && past.commit != nil {
			versions = append(versions, client.RecordedVersion{EntityID: r.EntityID, Version: past.version.String(), Ref: past.commit.id, ReleasedAt: past.commit.time})
		}
	}
	for batch := range slices.Chunk(versions, recordBatch) {
		if _, err := c.Client.Record(ctx, client.RecordRequest{Versions: batch}); err != nil {
			return err
		}
	}
	return nil
}

// register prepares the registry for the plan. A token may be limited to the packages that it releases.
func (p *Plan) register(ctx context.Context) error {
	err := p.checkout.register(ctx, p.checkout.packages, p.Releases)
	if !errors.Is(err, client.ErrNotAllowed) {
		return err
	}
	var released []*pkg
	for _, r := range p.Releases {
		released = append(released, r.pkg)
	}
	return p.checkout.register(ctx, released, p.Releases)
}

// from returns a version below the new one: the old one, or a placeholder if a first release takes the manifest's version.
func (r *Release) from() version.Version {
	if r.old.Compare(r.new) < 0 {
		return r.old
	}
	for _, text := range []string{"0.0.0", "0", "0.dev0", "0.0.0-0"} {
		if v, err := r.pkg.scheme.Parse(text); err == nil && v.Compare(r.new) < 0 {
			return v
		}
	}
	return r.old
}
