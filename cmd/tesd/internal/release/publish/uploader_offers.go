package publish

import (
	"cmp"
	"context"
	"sync"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"golang.org/x/sync/errgroup"
)

// This file gives the checks of package plan what the indexes and the archives say.

// ask returns what the indexes offer of some artifacts, under the same keys. It leaves out those
// whose index gives no answer, because the checks then rely on what the checkout knows.
func (m *packageManagers) ask(ctx context.Context, artifacts map[string]workspace.Artifact) map[string]plan.Offer {
	var mu sync.Mutex
	offers := make(map[string]plan.Offer)
	var g errgroup.Group
	g.SetLimit(cmp.Or(m.jobs, upload.DefaultJobs))
	for key, a := range artifacts {
		g.Go(func() error {
			offer, err := m.batch.Offer(ctx, a)
			if err != nil {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			offers[key] = plan.Offer(offer)
			return nil
		})
	}
	g.Wait()
	return offers
}

// checkLatest returns an error if a new release would ignore the latest version of its index.
func (m *packageManagers) checkLatest(ctx context.Context, p *plan.Plan) error {
	artifacts := make(map[string]workspace.Artifact)
	for _, r := range p.Releases {
		for _, a := range m.uploadOf(r).Artifacts {
			artifacts[a.Key()] = a
		}
	}
	offers := m.ask(ctx, artifacts)
	settings := upload.Open(m.checkout.Root, m.environ)
	var all []plan.Latest
	for _, r := range p.Releases {
		for _, a := range m.uploadOf(r).Artifacts {
			l := plan.Latest{Release: r, Version: offers[a.Key()].Latest, HasDistTags: isNPM(a)}
			if isNPM(a) {
				tag := cmp.Or(a.Manifest.Str("publishConfig", "tag"), upload.ChosenDistTag(m.checkout.Repo.Getenv),
					settings.NPMRCTag([]workspace.Artifact{a}), upload.LatestTag)
				l.HasOwnTag = tag != upload.LatestTag
			}
			all = append(all, l)
		}
	}
	return p.CheckLatest(all)
}

// evidence returns what the indexes and some archives show about the needs of a release.
func (m *packageManagers) evidence(ctx context.Context, archives []upload.Archive) plan.Evidence {
	e := plan.Evidence{
		Ask:    func(artifacts map[string]workspace.Artifact) map[string]plan.Offer { return m.ask(ctx, artifacts) },
		Packed: make(map[string]workspace.Packed),
	}
	for _, a := range archives {
		if a.Needs != nil {
			e.Packed[a.Package.ID] = a.Needs
		}
	}
	return e
}
