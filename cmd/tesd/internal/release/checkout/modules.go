package checkout

import (
	"context"
	"fmt"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// moduleTimeout limits each read of old go.mod files, which a partial clone has to fetch.
const moduleTimeout = 10 * time.Second

// readModules reads the go.mod of each tag that [plan.Facts.UnreadModules] asks for. A faulty
// remote stops only a new release of a Go module, so the error goes into the facts.
func (c *Checkout) readModules(ctx context.Context, s *plan.Facts) error {
	s.Modules = make(map[string]workspace.GoMod)
	for {
		tags := s.UnreadModules(c.Config.IgnoreTags)
		if len(tags) == 0 {
			return nil
		}
		files, err := c.readGoMods(ctx, s, tags)
		if err != nil {
			s.ModulesErr = fmt.Errorf("cannot read the go.mod of %s, so the plan may count from a withdrawn version: %v\n"+
				"If this is a partial clone, make sure that it can reach its remote, or use a full clone", phrase.List(tags), err)
			return ctx.Err()
		}
		for _, tag := range tags {
			var content []byte
			for _, name := range goModNames(s, tag) {
				if content = files[name]; content != nil {
					break
				}
			}
			s.Modules[tag] = workspace.ParseGoMod(content)
		}
	}
}

// readGoMods reads the files that [goModNames] gives for some tags.
func (c *Checkout) readGoMods(ctx context.Context, s *plan.Facts, tags []string) (map[string][]byte, error) {
	var names []string
	for _, tag := range tags {
		names = append(names, goModNames(s, tag)...)
	}
	ctx, cancel := context.WithTimeout(ctx, moduleTimeout)
	defer cancel()
	return c.Repo.Unattended().Blobs(ctx, names)
}

// goModNames returns the [workspace.GoModPaths] of a tag as "COMMIT:PATH".
func goModNames(s *plan.Facts, tag string) (names []string) {
	for _, path := range workspace.GoModPaths(tag) {
		names = append(names, s.Tags.ByName[tag].Commit+":"+path)
	}
	return names
}
