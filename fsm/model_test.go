package fsm_test

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tesd/tesd/fsm"
)

// model is a second, naive implementation of the machine: it copies whole maps before each command, recurses,
// has no index and no encoding, and remembers the whole result of each key.
type model struct {
	founded    bool
	level      uint64
	cluster    fsm.Genesis
	stamp, age int64
	registries map[string]*modelRegistry
	keys       map[string]modelKey
	access     modelAccess
	oldKeys    []string // ids of signing keys
	deleted    []string // ids of registries
	auditLog   []string

	before, after fsm.View // of the machine, around the command: how much history it keeps is up to it
	result        outcome  // of the machine: so is the member that the refusal for a group names
}

type modelRegistry struct {
	entities map[string]fsm.Entity
	graves   map[string]fsm.Entity // deleted entities
	renamed  map[string]string     // the latest id, by former id
	freeze   fsm.Freeze            // the one in effect
	beneath  fsm.Freeze            // the registry's own freeze, while the one in effect is general
	log      []modelTransaction
	oldest   uint64 // oldest revision that must be kept
	loose    uint64 // oldest revision that may be kept, see checkRegistries
	released uint64 // newest revision whose key has expired

	given        map[string]bool // the allocated versions by the rules before the ledger, as "ID VERSION"
	reservations map[uint64]modelReservation
	reverts      map[uint64]modelRevert

	ledger   []modelEntry      // in the order of allocation
	freed    []modelEntry      // by a revert with reuse
	held     map[string]bool   // reserved and reverted versions, which are known without the history; by holdName
	horizons map[string]string // nil unless history was dropped before the upgrade

	owners  map[string]fsm.Owner
	changed map[string]uint64 // the revision at which a release last changed each entity

	providers map[fsm.Package]string

	level uint64 // during the current command
	now   int64  // likewise
}

type modelTransaction struct {
	outcome
	request string
	payload string
	hash    string
	keyID   string
	named   []string // the entities that the request named
}

type modelKey struct {
	registry string
	request  string
	born     int64
	answer   outcome
	reserves bool // the key lives as long as its reservation
	repeats  bool // the command found its work already done

	registryExisted bool
}

// outcome is the result of a command.
type outcome struct {
	Code      fsm.Code // of a refusal; empty for success
	EntityID  string
	Item      int // refused request of a batch, counted from 1
	Actual    string
	Revision  uint64
	Kind      string // of the transaction; empty if there is none
	Timestamp int64
	Actor     string
	Changes   []fsm.Change
	Items     []int
	Reserved  []fsm.Change
	Entities  []string // ids and versions
	Replayed  bool

	Allocated      []fsm.Change
	AllocatedItems []int
}

// versions returns the longest list of changes, which includes the others.
func (o outcome) versions() []fsm.Change {
	return slices.MaxFunc([][]fsm.Change{o.Allocated, o.Reserved, o.Changes}, func(a, b []fsm.Change) int { return len(a) - len(b) })
}

func (o outcome) madeCurrent(c fsm.Change) bool {
	return slices.ContainsFunc(o.Changes, func(d fsm.Change) bool { return d.EntityID == c.EntityID && d.NewVersion == c.NewVersion })
}

const (
	modelDay    = 24 * 60 * 60 * 1000
	modelTenMin = 10 * 60 * 1000
)

func newModel() *model {
	return &model{registries: make(map[string]*modelRegistry), keys: make(map[string]modelKey)}
}

func newModelRegistry() *modelRegistry {
	return &modelRegistry{
		entities: make(map[string]fsm.Entity), graves: make(map[string]fsm.Entity), oldest: 1, given: make(map[string]bool),
		reservations: make(map[uint64]modelReservation), reverts: make(map[uint64]modelRevert), held: make(map[string]bool),
		renamed: make(map[string]string),
		owners:  make(map[string]fsm.Owner), changed: make(map[string]uint64), providers: make(map[fsm.Package]string),
	}
}

func (r *modelRegistry) revision() uint64 { return uint64(len(r.log)) }

