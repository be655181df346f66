package fsm_test

import (
	"bytes"
	"crypto/sha256"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// atLevel returns a machine of a feature level, with entities that have version 1.0.0.
func atLevel(level uint64, ids ...string) *fsm.Machine {
	m := fsm.New()
	apply(m, genesis(), fsm.Command{Op: fsm.Upgrade{Level: level}})
	for _, id := range ids {
		apply(m, fsm.Command{Registry: defaultRegistry, Op: fsm.Put{Entity: validRoot(id)}})
	}
	return m
}

// TestBackupOfScopedKeys checks that a backup keeps an idempotency key that two registries have used.
func TestBackupOfScopedKeys(t *testing.T) {
	bump := func(registry, key string) fsm.Command {
		return fsm.Command{Registry: registry, Key: key, Op: fsm.Bump{EntityID: "a", Scope: fsm.Patch}}
	}
	restored := func(m *fsm.Machine) *fsm.Machine {
		var backup bytes.Buffer
		if _, err := m.View().WriteTo(&backup); err != nil {
			t.Fatal(err)
		}
		return restore(t, backup.Bytes())
	}
	older, newer, shared := bump(defaultRegistry, "old"), bump(defaultRegistry, "new"), bump("other", "new")
	m := atLevel(7, "a")
	apply(m, fsm.Command{Registry: "other", Op: fsm.Put{Entity: validRoot("a")}})

	// A key that is repeated in one registry, or tried in one that does not exist, is not shared.
	apply(m, older, fsm.Command{Op: fsm.Upgrade{Level: 8}}, older, newer)
	apply(m, bump("misspelled", "new"), bump("misspelled", "retried"), bump(defaultRegistry, "retried"))

	// Now two registries have used the key "new".
	apply(m, shared)
	m = restored(restored(m))
	for _, c := range []fsm.Command{older, newer, shared} {
		if result := m.Apply(m.View().Index()+1, fsm.Entry{Commands: []fsm.Command{c}})[0]; !result.Replayed {
			t.Errorf("the key %q of %s is not replayed after a restore: %+v", c.Key, c.Registry, result)
		}
	}
}

// TestReplacingProvider checks that from feature level 8, a token can make its entity "mine" the provider of the package lib only
// if it may also bump the present provider. An entity becomes the provider by naming the package in its details. Until one does,
// the provider is the entity whose id is the package's name.
func TestReplacingProvider(t *testing.T) {
	lib := fsm.Package{Ecosystem: "npm", Name: "lib"}
	for _, c := range []struct {
		name      string
		level     uint64
		described bool   // the entity lib has details that name the package
		mayBump   string // a glob
		want      string
	}{
		{name: "without the right", level: 8, described: true, mayBump: "mine", want: "lib"},
		{name: "without the right for a namesake", level: 8, mayBump: "mine", want: "lib"},
		{name: "with the right", level: 8, described: true, mayBump: "*", want: "mine"},
		{name: "at an older level", level: 7, described: true, mayBump: "mine", want: "mine"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := atLevel(c.level, "lib", "mine")
			describe := func(id string, who fsm.Caller) {
				v := fsm.Described{EntityID: id, Version: "1.0.0", Commit: "c", Packages: []fsm.Package{lib}}
				command := fsm.Command{Registry: defaultRegistry, Actor: who.Actor, Grant: who.Grant, Op: fsm.Describe{Versions: []fsm.Described{v}}}
				if result := m.Apply(m.View().Index()+1, fsm.Entry{Commands: []fsm.Command{command}})[0]; result.Transaction == nil {
					t.Fatalf("describing %s: %v", id, result.Refusal)
				}
			}
			if c.described {
				describe("lib", fsm.System)
			}
			hash := sha256.Sum256([]byte("secret"))
			grant := fsm.Grant{Name: "ci", Secret: hash, Rules: []fsm.Rule{{Verb: fsm.VerbBump, Entities: c.mayBump}}}
			apply(m, fsm.Command{Actor: fsm.Anonymous, Op: fsm.AllowAccess{Grant: grant}})
			ci, ok := m.View().Identify(hash)
			if !ok {
				t.Fatal("the token was not created")
			}
			describe("mine", ci)
			r, _ := m.View().Registry(defaultRegistry)
			if got, _ := r.Provider(lib); got.EntityID != c.want {
				t.Errorf("the provider is %q, want %q", got.EntityID, c.want)
			}
		})
	}
}
