package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A Plan says what a checkout releases. It does not change after it is made.
type Plan struct {
	Releases []*Release `json:"releases"` // dependencies first
	Warnings Warnings   `json:"-"`
	Bases    *Bases     `json:"-"` // nil in a plan that [Make] did not return

	changes       Changes
	changesets    []*changeset
	unpushedNotes map[*PastRelease][]changelog.Note
	verdicts      map[*Commit][]*verdict
	uninstallable []error
}

// Nothing returns the plan that releases nothing.
func Nothing() *Plan { return &Plan{Releases: []*Release{}} }

// With returns a copy of the plan that has other releases.
func (p Plan) With(releases []*Release) *Plan {
	p.Releases = append([]*Release{}, releases...)
	return &p
}

// Only returns a copy of the plan that has only the releases for which keep returns true.
func (p *Plan) Only(keep func(*Release) bool) *Plan {
	return p.With(slices.DeleteFunc(slices.Clone(p.Releases), func(r *Release) bool { return !keep(r) }))
}

// Names returns each release as "ID@VERSION".
func (p *Plan) Names() (names []string) {
	for _, r := range p.Releases {
		names = append(names, r.String())
	}
	return names
}

// CommonVersion returns the new version if all releases have the same, and otherwise "".
func (p *Plan) CommonVersion() string {
	if len(p.Releases) == 0 {
		return ""
	}
	first := p.Releases[0].NewVersion
	if slices.ContainsFunc(p.Releases, func(r *Release) bool { return r.NewVersion != first }) {
		return ""
	}
	return first
}

// A planner builds a [Plan].
type planner struct {
	*Bases
	*Plan
	intents               map[*Base][]intent.Intent // newest first
	moves                 map[*Base]*move
	held                  map[*Base]bool             // the packages that cannot get the version that their commits ask for
	changedSinceCandidate map[*Base]bool             // see [planner.unchangedCandidates]
	mergedFinal           map[*Base]bool             // see [planner.findMergedFinals]
	inCandidate           map[*Base][]changelog.Note // the notes that the last pre-release had
	links                 changelog.Links
}

// Make returns the plan for the changes since the bases.
func Make(bases *Bases, changes Changes) (*Plan, error) {
	p := &planner{
		Bases: bases, intents: make(map[*Base][]intent.Intent), held: make(map[*Base]bool), changedSinceCandidate: make(map[*Base]bool),
		inCandidate: make(map[*Base][]changelog.Note),
		links:       changelog.NewLinks(bases.Config.Repository, bases.Config.Forge),
		Plan:        &Plan{Releases: []*Release{}, Bases: bases, changes: changes, unpushedNotes: make(map[*PastRelease][]changelog.Note)},
	}
	if err := p.readIntents(); err != nil {
		return nil, err
	}
	p.findLateChanges()
	unsolved := p.solve()
	if err := cmp.Or(p.checkBases(), unsolved); err != nil { // a missing history explains other errors, so it comes first
		return nil, err
	}
	rules := intent.NewCommitRules(p.Config)
	for _, b := range dependenciesFirst(bases) {
		if p.moves[b] != nil {
			rules.Sort(p.intents[b])
			p.Releases = append(p.Releases, p.describe(b))
		}
	}
	if err := p.checkHabits(); err != nil {
		return nil, err
	}
	p.checkDependencies()
	p.warnOfCommits()
	p.warnOfPins()
	p.warnOfTags()
	p.warnOfUnknownUploads()
	p.warnOfWithdrawals()
	p.warnOfUnreverted()
	p.warnOfPartialWithdrawals()
	p.warnOfLeavingRange()
	p.warnOfPeers()
	p.warnOfWaitingChangesets()
	p.suggestFirstRelease()
	return p.Plan, nil
}

// readIntents collects the intents of the first source that applies. With arguments, changesets stay for a later release,
// but commits give their notes, because the new tag consumes them.
func (p *planner) readIntents() error {
	if p.Changesets == nil {
		p.readCommits()
	} else if err := p.readChangesets(); err != nil {
		return err
	}
	if !p.NamePackages() {
		p.addAnnounced()
		return nil
	}
	others := p.intents
	p.intents = make(map[*Base][]intent.Intent)
	for pkg, list := range p.Arguments.intents {
		p.intents[p.Of(pkg)] = slices.Clone(list)
	}
	if p.Changesets == nil {
		for b, list := range others {
			for _, i := range list {
				p.intents[b] = append(p.intents[b], intent.Intent{Note: i.Note, Breaking: i.Breaking})
			}
		}
	}
	return nil
}

