package publish

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/phrase"
)

// rehearseMerge plans a proposal as [mergedDelivery.decide] will, and returns an error unless that
// releases what is proposed. The proposed commit must be checked out. It prints nothing.
func (p *proposer) rehearseMerge(ctx context.Context, next *proposal) error {
	o := p.options
	o.Args = nil
	o.Logf = func(string, ...any) {}
	c, err := checkout.OpenRepository(ctx, o.Options)
	if err != nil {
		return err
	}
	c.Repo = c.Repo.OnBranch(p.branches.Base)
	remote := *p.branch.remote
	remote.Tip = next.commit
	planner := newPlanner(c, o, p.allocator)
	planner.isMerge = true
	d, err := planner.decideNext(ctx, &remote)
	if err != nil {
		return err
	}
	written, tooLow := d.Written()
	omissions := next.Omissions(d.Plan)
	replaced := cmp.Or(tooLow, d.Outdated)
	switch {
	case omissions != nil && tooLow == nil:
		return omissionsError(omissions)
	case replaced != nil:
		return plan.Conflictf("%v.\nIf the proposed commit itself counts as a change, change commit-message in %s, "+
			`or give its type the scope none in commits.types. Otherwise, run "tesd publish --pull-request=false --push".`,
			replaced, config.FileName)
	}
	merged := &decision{situation: d.situation, Plan: written}
	return cmp.Or(runChecks(ctx, c, merged, forRehearsal), p.allocator.checkOwners(ctx, d.project, merged.packageIDs()))
}

// omissionsError names the proposed releases that a merge would not find, with their remedies.
func omissionsError(omissions []*plan.Release) error {
	var advice []string
	for _, r := range omissions {
		b := r.Base
		if b.Excluded {
			advice = append(advice, fmt.Sprintf(`%s is set not to be released, but another package needs it. `+
				`Set "release: true" for it in %s.`, b, config.FileName))
		} else {
			advice = append(advice, fmt.Sprintf(`Keep prepare and git's hooks from changing the heading of %s in %s.`,
				r.NewVersion, changelog.Page(b.Changelog.Path, r.NewVersion)))
		}
	}
	return plan.Conflictf("it would leave out %s.\n%s", phrase.AllOf(mapSlice(omissions, (*plan.Release).String)), strings.Join(slices.Compact(advice), "\n"))
}
