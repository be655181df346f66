package release

import (
	"context"
	"maps"
	"slices"

	"github.com/tesd/tesd/internal/version"
)

// pastChangelogs returns the changelogs of the wanted packages at the tags of their last final releases, with at most one
// git process.
func (c *checkout) pastChangelogs(ctx context.Context, wanted func(*pkg) bool) (map[*pkg]changelog, error) {
	names := make(map[*pkg]string)
	for _, p := range c.packages {
		if tag, ok := p.tag(p.lastFinal()); ok && p.changelogPath != "" && wanted(p) {
			names[p] = tag.Commit + ":" + p.changelogPath
		}
	}
	files, err := c.repo.Blobs(ctx, slices.Collect(maps.Values(names)))
	logs := make(map[*pkg]changelog)
	for p, name := range names {
		logs[p] = newChangelog(name, string(files[name]))
	}
	return logs, err
}

// followAnnouncements raises a release to the next minor or major version if the changelog has gained notes under that
// since the last release. The commits that they describe need not be conventional.
func (c *checkout) followAnnouncements(ctx context.Context, in intents) error {
	if !c.mainLine {
		return nil
	}
	levels := make(map[*pkg]level)
	past, err := c.pastChangelogs(ctx, func(p *pkg) bool {
		due := slices.ContainsFunc(in[p], func(i intent) bool { return i.level != none })
		if !due || !p.pending.IsZero() || p.last.IsPrerelease() && !p.candidate || c.documents[p.Dir] == nil {
			return false
		}
		log, _ := c.changelog(p, "") // an edit reports any error
		levels[p] = p.announcedLevel(log)
		return levels[p] != none
	})
	for _, p := range c.packages {
		if log, ok := past[p]; ok && p.announcedLevel(log) != levels[p] {
			c.Logf("%s has notes for the next %s version of %s, so this release is at least that", p.changelogPath, levels[p], p)
			in[p] = append(in[p], intent{level: levels[p]})
		}
	}
	return err
}

// announcedLevel returns the step to the free version for which a changelog has notes, or none.
func (p *pkg) announcedLevel(log changelog) level {
	versions := log.announced(p.lastFinal())
	for _, l := range []level{minor, major} {
		next, err := p.lastFinal().Increment(version.Step{Scope: l.scope()})
		if err == nil && p.highestFinal().Compare(next) < 0 && p.CheckVersion(next.String()) == nil &&
			slices.ContainsFunc(versions, func(v version.Version) bool { return v.Compare(next) == 0 }) {
			return l
		}
	}
	return none
}
