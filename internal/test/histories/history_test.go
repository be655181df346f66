package histories

import (
	"math/rand/v2"
	"slices"
)

// The packages of every repository. ui depends on a range of core, and app on one version of ui.
const (
	core  = "core"
	ui    = "ui"
	icons = "icons"
	app   = "app" // private
)

func publicPackages() []string { return []string{core, ui, icons} }
func allPackages() []string    { return []string{core, ui, icons, app} }

// A history is everything that a seed decides.
type history struct {
	repository repository
	events     []event
}

func (h history) hasFaults() bool {
	return slices.ContainsFunc(h.events, func(e event) bool {
		job, ok := e.(interface{ hasFault() bool })
		return ok && job.hasFault()
	})
}

// A repository has the settings that a team never changes.
type repository struct {
	changesets  bool // instead of conventional commits
	group       bool // ui and icons share their version
	untaggedApp bool
	tagsOnly    bool // only tags have the versions, and there are no changelogs
	uploadFlag  bool // jobs use --upload instead of a command
	forge       bool // there are pages for the tags, and release pull requests
}

// hasPullRequests reports whether the team can use release pull requests. They need a file to change.
func (r repository) hasPullRequests() bool { return r.forge && !r.tagsOnly }

// An event is something that the team does. Events make sense in any order, so a history stays valid when it is reduced.
type event interface{ play(*team) }

// A change is a commit on main that asks for a release.
type change struct{ pkg, scope string }

// publicEffects returns the public packages that a change will probably move.
func (c change) publicEffects(r repository) []string {
	switch {
	case c.pkg == app:
		return nil
	case c.pkg == core && c.scope == "major":
		return []string{core, ui}
	case c.pkg != core && r.group:
		return []string{ui, icons}
	}
	return []string{c.pkg}
}

// A release runs the pipeline of main. If there is no new commit, a change of the README starts it.
type release struct {
	way way
	conditions
}

// A way is how a release gets into the branch.
type way int

const (
	byPush way = iota
	byCandidate
	byOwnPullRequest // "tesd plan --write"
	bySquashedPullRequest
	byMergedPullRequest
)

// A hotfix releases a patch of core from a branch, if main has left a line behind.
type hotfix struct{ conditions }

// A revert merges a release pull request, and takes it back. The conditions are those of the job of the merge, which runs
// before the revert if it has a fault, and otherwise afterwards.
type revert struct {
	way      way
	byHand   bool
	isUndone bool // the team reverts the revert, which brings the release back
	conditions
}

// A race lets a hotfix of the newest line take the patch of core that a release pull request is about to release.
type race struct {
	way     way
	offline bool
}

// A squash makes a change on a branch that releases a candidate, and then squashes that branch into main.
type squash struct {
	change     change
	conditions // of the job that releases the candidate
}

// A rerun repeats the last job in a fresh clone, unless there are new commits. The cause of a failure is repaired first.
type rerun struct{ conditions }

// A forcePush rewrites the commits of main whose packages are not all in the index.
type forcePush struct{ keepsTrees bool }

// A repair makes the forge accept the tags and pages that it has refused.
type repair struct{}

// conditions are those under which a job runs.
type conditions struct {
	offline bool
	plans   bool // "tesd plan" runs first. It may fetch, so some jobs must do without
	fault   fault
	victim  string // the package that the fault is about
}

func (c conditions) hasFault() bool { return c.fault != noFault }

// A fault is what goes wrong during a job.
type fault int

const (
	noFault fault = iota
	uploadFails
	buildFails
	tagRefused  // for good, until a repair
	pageRefused // likewise

	// These happen after the job has cloned the repository.
	branchLosesCommit // main is rewound, or the branch of a hotfix is deleted
	branchRewritten
	branchMovesOn
	branchMovesOnWithoutJob // to a commit with [skip ci]
)

func (f fault) losesCommit() bool   { return f == branchLosesCommit || f == branchRewritten }
func (f fault) changesBranch() bool { return f >= branchLosesCommit }

// dice make the random choices of one history.
type dice struct{ *rand.Rand }

func (d dice) chance(percent int) bool { return d.IntN(100) < percent }

func pick[T any](d dice, choices ...T) T { return choices[d.IntN(len(choices))] }

