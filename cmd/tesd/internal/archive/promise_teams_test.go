package archive_test

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// teams generate every kind of command. Many of those are refused, which is part of the log too.
type teams struct {
	random *rand.Rand
	serial int

	reservations, releases []*fsm.Transaction
	previous               fsm.Command
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func (m *teams) chance(oneIn int) bool { return m.random.IntN(oneIn) == 0 }

func entities() []fsm.Entity {
	docs, left, right := entity("docs", "", "1.0.0"), entity("left", "", "1.0.0"), entity("right", "", "1.0.0")
	docs.ParentVersionID, docs.UpdateStrategy = "app", fsm.LinkedToParent
	left.Group, right.Group = new("pair"), new("pair")
	return []fsm.Entity{
		entity("app", "", "1.0.0"), docs, left, right, entity("auth", "", "1.0.0"), entity("wheel", "pep440", "1.0.0"), entity("build", "counter", "1"),
	}
}

func (m *teams) note(t *fsm.Transaction) {
	switch t.Kind {
	case fsm.KindReserve:
		m.reservations = append(m.reservations, t)
	case fsm.KindBump, fsm.KindBatch, fsm.KindCommit, fsm.KindRecord, fsm.KindRevert:
		m.releases = append(m.releases, t)
	}
}

func (m *teams) next(view fsm.View) fsm.Command {
	m.serial++
	r := pick(m.random, slices.Collect(view.Registries())...)
	var c fsm.Command
	switch n := m.random.IntN(100); {
	case r.Len() == 0:
		c = system(r.ID(), fsm.Apply{Entities: entities()})
	case n < 3 && m.previous.Op != nil:
		return m.previous
	case n < 25 && m.reservations != nil:
		t := pick(m.random, m.reservations[max(0, len(m.reservations)-4):]...)
		c = system(t.RegistryID, m.continueReservation(t))
	case n < 38 && m.releases != nil:
		t := pick(m.random, m.releases[max(0, len(m.releases)-3):]...)
		c = system(t.RegistryID, m.amend(t))
	case n < 75:
		c = system(r.ID(), m.allocate(r))
	case n < 87:
		c = system(r.ID(), m.edit(r))
	default:
		return m.administer(r)
	}
	if r.ID() == client.DefaultRegistry && m.chance(2) { // a key keeps the history of its registry from being trimmed
		c.Key = fmt.Sprint("key-", m.serial)
	}
	m.previous = c
	return c
}

func (m *teams) ref() string { return fmt.Sprintf("%040x", m.serial) }

func (m *teams) anyEntity(r fsm.Registry) fsm.Entity {
	return pick(m.random, slices.Collect(r.Entities(""))...)
}

func (m *teams) allocate(r fsm.Registry) fsm.Op {
	id, part := m.anyEntity(r).ID, m.anyEntity(r)
	bump := pick(m.random, []fsm.Bump{
		{EntityID: id, Scope: fsm.Patch, Ref: m.ref(), Once: m.chance(2)},
		{EntityID: id, Scope: fsm.Minor, Cascade: true},
		{EntityID: id, Scope: fsm.Prerelease, Preid: "rc"},
		{EntityID: id, Scope: fsm.Patch, From: "1.0.x"},
		{EntityID: id, Scope: fsm.Minor, Ref: m.ref(), Contents: &fsm.Contents{{EntityID: part.ID, Version: part.CurrentVersion}}},
		{EntityID: "build", Scope: fsm.Next},
	}...)
	claim := &fsm.ReleaseClaim{
		Source: fsm.Source{Repository: "https://forge.example/shop", Branch: "main", Commit: m.ref()},
		Basis:  r.Revision(),
		Lease:  fsm.Lease{Run: "first", Millis: 10_000},
	}
	return pick[fsm.Op](m.random, bump, bump,
		fsm.Batch{Requests: []fsm.Bump{bump, bump}},
		fsm.Reserve{Bump: bump},
		fsm.Reserve{Bump: bump, Claim: claim},
		fsm.Record{Versions: []fsm.Recorded{{EntityID: id, Version: fmt.Sprint("1.", m.serial, ".0")}}},
	)
}

func (m *teams) continueReservation(t *fsm.Transaction) fsm.Op {
	number, c := t.Revision, t.Reserved[0]
	uploads := []fsm.Upload{{EntityID: c.EntityID, Version: c.NewVersion, Command: "upload"}}
	return pick[fsm.Op](m.random,
		fsm.Commit{Reservation: number},
		fsm.Abandon{Reservation: number},
		fsm.Abandon{Reservation: number, Reuse: true},
		fsm.Join{Reservation: number, Lease: fsm.Lease{Run: "second", Millis: 10_000}},
		fsm.Renew{Reservation: number, Run: "first"},
		fsm.Progress{Reservation: number, Commit: m.ref(), Tree: m.ref(), Uploads: uploads},
	)
}

func (m *teams) amend(t *fsm.Transaction) fsm.Op {
	c := t.Versions()[0]
	return pick[fsm.Op](m.random,
		fsm.Revert{Revision: t.Revision},
		fsm.Revert{Revision: t.Revision, Reuse: true},
		fsm.SetContents{
			EntityID: c.EntityID, Version: c.NewVersion, Ref: m.ref(), Replace: true, Reason: "wrong pins",
			Contents: fsm.Contents{{EntityID: "build", Version: "1"}},
		},
		fsm.Describe{Versions: []fsm.Described{{EntityID: c.EntityID, Version: c.NewVersion, Details: fsm.Details{Commit: m.ref(), Notes: "Fixed."}}}},
	)
}

func (m *teams) edit(r fsm.Registry) fsm.Op {
	edited := m.anyEntity(r)
	edited.Scheme = cmp.Or(pick(m.random, "", "semver", "pep440"), edited.Scheme)
	edited.Description = fmt.Sprint("edit ", m.serial)
	edited.Labels = map[string]string{"owner": fmt.Sprint("team-", m.serial)}
	renamed := entity(pick(m.random, "auth", "identity", "login", "late"), "", "1.0.0")
	renamed.Formerly = &r.Family(pick(m.random, "auth", "auth", "wheel"))[0]
	return pick[fsm.Op](m.random,
		fsm.Apply{Entities: []fsm.Entity{renamed}, Delete: []string{*renamed.Formerly}},
		fsm.Put{Entity: renamed},
		fsm.Put{Entity: edited},
		fsm.Put{Entity: entity(pick(m.random, "wheel", "late"), "", fmt.Sprint(m.serial, ".0.0"))},
		fsm.Delete{EntityID: pick(m.random, "wheel", "late", "docs")},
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
		system(r.ID(), fsm.Freeze{Frozen: m.chance(4)}),
	)
}