func (r *modelRegistry) clone() *modelRegistry {
	c := *r
	c.entities, c.graves, c.given, c.held = maps.Clone(r.entities), maps.Clone(r.graves), maps.Clone(r.given), maps.Clone(r.held)
	c.reservations, c.reverts, c.ledger = maps.Clone(r.reservations), maps.Clone(r.reverts), slices.Clone(r.ledger)
	c.owners, c.changed, c.providers = maps.Clone(r.owners), maps.Clone(r.changed), maps.Clone(r.providers)
	c.renamed = maps.Clone(r.renamed)
	return &c // the other lists grow only when a command succeeds
}

func (m *model) advance(stamp int64) {
	if stamp > m.stamp {
		if m.stamp > 0 {
			m.age += min(stamp-m.stamp, modelTenMin)
		}
		m.stamp = stamp
	}
	for name, k := range m.keys {
		if k.reserves || m.age-k.born < modelDay {
			continue
		}
		delete(m.keys, name)
		if r := m.registries[k.registry]; r != nil && k.answer.Kind != "" && !k.repeats {
			r.released = max(r.released, k.answer.Revision)
		}
	}
}

func (m *model) apply(c fsm.Command) outcome {
	switch op := c.Op.(type) {
	case fsm.Lead:
		return outcome{}
	case fsm.Upgrade:
		for id, r := range m.registries {
			if oldest := oldestRevision(m.before, id); oldest > 1 && m.level < fsm.LedgerLevel && op.Level >= fsm.LedgerLevel {
				r.truncate(oldest)
			}
		}
		m.level = max(m.level, op.Level)
		return outcome{}
	case fsm.Genesis:
		if !m.founded {
			m.founded, m.cluster = true, op
			m.registries[op.RegistryID] = newModelRegistry()
		}
		return outcome{}
	}
	_, allow := c.Op.(fsm.AllowAccess)
	_, revoke := c.Op.(fsm.RevokeAccess)
	rotate, rotates := c.Op.(fsm.RotateKey)
	if !m.founded {
		return outcome{Code: fsm.CodeNotReady, EntityID: c.EntityID()}
	}
	if level := max(m.level, 1); level < modelLevel(c.Op) || level < 5 && c.Grant != 0 {
		return outcome{Code: fsm.CodeNotReady, EntityID: c.EntityID(), Actual: decimal(level)}
	}
	if allow || revoke {
		return m.changeAccess(c)
	}
	if rotates {
		return m.rotateKey(c, rotate)
	}
	if op, ok := c.Op.(fsm.Audit); ok {
		refused := m.refusal(c, fsm.VerbAdmin, nil)
		if refused.Code == "" {
			m.audit(c, op.Action, op.Subject)
		}
		return refused
	}
	if !modelInShape(c, m.level) {
		return outcome{Code: fsm.CodeInvalidRequest, EntityID: c.EntityID()}
	}
	if refused := m.authorize(c); refused.Code != "" {
		return refused
	}
	if c.Key == "" || isRenewal(c) {
		return m.execute(c)
	}
	return m.executeOnce(c)
}

func isRenewal(c fsm.Command) bool {
	_, ok := c.Op.(fsm.Renew)
	return ok
}

