package plan

import (
	"slices"

	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/version"
)

// A version is withdrawn if it was released and then taken back. Its allocation has the state [Reverted]. The cluster
// learns of that from "tesd revert". Git shows it too, so that a plan is the same without a cluster: either "ignore-tags"
// names the tag of a release that tesd has made, or the tag is gone and the commit of the release is reverted.

// Withdraw gives an allocation the state [Reverted], because git shows that.
func (a *Allocation) Withdraw() {
	a.Unreverted = a.Unreverted || a.IsInCluster() && a.Is(Released)
	a.State = Reverted
}

// ApplyWithdrawals withdraws the reserved versions whose tags the settings name.
func (pr *Project) ApplyWithdrawals() {
	for _, p := range pr.Packages {
		for _, tag := range p.disowned {
			if a := p.Ledger.Get(tag.Version); a.Is(Released) && a.HasReservation() {
				a.Withdraw()
			}
		}
	}
}

// Withdrawn returns the packages of a trace whose versions were withdrawn, as far as git shows. A package without tags
// is withdrawn together with the others, if its files have gone back to a lower version.
func (pr *Project) Withdrawn(t Trace, versions map[*Package]version.Version) (withdrawn []*Package) {
	commit := pr.History.Get(t.Commit)
	var untagged []*Package
	for p, v := range versions {
		wentBack := p.TagsOnly || p.Parse(p.Version).Compare(v) < 0
		switch {
		case p.Untagged && wentBack:
			untagged = append(untagged, p)
		case p.Untagged, p.Tags.Has(v), p.Ledger.Get(v).IsRecorded() && !p.disowned.Has(v):
		case p.disowned.Has(v), commit != nil && pr.History.isReverted(commit):
			withdrawn = append(withdrawn, p)
		}
	}
	if withdrawn == nil {
		return nil
	}
	return append(withdrawn, untagged...)
}

// IsBelowWithdrawn reports whether a higher final version was withdrawn. The index may still take that one for the latest.
func (r *Release) IsBelowWithdrawn() bool {
	isAbove := func(v version.Version) bool { return !v.IsPrerelease() && v.Compare(r.New) > 0 }
	for _, a := range r.Base.Ledger {
		if a.Is(Reverted) && isAbove(a.Version) {
			return true
		}
	}
	return slices.ContainsFunc(r.Base.disowned, func(tag ReleaseTag) bool { return isAbove(tag.Version) })
}

// sameLine reports whether a range such as ^a accepts versions like b. Below 1.0, each minor version is a line.
func sameLine(a, b version.Version) bool {
	return a.Part(0) == b.Part(0) && (a.Part(0) > 0 || a.Part(1) == b.Part(1))
}

// skipWithdrawnLines returns v, unless v starts a new line in which one of the packages has withdrawn a final version.
// Then it returns the start of the next line, and that version. Users of ^2.0.0 would take a 2.0.1 for a harmless patch.
func skipWithdrawnLines(set []*Base, v version.Version) (next, skipped version.Version) {
	var current version.Version
	for _, b := range set {
		current = version.Max(current, b.LastFinal())
		if !b.from.IsPrerelease() && b.pending.IsZero() {
			current = version.Max(current, b.from)
		}
	}
	for v.HasLines() && !sameLine(current, v) {
		withdrawn := withdrawnInLine(set, v)
		step := version.Step{Scope: version.Major}
		if v.Part(0) == 0 {
			step.Scope = version.Minor
		}
		following, err := v.Final().Increment(step)
		if withdrawn.IsZero() || err != nil {
			break
		}
		v = following
		skipped = withdrawn
	}
	return v, skipped
}

// withdrawnInLine returns the highest final version in the line of v that one of the packages has withdrawn.
func withdrawnInLine(set []*Base, v version.Version) (highest version.Version) {
	for _, b := range set {
		for _, a := range b.Ledger {
			if a.Is(Reverted) && !a.Version.IsPrerelease() && sameLine(a.Version, v) {
				highest = version.Max(highest, a.Version)
			}
		}
	}
	return highest
}

// warnOfWithdrawals reports the versions that are withdrawn only in the cluster, or only in git.
func (p *planner) warnOfWithdrawals() {
	var unreverted []string
	for _, b := range p.List {
		for _, a := range b.Ledger {
			if a.Unreverted && a.Version.Compare(b.Last) > 0 {
				unreverted = append(unreverted, b.ID+"@"+a.Version.String())
			}
		}
		current := version.Max(b.Declared, b.Last)
		if b.Excluded || !b.Ledger.Get(current).Is(Reverted) {
			continue
		}
		if tag, ok := b.Tags.Find(current); ok {
			p.Warnings.add("%s@%s is withdrawn, but the next version counts from its tag. To go back, add %s to ignore-tags in %s", b, current, tag.Name, config.FileName)
		} else if !b.TagsOnly {
			p.Warnings.add("%s@%s is withdrawn, but the next version counts from it, because %s has it. To go back, revert the commit that wrote it", b, current, b.versionFile())
		}
	}
	if unreverted != nil {
		p.Warnings.add(`%s ignores the tag of %s, but the registry lists it as released; run "%s"`,
			config.FileName, slices.Min(unreverted), phrase.ShellCommand("tesd", "revert", slices.Min(unreverted), "--rest"))
	}
}
