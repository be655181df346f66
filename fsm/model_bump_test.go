package fsm_test

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// A modelBump is one bump in progress.
type modelBump struct {
	*modelRegistry
	request fsm.Bump
	targets map[string]fsm.Target
	units   map[string]*modelUnit // by member
	offers  []modelOffer          // in the order in which they were made
	next    map[string]string     // the new versions
	causes  map[string]string
}

// A modelUnit is a group, or an entity outside any group.
type modelUnit struct {
	members     []string
	named       bool
	exact, from string
	written     string // from, as the request has it
	fromLine    bool
	follower    bool // it moves because of a dependency
}

// A modelOffer is a reason for an entity to move.
type modelOffer struct {
	id, cause string
	step      modelStep
	dependent bool // the step is a dependent's patch, which ranks last
	distance  int
}

func (o modelOffer) compareRank(other modelOffer) int {
	rank := func(o modelOffer) int {
		scopes := []fsm.Scope{fsm.Major, fsm.Premajor, fsm.Minor, fsm.Preminor, fsm.Patch, fsm.Next, fsm.Prepatch, fsm.Release, fsm.Prerelease}
		if o.dependent {
			return len(scopes)
		}
		return slices.Index(scopes, o.step.scope)
	}
	return cmp.Or(rank(o)-rank(other), cmp.Compare(other.step.preid, o.step.preid))
}

// modelTargets returns the targets of a bump, with its defaults.
func modelTargets(b fsm.Bump) (targets []fsm.Target) {
	if b.Targets == nil {
		return []fsm.Target{{EntityID: b.EntityID, Scope: b.Scope, Version: b.Version, Preid: b.Preid, From: b.From}}
	}
	for _, t := range *b.Targets {
		if t.From = cmp.Or(t.From, b.From); isPre(t.Scope) {
			t.Preid = cmp.Or(t.Preid, b.Preid)
		}
		targets = append(targets, t)
	}
	return targets
}

// sortTargets puts the targets in the order that decides which of several errors is reported.
func sortTargets(b fsm.Bump) fsm.Bump {
	if b.Targets != nil {
		b.Targets = new(slices.SortedFunc(slices.Values(*b.Targets), func(s, t fsm.Target) int {
			return cmp.Or(cmp.Compare(s.EntityID, t.EntityID), cmp.Compare(s.Version, t.Version), cmp.Compare(s.From, t.From))
		}))
	}
	return b
}

func hasFrom(b fsm.Bump) bool {
	return slices.ContainsFunc(modelTargets(b), func(t fsm.Target) bool { return t.From != "" })
}

func (r *modelRegistry) bump(request fsm.Bump) outcome {
	e, exists := r.entities[request.EntityID]
	switch repeat, found := r.once(request); {
	case exists && found && request.Once:
		return repeat
	case r.freeze.Frozen:
		return outcome{Code: fsm.CodeRegistryFrozen, Actual: r.freeze.Reason}
	case exists && request.ExpectedVersion != "" && request.ExpectedVersion != e.CurrentVersion:
		return outcome{Code: fsm.CodeVersionConflict, EntityID: e.ID, Actual: e.CurrentVersion}
	}
	request.Cascade = request.Cascade && !hasFrom(request)
	b := modelBump{r, request, map[string]fsm.Target{}, map[string]*modelUnit{}, nil, map[string]string{}, map[string]string{}}
	if request.EntityID == "" && request.Targets == nil {
		return b.inOrder(r.everything(""))
	}
	for _, t := range modelTargets(sortTargets(request)) {
		if code := b.addTarget(t); code == fsm.CodeLineNotFound {
			return outcome{Code: code, EntityID: t.EntityID, Actual: t.From}
		} else if code != "" {
			return outcome{Code: code, EntityID: t.EntityID}
		}
	}
	linksOnly := !slices.ContainsFunc(slices.Collect(maps.Values(r.entities)), func(e fsm.Entity) bool { return e.Group != nil || len(e.DependsOn) > 0 })
	if linksOnly && request.Targets == nil && request.Cascade {
		return b.inOrder(r.cascade(request.EntityID))
	}
	return b.byRank()
}

func (b *modelBump) unit(id string) *modelUnit {
	if b.units[id] == nil {
		others := slices.DeleteFunc(b.members(groupOf(b.entities[id])), func(other string) bool { return other == id })
		u := &modelUnit{members: append([]string{id}, others...)}
		for _, member := range u.members {
			b.units[member] = u
		}
	}
	return b.units[id]
}

