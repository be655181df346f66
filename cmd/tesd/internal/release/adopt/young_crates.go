package adopt

import (
	"context"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// sampledFeatures is the number of recent features and breaking changes that show a project's habit.
const sampledFeatures = 200

// YoungCrates returns the setting that makes a feature a patch below 1.0, if a public crate has
// such a version. For Cargo, the step from 0.7 to 0.8 is a break. There is no setting if most of the
// recent releases with features have taken that step all the same.
func YoungCrates(ctx context.Context, repo *git.Repo, bases *plan.Bases) ([]config.Setting, error) {
	crates := filter(bases.List, func(b *plan.Base) bool {
		isCrate := slices.ContainsFunc(b.Manifests(), func(a workspace.Artifact) bool { return a.Ecosystem == workspace.Cargo })
		return isCrate && !b.Private && !b.Excluded && b.Declared.Part(0) == 0
	})
	feature := intent.NewCommitRules(bases.Config).Parse("feat: change", 1).Changes[0]
	if crates == nil || bases.Changesets != nil || feature.LevelBelowOne != intent.Minor {
		return nil, nil
	}
	if isHabit, err := featuresAreMinor(ctx, repo, bases, crates); isHabit || err != nil {
		return nil, err
	}
	return []config.Setting{{
		Key: []string{"commits", "below-1.0", "feat"}, Value: intent.Patch.String(),
		Evidence: "For Cargo, the step from 0.7 to 0.8 is a breaking change, so a feature must not take it.",
	}}, nil
}

// featuresAreMinor reports whether most of the crates' releases that have a feature, but no breaking
// change, have raised the minor version.
func featuresAreMinor(ctx context.Context, repo *git.Repo, bases *plan.Bases, crates []*plan.Base) (bool, error) {
	var commits []git.Commit
	breaks := make(map[string]bool)
	for _, c := range bases.Ancestry.Commits {
		if len(commits) == sampledFeatures {
			break
		}
		if c.Parsed() == nil {
			continue
		}
		breaks[c.ID] = slices.ContainsFunc(c.Parsed().Changes, func(c intent.Change) bool { return c.Breaking })
		if breaks[c.ID] || slices.ContainsFunc(c.Parsed().Changes, func(c intent.Change) bool { return c.Type == "feat" }) {
			commits = append(commits, git.Commit{ID: c.ID, Parents: c.Parents})
		}
	}
	if commits == nil {
		return false, nil
	}
	type step struct{ from, to *plan.PastRelease }
	hasBreak := make(map[step]bool)
	err := repo.ChangedFiles(ctx, commits, func(id, name string) {
		isInside := func(p *plan.Package) bool { return p.Dir == "." || strings.HasPrefix(name, p.Dir+"/") }
		for _, b := range crates {
			if !slices.ContainsFunc(b.VersionGroup.Members, isInside) {
				continue
			}
			finals := filter(b.Past, func(r *plan.PastRelease) bool { return r.Commit != nil && !r.Version.IsPrerelease() })
			if i := slices.IndexFunc(finals, func(r *plan.PastRelease) bool { return r.Commit.Follows(bases.Ancestry.Get(id)) }); i > 0 {
				s := step{finals[i-1], finals[i]}
				hasBreak[s] = hasBreak[s] || breaks[id]
			}
		}
	})
	lead := 0 // of the minor releases over the patches
	for s, isBreaking := range hasBreak {
		switch {
		case isBreaking:
		case s.to.Version.Part(1) > s.from.Version.Part(1):
			lead++
		default:
			lead--
		}
	}
	return lead > 0, err
}
