package stamp

import (
	"context"
	"errors"
	"maps"
	"os/exec"
	"path"
	"path/filepath"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
	"golang.org/x/mod/modfile"
)

// readTags returns the tagged versions, in ascending order, of the packages that have none in their files. Tags of all
// branches count, because a registry describes the newest line.
func readTags(ctx context.Context, c Checkout, w *workspace.Workspace) (tags map[*workspace.Package][]version.Version, shallow bool, err error) {
	packages := slices.DeleteFunc(slices.Clone(w.Packages), func(p *workspace.Package) bool { return !p.TagsOnly })
	if len(packages) == 0 {
		return nil, false, nil
	}
	repo, err := git.Open(ctx, c.Dir, c.Env)
	if errors.Is(err, git.ErrNoRepository) || errors.Is(err, exec.ErrNotFound) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	all, err := repo.Tags(ctx)
	if err != nil {
		return nil, false, err
	}
	byPrefix := make(map[string][]string)
	for name := range all {
		for i, c := range name {
			if c >= '0' && c <= '9' && (i == 0 || name[i-1] == 'v' || name[i-1] == '@') {
				byPrefix[name[:i]] = append(byPrefix[name[:i]], name[i:])
			}
		}
	}
	below, _ := filepath.Rel(repo.Root, w.Root()) // both are absolute
	tags = make(map[*workspace.Package][]version.Version)
	latest := make(map[string]*workspace.Package) // Go modules, by the go.mod of their highest tag
	for _, p := range packages {
		dir := path.Join(filepath.ToSlash(below), p.Dir)
		prefixes := []string{p.ID + "@", p.ID + "-v", "v", ""}
		if p.Ecosystem == workspace.Go {
			prefixes = []string{workspace.GoTagPrefix(p.Name, dir)}
		}
		for i := 0; i < len(prefixes) && tags[p] == nil; i++ {
			for _, text := range byPrefix[prefixes[i]] {
				if v := p.Parse(text); !v.IsZero() && p.CheckVersion(text) == nil {
					tags[p] = append(tags[p], v)
				}
			}
		}
		slices.SortFunc(tags[p], version.Version.Compare)
		if n := len(tags[p]); n > 0 && p.Ecosystem == workspace.Go {
			latest[all[prefixes[0]+tags[p][n-1].String()].Commit+":"+path.Join(dir, "go.mod")] = p
		}
	}
	blobs, err := repo.Blobs(ctx, slices.Collect(maps.Keys(latest)))
	if err != nil {
		return nil, false, err
	}
	for name, text := range blobs {
		tags[latest[name]] = withoutRetracted(tags[latest[name]], text)
	}
	cut, err := repo.Shallow()
	return tags, len(cut) > 0, err
}

func withoutRetracted(versions []version.Version, goMod []byte) []version.Version {
	mod, err := modfile.ParseLax("go.mod", goMod, nil)
	return slices.DeleteFunc(versions, func(v version.Version) bool { return err == nil && workspace.Retracts(mod.Retract, v.String()) })
}
