package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
)

// This file keeps a hotfix of a numeric version in its line. The state machine accepts two kinds of
// step that leave it:
//
//	released          step                 result   harm
//	5.9.0.7, 5.9.1.0  patch from 5.9.0.x   5.9.2.0  old code seems to include 5.9.1.0
//	2.3.0.5           next from 2.3        2.4      the version loses two numbers
//
// A logged command must always give the same result, so the node refuses them before it proposes
// them. A release that happens between the check and the proposal goes unnoticed.

// refuseNumericSteps keeps such steps out of the log. It leaves every other refusal, and the answer
// to a known idempotency key, to the state machine.
func (c *call) refuseNumericSteps(cmd fsm.Command) error {
	if !c.mayHaveNumericStep(cmd) {
		return nil
	}
	view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
	if err != nil {
		return err
	}
	plan, refusal := view.WithTime(c.s.now().UnixMilli()).WithContext(c.r.Context()).Plan(cmd)
	if refusal != nil {
		return c.r.Context().Err() // if the caller has gone, the plan was not finished
	}
	harm := c.checkNumericSteps(view, cmd, &plan)
	if harm == nil || cmd.Key == "" {
		return harm
	}
	leave, err := c.enterSlow()
	if err != nil {
		return err
	}
	defer leave()
	if view.HasKey(c.registry, cmd.Key) {
		return nil
	}
	return harm
}

// mayHaveNumericStep reports whether a command steps from an older version of an entity that is
// numeric, or that this node does not know yet.
func (c *call) mayHaveNumericStep(cmd fsm.Command) bool {
	mayBeNumeric := func(t fsm.Target) bool {
		if t.Version != "" {
			return false
		}
		r, exists := c.s.node.View().Registry(c.registry)
		if !exists {
			return true
		}
		e, exists := r.Entity(t.EntityID)
		return !exists || isNumeric(e)
	}
	return slices.ContainsFunc(bumpsOf(cmd.Op), func(b fsm.Bump) bool {
		return hasFrom(b) && slices.ContainsFunc(targetsOf(b), mayBeNumeric)
	})
}

func isNumeric(e fsm.Entity) bool { return e.Scheme == version.Numeric{}.String() }

// bumpsOf returns the requests of a bump, a reservation or a batch, and nil for other operations.
func bumpsOf(op fsm.Op) []fsm.Bump {
	switch op := op.(type) {
	case fsm.Bump:
		return []fsm.Bump{op}
	case fsm.Reserve:
		return []fsm.Bump{op.Bump}
	case fsm.Batch:
		return op.Requests
	}
	return nil
}

func hasFrom(b fsm.Bump) bool {
	return b.From != "" || b.Targets != nil && slices.ContainsFunc(*b.Targets, func(t fsm.Target) bool { return t.From != "" })
}

// targetsOf returns what a bump names, without the defaults of the request.
func targetsOf(b fsm.Bump) []fsm.Target {
	if b.Targets != nil {
		return *b.Targets
	}
	return []fsm.Target{{EntityID: b.EntityID, Scope: b.Scope, Version: b.Version}}
}

// checkNumericSteps returns an error if the plan of a command has such a step.
func (c *call) checkNumericSteps(view fsm.View, cmd fsm.Command, plan *fsm.Plan) error {
	bumps := bumpsOf(cmd.Op)
	if !slices.ContainsFunc(bumps, hasFrom) {
		return nil
	}
	changes, counts := plan.Changes, plan.Items
	if plan.Allocated != nil {
		changes, counts = plan.Allocated, plan.AllocatedItems
	}
	if bumps[0].Once && changes[0].OldVersion == changes[0].NewVersion { // a repeat
		return nil
	}
	if cmd.Kind() != fsm.KindBatch {
		counts = []int{len(changes)}
	}
	r, _ := view.Registry(cmd.Registry)
	known := knownReleases{registry: r, planned: make(map[string][]string)}
	mayRead := c.may(fsm.VerbRead, c.registry) == nil
	for i, b := range bumps {
		own := changes[:counts[i]]
		changes = changes[counts[i]:]
		for _, step := range numericStepsOf(r, b, own) {
			f := step.check(known, mayRead)
			if f == nil {
				continue
			}
			if cmd.Kind() == fsm.KindBatch {
				f.details[0].Path = fmt.Sprintf("requests[%d].%s", i, f.details[0].Path)
			}
			return f
		}
		for _, change := range own {
			known.planned[change.EntityID] = append(known.planned[change.EntityID], change.NewVersion)
		}
	}
	return nil
}

// A numericStep takes a numeric entity, or a whole group, from an older version to a new one.
type numericStep struct {
	target  fsm.Target // the one with the highest From, which the whole group counts from
	path    string     // of that From in the request
	members []string
	next    string
}

