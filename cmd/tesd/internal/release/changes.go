package release

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/plan"
)

// readChanges reads what has happened since the bases. Each field of [plan.Changes] says what it needs.
func (c *checkout) readChanges(ctx context.Context, bases *plan.Bases) (changes plan.Changes, err error) {
	if bases.Changesets == nil {
		err = c.readCommits(ctx, bases, &changes)
	} else if bases.NeedChangesets() {
		err = c.readChangesets(ctx, bases, &changes)
	}
	if err != nil {
		return changes, err
	}
	changes.Superseded, changes.News = make(map[*plan.Package][]changelog.Note), make(map[*plan.Package]plan.News)
	for _, b := range bases.List {
		if superseded := b.Superseded(); superseded != "" {
			log, err := c.readChangelog(b.Package, superseded)
			if err != nil {
				return changes, err
			}
			changes.Superseded[b.Package] = log.Notes(superseded)
		}
		if !b.MayHaveNews() {
			continue
		}
		settings, err := intent.FindTowncrier(b.Dir, bases.Workspace.Read)
		if err != nil {
			return changes, err
		}
		if settings != nil && settings.Changelog == b.Changelog.Path {
			if changes.News[b.Package], err = c.readNews(settings); err != nil {
				return changes, err
			}
		}
	}
	return changes, nil
}

// readCommits reads which packages the unreleased commits touch.
func (c *checkout) readCommits(ctx context.Context, bases *plan.Bases, changes *plan.Changes) error {
	if c.repo == nil && !bases.NamePackages() {
		return plan.Usagef("%s has neither git commits nor a .changeset folder; name what to release, such as %s=minor", c.root, bases.Packages[0])
	}
	if stray := bases.StrayCommits(); stray != nil {
		forks, err := c.repo.Forks(ctx, stray)
		if err != nil {
			return err
		}
		changes.Forks = make(map[string]plan.Fork, len(forks))
		for id, fork := range forks {
			changes.Forks[id] = plan.Fork(fork)
		}
	}
	changes.Touched = plan.NewTouched(bases.Project)
	unreleased, err := bases.UnreleasedCommits(changes.Forks)
	if err != nil || unreleased == nil {
		return err
	}
	commits := make([]git.Commit, len(unreleased))
	for i, commit := range unreleased {
		commits[i] = git.Commit{ID: commit.ID, Parents: commit.Parents}
	}
	return c.repo.ChangedFiles(ctx, commits, changes.Touched.Add)
}

// readChangesets reads the changesets, and the ones that unpushed releases saw.
func (c *checkout) readChangesets(ctx context.Context, bases *plan.Bases, changes *plan.Changes) (err error) {
	folder := bases.Changesets.Dir
	if _, err := os.Stat(filepath.Join(c.root, folder, "pre.json")); err == nil {
		return fmt.Errorf("%s/pre.json:1: tesd has no pre mode; delete this file, and use --preid for pre-releases", folder)
	}
	for _, dir := range []string{folder, folder + "/pre"} { // where pre mode keeps those of its pre-releases
		files, err := c.readDir(dir)
		if err != nil {
			return err
		}
		changes.OtherFiles += len(files)
		for _, f := range files {
			if f.IsDir() || !intent.MayBeChangeset(f.Name()) {
				continue
			}
			name := path.Join(dir, f.Name())
			content, err := c.readFile(name)
			if err != nil {
				return err
			}
			if s := intent.ParseChangeset(name, content); s != nil {
				changes.Changesets = append(changes.Changesets, s)
			}
		}
	}
	changes.OtherFiles -= len(changes.Changesets)
	changes.OldChangesets, err = c.repo.Blobs(ctx, bases.OldChangesets(changes.Changesets))
	return err
}

// readNews reads the news fragments of a package.
func (c *checkout) readNews(settings *intent.Towncrier) (plan.News, error) {
	news := plan.News{Settings: settings}
	for i, dir := range settings.Dirs {
		if slices.Contains(settings.Dirs[:i], dir) {
			continue
		}
		files, err := c.readDir(dir)
		if err != nil {
			return news, err
		}
		for _, f := range files {
			if name := path.Join(dir, f.Name()); f.Type().IsRegular() && settings.IsFragment(name) {
				content, err := c.readFile(name)
				if err != nil {
					return news, err
				}
				news.Fragments = append(news.Fragments, intent.Fragment{Path: name, Content: content})
			}
		}
		if i == 0 {
			news.Alone = len(files) > 0 && len(files) == len(news.Fragments)
		}
	}
	return news, nil
}