// addAnnounced raises the packages that have a reason to move to their announced scopes.
func (p *planner) addAnnounced() {
	for _, b := range p.List {
		level := p.changes.Announced[b.Package]
		if level != intent.None && slices.ContainsFunc(p.intents[b], func(i intent.Intent) bool { return i.Level != intent.None }) {
			p.Warnings.add("%s has notes for the next %s version of %s, so this release is at least that", b.Changelog.Path, level, b)
			p.intents[b] = append(p.intents[b], intent.Intent{Level: level})
		}
	}
}

// solve decides the moves. Unlike an argument or a changeset, a commit cannot be corrected. So a package that cannot get
// the version that its commits ask for is held back with its group, as long as anything else moves.
func (p *planner) solve() (err error) {
	unchanged := p.unchangedCandidates()
	intents := maps.Clone(p.intents)
	maps.DeleteFunc(intents, func(b *Base, _ []intent.Intent) bool { return unchanged[b] })
	var reasons []error
	for {
		p.moves, err = solve(p.Bases, intents, p.held, p.changes.Old)
		unfit, ok := errors.AsType[*unfitError](err)
		if !ok || p.Changesets != nil || p.NamePackages() {
			break
		}
		for _, member := range unfit.base.Peers.Members {
			p.held[p.Of(member)] = true
		}
		reasons = append(reasons, err)
	}
	if len(p.moves) == 0 {
		return cmp.Or(err, errors.Join(reasons...))
	}
	for _, reason := range reasons {
		p.Warnings.add("held back: %v", reason)
	}
	return nil
}

// checkBases returns an error if the clone may hide the last release of a package that the plan depends on.
func (p *planner) checkBases() error {
	if p.Pinned != nil {
		return nil
	}
	for _, b := range p.List {
		matters := !p.NamePackages() || p.Arguments.intents[b.Package] != nil || p.moves[b] != nil
		if !matters || p.held[b] {
			continue
		}
		if err := p.checkBase(b); err != nil {
			return err
		}
	}
	return nil
}

// CheckFresh returns an error if the default branch would release a version below the highest one.
func (p *Plan) CheckFresh() error {
	for _, r := range p.Releases {
		if r.Backport && p.Bases.Branch.IsDefault {
			return p.staleError(r)
		}
	}
	return nil
}

func (p *Plan) staleError(r *Release) error {
	highest := r.Base.HighestFinal()
	if a := r.Base.History.Get(highest); a != nil && !a.IsByTesd() && !r.Base.Tags.Has(highest) {
		return Conflictf("%s is below the released version %s (%s).\n%s, or pass --next-free to count from %[2]s.", r, highest, a.origin(), a.revertAdvice())
	}
	return Conflictf("%s is below the released version %s, so this clone of the default branch is stale.\n"+
		"Run \"git pull --tags\", release a hotfix from another branch, or pass --next-free to count from %[2]s.", r, highest)
}

// CheckBranch returns an error if this branch must not publish the final versions of the plan. That is so if the setting
// "branches" does not list it. It is also so if the branch is unknown, because "publish.preid" may give it pre-releases.
func (p *Plan) CheckBranch() error {
	i := slices.IndexFunc(p.Releases, func(r *Release) bool { return !r.New.IsPrerelease() })
	if i < 0 {
		return nil
	}
	settings, name := p.Bases.Config, p.Bases.Branch.Name
	if name == "" && len(settings.Publish.Preid) > 0 {
		return Conflictf("%s: the branch decides whether %s is a pre-release, but HEAD is detached from any branch.\n"+
			"Switch to the branch, or pass --preid for a pre-release.", settings.Position("publish", "preid"), p.Releases[i].EntityID)
	}
	if settings.Branches == nil || name != "" && matchesAny(settings.Branches, name) {
		return nil
	}
	here := fmt.Sprintf("this is the branch %s", name)
	if name == "" {
		here = "HEAD is detached from any branch"
	}
	return Conflictf("%s: only %s may publish a final version such as %s, but %s.\nSwitch to such a branch, or pass --preid for a pre-release.",
		settings.Position("branches"), phrase.AnyOf(settings.Branches), p.Releases[i], here)
}
