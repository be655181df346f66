package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// A Plan says what a checkout releases. It does not change after it is made.
type Plan struct {
	Releases []*Release `json:"releases"` // dependencies first
	Warnings Warnings   `json:"-"`
	Remarks  []string   `json:"-"` // messages that need no action
	Bases    *Bases     `json:"-"` // nil in a plan that [Make] did not return

	// Outdated, if set, says why users could not install the written releases of a merge without
	// the rest of the plan. The merge must then release nothing.
	Outdated error `json:"-"`

	changes       Changes
	changesets    []*changeset
	asked         map[*Base][]intent.Intent // by the commits or the changesets, even if arguments decide
	unpushedNotes map[*PastRelease][]changelog.Note
	verdicts      map[*Commit][]*verdict
	refusals      []error
	breaks        []Break // the signs for which a check has refused
	isStopped     bool    // a request is lost, which any argument would pass over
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

// Written returns the part of the plan that the merge of a pull request releases: the versions that
// the files or the proposal have. It returns an error and an empty plan if a package
// needs a higher version than its files have, as after a late feature.
func (p *Plan) Written() (*Plan, error) {
	for _, r := range p.Releases {
		if r.WasPending() && r.New.Compare(r.Base.Declared) != 0 {
			return Nothing(), fmt.Errorf("%s@%s is not released, because the merged commit needs %s",
				r.EntityID, r.Base.Declared, r.NewVersion)
		}
	}
	return p.Only(p.isWritten), nil
}

// isWritten reports whether a merge would release r without any further edit. A rerun releases
// what the first run did.
func (p *Plan) isWritten(r *Release) bool {
	return r.WasPending() || !p.Bases.Pinned[r.Base.Package].IsZero()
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

// A planner builds a [Plan]. Each step of [Make] fills in some of its fields, which the later steps only read.
type planner struct {
	*Bases
	*Plan
	links       changelog.Links
	mergedFinal map[*Base]bool // see [Bases.mergedFinals]

	// From the commits, the changesets or the arguments:
	intents               map[*Base][]intent.Intent  // newest first
	inCandidate           map[*Base][]changelog.Note // the notes that the last pre-release had
	changedSinceCandidate map[*Base]bool             // a change asks for a release, and the last pre-release lacks it

	// From [planner.chooseVersions]:
	moves map[*Base]*move
	held  map[*Base]bool // the packages that cannot get the version that their changes ask for
}

// Make returns the plan for the changes since the bases. It reads what the changes ask for, chooses the versions,
// describes each release, and then checks the result.
func Make(bases *Bases, changes Changes) (*Plan, error) {
	p := &planner{
		Bases:                 bases,
		Plan:                  &Plan{Releases: []*Release{}, Bases: bases, changes: changes},
		links:                 changelog.NewLinks(bases.Config.Repository, bases.Config.Forge),
		mergedFinal:           bases.mergedFinals(),
		intents:               make(map[*Base][]intent.Intent),
		inCandidate:           make(map[*Base][]changelog.Note),
		changedSinceCandidate: make(map[*Base]bool),
		held:                  make(map[*Base]bool),
	}
	p.unpushedNotes = make(map[*PastRelease][]changelog.Note)
	if err := p.readIntents(); err != nil {
		return nil, err
	}
	unsolved := p.chooseVersions()
	if err := cmp.Or(p.checkBases(), unsolved); err != nil { // an incomplete clone explains other errors
		return nil, err
	}
	rules := intent.NewCommitRules(p.Config)
	for _, b := range dependenciesFirst(bases) {
		if p.moves[b] != nil {
			rules.Sort(p.intents[b])
			p.Releases = append(p.Releases, p.newRelease(b))
		}
	}
	if err := newChecker(p.Plan, p.moves).check(); err != nil {
		return nil, err
	}
	return p.Plan, nil
}

// readIntents collects what the commits or the changesets ask for, unless arguments such as ui=minor decide instead.
// Changesets then stay for a later release. Commits still give their notes, because the new tag uses them up.
func (p *planner) readIntents() error {
	if p.Changesets == nil {
		p.readCommits()
	} else if err := p.readChangesets(); err != nil {
		return err
	}
	p.asked = p.intents
	if !p.NamePackages() {
		p.addAnnounced()
		return nil
	}
	for _, s := range p.changes.Waiting {
		for b, level := range p.levelsOf(s) {
			p.asked[b] = append(p.asked[b], s.Intent(level))
		}
	}
	p.intents = make(map[*Base][]intent.Intent)
	for pkg, intents := range p.Arguments.intents {
		p.intents[p.Of(pkg)] = slices.Clone(intents)
	}
	if p.Changesets != nil {
		return nil
	}
	for b, intents := range p.asked {
		for _, i := range intents {
			p.intents[b] = append(p.intents[b], intent.Intent{Note: i.Note, Breaking: i.Breaking})
		}
	}
	return nil
}

// addAnnounced raises a release to the level that the changelog has announced. If somebody has already written notes
// under 1.3.0, a fix after 1.2.0 gives 1.3.0. The announcement alone starts no release.
func (p *planner) addAnnounced() {
	hasLevel := func(i intent.Intent) bool { return i.Level != intent.None }
	for _, b := range p.List {
		level := p.changes.Announced[b.Package]
		if level != intent.None && slices.ContainsFunc(p.intents[b], hasLevel) {
			p.Warnings.add("%s has notes for the next %s version of %s, so this release is at least that", b.Changelog.Path, level, b)
			p.intents[b] = append(p.intents[b], intent.Intent{Level: level})
		}
	}
}
