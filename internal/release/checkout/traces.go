package checkout

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/plan/changelog"
)

// A mark is the ref refs/tesd/started/COMMIT. It is the trace of a release that has no commit of its own, and it outlives
// a release commit that a force-push removes. Its message has one [plan.Trace] in JSON on each line, because a commit can
// be released twice, first as a candidate and then as a final version.

// traceOf returns the trace of a release commit. For any other commit, ok is false.
func traceOf(g git.Commit) (t plan.Trace, ok bool) {
	reservation, versions := parseCommitMessage(g.Message)
	if reservation == 0 {
		return t, false
	}
	t = plan.Trace{Commit: g.ID, Command: parseCommand(g.Message), Reservation: reservation, Time: g.Authored.Unix(), Versions: versions}
	// tesd gives its commit one date. An amended, rebased or squashed copy may have other files than were uploaded.
	if len(g.Parents) == 1 && isOnlyRelease(g.Message) && g.Authored.Equal(g.Time) {
		t.Source = g.Parents[0]
	}
	return t, true
}

// IsReleaseCommit reports whether "tesd publish" has made a commit.
func IsReleaseCommit(g git.Commit) bool {
	_, ok := traceOf(g)
	return ok && isOnlyRelease(g.Message)
}

// parseMark returns the traces in the message of a mark. A mark of tesd 0.3 has no message, and gives a trace without versions.
func parseMark(commit, message string) (traces []plan.Trace) {
	if message == "" {
		return []plan.Trace{{Commit: commit}}
	}
	for line := range strings.Lines(message) {
		t := plan.Trace{Commit: commit}
		if json.Unmarshal([]byte(line), &t) == nil && t.Source != "" {
			traces = append(traces, t)
		}
	}
	return traces
}

// Mark adds a trace to the mark of its commit in this clone.
func (c *Checkout) Mark(ctx context.Context, t plan.Trace) error {
	marks, err := c.Repo.Marks(ctx)
	if err != nil {
		return err
	}
	old := marks[t.Commit].Message
	if slices.ContainsFunc(parseMark(t.Commit, old), t.IsSameRelease) {
		return nil
	}
	line, err := json.Marshal(t)
	if err != nil {
		return err
	}
	return c.Repo.Mark(ctx, t.Commit, old+string(line)+"\n")
}

// ReadTraces returns what git shows of the releases of "tesd publish". tip is that of the remote branch, or "".
func (c *Checkout) ReadTraces(ctx context.Context, pr *plan.Project, tip string) ([]plan.Trace, error) {
	hidesTags := (pr.History.Shallow || pr.Clone.NoTags) && len(pr.Tags.ByName) == 0
	if c.Repo == nil || hidesTags { // every release would seem to have failed
		return nil, nil
	}
	traces, err := c.ReleasesOnTop(ctx, pr.History.Head(), tip)
	if err != nil {
		return nil, err
	}
	traces = append(traces, pr.History.Traces...)
	marks, err := c.Repo.Marks(ctx)
	if err != nil {
		return nil, err
	}
	for _, commit := range slices.Sorted(maps.Keys(marks)) {
		traces = append(traces, parseMark(commit, marks[commit].Message)...)
	}
	for _, p := range pr.Packages {
		name := p.ID + "@" + p.Version
		isKnown := p.Ledger.Get(p.Parse(p.Version)) != nil
		if !p.Untagged || isKnown || slices.ContainsFunc(traces, func(t plan.Trace) bool { return slices.Contains(t.Versions, name) }) {
			continue
		}
		commit, err := c.firstTaggedWith(ctx, pr, p)
		if err != nil {
			return nil, err
		}
		if commit != nil {
			traces = append(traces, plan.TraceAt(commit, p))
		}
	}
	return traces, nil
}

// firstTaggedWith returns the first tagged commit whose changelog marks the current version of a package as planned, or nil.
// A release takes all planned versions along. So that commit has released a package without tags, even if the clone lacks
// its mark.
func (c *Checkout) firstTaggedWith(ctx context.Context, pr *plan.Project, p *plan.Package) (_ *plan.Commit, err error) {
	isPlannedIn := func(log changelog.Log) bool { return log.PlannedOr(func(string) bool { return false }) == p.Version }
	if log, err := c.ReadChangelog(p, p.Version); err != nil || !isPlannedIn(log) {
		return nil, err
	}
	page := changelog.Page(p.Changelog.Path, p.Version)
	tagged := pr.TaggedCommits()
	count := sort.Search(len(tagged), func(i int) bool {
		name := tagged[i].ID + ":" + page
		files, readErr := c.Repo.Blobs(ctx, []string{name})
		err = cmp.Or(err, readErr)
		return !isPlannedIn(changelog.Parse(page, string(files[name])).For(p.Changelog.Label))
	})
	if count == 0 {
		return nil, err
	}
	return tagged[count-1], err
}

// ReleasesOnTop returns the traces of the release commits that tip contains, and whose parent is source.
func (c *Checkout) ReleasesOnTop(ctx context.Context, source, tip string) (traces []plan.Trace, err error) {
	if source == "" || tip == "" || tip == source {
		return nil, nil
	}
	err = c.Repo.Log(ctx, source+".."+tip, -1, func(g git.Commit) {
		if t, ok := traceOf(g); ok && t.Source == source {
			traces = append(traces, t)
		}
	})
	return traces, err
}
