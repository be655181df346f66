package release

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/phrase"
	"github.com/tesd/tesd/cmd/tesd/internal/plan"
	"github.com/tesd/tesd/internal/version"
)

// recordBatch keeps a request below the cluster's limit of 1 MiB.
const recordBatch = 2000

// RecordTags records the release tags of all branches that the ledger lacks, and returns their versions. It creates the
// entities that are missing, and stores the details of the versions that have none.
func RecordTags(ctx context.Context, o Options, dryRun bool) ([]client.RecordedVersion, error) {
	c, err := findRepository(ctx, o)
	if err != nil {
		return nil, err
	}
	pr, err := c.readProject(ctx)
	if err != nil {
		return nil, err
	}
	if pr.History.Shallow {
		return nil, plan.ShallowError("release tags")
	}
	others := maps.Clone(pr.Tags.ByName)
	for _, p := range pr.Packages {
		for _, tag := range p.Tags {
			delete(others, tag.Name)
		}
	}
	if len(others) > 0 {
		c.Logf("skipping tags that are not releases of a package: %s", phrase.List(slices.Sorted(maps.Keys(others))))
	}
	versions := unrecordedTags(pr.Packages)
	if dryRun {
		return versions, nil
	}
	if err := c.register(ctx, pr.Packages, nil); err != nil {
		return versions, err
	}
	return versions, c.describeTags(ctx, pr)
}

func unrecordedTags(packages []*plan.Package) []client.RecordedVersion {
	versions := []client.RecordedVersion{}
	for _, p := range packages {
		for i, tag := range p.Tags {
			a := p.Ledger.Get(tag.Version)
			if !a.Is(plan.Released) && !a.Is(plan.Reverted) && (i == 0 || tag.Version.Compare(p.Tags[i-1].Version) != 0) {
				versions = append(versions, client.RecordedVersion{EntityID: p.ID, Version: tag.Version.String(), Ref: tag.Commit, ReleasedAt: tag.Time})
			}
		}
	}
	return versions
}

// register records the tags of packages, and creates the entities that they and the releases need. A package without
// either gets no entity, because its initial version would count as released.
func (c *checkout) register(ctx context.Context, packages []*plan.Package, releases []*plan.Release) error {
	initial := make(map[*plan.Package]version.Version)
	for _, r := range releases {
		initial[r.Base.Package] = startOf(r)
	}
	var entities []client.Entity
	for _, p := range packages {
		if len(p.Tags) > 0 {
			initial[p] = p.Tags[0].Version
		}
		switch {
		case initial[p].IsZero():
		case !p.Registered:
			entities = append(entities, client.Entity{
				ID: p.ID, Type: "component", UpdateStrategy: "independent", DisplayName: p.ID, DisplayInUI: true,
				Scheme: p.Scheme, CurrentVersion: initial[p].String(),
			})
		case p.LacksScheme: // the entity is from before schemes
			e, err := c.Client.Entity(ctx, p.ID)
			if err != nil {
				return err
			}
			e.Entity.Scheme = p.Scheme
			entities = append(entities, e.Entity)
		}
	}
	if entities != nil {
		if _, err := c.Client.Apply(ctx, client.ApplyRequest{Entities: entities}); err != nil {
			return err
		}
	}
	versions := unrecordedTags(packages)
	for _, r := range releases { // later runs must count from the same commit, although the evidence changes
		if past := r.Base.Baseline; past != nil && past.Commit != nil {
			versions = append(versions, client.RecordedVersion{EntityID: r.EntityID, Version: past.Version.String(), Ref: past.Commit.ID, ReleasedAt: time.Unix(past.Commit.Time, 0)})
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
	err := p.checkout.register(ctx, p.project.Packages, p.Releases)
	if !errors.Is(err, client.ErrNotAllowed) {
		return err
	}
	var released []*plan.Package
	for _, r := range p.Releases {
		released = append(released, r.Base.Package)
	}
	return p.checkout.register(ctx, released, p.Releases)
}

// startOf returns a version below the new one: the old one, or a placeholder if a first release takes the manifest's version.
func startOf(r *plan.Release) version.Version {
	if r.Old.Compare(r.New) < 0 {
		return r.Old
	}
	for _, text := range []string{"0.0.0", "0", "0.dev0", "0.0.0-0"} {
		if v, err := r.Base.Versioning.Parse(text); err == nil && v.Compare(r.New) < 0 {
			return v
		}
	}
	return r.Old
}
