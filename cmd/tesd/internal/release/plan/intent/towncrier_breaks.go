package intent

import (
	"path"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
)

// AnnouncesBreak reports whether a fragment announces a breaking change: by its type, as
// 7.breaking.md does, by the heading of that type, or with a label such as "**Breaking:**".
func (t *Towncrier) AnnouncesBreak(f Fragment) bool {
	text := normalize(string(f.Content))
	hasBreakingType := slices.ContainsFunc(t.types, func(kind fragmentType) bool {
		_, hasType := t.issueOf(path.Base(f.Path), kind)
		return hasType && (changelog.IsBreakingTitle(kind.name) || changelog.IsBreakingTitle(kind.heading))
	})
	return hasBreakingType && !changelog.DeniesBreak(text) || changelog.HasBreakingLabel(text)
}
