package archive_test

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

const (
	counter   = "build" // the only entity that has this scheme
	teamToken = "team"  // may bump only the entities that belong to the team
)

func belongsToTeam(id string) bool { return strings.HasPrefix(id, "a") }

// teams generate every kind of command. Many of those are refused, which is part of the log too. The teams do not learn of an undo,
// so they go on with the jobs and the versions that it has taken back.
type teams struct {
	random *rand.Rand
	serial int

	// Faults need several commands about one entity, so the teams tend to stay with what they did last.
	registry, focus string
	activity        int
	last            fsm.Bump

	reservations, releases []*fsm.Transaction
	jobs                   []fsm.Command // that can safely be repeated
	seen                   []fsm.Change

	issued map[number]fsm.Hash // the transaction that each revision has named, in any cluster so far
}

// A number is a revision of a registry.
type number struct {
	registry string
	revision uint64
}

// checkRevision checks that no revision is issued twice.
func (m *teams) checkRevision(v *verdict, result fsm.Result) {
	t := result.Transaction
	if t == nil {
		return
	}
	n := number{t.RegistryID, t.Revision}
	if earlier, ok := m.issued[n]; ok && earlier != t.Hash {
		v.find("revision %d of registry %s was issued twice", n.revision, n.registry)
	}
	m.issued[n] = t.Hash
}

func newTeams(random *rand.Rand) teams {
	return teams{random: random, issued: make(map[number]fsm.Hash)}
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

// recent picks one of the last n elements.
func recent[T any](random *rand.Rand, n int, from []T) T {
	return pick(random, from[max(0, len(from)-n):]...)
}

func (m *teams) chance(oneIn int) bool { return m.random.IntN(oneIn) == 0 }

func (m *teams) clone() teams {
	c := *m
	c.issued = maps.Clone(m.issued)
	c.reservations, c.releases = slices.Clip(m.reservations), slices.Clip(m.releases)
	c.jobs, c.seen = slices.Clip(m.jobs), slices.Clip(m.seen)
	return c
}

func entities() []fsm.Entity {
	docs, left, right := entity("docs", "", "1.0.0"), entity("left", "", "1.0.0"), entity("right", "", "1.0.0")
	docs.ParentVersionID, docs.UpdateStrategy = "app", fsm.LinkedToParent
	left.Group, right.Group = new("pair"), new("pair")
	return []fsm.Entity{
		entity("app", "", "1.0.0"), docs, left, right, entity("auth", "", "1.0.0"), entity("wheel", "pep440", "1.0.0"), entity(counter, "counter", "1"),
	}
}

func (m *teams) remember(result fsm.Result) {
	t := result.Transaction
	if t == nil || len(t.Versions()) == 0 {
		return
	}
	switch t.Kind {
	case fsm.KindReserve:
		m.reservations = append(m.reservations, t)
	case fsm.KindBump, fsm.KindBatch, fsm.KindCommit, fsm.KindRecord, fsm.KindRevert:
		m.releases = append(m.releases, t)
	}
	for _, c := range t.Versions() {
		if c.NewVersion != "" {
			m.seen = append(m.seen, c)
		}
	}
}

func (m *teams) next(view fsm.View) fsm.Command {
	m.serial++
	r, ok := view.Registry(m.registry)
	if !ok || m.chance(12) {
		r = pick(m.random, slices.Collect(view.Registries())...)
		m.registry = r.ID()
	}
	_, isFrozen := r.Frozen()
	if !m.chance(3) {
		m.activity = m.random.IntN(100)
	}
	switch n := m.activity; {
	case isFrozen && m.chance(2):
		return system(r.ID(), fsm.Freeze{})
	case r.Len() == 0:
		return system(r.ID(), fsm.Apply{Entities: entities()})
	case n < 7 && m.jobs != nil:
		return m.retry(r)
	case n < 27 && m.reservations != nil:
		t := recent(m.random, pick(m.random, 1, 4), m.reservations)
		return m.mayRestrict(view, t, m.continueReservation(r, t))
	case n < 43 && m.releases != nil:
		t := recent(m.random, pick(m.random, 1, 4), m.releases)
		return m.mayRestrict(view, t, m.amend(r, t))
	case n < 76:
		return m.startJob(system(r.ID(), m.allocate(r)))
	case n < 94:
		return system(r.ID(), m.edit(r))
	default:
		return m.administer(r)
	}
}

// startJob may give a command an idempotency key. Except for a reservation, that keeps the history from being trimmed, so the jobs
// of some registries have none.
func (m *teams) startJob(c fsm.Command) fsm.Command {
	mayHaveKey := c.Kind() == fsm.KindReserve || c.Registry == client.DefaultRegistry
	if mayHaveKey && m.chance(2) {
		c.Key = fmt.Sprint("key-", m.serial)
	}
	if bump, _ := c.Op.(fsm.Bump); bump.Once || c.Key != "" {
		m.jobs = append(m.jobs, c)
	}
	return c
}

// retry runs a job again. Sometimes another registry has a job with the same key.
func (m *teams) retry(r fsm.Registry) fsm.Command {
	c := recent(m.random, pick(m.random, 3, 20), m.jobs)
	if c.Kind() == fsm.KindReserve && m.chance(5) {
		c.Registry = r.ID()
	}
	return c
}

// mayRestrict returns a command about a transaction. If that was the team's, the command may have the team's token. If that token does
// not exist, the command creates it instead.
func (m *teams) mayRestrict(view fsm.View, t *fsm.Transaction, op fsm.Op) fsm.Command {
	c := system(t.RegistryID, op)
	if !belongsToTeam(t.Versions()[0].EntityID) || m.chance(3) {
		return c
	}
	who, ok := view.Identify(sha256.Sum256([]byte(teamToken)))
	if !ok {
		return allowTeam(view)
	}
	c.Actor, c.Grant = who.Actor, who.Grant
	return c
}

// allowTeam creates the token of the team. If there is no token yet, it creates that of an administrator, which must come first.
func allowTeam(view fsm.View) fsm.Command {
	grant := fsm.Grant{Name: teamToken, Rules: []fsm.Rule{{Verb: fsm.VerbBump, Entities: "a*"}}, Secret: sha256.Sum256([]byte(teamToken))}
	if len(view.Grants()) == 0 {
		grant = fsm.Grant{Name: "root", Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}, Secret: sha256.Sum256([]byte("root"))}
	}
	return system("", fsm.AllowAccess{Grant: grant})
}