// executeOnce executes a command with an idempotency key.
func (m *model) executeOnce(c fsm.Command) outcome {
	request := modelIdentity(c)
	name := m.keyName(c)
	if k, ok := m.keys[name]; ok {
		if k.request != request {
			return outcome{Code: fsm.CodeKeyReused, EntityID: c.EntityID()}
		}
		if _, deletes := c.Op.(fsm.DeleteRegistry); !deletes && k.answer.Code == "" && slices.Contains(m.deleted, c.Registry) {
			return outcome{Code: fsm.CodeRegistryNotFound, EntityID: c.EntityID()}
		}
		k.answer.Replayed = true
		if r := m.registries[k.registry]; k.answer.Kind != "" {
			revision := k.answer.Revision
			if k.reserves {
				revision = r.reservations[revision].end
				m.rerun(r, k.answer.Revision)
				r.forgetContents(k.answer.Revision, c.Op.(fsm.Reserve))
			}
			if r.undone(revision) {
				return outcome{Code: fsm.CodeReverted, EntityID: c.EntityID(), Actual: decimal(revision), Replayed: true}
			}
		}
		if k.repeats && k.answer.Kind == "" { // a bump with Once
			e := m.registries[k.registry].find(c.EntityID(), k.answer.Allocated[0].NewVersion)
			if e == nil || e.Revision != k.answer.Revision || e.State != fsm.VersionReleased {
				return outcome{Code: fsm.CodeReverted, EntityID: c.EntityID(), Actual: decimal(k.answer.Revision), Replayed: true}
			}
		}
		return k.answer
	}
	answer := m.execute(c)
	_, put := c.Op.(fsm.Put)
	forgotten := slices.Contains([]fsm.Code{
		fsm.CodeCompacted, fsm.CodeReservationShared, fsm.CodeRegistryFrozen, fsm.CodeOtherRepository, fsm.CodeBranchBusy, fsm.CodePlanOutdated, fsm.CodeTreeMismatch,
	}, answer.Code) ||
		answer.Code == fsm.CodeInvalidRequest && !put
	if (!answer.Replayed || m.level >= fsm.GuardLevel) && !forgotten {
		exists := m.registries[c.Registry] != nil || slices.Contains(m.deleted, c.Registry)
		if !exists && m.level >= 8 {
			name = c.Registry + "\n" + c.Key
		}
		m.keys[name] = modelKey{c.Registry, request, m.age, answer, answer.Kind == "reserve", answer.Replayed, exists}
	}
	return answer
}

// keyName returns where keys has the idempotency key of a command. From level 8 on, a key that another registry has used
// gets a name of its own.
func (m *model) keyName(c fsm.Command) string {
	first, isUsed := m.keys[c.Key]
	sameRegistry := first.registryExisted && first.registry == c.Registry
	if m.level < 8 || isUsed && (sameRegistry || first.request == modelIdentity(c)) {
		return c.Key
	}
	scoped := c.Registry + "\n" + c.Key
	if _, hasScoped := m.keys[scoped]; isUsed || hasScoped {
		return scoped
	}
	return c.Key
}

func (m *model) execute(c fsm.Command) outcome {
	r := m.registries[c.Registry]
	if r == nil {
		_, put := c.Op.(fsm.Put)
		_, migrate := c.Op.(fsm.Migrate)
		_, apply := c.Op.(fsm.Apply)
		if !put && !migrate && !apply || slices.Contains(m.deleted, c.Registry) {
			return outcome{Code: fsm.CodeRegistryNotFound, EntityID: c.EntityID()}
		}
		r = newModelRegistry()
	}
	if c.IfMatch != nil && *c.IfMatch != r.revision() {
		return outcome{Code: fsm.CodeRevisionMismatch, EntityID: c.EntityID(), Actual: decimal(r.revision())}
	}
	switch op := c.Op.(type) {
	case fsm.Freeze:
		return m.freeze(r, c, op)
	case fsm.DeleteRegistry:
		return m.deleteRegistry(r, c)
	}
	r = r.clone()
	r.level, r.now = m.level, m.stamp
	o := m.carryOut(r, c)
	if o.Replayed {
		return o
	}
	if o.Code != "" {
		if known := m.registries[c.Registry]; known != nil && isRenewal(c) {
			known.reservations = r.reservations // even a refused run keeps its lease
		}
		if o.EntityID == "" {
			o.EntityID = c.EntityID()
		}
		if slices.Contains(r.members(groupOf(r.entities[o.EntityID])), m.result.EntityID) {
			o.EntityID = m.result.EntityID
		}
		return o
	}
	if o.Kind == "" {
		if known := m.registries[c.Registry]; known != nil {
			known.reservations = r.reservations // leases change without a transaction
			known.ledger = r.ledger             // and a record protects versions without one
		}
		o.Revision = r.revision()
		return o
	}
	o.Revision, o.Timestamp, o.Actor = r.revision()+1, m.stamp, c.Actor
	isFormer := func(c fsm.Change) bool { return r.latest(c.EntityID) != c.EntityID }
	if len(o.Allocated) == len(o.Changes) && !slices.ContainsFunc(o.Reserved, isFormer) {
		o.Allocated, o.AllocatedItems = nil, nil
	}
	if m.registries[c.Registry] == nil {
		m.audit(c, "registry.create", c.Registry)
	}
	m.post(r, c, o)
	started := r.postRelease(c.Op, o)
	r.log = append(r.log, m.seal(c, r, o))
	m.registries[c.Registry] = r
	m.noteNumbers(r, c.Op, o, started)
	m.trim(c.Registry, r)
	return o
}