// numericStepsOf returns the steps of one request, given the versions that it would allocate. An
// exact version for one member of a group replaces the steps of the others.
func numericStepsOf(r fsm.Registry, b fsm.Bump, allocated []fsm.Change) (steps []*numericStep) {
	if !hasFrom(b) {
		return nil
	}
	type unit struct{ group, id string } // only one of them is set
	unitOf := func(id string) unit {
		if e, _ := r.Entity(id); e.Group != nil {
			return unit{group: *e.Group}
		}
		return unit{id: id}
	}
	byUnit, isExact := make(map[unit]*numericStep), make(map[unit]bool)
	for i, t := range targetsOf(b) {
		path := "from"
		if t.From != "" {
			path = fmt.Sprintf("targets[%d].from", i)
		}
		t.From = cmp.Or(t.From, b.From)
		u := unitOf(t.EntityID)
		isExact[u] = isExact[u] || t.Version != ""
		e, _ := r.Entity(t.EntityID)
		if isNumeric(e) && t.From != "" && (byUnit[u] == nil || upperKey(t.From) > upperKey(byUnit[u].target.From)) {
			byUnit[u] = &numericStep{target: t, path: path}
		}
	}
	for _, change := range allocated {
		u := unitOf(change.EntityID)
		step := byUnit[u]
		if step == nil || isExact[u] {
			continue
		}
		if step.members == nil {
			steps = append(steps, step)
		}
		step.members, step.next = append(step.members, change.EntityID), change.NewVersion
	}
	return steps
}

// check returns the refusal of a step, or nil. Only a caller that may read learns of any release.
func (s *numericStep) check(known knownReleases, mayRead bool) *failure {
	id, from := s.target.EntityID, s.target.From
	refuse := func(code client.Code, problem, advice string) *failure {
		if !mayRead {
			problem = fmt.Sprintf("this step would take %q out of its line", id)
		}
		f := failureAt(code, s.path, problem+": "+advice)
		f.entityID = id
		return f
	}
	if _, isLine := version.ParseLine(from); !isLine && !known.has(s.members, from) {
		release := known.highest(s.members, from, countNumbers(from), fsm.VersionReleased, fsm.VersionReverted)
		line := numeric(from).Line(countNumbers(from))
		if line.Contains(release) && countNumbers(release.String()) > countNumbers(from) {
			advice := "name the new version"
			if line.Contains(known.highest(s.members, from, countNumbers(from), fsm.VersionReleased)) {
				advice = fmt.Sprintf("use next from %s.x, or %s", from, advice) // a line needs a release that is not reverted
			}
			problem := fmt.Sprintf("%q has no release %s, only longer ones such as %v", id, from, release)
			return refuse(client.CodeInvalidRequest, problem, "to stay in that line, "+advice)
		}
	}
	// Only a patch can get past this way, because the state machine refuses a larger step that would.
	if countNumbers(s.next) == 4 {
		release := known.highest(s.members, s.next, 3, fsm.VersionReleased)
		start, _ := release.Line(3).Bounds()
		if numeric(s.next).Line(2).Contains(release) && start > upperKey(from) {
			problem := fmt.Sprintf("a patch bump of %q from %s would be %s, but %v is released", id, from, s.next, release)
			return refuse(client.CodeVersionTaken, problem, "to stay in the line, use next instead of patch, or name the new version")
		}
	}
	return nil
}

// knownReleases has the releases of a registry. As in the state machine, the versions that earlier
// requests of a batch have planned count as released.
type knownReleases struct {
	registry fsm.Registry
	planned  map[string][]string // by entity id
}

// has reports whether one of the entities has ever released a version. The ledger takes 2.3.0.0 for
// 2.3, but here a longer spelling does not count.
func (k knownReleases) has(ids []string, text string) bool {
	for _, id := range ids {
		if slices.Contains(k.planned[id], text) {
			return true
		}
		for v := range k.registry.Versions(fsm.VersionFilter{EntityID: id, Version: text}) {
			wasReleased := v.State == fsm.VersionReleased || v.State == fsm.VersionReverted
			if wasReleased && countNumbers(v.Version) <= countNumbers(text) {
				return true
			}
		}
	}
	return false
}

// highest returns the highest final version of the entities that has one of the states, and is in or
// below the line of the first n numbers of a version. It returns zero if there is none.
func (k knownReleases) highest(ids []string, text string, n int, states ...fsm.VersionState) (highest version.Version) {
	v := numeric(text)
	_, end := v.Line(n).Bounds()
	numbers := strings.Split(text, ".")[:n]
	numbers[n-1] = fmt.Sprint(v.Part(n-1) + 1)
	nextLine := strings.Join(numbers, ".")
	for _, id := range ids {
		for _, planned := range k.planned[id] {
			if numeric(planned).Key() < end {
				highest = version.Max(highest, numeric(planned))
			}
		}
		for lower := range k.registry.Versions(fsm.VersionFilter{EntityID: id, After: id + "@" + nextLine}) {
			release := numeric(lower.Version)
			if slices.Contains(states, lower.State) && !release.IsPrerelease() && release.Key() < end {
				highest = version.Max(highest, release)
				break // the ledger lists the highest version first
			}
		}
	}
	return highest
}

// numeric parses a version of a numeric entity, which may date from another scheme.
func numeric(text string) version.Version { return version.Adopt(version.Numeric{}, text) }

func countNumbers(text string) int { return strings.Count(text, ".") + 1 }

// upperKey returns the key of a version, or a string just above the keys of a line such as 5.9.x.
func upperKey(from string) string {
	if line, isLine := version.ParseLine(from); isLine {
		_, high := line.Bounds()
		return high
	}
	return numeric(from).Key()
}