func (m *teams) ref() string { return fmt.Sprintf("c%07x", m.serial) }

func (m *teams) anyEntity(r fsm.Registry) fsm.Entity {
	return pick(m.random, slices.Collect(r.Entities(""))...)
}

// favorite returns the entity in focus, which follows a rename.
func (m *teams) favorite(r fsm.Registry) fsm.Entity {
	e, ok := r.Entity(r.Family(m.focus)[0])
	if !ok || m.chance(6) {
		e = m.anyEntity(r)
	}
	m.focus = e.ID
	return e
}

// near returns a version that an entity has had, in any registry, or a local or a new version.
func (m *teams) near(r fsm.Registry, id string) string {
	texts := []string{"1.0.0"}
	family := r.Family(id)
	for _, c := range m.seen {
		if slices.Contains(family, c.EntityID) {
			texts = append(texts, c.NewVersion)
		}
	}
	text := recent(m.random, 8, texts)
	if id == counter {
		return text
	}
	source, _, _ := strings.Cut(text, "+")
	return pick(m.random, text, text, source+"+cpu", fmt.Sprintf("%d.%d.0", 1+m.random.IntN(3), m.random.IntN(9)))
}

func (m *teams) pins(r fsm.Registry) fsm.Contents {
	part := m.anyEntity(r)
	return fsm.Contents{{EntityID: part.ID, Version: part.CurrentVersion}}
}

func (m *teams) allocate(r fsm.Registry) fsm.Op {
	e := m.favorite(r)
	id := e.ID
	bump := pick(m.random, []fsm.Bump{
		{EntityID: id, Scope: fsm.Patch, Ref: m.ref()},
		{EntityID: id, Scope: fsm.Minor, Cascade: true},
		{EntityID: "app", Scope: fsm.Patch, Cascade: true},
		{EntityID: id, Scope: fsm.Prerelease, Preid: "rc"},
		{EntityID: id, Scope: fsm.Patch, From: "1.0.x"},
		{EntityID: id, Version: m.near(r, id), From: "0.0.0"},
		{EntityID: id, Scope: fsm.Minor, Ref: m.ref(), Contents: new(m.pins(r))},
		{EntityID: id, Scope: fsm.Patch, Ref: m.ref(), Contents: new(m.pins(r))},
		{EntityID: counter, Scope: fsm.Next},
		{EntityID: counter, Version: fmt.Sprint(10 * m.serial)}, // skips numbers
	}...)
	switch {
	case e.Scheme == "pep440" && m.chance(3): // another build of the same source
		bump = fsm.Bump{EntityID: id, Version: public(e.CurrentVersion) + "+cpu", Ref: m.ref()}
	case m.last.EntityID != "" && m.chance(3): // after a Reuse, this gets the same version
		bump = m.last
		bump.Ref = m.ref()
	}
	m.last = bump
	once := bump
	once.Once, once.Ref, once.Contents = true, m.ref(), nil
	claim := &fsm.ReleaseClaim{
		Source: fsm.Source{Repository: "https://forge.example/shop", Branch: "main", Commit: m.ref()},
		Basis:  r.Revision(),
		Lease:  fsm.Lease{Run: "first", Millis: 10_000},
	}
	return pick[fsm.Op](m.random, bump, bump, once, once,
		fsm.Batch{Requests: []fsm.Bump{bump, bump}},
		fsm.Reserve{Bump: bump},
		fsm.Reserve{Bump: bump},
		fsm.Reserve{Bump: fsm.Bump{EntityID: "app", Scope: fsm.Minor, Cascade: true}},
		fsm.Reserve{Bump: bump, Claim: claim},
		fsm.Record{Versions: []fsm.Recorded{{EntityID: id, Version: m.near(r, id), Ref: pick(m.random, "", m.ref())}}},
	)
}

