package stamp

import (
	"context"
	"errors"
	"maps"
	"os/exec"
	"path"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
	"golang.org/x/mod/modfile"
)

// configure applies the settings to the packages and the tags, as a release does.
func configure(c *config.Config, w *workspace.Workspace, tags plan.TagIndex) (*plan.Project, error) {
	folder, err := w.ChangesetFolder()
	if err != nil {
		return nil, err
	}
	return plan.Configure(c, &plan.Facts{Workspace: w, ChangesetFolder: folder, Tags: tags})
}

// readTags returns the tagged versions, in ascending order, of the packages that have none in their files. Tags of all
// branches count, because a registry describes the newest line. So does a baseline above all tags.
func readTags(ctx context.Context, c Checkout, w *workspace.Workspace) (tags map[*workspace.Package][]version.Version, shallow bool, err error) {
	packages := slices.DeleteFunc(slices.Clone(w.Packages), func(p *workspace.Package) bool { return !p.TagsOnly })
	if len(packages) == 0 {
		return nil, false, nil
	}
	repo, err := git.Open(ctx, w.Root(), c.Env)
	if errors.Is(err, git.ErrNoRepository) || errors.Is(err, exec.ErrNotFound) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	dirOf := func(p *workspace.Package) string { return path.Join(repo.Opened, p.Dir) }
	for _, p := range packages {
		if p.Ecosystem == workspace.Go { // the checkout can be a subfolder of the repository
			p.TagPrefix = workspace.GoTagPrefix(p.Name, dirOf(p))
		}
	}
	pr, err := taggedProject(ctx, c.Config, w, repo)
	if err != nil {
		return nil, false, err
	}
	tags = make(map[*workspace.Package][]version.Version)
	latest := make(map[string]*workspace.Package) // Go modules, by the go.mod of their highest tag
	for _, p := range packages {
		found := pr.Package(p.ID).Tags
		for _, tag := range found {
			tags[p] = append(tags[p], tag.Version)
		}
		if baseline := p.Parse(c.Config.Packages[p.ID].Baseline.Version); baseline.Compare(found.Highest().Version) > 0 {
			tags[p] = append(tags[p], baseline)
		}
		if found != nil && p.Ecosystem == workspace.Go {
			latest[found.Highest().Commit+":"+path.Join(dirOf(p), "go.mod")] = p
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

// taggedProject returns the packages with their release tags.
func taggedProject(ctx context.Context, c *config.Config, w *workspace.Workspace, repo *git.Repo) (*plan.Project, error) {
	all, err := repo.Tags(ctx)
	if err != nil {
		return nil, err
	}
	byName := make(map[string]plan.Tag, len(all))
	for name, tag := range all {
		byName[name] = plan.Tag(tag)
	}
	pr, err := configure(c, w, plan.NewTagIndex(byName))
	if err != nil {
		return nil, err
	}
	if formats := usualFormats(pr); formats != nil {
		return configure(c.With(formats...), w, pr.Tags)
	}
	return pr, nil
}

// usualFormats returns the first of the usual formats that has tags, for each package whose version is only in tags and
// whose format the settings leave open.
func usualFormats(pr *plan.Project) (settings []config.Setting) {
	if c := pr.Config; !c.Infers() || c.Tag != "" {
		return nil
	}
	for _, p := range pr.Packages {
		if !p.TagsOnly || p.TagPrefix != "" {
			continue
		}
		for _, prefix := range []string{p.ID + "@", p.ID + "-v", "v", ""} {
			if pr.Tags.Of(p, prefix) != nil {
				settings = append(settings, config.Setting{Key: []string{"packages", p.ID, "tag"}, Value: prefix + config.WholeVersion})
				break
			}
		}
	}
	return settings
}

func withoutRetracted(versions []version.Version, goMod []byte) []version.Version {
	mod, err := modfile.ParseLax("go.mod", goMod, nil)
	return slices.DeleteFunc(versions, func(v version.Version) bool { return err == nil && workspace.Retracts(mod.Retract, v.String()) })
}
