package publish

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// recordBatch keeps a request below the cluster's limit of 1 MiB.
const recordBatch = 2000

// unrecordedTags returns the tagged versions that the ledger lacks, among the tags that counts accepts. Those of a
// package are in ascending order. A withdrawn version is left out, because recording it would release it again.
func unrecordedTags(packages []*plan.Package, counts func(*plan.Package, plan.ReleaseTag) bool) []client.RecordedVersion {
	versions := []client.RecordedVersion{}
	for _, p := range packages {
		var previous version.Version
		for _, tag := range p.Tags {
			a := p.History.Get(tag.Version)
			isInLedger := a.IsInCluster() && a.Is(plan.Released)
			isSecondTag := tag.Version.Compare(previous) == 0 // of one version, in another format
			if isInLedger || isSecondTag || a.Is(plan.Reverted) || !counts(p, tag) {
				continue
			}
			previous = tag.Version
			versions = append(versions, client.RecordedVersion{
				EntityID: p.ID, Version: tag.Version.String(), Ref: tag.Commit, ReleasedAt: wire.RecordableDate(tag.Time),
			})
		}
	}
	return versions
}

func entitiesOf(versions []client.RecordedVersion) []string {
	return mapSlice(versions, func(v client.RecordedVersion) string { return v.EntityID })
}

// createEntities creates the entities that recorded versions and releases need. A package without either gets no entity,
// because its initial version would count as released.
func (reg *registry) createEntities(ctx context.Context, packages []*plan.Package, recorded []client.RecordedVersion, releases []*plan.Release) error {
	initial := make(map[string]string)
	for _, r := range releases {
		initial[r.EntityID] = startOf(r).String()
	}
	for _, v := range slices.Backward(recorded) { // an entity starts with its lowest recorded version
		initial[v.EntityID] = v.Version
	}
	var entities []client.Entity
	for _, p := range packages {
		if last := highestReleasedInCluster(p.History); !p.Registered && !last.IsZero() { // its entity was deleted
			initial[p.ID] = last.String()
		}
		switch {
		case initial[p.ID] == "": // nothing to record or release
		case !p.Registered:
			entities = append(entities, client.Entity{
				ID: p.ID, Type: "component", UpdateStrategy: "independent", DisplayName: p.ID, DisplayInUI: true,
				Scheme: p.Scheme, CurrentVersion: initial[p.ID],
			})
		case p.LacksScheme: // the entity has no scheme, but the package needs another one than the default
			e, err := reg.client.Entity(ctx, p.ID)
			if err != nil {
				return err
			}
			e.Entity.Scheme = p.Scheme
			entities = append(entities, e.Entity)
		}
	}
	if entities == nil {
		return nil
	}
	_, err := reg.client.Apply(ctx, client.ApplyRequest{Entities: entities})
	return err
}

func highestReleasedInCluster(h plan.VersionHistory) (last version.Version) {
	for _, a := range h {
		if a.IsInCluster() && a.Is(plan.Released) {
			last = version.Max(last, a.Version)
		}
	}
	return last
}

// record adds released versions to the ledger, in batches. source can be nil.
func (reg *registry) record(ctx context.Context, versions []client.RecordedVersion, source *client.Source) error {
	for batch := range slices.Chunk(versions, recordBatch) {
		if _, err := reg.client.Record(ctx, client.RecordRequest{Versions: batch, Source: source}); err != nil {
			return err
		}
	}
	return nil
}

// register prepares the cluster for a new reservation. It registers all packages of the project. If the token is
// limited to some packages, the cluster refuses that, and it registers only those of the release.
func (alloc *clusterAllocator) register(ctx context.Context, d *decision) error {
	if err := alloc.checkNotFrozen(ctx, d); err != nil {
		return err
	}
	err := alloc.registerPackages(ctx, d, d.project.Packages)
	if !errors.Is(err, client.ErrNotAllowed) {
		return err
	}
	released := mapSlice(d.Releases, func(r *plan.Release) *plan.Package { return r.Base.Package })
	return alloc.registerPackages(ctx, d, released)
}

// checkNotFrozen keeps a run that a freeze will refuse from registering its packages. After a
// rollback, that write would start a second history, and a restore could not choose between the two.
func (alloc *clusterAllocator) checkNotFrozen(ctx context.Context, d *decision) error {
	rehearsal := d.bump()
	rehearsal.DryRun = true
	_, err := alloc.client.Reserve(ctx, rehearsal)
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Code == client.CodeRegistryFrozen {
		return err
	}
	return nil // the packages may not be registered yet, and the real request reports anything else
}

// registerPackages creates the entities of some packages, and records the tags that the plan is based on, so that the
// ledger has the versions from which the plan counts. It refuses to record for the packages of another repository.
func (alloc *clusterAllocator) registerPackages(ctx context.Context, d *decision, packages []*plan.Package) error {
	tagged := unrecordedTags(packages, d.isBasedOn)
	if err := alloc.owners.check(ctx, d.project, entitiesOf(tagged)); err != nil {
		return err
	}
	if err := alloc.createEntities(ctx, packages, tagged, d.Releases); err != nil {
		return err
	}
	versions := slices.Clone(tagged)
	// A baseline stands in for a missing tag. It is recorded too, because later runs must count from the same commit, even if
	// they would infer another one.
	for _, r := range d.Releases {
		if past := r.Base.Baseline; past != nil && past.Commit != nil {
			versions = append(versions, client.RecordedVersion{
				EntityID: r.EntityID, Version: past.Version.String(), Ref: past.Commit.ID,
				ReleasedAt: wire.RecordableDate(time.Unix(past.Commit.Time, 0)),
			})
		}
	}
	if err := alloc.record(ctx, versions, alloc.owners.source(d.project)); err != nil || len(tagged) == 0 {
		return err
	}
	slices.Reverse(tagged) // the list may be cut, and the latest versions matter most
	alloc.checkout.Logf("recorded from tags: %s", listVersions(tagged))
	return nil
}

// isBasedOn reports whether the plan is based on a tag: HEAD contains it, or it has the version of the package's last
// release. Only such tags are recorded, because a tag of another branch may be a mistake.
func (d *decision) isBasedOn(p *plan.Package, tag plan.ReleaseTag) bool {
	if d.repeats(p, tag.Version) { // an earlier run has pushed this tag, but this run has yet to reserve its version
		return false
	}
	return d.project.Ancestry.Contains(tag.Commit) || tag.Version.Compare(d.Bases.Of(p).Last) == 0
}

func listVersions(versions []client.RecordedVersion) string {
	return phrase.List(mapSlice(versions, func(v client.RecordedVersion) string { return v.EntityID + "@" + v.Version }))
}

// startOf returns the version from which the cluster moves a package, and with which a new entity starts. That is
// usually the old version. But the cluster counts it as released, and needs it to be below the new one. So it is a
// placeholder such as 0.0.0 if a first release keeps the manifest's version, or if the old one has failed offline.
// The same goes for a development version that the scheme does not allow.
func startOf(r *plan.Release) version.Version {
	old := r.Base.History.Get(r.Old)
	hasFailedOffline := old.Is(plan.Abandoned) && !old.IsInCluster()
	if r.Old.Compare(r.New) < 0 && !hasFailedOffline && r.Base.InScheme(r.Old) {
		return r.Old
	}
	for _, text := range []string{version.Initial(r.Base.Versioning), "0.dev0", "0.0.0-0"} { // the first that the scheme allows
		if v, err := r.Base.Versioning.Parse(text); err == nil && v.Compare(r.New) < 0 {
			return v
		}
	}
	return r.Old
}