// generate returns the history of a seed. Histories are short, because most bugs need only two or three jobs that meet in
// the right way, and many short histories try more such meetings than a few long ones.
func generate(seed uint64) history {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	h := history{repository: d.repository()}
	offlineRate := pick(d, 0, 100, 50, 50)
	faultRate := pick(d, 0, 40, 60)
	victims := publicPackages() // a fault needs a package that the release has
	draw := func() conditions {
		c := conditions{offline: d.chance(offlineRate), plans: d.chance(60)}
		if d.chance(faultRate) {
			c.fault = d.fault(h.repository)
			c.victim = pick(d, victims...)
		}
		return c
	}
	for round := range pick(d, 2, 2, 3) {
		if h.repository.hasPullRequests() && d.chance(20) { // before the other changes, which could lead core past the patch
			h.events = append(h.events, d.race(draw())...)
		}
		changes := pick(d, 0, 1, 1, 2)
		if round == 0 {
			changes++
		}
		var moved []string
		for range changes {
			c := d.change()
			h.events = append(h.events, c)
			moved = append(moved, c.publicEffects(h.repository)...)
		}
		if len(moved) > 0 {
			victims = moved
		}
		switch {
		case h.repository.hasPullRequests() && d.chance(30):
			h.events = append(h.events, d.revert(draw(), faultRate > 0)...)
		case d.chance(20) && !h.repository.tagsOnly: // a squash brings a candidate into main only through the files
			h.events = append(h.events, d.squash(draw()))
		}
		next := release{d.way(h.repository), draw()}
		h.events = append(h.events, next)

		if next.fault == noFault && d.chance(30) {
			h.events = append(h.events, hotfix{draw()})
		}
		switch {
		case next.fault == uploadFails && d.chance(40):
			h.events = append(h.events, forcePush{keepsTrees: d.chance(50)})
		case next.fault != noFault && d.chance(30), d.chance(10):
			h.events = append(h.events, rerun{draw()})
		case next.fault != noFault && d.chance(30):
			h.events = append(h.events, repair{})
		}
	}
	// A last job without a fault shows what the others have left behind.
	faultRate = 0
	h.events = append(h.events, release{byPush, draw()})

	// An amendment needs files to edit, and a branch on which no release is unfinished.
	if !h.repository.tagsOnly {
		var a event = d.amendment(seed, h.repository, draw().offline)
		h.events = slices.Insert(h.events, pick(d, 0, len(h.events), len(h.events)), a)
	}
	return h
}

func (d dice) repository() repository {
	r := repository{changesets: d.chance(50), group: d.chance(30), uploadFlag: d.chance(50), forge: d.chance(50)}
	r.tagsOnly = d.chance(15)
	r.untaggedApp = !r.tagsOnly && d.chance(50) // its version must be somewhere
	return r
}

func (d dice) change() change {
	return change{pick(d, core, core, core, ui, ui, icons, app), d.scope()}
}

func (d dice) scope() string { return pick(d, "patch", "minor", "major") }

func (d dice) way(r repository) way {
	switch {
	case r.tagsOnly: // a pull request would have nothing to show
		return pick(d, byPush, byPush, byCandidate)
	case r.forge:
		return pick(d, byPush, byCandidate, bySquashedPullRequest, byMergedPullRequest)
	}
	return pick(d, byPush, byPush, byCandidate, byOwnPullRequest)
}

func (d dice) wayToMerge() way { return pick(d, bySquashedPullRequest, byMergedPullRequest) }

// revert returns a revert, after the changes that it needs. Teams often revert because the job has failed, so it has
// a fault more often than other events.
func (d dice) revert(c conditions, mayFail bool) []event {
	c.fault = noFault
	if mayFail {
		c.fault = pick(d, noFault, buildFails, uploadFails, uploadFails)
	}
	events := []event{change{core, d.scope()}}
	if c.fault == uploadFails {
		c.victim = pick(d, core, ui, ui, ui) // ui follows core, so its failure leaves half an upload
		events = append(events, change{ui, d.scope()})
	}
	return append(events, revert{way: d.wayToMerge(), byHand: d.chance(50), isUndone: d.chance(30), conditions: c})
}

// race returns a race. Its pull request may also have a version that the hotfix does not take.
func (d dice) race(c conditions) (events []event) {
	if d.chance(50) {
		events = append(events, change{pick(d, ui, icons, app), d.scope()})
	}
	return append(events, race{d.wayToMerge(), c.offline})
}

// squash returns a squash, whose candidate may have failed.
func (d dice) squash(c conditions) event {
	if c.fault != buildFails && c.fault != uploadFails {
		c.fault = noFault
	}
	return squash{d.change(), c}
}

func (d dice) fault(r repository) fault {
	switch {
	case d.chance(45):
		return uploadFails
	case d.chance(20):
		return buildFails
	case d.chance(40):
		return pick(d, branchLosesCommit, branchRewritten, branchMovesOn, branchMovesOnWithoutJob)
	case r.forge:
		return pick(d, tagRefused, pageRefused)
	}
	return tagRefused
}

// reduce returns a history with as few events as possible for which fails is still true.
func reduce(h history, fails func(history) bool) history {
	for i := len(h.events) - 1; i >= 0; i-- {
		shorter := history{h.repository, slices.Delete(slices.Clone(h.events), i, i+1)}
		if fails(shorter) {
			h = shorter
		}
	}
	return h
}
