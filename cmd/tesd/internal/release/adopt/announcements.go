package adopt

import (
	"context"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// Announcements returns the scopes that people have announced for the releases of a plan. A changelog announces the next
// minor or major version if it has gained notes under that version since the last release. The commits that these notes
// describe need not be conventional.
//
// This is the only rule without a setting, so it has no effect with "infer: false". Release-As does the same there.
func Announcements(ctx context.Context, repo *git.Repo, p *plan.Plan) (map[*plan.Package]intent.Level, error) {
	if p.Bases.Changesets != nil || p.Bases.NamePackages() || !p.Bases.Branch.ContainsDefault {
		return nil, nil
	}
	levels, atLastRelease := make(map[*plan.Package]intent.Level), make(map[*plan.Package]string)
	for _, r := range p.Releases {
		b := r.Base
		tag, tagged := b.Tags.Find(b.LastFinal())
		endsOutsidePrerelease := b.Last.IsPrerelease() && p.Bases.ReleasedOutsideTesd(b.Package, b.Last)
		if !tagged || r.Cause != "" || r.WasPending() || endsOutsidePrerelease {
			continue
		}
		if level := announcedLevel(b, readLog(p.Bases.Workspace, b.Changelog.Path)); level != intent.None {
			levels[b.Package], atLastRelease[b.Package] = level, tag.Commit+":"+b.Changelog.Path
		}
	}
	files, err := repo.Blobs(ctx, slices.Collect(maps.Values(atLastRelease)))
	for pkg, name := range atLastRelease {
		if announcedLevel(p.Bases.Of(pkg), changelog.ParseFile(name, files[name])) == levels[pkg] {
			delete(levels, pkg)
		}
	}
	return levels, err
}

// announcedLevel returns the step to the free version for which a changelog has notes, if there is one.
// The section of a retracted version is that of a past release, so it announces nothing.
func announcedLevel(b *plan.Base, log changelog.Log) intent.Level {
	versions := log.For(b.Changelog.Label).Announced(b.LastFinal())
	for _, level := range []intent.Level{intent.Minor, intent.Major} {
		next, err := b.LastFinal().Increment(version.Step{Scope: level.Scope()})
		free := err == nil && b.HighestFinal().Compare(next) < 0 && b.CheckVersion(next.String()) == nil
		if free && !b.IsRetracted(next) && slices.ContainsFunc(versions, func(v version.Version) bool { return v.Compare(next) == 0 }) {
			return level
		}
	}
	return intent.None
}
