package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"golang.org/x/sync/errgroup"
)

// This file gives the checks of package plan what the indexes and the archives say.

// ask returns what the indexes offer of some artifacts, under the same keys. It leaves out those
// whose index gives no answer. The error names a question that has failed, but not one that the
// settings or the package manager rule out.
func (m *packageManagers) ask(ctx context.Context, artifacts map[string]workspace.Artifact) (map[string]plan.Offer, error) {
	var mu sync.Mutex
	offers := make(map[string]plan.Offer)
	var g errgroup.Group
	g.SetLimit(cmp.Or(m.jobs, upload.DefaultJobs))
	for key, a := range artifacts {
		g.Go(func() error {
			offer, err := m.batch.Offer(ctx, a)
			if errors.Is(err, upload.ErrNoIndex) {
				return nil
			} else if err != nil {
				return fmt.Errorf("asking the index for the latest version of %s: %w", a.Name, err)
			}
			mu.Lock()
			defer mu.Unlock()
			offers[key] = plan.Offer(offer)
			return nil
		})
	}
	err := g.Wait()
	return offers, err
}

// checkLatest returns an error if a new release would ignore the latest version of its index.
// askErr says that an index has failed to answer, so that its packages are unchecked.
func (m *packageManagers) checkLatest(ctx context.Context, p *plan.Plan) (ignored, askErr error) {
	artifacts := make(map[string]workspace.Artifact)
	for _, r := range p.Releases {
		for _, a := range m.uploadOf(r).Artifacts {
			artifacts[a.Key()] = a
		}
	}
	offers, askErr := m.ask(ctx, artifacts)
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
	return p.CheckLatest(all), askErr
}

// evidence returns what the indexes and some archives show about the needs of a release.
func (m *packageManagers) evidence(ctx context.Context, archives []upload.Archive) plan.Evidence {
	e := plan.Evidence{
		Ask: func(artifacts map[string]workspace.Artifact) map[string]plan.Offer {
			offers, _ := m.ask(ctx, artifacts) // without an answer, only the known releases count
			return offers
		},
		Packed: make(map[string]workspace.Packed),
	}
	for _, a := range archives {
		if a.Needs != nil {
			e.Packed[a.Package.ID] = a.Needs
		}
	}
	return e
}
