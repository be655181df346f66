package checkout

import (
	"path"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// readAllNews returns [plan.Changes.News].
func (c *Checkout) readAllNews(bases *plan.Bases) (map[*plan.Package]plan.News, error) {
	all := make(map[*plan.Package]plan.News)
	for _, b := range bases.List {
		if !b.MayHaveNews() {
			continue
		}
		settings, err := intent.FindTowncrier(b.Dir, bases.Workspace.Read)
		if err != nil {
			return nil, err
		}
		if settings == nil || settings.Changelog != b.Changelog.Path || b.Changelog.MarkersOnly {
			continue
		}
		if all[b.Package], err = c.readNews(bases.Workspace, settings); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// readNews reads the news fragments of a package.
func (c *Checkout) readNews(w *workspace.Workspace, settings *intent.Towncrier) (news plan.News, err error) {
	news.Settings = settings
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
				if news.Fragments, err = c.appendFragment(news.Fragments, name); err != nil {
					return news, err
				}
			}
		}
		below := c.filesForGit(w, dir)
		for _, name := range below {
			if settings.IsMisnamed(dir, name) {
				if news.Misnamed, err = c.appendFragment(news.Misnamed, name); err != nil {
					return news, err
				}
			}
		}
		if i == 0 && news.Fragments != nil {
			news.FolderFiles = below
		}
	}
	return news, nil
}

func (c *Checkout) appendFragment(list []intent.Fragment, name string) ([]intent.Fragment, error) {
	content, err := c.readFile(name)
	return append(list, intent.Fragment{Path: name, Content: content}), err
}
