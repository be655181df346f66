package checkout

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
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
	t = plan.Trace{Commit: g.ID, Command: parseCommand(g.Message, versions), Reservation: reservation, Time: g.Authored.Unix(), Versions: versions}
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

// parseMark returns the traces in a mark. A mark of tesd 0.3 has no message, and gives a trace without versions.
func parseMark(commit string, mark git.Mark) (traces []plan.Trace) {
	if mark.Message == "" {
		return []plan.Trace{{Commit: commit, IsMark: true}}
	}
	for line := range strings.Lines(mark.Message) {
		t := plan.Trace{Commit: commit, IsMark: true, Tree: mark.Tree}
		if json.Unmarshal([]byte(line), &t) == nil && t.Source != "" {
			traces = append(traces, t)
		}
	}
	return traces
}

// readMarks reads the traces in all marks of the clone.
func (c *Checkout) readMarks(ctx context.Context, s *plan.Facts) error {
	marks, err := c.Repo.Marks(ctx)
	for _, commit := range slices.Sorted(maps.Keys(marks)) {
		s.Marks = append(s.Marks, parseMark(commit, marks[commit])...)
	}
	return err
}

// Mark adds a trace to the mark of its commit in this clone. If the mark has that release, it keeps its date.
func (c *Checkout) Mark(ctx context.Context, t plan.Trace) error {
	marks, err := c.Repo.Marks(ctx)
	if err != nil {
		return err
	}
	old := marks[t.Commit]
	var traces []plan.Trace
	if old.Message != "" {
		traces = parseMark(t.Commit, old)
	}
	if i := slices.IndexFunc(traces, t.IsSameRelease); i >= 0 {
		traces[i].Outcome = t.Outcome
		traces[i].HasUploads = t.HasUploads || traces[i].HasUploads && t.Outcome != plan.Finished
		traces[i].RanWithoutRecord = traces[i].RanWithoutRecord || t.RanWithoutRecord
	} else {
		traces = append(traces, t)
	}
	var message strings.Builder
	for _, trace := range traces {
		if err := json.NewEncoder(&message).Encode(trace); err != nil {
			return err
		}
	}
	if message.String() == old.Message {
		return nil
	}
	return c.Repo.Mark(ctx, t.Commit, message.String())
}

// withMarks gives the traces of release commits the tree and the outcome from the marks of their releases. A commit that
// was amended with new dates then has another tree than its trace.
func withMarks(traces, marks []plan.Trace) []plan.Trace {
	bySource := make(map[string][]plan.Trace)
	for _, mark := range marks {
		bySource[mark.Source] = append(bySource[mark.Source], mark)
	}
	for i, t := range traces {
		for _, mark := range bySource[t.Source] {
			if mark.IsSameRelease(t) && (traces[i].Tree == "" || mark.Commit == t.Commit) {
				traces[i].Tree = mark.Tree
				traces[i].Outcome = mark.Outcome
			}
		}
	}
	return append(traces, marks...)
}

// ReadTraces returns what git shows of the releases of "tesd publish". tip is that of the remote branch, or "".
func (c *Checkout) ReadTraces(ctx context.Context, pr *plan.Project, tip string) ([]plan.Trace, error) {
	hidesTags := (pr.Ancestry.Shallow || pr.Clone.NoTags) && len(pr.Tags.ByName) == 0
	if c.Repo == nil || hidesTags { // every release would seem to have failed
		return nil, nil
	}
	traces, err := c.ReleasesOnTop(ctx, pr.Ancestry.Head(), tip)
	if err != nil {
		return nil, err
	}
	squashed, err := c.squashedCandidates(ctx, pr)
	if err != nil {
		return nil, err
	}
	traces = withMarks(slices.Concat(traces, pr.Ancestry.Traces, squashed), pr.Marks)
	for _, p := range pr.Packages {
		name := p.ID + "@" + p.Version
		isKnown := p.History.Get(p.Parse(p.Version)) != nil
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

// firstTaggedWith returns the first tagged commit whose proposal has the current version of a
// package, or nil. A release takes all proposed versions along. So that commit has released a
// package without tags, even if the clone lacks its mark.
func (c *Checkout) firstTaggedWith(ctx context.Context, pr *plan.Project, p *plan.Package) (_ *plan.Commit, err error) {
	entry := pr.Proposal[p.ID]
	if entry.To == "" || !p.Declares(p.Parse(entry.To)) {
		return nil, nil
	}
	tagged := pr.TaggedCommits()
	count := sort.Search(len(tagged), func(i int) bool {
		then, readErr := c.readPastEntry(ctx, p, tagged[i].ID)
		err = cmp.Or(err, readErr)
		return then.To != entry.To
	})
	if count == 0 {
		return nil, err
	}
	return tagged[count-1], err
}

// squashedCandidates returns the traces of the branches whose pre-releases a squash has brought into the manifests. The
// tags lead to those branches, whose release commits also list the packages that get no tags.
func (c *Checkout) squashedCandidates(ctx context.Context, pr *plan.Project) (traces []plan.Trace, err error) {
	tips := make(map[string]bool)
	for _, p := range pr.Packages {
		if v := p.Parse(p.Version); pr.HasStrayPrerelease(p, v) {
			tag, _ := p.Tags.Find(v)
			tips[tag.Commit] = true
		}
	}
	for _, tip := range slices.Sorted(maps.Keys(tips)) {
		found, err := c.tracesBetween(ctx, pr.Ancestry.Head(), tip)
		if err != nil {
			return nil, err
		}
		traces = append(traces, found...)
	}
	return traces, nil
}

// ReleasesOnTop returns the traces of the release commits that tip contains, and whose parent is source.
func (c *Checkout) ReleasesOnTop(ctx context.Context, source, tip string) ([]plan.Trace, error) {
	traces, err := c.tracesBetween(ctx, source, tip)
	return slices.DeleteFunc(traces, func(t plan.Trace) bool { return t.Source != source }), err
}

// tracesBetween returns the traces of the release commits that tip contains and base lacks, newest first.
func (c *Checkout) tracesBetween(ctx context.Context, base, tip string) (traces []plan.Trace, err error) {
	if base == "" || tip == "" || tip == base {
		return nil, nil
	}
	err = c.Repo.Log(ctx, base+".."+tip, -1, func(g git.Commit) {
		if t, ok := traceOf(g); ok {
			traces = append(traces, t)
		}
	})
	return traces, err
}