// trim drops the history that the cluster need not keep, except for what keys need.
func (m *model) trim(id string, r *modelRegistry) {
	m.forget(id, r)
	if m.cluster.HistoryKeep == 0 || r.revision() <= m.cluster.HistoryKeep {
		return
	}
	oldest := r.revision() - m.cluster.HistoryKeep + 1
	loose := oldest
	for _, k := range m.keys {
		if k.registry == id && k.answer.Kind != "" && k.repeats {
			oldest, loose = min(oldest, k.answer.Revision), min(loose, k.answer.Revision)
		} else if k.registry == id && k.answer.Kind != "" && !k.reserves {
			oldest, loose = min(oldest, k.answer.Revision), min(loose, r.released+1)
		}
	}
	r.oldest, r.loose = max(r.oldest, oldest), max(r.loose, loose)
}

func (m *model) carryOut(r *modelRegistry, c fsm.Command) outcome {
	id := c.Registry
	switch op := c.Op.(type) {
	case fsm.Bump:
		return r.bumpWithContents(op)
	case fsm.SetContents:
		return r.setContents(op)
	case fsm.Batch:
		return r.batch(op)
	case fsm.Reserve:
		return r.reserve(op)
	case fsm.Record:
		return r.record(op)
	case fsm.Commit:
		return m.commit(r, id, op)
	case fsm.Abandon:
		return m.abandon(r, id, op)
	case fsm.Describe:
		return r.describe(op, func(entity string) bool {
			bump := c
			bump.Op = fsm.Bump{EntityID: entity}
			return m.level < 8 || m.authorize(bump).Code == ""
		})
	case fsm.Join:
		return m.join(r, op)
	case fsm.Renew:
		return m.renew(r, op)
	case fsm.Progress:
		return m.progress(r, op)
	case fsm.Revert:
		return m.revert(r, id, op)
	case fsm.Put:
		return r.put(op)
	case fsm.Delete:
		return r.delete(op)
	case fsm.Apply:
		return r.apply(op)
	case fsm.Migrate:
		return r.migrate(op)
	}
	panic("no such operation")
}

