package upload

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/text/phrase"
)

// checkHiddenIndexes returns an error if an upload to x would miss a private index that the
// checkout names in a place from which uploads do not choose it. [uv.explainHidden] lists those.
// isFromRoot says that the root of the workspace has chosen x, so that only a member can disagree.
func (u uv) checkHiddenIndexes(x index, isFromRoot bool) error {
	if cmp.Or(u.getenv("UV_PUBLISH_URL"), u.getenv("UV_PUBLISH_INDEX"), u.getenv("UV_CONFIG_FILE")) != "" {
		return nil
	}
	public := regexp.MustCompile(`^(upload|test)\.pypi\.\w+/`) // the public index and its test index
	var dirs []string
	if u.Dir != u.Root {
		dirs = append(dirs, u.Dir)
	}
	if !isFromRoot {
		dirs = append(dirs, u.settingsDir())
	}
	for _, dir := range dirs {
		named := u.indexesIn(dir)
		if slices.ContainsFunc(named, func(y index) bool { return x.isAt(y.address) }) {
			return nil
		}
		private := slices.DeleteFunc(named, func(y index) bool { return public.MatchString(hostAndPath(y.address)) })
		if len(private) > 0 {
			return fmt.Errorf("%s would go to %s instead of %s, because %s", u.Name, x, phrase.List(private), u.explainHidden(dir))
		}
	}
	return nil
}

// indexesIn returns the indexes for uploads that the files of a folder name, hidden or not.
func (u uv) indexesIn(dir string) (indexes []index) {
	tables := []*manifest.Value{u.settings(dir, "uv.toml"), u.settings(dir, "pyproject.toml").Get("tool", "uv")}
	for _, settings := range tables {
		for _, entry := range append([]*manifest.Value{settings}, settings.All("index")...) {
			if address := entry.Str("publish-url"); address != "" {
				indexes = append(indexes, index{name: entry.Str("name"), address: address})
			}
		}
	}
	return indexes
}

// settingsDir returns the nearest folder that has settings of uv, starting at the root of the
// workspace. It stops at the root of the checkout, even if that has none.
func (u uv) settingsDir() string {
	dir := u.Root
	for dir != "." && uvSettingsIn(u.path(dir)) == nil {
		dir = path.Dir(dir)
	}
	return dir
}

// explainHidden says why the indexes in dir are hidden, and how to choose one. It advises no upload
// command, because "uv publish" uploads whatever lies in dist.
func (u uv) explainHidden(dir string) string {
	variable := "There is also a way without a commit. " + adviseVariable("UV_PUBLISH_URL to its address")
	switch dir {
	case u.Root:
		return path.Join(dir, "uv.toml") + " hides the settings in pyproject.toml. " +
			`Copy the entry that you mean to uv.toml, without the prefix "tool.uv", or remove uv.toml. ` +
			"If you mean another index, set publish-url at the top of uv.toml. " + variable
	case u.Dir:
		return "uv ignores the settings in " + dir + ", which is a member of a workspace. " +
			"If all packages of the workspace go to that index, name it in the settings of the workspace's root. " +
			"If this package is not meant to go there, remove that publish-url. " + variable
	}
	// A copy of the entry would hide the folder's other settings from uv, and its removal could
	// expose another project.
	return fmt.Sprintf("tesd does not choose an index from the settings of uv in the folder %q, which is above the project. %s",
		dir, adviseVariable("UV_PUBLISH_INDEX to its name, or UV_PUBLISH_URL to its address"))
}