func (b *modelBump) addTarget(t fsm.Target) fsm.Code {
	e, exists := b.entities[t.EntityID]
	if !exists {
		return fsm.CodeEntityNotFound
	}
	u := b.unit(e.ID)
	if other, twice := b.targets[e.ID]; twice && other.From != t.From || u.named && (u.from == "") != (t.From == "") {
		return fsm.CodeInvalidRequest
	}
	b.targets[e.ID], u.named = t, true
	if partial, _ := regexp.MatchString(`^v?\d+(\.\d+)?$`, t.From); partial && e.Scheme == "" && t.Version == "" && !b.allocated(e.ID, t.From) {
		return fsm.CodeInvalidRequest
	}
	written := t.From
	if strings.HasSuffix(t.From, ".x") {
		if t.From, u.fromLine = b.highestRelease(u.members, numbers(t.From), numbers(t.From)), true; t.From == "" {
			return fsm.CodeLineNotFound
		}
	}
	if from, ok := b.read(e.ID, t.From); t.From != "" && !ok {
		return fsm.CodeInvalidRequest
	} else if u.from == "" || b.compare(e.ID, from, u.from) > 0 {
		u.from, u.written = from, written
	}
	step := modelStep{t.Scope, t.Preid}
	switch exact, ok := b.read(e.ID, t.Version); {
	case t.Version == "" && step.in(e.Scheme) == step:
		b.offers = append(b.offers, modelOffer{id: e.ID, step: step})
	case ok && (u.exact == "" || b.compare(e.ID, exact, u.exact) == 0):
		u.exact = exact
	default:
		return fsm.CodeInvalidRequest
	}
	return ""
}

// inOrder gives the scope of the request to a list of entities, in which parents precede their children.
func (b *modelBump) inOrder(ids []string) outcome {
	if len(ids) == 0 {
		return outcome{Code: fsm.CodeEntityNotFound}
	}
	var moved []string
	for _, id := range ids {
		u := b.unit(id)
		u.named = u.named || b.request.EntityID == ""
		switch refused := b.decide(id, modelStep{b.request.Scope, b.request.Preid}); {
		case refused.Code == "":
			moved = append(moved, id)
		case refused.Code != fsm.CodeNotPrerelease || id == b.request.EntityID:
			return refused
		}
	}
	if moved == nil {
		return outcome{Code: fsm.CodeNotPrerelease}
	}
	return b.finish(slices.DeleteFunc(ids, func(id string) bool { return b.next[id] == "" }))
}