// children returns the children of an entity in order, or with "" the entities without a parent.
func (r *modelRegistry) children(parent string) []string {
	var ids []string
	for id, e := range r.entities {
		if e.ParentVersionID == parent {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// cascade returns the entity and all that are raised with it.
func (r *modelRegistry) cascade(id string) []string {
	ids := []string{id}
	for _, child := range r.children(id) {
		if r.entities[child].UpdateStrategy == fsm.LinkedToParent {
			ids = append(ids, r.cascade(child)...)
		}
	}
	return ids
}

// everything returns all ids below an entity, parents before children.
func (r *modelRegistry) everything(parent string) []string {
	var ids []string
	for _, id := range r.children(parent) {
		ids = append(append(ids, id), r.everything(id)...)
	}
	return ids
}

func groupOf(e fsm.Entity) string { return *cmp.Or(e.Group, new("")) }

// members returns the members of some groups, by group and then by id.
func (r *modelRegistry) members(groups ...string) (ids []string) {
	for _, group := range slices.Sorted(slices.Values(groups)) {
		for _, id := range slices.Sorted(maps.Keys(r.entities)) {
			if group != "" && groupOf(r.entities[id]) == group {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// inherit returns e as it is stored when it replaces old.
func inherit(e, old fsm.Entity) fsm.Entity {
	if e.Scheme = cmp.Or(e.Scheme, old.Scheme); e.Scheme == "semver" {
		e.Scheme = ""
	}
	if e.Group = cmp.Or(e.Group, old.Group); groupOf(e) == "" {
		e.Group = nil
	}
	if e.Labels == nil {
		e.Labels = old.Labels
	}
	if len(e.Labels) == 0 {
		e.Labels = nil
	}
	if formerOf(e) == "" {
		e.Formerly = nil
	}
	return e
}

// checkReturn refuses the version of an entity that has just been created again. resume allows its last version.
func (r *modelRegistry) checkReturn(e fsm.Entity, resume bool) outcome {
	last, deleted := r.graves[e.ID]
	if _, ok := r.read(e.ID, e.CurrentVersion); !ok || !deleted || r.latest(e.ID) != e.ID {
		return outcome{}
	}
	before := r.clone() // the version must be free in the old scheme, too
	delete(before.entities, e.ID)
	switch order := r.compare(e.ID, e.CurrentVersion, last.CurrentVersion); {
	case order < 0 || order == 0 && !resume:
		return outcome{Code: fsm.CodeVersionConflict, EntityID: e.ID, Actual: last.CurrentVersion}
	case order > 0 && (r.allocated(e.ID, e.CurrentVersion) || before.allocated(e.ID, e.CurrentVersion)):
		return outcome{Code: fsm.CodeVersionTaken, EntityID: e.ID, Actual: e.CurrentVersion}
	}
	return outcome{}
}

func (r *modelRegistry) batch(b fsm.Batch) outcome {
	all := outcome{Kind: "batch"}
	for i, request := range b.Requests {
		o := r.bump(request)
		if o.Code != "" {
			o.Item = i + 1
			return o
		}
		all.Changes = append(all.Changes, o.Changes...)
		all.Entities = append(all.Entities, o.Entities...)
		all.Items = append(all.Items, len(o.Changes))
		all.Allocated, all.AllocatedItems = append(all.Allocated, o.Allocated...), append(all.AllocatedItems, len(o.Allocated))
	}
	return all
}

func (r *modelRegistry) put(p fsm.Put) outcome {
	old, exists := r.entities[p.Entity.ID]
	e := r.stored(p.Entity)
	switch {
	case r.usesFormerID(p.Entity):
		return outcome{Code: fsm.CodeRegistryInvalid}
	case exists && p.CreateOnly:
		return outcome{Code: fsm.CodeEntityExists, Actual: old.CurrentVersion}
	case exists && e.CurrentVersion != "" && e.CurrentVersion != old.CurrentVersion:
		return outcome{Code: fsm.CodeVersionConflict, Actual: old.CurrentVersion}
	case !exists && e.CurrentVersion == "":
		return outcome{Code: fsm.CodeInvalidRequest}
	}
	if exists {
		e.CurrentVersion = old.CurrentVersion
	}
	r.entities[e.ID] = e
	if !r.valid() {
		return outcome{Code: fsm.CodeRegistryInvalid}
	}
	if refused := r.checkReturn(e, false); !exists && refused.Code != "" {
		return refused
	}
	r.link(e)
	o := outcome{Kind: "put", Entities: []string{e.ID + " " + e.CurrentVersion}}
	if exists && modelJSON(entityObject(e)) == modelJSON(entityObject(old)) {
		o.Kind = ""
		return o
	}
	o.Changes = []fsm.Change{{EntityID: e.ID, OldVersion: old.CurrentVersion, NewVersion: e.CurrentVersion, DisplayName: e.DisplayName, Type: e.Type}}
	return o
}

func (r *modelRegistry) delete(d fsm.Delete) outcome {
	e, exists := r.entities[d.EntityID]
	if !exists {
		return outcome{Code: fsm.CodeEntityNotFound}
	}
	if below := r.children(d.EntityID); len(below) > 0 {
		return outcome{Code: fsm.CodeHasChildren, Actual: below[0]}
	}
	for _, other := range slices.Sorted(maps.Keys(r.entities)) {
		if slices.ContainsFunc(r.entities[other].DependsOn, func(d fsm.Dependency) bool { return d.ID == e.ID }) {
			return outcome{Code: fsm.CodeHasChildren, Actual: other}
		}
	}
	delete(r.entities, e.ID)
	r.graves[e.ID] = e
	return outcome{Kind: "delete", Changes: []fsm.Change{{EntityID: e.ID, OldVersion: e.CurrentVersion, DisplayName: e.DisplayName, Type: e.Type}}}
}

func (r *modelRegistry) migrate(m fsm.Migrate) outcome {
	if r.revision() > 0 {
		return outcome{}
	}
	for _, e := range m.Entities {
		if _, twice := r.entities[e.ID]; twice {
			return outcome{Code: fsm.CodeRegistryInvalid}
		}
		r.entities[e.ID] = inherit(e, fsm.Entity{})
	}
	if len(m.Entities) == 0 || !r.valid() {
		return outcome{Code: fsm.CodeRegistryInvalid}
	}
	o := outcome{Kind: "migrate"}
	for _, id := range r.everything("") {
		e := r.entities[id]
		o.Changes = append(o.Changes, fsm.Change{EntityID: id, NewVersion: e.CurrentVersion, DisplayName: e.DisplayName, Type: e.Type})
	}
	return o
}

func (r *modelRegistry) apply(a fsm.Apply) outcome {
	before, listed := maps.Clone(r.entities), make(map[string]bool)
	twice := len(a.Entities) == 0
	original := r.clone()
	for _, id := range a.Delete {
		if before[id].ID == "" {
			return outcome{Code: fsm.CodeEntityNotFound, EntityID: id}
		}
	}
	for _, e := range a.Entities {
		old, exists := before[e.ID]
		e = original.stored(e)
		r.entities[e.ID] = e
		switch refused := r.checkReturn(e, true); {
		case exists:
			e.CurrentVersion = old.CurrentVersion
		case e.CurrentVersion == "" && r.latest(e.ID) == e.ID:
			return outcome{Code: fsm.CodeRegistryInvalid, EntityID: e.ID}
		case refused.Code != "":
			return refused
		}
		twice = twice || listed[e.ID]
		r.entities[e.ID], listed[e.ID] = e, true
	}
	o := outcome{Kind: "apply"}
	for _, id := range slices.Sorted(maps.Keys(before)) {
		if a.Prune && !listed[id] || slices.Contains(a.Delete, id) {
			e := before[id]
			delete(r.entities, id)
			r.graves[id] = e
			o.Changes = append(o.Changes, fsm.Change{EntityID: id, OldVersion: e.CurrentVersion, DisplayName: e.DisplayName, Type: e.Type})
		}
	}
	for _, e := range a.Entities {
		r.link(r.entities[e.ID])
	}
	if twice || slices.ContainsFunc(a.Entities, original.usesFormerID) || !r.valid() {
		return outcome{Code: fsm.CodeRegistryInvalid}
	}
	var changes []fsm.Change
	for _, id := range r.everything("") {
		e, old := r.entities[id], before[id]
		if old.ID == "" || modelJSON(entityObject(e)) != modelJSON(entityObject(old)) {
			changes = append(changes, fsm.Change{EntityID: id, OldVersion: old.CurrentVersion, NewVersion: e.CurrentVersion, DisplayName: e.DisplayName, Type: e.Type})
		}
	}
	if o.Changes = append(changes, o.Changes...); o.Changes == nil {
		o.Kind = ""
	}
	return o
}

// valid makes the checks of Report.checkStructure.
func (r *modelRegistry) valid() bool {
	for _, e := range r.entities {
		mixed := slices.ContainsFunc(r.members(groupOf(e)), func(id string) bool { return r.entities[id].Scheme != e.Scheme })
		if _, ok := r.read(e.ID, e.CurrentVersion); !ok || mixed || r.latest(e.ID) != e.ID {
			return false
		}
		if e.UpdateStrategy == fsm.LinkedToParent && e.ParentVersionID == "" {
			return false
		}
		for _, d := range e.DependsOn {
			if _, ok := r.entities[d.ID]; !ok || d.ID == e.ID {
				return false
			}
		}
		for steps := 0; e.ParentVersionID != ""; steps++ {
			parent, ok := r.entities[e.ParentVersionID]
			if !ok || steps > len(r.entities) {
				return false
			}
			e = parent
		}
	}
	return true
}