func (m *teams) continueReservation(r fsm.Registry, t *fsm.Transaction) fsm.Op {
	number, c := t.Revision, t.Reserved[0]
	uploads := []fsm.Upload{{EntityID: c.EntityID, Version: c.NewVersion, Command: "upload"}}
	ofRun := pick[fsm.Op](m.random,
		fsm.Join{Reservation: number, Lease: fsm.Lease{Run: "second", Millis: 10_000}},
		fsm.Renew{Reservation: number, Run: "first"},
		fsm.Progress{Reservation: number, Commit: m.ref(), Tree: m.ref(), Uploads: uploads},
	)
	return pick[fsm.Op](m.random, ofRun,
		fsm.Commit{Reservation: number},
		fsm.Commit{Reservation: number, Ref: m.ref()},
		fsm.Abandon{Reservation: number},
		fsm.Abandon{Reservation: number},
		fsm.Abandon{Reservation: number, Reuse: true},
		fsm.Abandon{Reservation: number, Reuse: true},
		fsm.SetContents{EntityID: c.EntityID, Version: c.NewVersion, Reservation: number, Ref: m.ref(), Contents: m.pins(r)},
	)
}

func (m *teams) amend(r fsm.Registry, t *fsm.Transaction) fsm.Op {
	c := t.Versions()[0]
	details := fsm.Details{Commit: m.ref(), Notes: fmt.Sprint("Fix ", m.serial)}
	return pick[fsm.Op](m.random,
		fsm.Revert{Revision: t.Revision, Rest: m.chance(3)},
		fsm.Revert{Revision: t.Revision, Reuse: true},
		fsm.Revert{Revision: t.Revision, Reuse: true},
		fsm.SetContents{EntityID: c.EntityID, Version: c.NewVersion, Ref: m.ref(), Contents: m.pins(r), Replace: true, Reason: "wrong pins"},
		fsm.Describe{Versions: []fsm.Described{{EntityID: c.EntityID, Version: c.NewVersion, Details: details}}},
	)
}

// edit changes, renames, merges, deletes or creates an entity. A rename to the id of another entity merges the two.
func (m *teams) edit(r fsm.Registry) fsm.Op {
	anyID := func() string { return pick(m.random, "auth", "access", "identity", "login", "wheel", "late", "docs") }
	edited := m.favorite(r)
	edited.Description = fmt.Sprint("edit ", m.serial)
	edited.Labels = map[string]string{"owner": fmt.Sprint("team-", m.serial)}
	if edited.ID == counter {
		return fsm.Put{Entity: edited}
	}
	edited.Scheme = cmp.Or(pick(m.random, "", "semver", "pep440", "pep440"), edited.Scheme)
	renamed, heir := entity(anyID(), "", ""), entity(anyID(), "", "")
	renamed.Formerly, heir.Formerly = &edited.ID, new(anyID())
	if !r.Knows(*heir.Formerly) {
		heir.Formerly = nil
	}
	id := anyID()
	created := entity(id, pick(m.random, "", "pep440"), m.near(r, id))
	if last, ok := r.LastState(id); ok && m.chance(2) {
		created.CurrentVersion = last.CurrentVersion
	}
	return pick[fsm.Op](m.random,
		fsm.Put{Entity: edited},
		fsm.Put{Entity: edited},
		fsm.Apply{Entities: []fsm.Entity{renamed}, Delete: []string{edited.ID}},
		fsm.Apply{Entities: []fsm.Entity{renamed}, Delete: []string{edited.ID}},
		fsm.Put{Entity: heir},
		fsm.Put{Entity: created},
		fsm.Apply{Entities: []fsm.Entity{created}},
		fsm.Delete{EntityID: anyID()},
	)
}

func (m *teams) administer(r fsm.Registry) fsm.Command {
	grant := fsm.Grant{Name: pick(m.random, "ci", "ops"), Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}, Secret: sha256.Sum256([]byte(m.ref()))}
	if m.chance(3) {
		grant.Name, grant.Secret = "forge", fsm.Hash{}
		grant.Trust = &fsm.Trust{Issuer: "https://forge.example", Audience: "tesd", Claims: []fsm.Claim{{Name: "sub", Glob: m.ref()}}}
	}
	anonymous := fsm.Grant{Name: fsm.Anonymous, Rules: []fsm.Rule{{Verb: fsm.VerbBackup}, {Verb: pick(m.random, fsm.VerbRead, fsm.VerbBump)}}}
	return pick(m.random,
		system("", fsm.AllowAccess{Grant: grant}),
		system("", fsm.AllowAccess{Grant: pick(m.random, grant, anonymous)}),
		system("", fsm.RevokeAccess{Name: grant.Name, Trust: grant.Trust != nil}),
		system(fmt.Sprint("team-", m.serial), fsm.Migrate{Source: "test", Entities: entities()}),
		system(r.ID(), fsm.DeleteRegistry{}),
		system(r.ID(), fsm.DeleteRegistry{}),
		system(r.ID(), fsm.Freeze{Frozen: m.chance(4)}),
	)
}
