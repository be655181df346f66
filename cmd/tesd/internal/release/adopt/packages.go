package adopt

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// activeYears is for how many years before the newest tag of the repository a tag shows that a package is still released.
const activeYears = 2

// Packages returns the folders of the manifests that no workspace declares, but that have recent release tags. The caller
// must read the workspace again with these settings.
func Packages(s *plan.Facts) (settings []config.Setting) {
	if len(s.Workspace.Undeclared) == 0 || s.ChangesetFolder.Dir != "" {
		return nil
	}
	var newest time.Time
	for _, tag := range s.Tags.ByName {
		if tag.Time.After(newest) {
			newest = tag.Time
		}
	}
	found := make(map[string]bool)
	for _, dir := range slices.Sorted(maps.Keys(s.Workspace.Undeclared)) {
		name := s.Workspace.Undeclared[dir]
		var prefixes []string
		for _, separator := range tagSeparators() {
			prefixes = append(prefixes, name+separator, dir+separator)
		}
		recent := filter(s.Tags.Series(prefixes...), func(t plan.ReleaseTag) bool { return t.Time.After(newest.AddDate(-activeYears, 0, 0)) })
		if recent != nil && !found[name] {
			found[name] = true
			settings = append(settings, config.Setting{
				Key: keyOfPackage(name, "dir"), Value: dir, Evidence: fmt.Sprintf("No workspace lists this folder, but it has the tag %s.", recent[0].Name),
			})
		}
	}
	return settings
}

// ListedPackages returns the folders of the packages that exist only because release-please-config.json lists them. with
// and without are the workspace as read with and without that file.
func ListedPackages(with, without *workspace.Workspace) (settings []config.Setting) {
	for _, p := range with.Packages {
		if other := without.Package(p.ID); other == nil || other.Dir != p.Dir {
			settings = append(settings, config.Setting{Key: keyOfPackage(p.ID, "dir"), Value: p.Dir, Evidence: "release-please-config.json lists this folder."})
		}
	}
	return settings
}