// byRank accepts the best remaining offer until there is none.
func (b *modelBump) byRank() outcome {
	// A dependent's patch ranks like a requested one if there is no scope between the two.
	apart := len(b.offers) > 0 && slices.MaxFunc(b.offers, modelOffer.compareRank).step.scope != fsm.Patch
	for len(b.offers) > 0 {
		best := slices.MinFunc(b.offers, func(x, y modelOffer) int {
			return cmp.Or(x.compareRank(y), x.distance-y.distance, cmp.Compare(x.id, y.id))
		})
		same := func(o modelOffer) bool { return o.id == best.id && o.compareRank(best) == 0 }
		best.cause = b.offers[slices.IndexFunc(b.offers, same)].cause
		if b.offers = slices.DeleteFunc(b.offers, same); b.next[best.id] != "" {
			continue
		}
		u := b.unit(best.id)
		depends := slices.ContainsFunc(b.entities[best.id].DependsOn, func(d fsm.Dependency) bool { return d.ID == best.cause })
		u.follower = !u.named && (depends || b.unit(best.cause).follower)
		if refused := b.decide(best.id, best.step); refused.Code == fsm.CodeNotPrerelease && best.distance > 0 {
			b.offerToChildren(best.id, best.cause, best)
			continue
		} else if refused.Code != "" && u.follower && b.level >= fsm.ReleaseLevel {
			continue
		} else if refused.Code != "" {
			return refused
		}
		b.setCauses(best.id, best.cause)
		for _, id := range b.unit(best.id).members {
			if b.request.Cascade {
				b.offerToDependents(modelOffer{cause: id, step: modelStep{scope: fsm.Patch}, dependent: apart, distance: best.distance + 1})
				b.offerToChildren(id, id, best)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(b.targets)) {
		if b.next[id] == "" { // an exact version that no cascade has reached
			if refused := b.decide(id, modelStep{}); refused.Code != "" {
				return refused
			}
			b.setCauses(id, "")
		}
	}
	return b.finish(b.effects(""))
}

func (b *modelBump) setCauses(id, cause string) {
	for _, member := range b.unit(id).members {
		b.causes[member] = id
	}
	b.causes[id] = cause
	for target := range b.targets {
		delete(b.causes, target)
	}
}

func (b *modelBump) offer(id string, o modelOffer) {
	b.unit(id) // a group lists the member that was reached first before the others
	o.id = id
	b.offers = append(b.offers, o)
}

func (b *modelBump) offerToChildren(parent, cause string, o modelOffer) {
	o.cause, o.distance = cause, o.distance+1
	for _, child := range b.children(parent) {
		if b.entities[child].UpdateStrategy == fsm.LinkedToParent {
			b.offer(child, o)
		}
	}
}

func (b *modelBump) offerToDependents(o modelOffer) {
	e, depth := b.entities[o.cause], 3
	next := b.parse(e.ID, b.next[e.ID])
	if hasLines(e.Scheme) {
		depth = stepDepth(b.parse(e.ID, e.CurrentVersion), next)
	}
	for _, id := range slices.Sorted(maps.Keys(b.entities)) {
		for _, on := range b.entities[id].DependsOn {
			follows := on.ID == e.ID && depth <= map[string]int{"major": 1, "minor": 2, "patch": 3}[on.From]
			if follows && (!next.IsPrerelease() || b.parse(id, b.entities[id].CurrentVersion).IsPrerelease()) {
				b.offer(id, o)
			}
		}
	}
}

// effects returns the entities that move because of another one, each followed by its own effects.
func (b *modelBump) effects(cause string) (ids []string) {
	for _, id := range slices.Sorted(maps.Keys(b.next)) {
		if b.causes[id] == cause {
			ids = append(append(ids, id), b.effects(id)...)
		}
	}
	return ids
}

// decide chooses the new version of an entity and its group, or returns a refusal.
func (b *modelBump) decide(id string, step modelStep) outcome {
	if b.next[id] != "" {
		return outcome{}
	}
	u := b.unit(id)
	next, code := b.choose(b.entities[id], u, step)
	if code == "" && b.horizons != nil && slices.ContainsFunc(u.members, func(id string) bool { return b.mayBeLost(id, next) }) {
		code = fsm.CodeVersionTaken
	}
	if code == "" && b.level >= fsm.GuardLevel && b.entities[id].Scheme == "numeric" && u.from != "" && u.exact == "" {
		next, code = b.checkNumeric(u, step, next)
	}
	if code != "" {
		return outcome{Code: code, EntityID: id, Actual: next}
	}
	for _, member := range u.members {
		b.next[member] = next
	}
	return outcome{}
}

// choose returns the new version of a unit, or a code with the version that the refusal names.
func (b *modelBump) choose(e fsm.Entity, u *modelUnit, step modelStep) (string, fsm.Code) {
	current := b.entities[slices.MaxFunc(slices.Sorted(slices.Values(u.members)), func(x, y string) int {
		return b.compare(e.ID, b.entities[x].CurrentVersion, b.entities[y].CurrentVersion)
	})].CurrentVersion
	base, now := cmp.Or(u.from, current), b.now
	taken := func(v string) bool {
		return slices.ContainsFunc(u.members, func(id string) bool { return b.allocated(id, v) })
	}
	withParent := e.UpdateStrategy == fsm.LinkedToParent && b.next[e.ParentVersionID] != ""
	switch pre := b.parse(e.ID, base).IsPrerelease(); {
	case u.exact != "" && (taken(u.exact) || b.compare(e.ID, u.exact, base) <= 0):
		return u.exact, fsm.CodeVersionTaken
	case u.exact != "":
		return u.exact, ""
	case step.scope == fsm.Release && !pre && (hasPrereleases(e.Scheme) || !withParent):
		return base, fsm.CodeNotPrerelease
	case step.scope != fsm.Release && pre && !u.named && b.level >= 3:
		step = modelStep{scope: fsm.Prerelease}
	}
	if u.fromLine || b.compare(e.ID, base, current) < 0 {
		now = 0 // a calendar version stays in its period
	}
	next, code := nextFree(e.Scheme, b.endOfLine(e, u, base, step), step.in(e.Scheme), now, taken)
	if code != "" {
		return base, code
	} else if b.compare(e.ID, next, base) <= 0 {
		return next, fsm.CodeVersionTaken
	}
	if depth := step.depth(); u.from != "" && depth < 3 && hasLines(e.Scheme) {
		first, _ := nextFree(e.Scheme, base, step, now, func(string) bool { return false })
		if b.highestRelease(u.members, line(b.parse(e.ID, first), depth), line(b.parse(e.ID, next), depth)) != "" {
			return first, fsm.CodeVersionTaken
		}
	}
	return next, ""
}

// endOfLine returns what a step really counts from. A hotfix that raises the last number continues
// after the highest release of its line.
func (b *modelBump) endOfLine(e fsm.Entity, u *modelUnit, base string, step modelStep) string {
	if u.from == "" || b.level < fsm.GuardLevel {
		return base
	}
	from, scope := b.parse(e.ID, base), step.in(e.Scheme).scope
	if hasPrereleases(e.Scheme) {
		continuesPre := from.IsPrerelease() && (scope == fsm.Prerelease || scope == fsm.Release)
		highest := b.highestRelease(u.members, line(from, 2), line(from, 2))
		if step.depth() < 3 || continuesPre || highest == "" || b.compare(e.ID, highest, base) <= 0 {
			return base
		}
		return fmt.Sprintf("%d.%d.%d", from.Part(0), from.Part(1), b.parse(e.ID, highest).Part(2))
	}
	last := len(numbers(base)) - 1
	if e.Scheme != monthly && (e.Scheme != "numeric" || scope != fsm.Next && (scope != fsm.Patch || last > 2)) {
		return base
	}
	highest := b.highestRelease(u.members, line(from, last), line(from, last))
	if highest == "" {
		return base
	}
	return base[:strings.LastIndex(base, ".")+1] + decimal(max(from.Part(last), b.parse(e.ID, highest).Part(last)))
}

// checkNumeric returns next, and a code if a numeric hotfix would leave its line.
func (b *modelBump) checkNumeric(u *modelUnit, step modelStep, next string) (string, fsm.Code) {
	id, isLine := u.members[0], strings.HasSuffix(u.written, ".x")
	from, length := b.parse(id, u.from), len(numbers(u.from))
	longest, hasFrom, passes := "", false, false
	for _, e := range b.ledger {
		v := b.parse(id, e.Version)
		if e.lost || v.IsPrerelease() || !slices.ContainsFunc(u.members, func(member string) bool { return b.same(member, e.EntityID) }) {
			continue
		}
		if !e.pending() && slices.Equal(line(v, length), line(from, length)) {
			hasFrom = hasFrom || v.Compare(from) == 0 && strings.Count(e.Version, ".") < length
			if longest == "" || b.compare(id, e.Version, longest) > 0 {
				longest = e.Version
			}
		}
		isBetween := slices.Compare(line(from, 3), line(v, 3)) < 0 && slices.Compare(line(v, 3), line(b.parse(id, next), 3)) <= 0
		reservation, isKept := b.reservations[e.Reservation]
		mayReturn := b.level >= 11 && e.State == fsm.VersionAbandoned && isKept && reservation.state == fsm.Abandoned && reservation.SupersededBy == 0
		passes = passes || isBetween && (e.State == fsm.VersionReleased || e.State == fsm.VersionReserved || mayReturn)
	}
	switch {
	case !isLine && !hasFrom && strings.Count(longest, ".") >= length:
		return "", fsm.CodeInvalidRequest
	case step.scope == fsm.Patch && length == 4 && passes && (!isLine || len(numbers(u.written)) > 2):
		return next, fsm.CodeVersionTaken
	}
	return next, ""
}

// finish allocates the chosen versions in the given order.
func (b *modelBump) finish(ids []string) outcome {
	o := outcome{Kind: "bump"}
	for _, id := range ids {
		c := modelChange(b.entities[id], b.next[id])
		if c.Cause = b.causes[id]; b.compare(id, c.NewVersion, c.OldVersion) > 0 {
			b.move(&o, c)
		} else {
			c.OldVersion = b.unit(id).from
		}
		o.Allocated = append(o.Allocated, c)
		e := b.enter(id, c.NewVersion, b.request.Ref)
		if e.Reason, e.Cause = b.request.Reason, c.Cause; id == b.request.EntityID {
			e.bump = b.targets[id]
		}
	}
	return o
}

func modelChange(e fsm.Entity, next string) fsm.Change {
	return fsm.Change{EntityID: e.ID, OldVersion: e.CurrentVersion, NewVersion: next, DisplayName: e.DisplayName, Type: e.Type}
}

// move makes a version current and adds the change to an outcome.
func (r *modelRegistry) move(o *outcome, c fsm.Change) {
	o.Changes, o.Entities = append(o.Changes, c), append(o.Entities, c.EntityID+" "+c.NewVersion)
	e := r.entities[c.EntityID]
	e.CurrentVersion = c.NewVersion
	r.entities[e.ID] = e
}
