package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
)

// checkHabits reports the values in tesd.yaml that look like those of another tool, such as "tag: v${version}", which
// gives the tag v$1.0.0. A repository that has released with such a value gets a warning. But the first tag or file
// with an odd name is hard to take back, so that is an error.
func (ch *checker) checkHabits() error {
	for _, h := range ch.Config.Habits() {
		if ch.Pinned == nil && (ch.createsFirstTag(h) || ch.createsFirstChangelog(h)) {
			return fmt.Errorf("%s.\nThis release would create the first tag or file with such a name", h)
		}
		ch.Warnings.add("%s", h)
	}
	return nil
}

// createsFirstTag reports whether the plan has a tag in the format of a habit, such as v$1.0.0, and no package has one
// yet. An existing tag shows that the repository lives with that format.
func (ch *checker) createsFirstTag(h config.Habit) bool {
	if !h.NamesTags() {
		return false
	}
	creates := false
	for _, b := range ch.List {
		if b.Untagged || b.TagFormat != config.TagFormat(h.Value).For(b.ID, b.Dir) {
			continue
		}
		if ch.Tags.Of(b.Package, b.TagFormat.Prefix()) != nil {
			return false
		}
		creates = creates || ch.moves[b] != nil
	}
	return creates
}

// createsFirstChangelog reports whether the plan writes to the changelog that a habit names, and no package has that
// file yet. For example, "changelog: none" would create a file with the name none.
func (ch *checker) createsFirstChangelog(h config.Habit) bool {
	if !h.NamesChangelog() {
		return false
	}
	creates := false
	for _, b := range ch.List {
		name := b.expand(h.Value)
		if name != b.Changelog.Path && name != b.Changelog.Summary {
			continue
		}
		prefix, _, hasPages := strings.Cut(name, config.WholeVersion) // a page for each version
		isPage := func(document string) bool { return hasPages && strings.HasPrefix(document, prefix) }
		if slices.Contains(ch.Workspace.Documents, name) || slices.ContainsFunc(ch.Workspace.Documents, isPage) {
			return false
		}
		creates = creates || ch.moves[b] != nil
	}
	return creates
}
