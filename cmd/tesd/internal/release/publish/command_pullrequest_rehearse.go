package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A forecast says how the job of a merge would fall short of its pull request.
//
// That job does not know the proposal, and derives the versions from the files and the commits
// again. Say that a Go module without a changelog is proposed because its requirement moves. After
// the merge, the requirement has already moved, and nothing shows that the module is due.
type forecast struct {
	omissions []plan.Omission
	refused   error // why the job would fail
	replaced  error // why it would release nothing, and open another pull request
}

// rehearseMerge warns if the merge of a proposal would not release it, and returns that warning as
// the start of a description, or "". The proposed commit must be checked out. The rehearsal only
// reads, and never stops the job, because a person or a bot may still complete the pull request.
func (p *proposer) rehearseMerge(ctx context.Context, next *proposal) string {
	f, err := p.planMerge(ctx, next)
	_, isConflict := errors.AsType[*plan.ConflictError](err)
	_, isInvalid := errors.AsType[*checkout.PlanError](err)
	switch {
	case isConflict, isInvalid:
		f.refused = err
	case err != nil:
		p.Warnf("cannot tell whether the merge would release the proposed versions; run the command again to find out: %v", err)
		return ""
	case f.omissions == nil && f.refused == nil && f.replaced == nil:
		return ""
	}
	p.Warnf("%s", strings.Join(f.describe(p.branches.Base, asText), "\n"))
	return quoteWarning(f.describe(p.branches.Base, asCode))
}

// planMerge plans a proposal as [mergedDelivery.decide] will, and prints nothing.
func (p *proposer) planMerge(ctx context.Context, next *proposal) (forecast, error) {
	o := p.options
	o.Args = nil
	o.Logf = func(string, ...any) {}
	c, err := checkout.OpenRepository(ctx, o.Options)
	if err != nil {
		return forecast{}, err
	}
	c.Repo = c.Repo.OnBranch(p.branches.Base)
	remote := *p.branch.remote
	remote.Tip = next.commit
	planner := newPlanner(c, o, p.allocator)
	planner.isMerge = true
	d, err := planner.decideNext(ctx, &remote)
	if err != nil {
		return forecast{}, err
	}
	written, tooLow := d.Written()
	f := forecast{omissions: next.Omissions(d.Plan), replaced: cmp.Or(tooLow, d.Outdated)}
	if f.replaced != nil {
		return f, nil
	}
	merged := &decision{situation: d.situation, Plan: written}
	f.refused = runChecks(ctx, c, merged, forRehearsal)
	return f, p.allocator.checkOwners(ctx, d.project, merged.packageIDs())
}

// describe returns the paragraphs of the warning. mark formats names and other literal text.
func (f forecast) describe(base string, mark func(string) string) []string {
	var missing, advice []string
	for _, o := range f.omissions {
		missing = append(missing, mark(o.String()))
		if !o.IsPending {
			advice = append(advice, adviseOnOmission(o.Release, mark))
		}
	}
	problem := "the merge of the release pull request would not release " + cmp.Or(phrase.List(missing), "its versions") + "."
	switch {
	case f.refused != nil:
		problem += " Its job would refuse the whole release."
	case f.replaced != nil:
		problem += " Its job would release nothing, and replace the pull request."
	}
	if advice != nil { // the job's own message would only describe a consequence
		return append([]string{problem, "Before you merge, change this on " + mark(base) + ":"}, advice...)
	}
	cause := strings.ReplaceAll(fmt.Sprint(cmp.Or(f.refused, f.replaced)), "\n", " ")
	remedy := "Remove that cause on " + mark(base) + " before you merge."
	if f.replaced != nil {
		remedy = fmt.Sprintf("If %s or %s in %s asks for a release of its own, change that on %s before you merge. Otherwise, run %s there.",
			mark("commit-message"), mark("prepare"), mark(config.FileName), mark(base), mark("tesd publish --pull-request=false --push"))
	}
	return []string{problem, "It would say: " + mark(cause), remedy}
}

// adviseOnOmission says why a merge does not find a proposed release, and which change makes it so.
func adviseOnOmission(r *plan.Release, mark func(string) string) string {
	b := r.Base
	switch {
	case b.Excluded:
		return fmt.Sprintf("%s is set not to be released, but another package needs it. Set %s for it in %s.",
			mark(b.ID), mark("release: true"), mark(config.FileName))
	case b.Changelog.Path == "":
		return fmt.Sprintf("%s has no changelog to record its version. Set %s for it in %s.",
			mark(b.ID), mark("changelog: "+path.Join(b.Dir, changelog.DefaultName)), mark(config.FileName))
	}
	heading := strings.TrimSpace(b.Changelog.Label + " " + r.NewVersion)
	file := strings.ReplaceAll(b.Changelog.Path, "{version}", r.NewVersion)
	advice := fmt.Sprintf("%s is not marked as planned. Make %s the first version in %s, with %s below its heading.",
		mark(b.ID), mark(heading), mark(file), mark("<!-- version planned by tesd -->"))
	if b.Changelog.MarkersOnly {
		advice += " Or have " + mark("prepare") + " do that for each release."
	}
	return advice
}

// asText quotes a literal for a terminal, if it has several words.
func asText(literal string) string {
	if strings.Contains(literal, " ") {
		return `"` + literal + `"`
	}
	return literal
}

// asCode keeps a forge from hiding a comment, and from taking @acme/ui for a mention of a team.
func asCode(literal string) string { return "`" + strings.ReplaceAll(literal, "`", "'") + "`" }
