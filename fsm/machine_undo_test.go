package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// systemEntry returns the next entry of a machine, with commands for the registry "shop".
func systemEntry(m *fsm.Machine, ops ...fsm.Op) (uint64, fsm.Entry) {
	entry := fsm.Entry{Stamp: m.View().Stamp() + 1}
	for _, op := range ops {
		c := fsm.Command{Registry: "shop", Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op}
		switch op.(type) {
		case fsm.AllowAccess, fsm.RevokeAccess, fsm.Upgrade, fsm.Audit, fsm.RotateKey:
			c.Registry = ""
		}
		entry.Commands = append(entry.Commands, c)
	}
	return m.View().Index() + 1, entry
}

func entityAtVersion(id, version string) fsm.Entity {
	return fsm.Entity{ID: id, Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, CurrentVersion: version}
}

func minorOf(id string) fsm.Bump { return fsm.Bump{EntityID: id, Scope: fsm.Minor} }

// renaming returns a command that continues an entity under another id. If that id exists, the two entities merge.
func renaming(oldID, newID string) fsm.Apply {
	renamed := entityAtVersion(newID, "1.0.0")
	renamed.Formerly = &oldID
	return fsm.Apply{Entities: []fsm.Entity{renamed}, Delete: []string{oldID}}
}

// machineWithApp returns a machine whose registry "shop" has created app 1.0.0 in revision 1, and then run more commands.
func machineWithApp(ops ...fsm.Op) *fsm.Machine { return machineWithAppKeeping(keepAll, ops...) }

// machineWithAppKeeping is machineWithApp with a history-keep.
func machineWithAppKeeping(historyKeep uint64, ops ...fsm.Op) *fsm.Machine {
	m := smallMachine(setup{historyKeep: historyKeep})
	m.Apply(systemEntry(m, fsm.Upgrade{Level: fsm.MaxLevel}, fsm.Put{Entity: entityAtVersion("app", "1.0.0")}))
	fsm.AtLevel(m, fsm.GuardLevel, func() { m.Apply(systemEntry(m, ops...)) }) // they may merge any entities
	return m
}

// applyAndUndo applies commands in one log entry, and undoes them. It returns the restored machine and the report.
func applyAndUndo(t *testing.T, m *fsm.Machine, ops ...fsm.Op) (*fsm.Machine, fsm.Undone) {
	t.Helper()
	return applyAndUndoMaybeInGap(t, m, false, ops...)
}

// applyAndUndoMaybeInGap is applyAndUndo, except that with inGap the commands fall into a gap of the log. The undo then sees only the state
// after them.
func applyAndUndoMaybeInGap(t *testing.T, m *fsm.Machine, inGap bool, ops ...fsm.Op) (*fsm.Machine, fsm.Undone) {
	t.Helper()
	kept := snapshot(t, m.View())
	u := fsm.NewUndo(m, "noon")
	if inGap {
		later := restore(t, kept)
		later.Apply(systemEntry(later, fsm.Upgrade{Level: fsm.MaxLevel}))
		fsm.AtLevel(later, fsm.GuardLevel, func() { later.Apply(systemEntry(later, ops...)) })
		if err := u.SkipTo(later); err != nil {
			t.Fatal(err)
		}
	} else {
		// An undo must also cope with the merges that earlier releases allowed.
		fsm.AtLevel(m, fsm.GuardLevel, func() { u.Apply(systemEntry(m, ops...)) })
	}
	m = restore(t, kept)
	undone, err := u.Finish(m, "after-"+m.View().Cluster().ClusterID, m.View().Stamp()+1000)
	if err != nil {
		t.Fatal(err)
	}
	m = restore(t, snapshot(t, m.View()))
	m.Apply(systemEntry(m, fsm.Upgrade{Level: fsm.MaxLevel}))
	return m, undone
}

// TestUndoKeepsVersionsTaken checks that an undo never lets a version be handed out twice. Each case starts with app
// 1.0.0 at revision 1. For example, if a bump to 1.1.0 is undone, app is back at 1.0.0, but its next minor version is
// 1.2.0.
func TestUndoKeepsVersionsTaken(t *testing.T) {
	type ops = []fsm.Op
	minor := minorOf("app")
	reserve := fsm.Reserve{Bump: minor} // as the first command, it holds 1.1.0 in reservation 2
	commit := fsm.Commit{Reservation: 2}
	free := fsm.Abandon{Reservation: 2, Reuse: true}
	create := func(id, version string) fsm.Op {
		return fsm.Apply{Entities: []fsm.Entity{entityAtVersion(id, version)}}
	}
	rename := renaming("app", "web")
	toPEP440 := func(id string) fsm.Op {
		e := entityAtVersion(id, "")
		e.Scheme = "pep440"
		return fsm.Apply{Entities: []fsm.Entity{e}}
	}
	local := fsm.Record{Versions: []fsm.Recorded{{EntityID: "app", Version: "1.1.0+cpu"}}}
	laterLib := ops{create("lib", "2.0.0"), minorOf("lib"), renaming("lib", "kit"), minorOf("kit")} // takes 2.0.0 to 2.2.0
	for name, c := range map[string]struct {
		kept   ops    // run before the point to which the undo returns
		undone ops    // run after that point
		then   ops    // run after the undo
		want   string // the version or the refusal of the last command
	}{
		"a bump": {undone: ops{minor}, then: ops{minor}, want: "1.2.0"},
		"freed versions": {
			undone: ops{fsm.Batch{Requests: []fsm.Bump{minor, minor}}, fsm.Revert{Revision: 2, Reuse: true}},
			then:   ops{minor},
			want:   "1.3.0",
		},

		// A reservation that was kept can be committed unless its version went to another job, and can be freed unless
		// it was committed. A reservation that was undone is gone.
		"a later reservation":      {undone: ops{reserve}, then: ops{reserve, commit}, want: "RESERVATION_NOT_FOUND"},
		"a commit can be repeated": {kept: ops{reserve}, undone: ops{commit}, then: ops{commit}, want: "1.1.0"},
		"a commit cannot be freed": {kept: ops{reserve}, undone: ops{commit}, then: ops{free, minor}, want: "1.2.0"},
		"an untouched reservation": {kept: ops{reserve}, undone: ops{minor}, then: ops{free, minor}, want: "1.1.0"},
		"a version of another job": {
			kept: ops{reserve}, undone: ops{free, minor}, then: ops{commit}, want: string(fsm.CodeReservationEnded),
		},
		"a commit that was given away": {
			kept:   ops{reserve, commit},
			undone: ops{fsm.Revert{Revision: 3, Reuse: true}, minor},
			then:   ops{commit},
			want:   string(fsm.CodeReservationEnded),
		},

		// A version stays taken under both ids of a renamed entity, but repeating the rename does not make it current.
		"under the former id": {undone: ops{rename, minorOf("web")}, then: ops{minor}, want: "1.2.0"},
		"under the later id":  {undone: ops{minor, rename}, then: ops{create("web", "1.0.0"), minorOf("web")}, want: "1.2.0"},
		// The revert took app back to 1.0.0 before the rename, so repeating both leaves it there.
		"a rename moves nothing": {
			kept:   ops{minor},
			undone: ops{fsm.Revert{Revision: 2}, rename},
			then:   ops{fsm.Revert{Revision: 2}, rename},
			want:   "1.0.0",
		},
		"a rename ignores an undone scheme":   {undone: ops{rename, minorOf("web"), toPEP440("web")}, then: ops{rename}, want: "1.0.0"},
		"a rename ignores an undone namesake": {undone: laterLib, then: ops{create("lib", "2.0.0"), renaming("lib", "kit")}, want: "2.0.0"},
		// 1.1.0+cpu equals 1.1.0 in SemVer but not in PEP 440, so both must stay taken.
		"another spelling came later": {
			undone: ops{minor, fsm.Revert{Revision: 2, Reuse: true}, local},
			then:   ops{toPEP440("app"), minor},
			want:   "1.2.0",
		},
		"a rename can be repeated": {undone: ops{rename, minorOf("web")}, then: ops{rename, minorOf("web")}, want: "1.2.0"},
		"given away after a rename": {
			kept:   ops{reserve},
			undone: ops{free, rename, minorOf("web")},
			then:   ops{commit},
			want:   string(fsm.CodeReservationEnded),
		},

		// An entity whose creation was undone can be created again. It skips the versions that it had, and cannot start
		// lower.
		"a later entity": {
			undone: ops{create("lib", "2.0.0"), minorOf("lib")},
			then:   ops{create("lib", "2.0.0"), minorOf("lib")},
			want:   "2.2.0",
		},
		"below its first version": {
			undone: ops{create("lib", "2.0.0")}, then: ops{create("lib", "1.9.0")}, want: "VERSION_CONFLICT",
		},
		"an entity that had returned": {
			kept:   ops{fsm.Delete{EntityID: "app"}},
			undone: ops{create("app", "2.0.0"), minor},
			then:   ops{create("app", "2.0.0"), minor},
			want:   "2.2.0",
		},
	} {
		// The result is the same whether the undo reads the commands, or only the state after a gap in the log.
		for _, inGap := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/inGap=%t", name, inGap), func(t *testing.T) {
				m, _ := applyAndUndoMaybeInGap(t, machineWithApp(c.kept...), inGap, c.undone...)

				results := m.Apply(systemEntry(m, c.then...))

				var got string
				if last := results[len(c.then)-1]; last.Refusal != nil {
					got = string(last.Refusal.Code)
				} else {
					got = last.Transaction.Versions()[0].NewVersion
				}
				if got != c.want {
					t.Errorf("the last command after the undo gives %s, want %s", got, c.want)
				}
			})
		}
	}
}

func undoneNames(versions []fsm.UndoneVersion) (names []string) {
	for _, v := range versions {
		names = append(names, strings.TrimSpace(fmt.Sprintf("%s/%s@%s %s", v.RegistryID, v.EntityID, v.Version, v.DeletedAt)))
	}
	return names
}

// TestUndoReport checks that an undo reports what it has undone and which reverts and releases to redo, and that it appears in the
// audit log. In redo, the first pair of brackets has the versions to revert and the second those to record, each as
// REGISTRY/ENTITY@VERSION.
//
// Only a version that is released on one side of the undo and not on the other needs redoing, so a reservation or a release that
// was reverted again is not listed. Reverts are listed newest first. If a plain revert or record would not redo a change, the
// report has a note instead.
func TestUndoReport(t *testing.T) {
	type ops = []fsm.Op
	minor, free := minorOf("app"), fsm.Revert{Revision: 2, Reuse: true}
	rename := renaming("app", "web")

	// Revision 1 creates app 1.0.0. In redo, a second version after a release is the one at which its entity counts as
	// deleted.
	for name, c := range map[string]struct {
		kept, undone ops
		redo         string // the versions to revert, and those to record
		says         string // is in a change or a note
	}{
		"releases": {
			undone: ops{minor, minor, fsm.Reserve{Bump: minor}}, redo: "[] [shop/app@1.1.0 shop/app@1.2.0]", says: "reserve [app@1.3.0]",
		},
		"reverts": {
			kept:   ops{minor, minor},
			undone: ops{fsm.Revert{Revision: 3}, free},
			redo:   "[shop/app@1.2.0 shop/app@1.1.0] []",
			says:   "app@1.2.0 (back to 1.1.0)",
		},
		"a reverted release": {undone: ops{minor, fsm.Revert{Revision: 2}}, redo: "[] []", says: "bump [app@1.1.0]"},
		"a reverted revert": {
			kept:   ops{minor, fsm.Revert{Revision: 2}},
			undone: ops{fsm.Revert{Revision: 3}},
			redo:   "[] []",
			says:   "app@1.1.0 in registry shop is reverted again",
		},
		"a partial revert": {
			kept:   ops{fsm.Put{Entity: entityAtVersion("lib", "2.0.0")}, fsm.Batch{Requests: []fsm.Bump{minor, minorOf("lib")}}},
			undone: ops{minorOf("lib"), fsm.Revert{Revision: 3, Rest: true}},
			redo:   "[] [shop/lib@2.2.0]",
			says:   "app@1.1.0 in registry shop was reverted without the rest",
		},
		"a reused version": {
			kept: ops{minor}, undone: ops{free, minor}, redo: "[] []", says: "app@1.1.0 in registry shop was freed later",
		},
		"a rename": {undone: ops{rename, minorOf("web")}, redo: "[] [shop/app@1.1.0]", says: "app (renamed to web)"},
		"a later entity": {
			undone: ops{fsm.Put{Entity: entityAtVersion("lib", "2.0.0")}, minorOf("lib")},
			redo:   "[] [shop/lib@2.1.0 2.0.0]",
			says:   "put [lib@2.0.0]",
		},
		"a former id that returned": {
			kept:   ops{rename, fsm.Delete{EntityID: "web"}},
			undone: ops{fsm.Put{Entity: entityAtVersion("web", "2.0.0")}, minorOf("web"), renaming("web", "app")},
			redo:   "[] [shop/web@2.1.0 2.0.0]",
			says:   "bump [web@2.1.0]",
		},
		"a deleted registry": {
			kept: ops{minor}, undone: ops{minor, fsm.DeleteRegistry{}}, redo: "[] [shop/app@1.2.0]", says: "registry.delete [shop]",
		},
	} {
		m, undone := applyAndUndo(t, machineWithApp(c.kept...), c.undone...)
		if got := fmt.Sprint(undoneNames(undone.Reverted), undoneNames(undone.Released)); got != c.redo {
			t.Errorf("%s: got the versions %s, want %s", name, got, c.redo)
		}
		if got := fmt.Sprint(undone.Changes, undone.Notes); !strings.Contains(got, c.says) {
			t.Errorf("%s: got %s, want %q in it", name, got, c.says)
		}

		// applyAndUndo calls the time to which it returns "noon".
		log := m.View().AuditLog()
		if last := log[len(log)-1]; last.Detail != "restored to the state of noon" || last.Timestamp <= undone.Changes[0].Timestamp {
			t.Errorf("%s: the audit log ends with %+v, want the undo with the time of the restore", name, last)
		}
	}
}

// TestUndoOfRenamesWithAnotherScheme checks that an undo keeps the versions of a former id taken, even if the entity later
// changed to a scheme in which they are invalid.
func TestUndoOfRenamesWithAnotherScheme(t *testing.T) {
	wheel, renamed := entityAtVersion("a", "1.0rc1"), entityAtVersion("b", "1.0rc1")
	wheel.Scheme, renamed.Formerly = "pep440", new("a")
	semantic := entityAtVersion("b", "2.0.0")
	semantic.Scheme = "semver"

	// Undo all of this: a is created with PEP 440 and deleted, continues as b, and changes to SemVer.
	m, _ := applyAndUndo(t, machineWithApp(), fsm.Put{Entity: wheel}, fsm.Delete{EntityID: "a"}, fsm.Put{Entity: renamed},
		fsm.Bump{EntityID: "b", Version: "2.0.0"}, fsm.Put{Entity: semantic})
	if m.Apply(systemEntry(m, fsm.Put{Entity: wheel}))[0].Refusal == nil {
		t.Error("the first version of the former id was handed out again")
	}
}

// TestUndoOfRaisedCounter checks that the numbers that a counter has skipped stay taken, whether the
// undo finds the move in the log or after a gap. The counter is created at 41 in revision 2.
func TestUndoOfRaisedCounter(t *testing.T) {
	type ops = []fsm.Op
	counter := entityAtVersion("build", "41")
	counter.Scheme = "counter"
	create := fsm.Apply{Entities: []fsm.Entity{counter}}
	next := fsm.Bump{EntityID: "build", Scope: fsm.Next}
	raise := fsm.Bump{EntityID: "build", Version: "2000000000"}
	reserve := func(number string) fsm.Op { return fsm.Reserve{Bump: fsm.Bump{EntityID: "build", Version: number}} }
	rename := renaming("build", "ci")
	rename.Entities[0].CurrentVersion = ""
	for name, c := range map[string]struct {
		kept, undone, then ops
		want               string // the version that the last command gets
		wantNotes          int
	}{
		"a move":               {kept: ops{create}, undone: ops{next, raise, next}, then: ops{next}, want: "2000000002", wantNotes: 1},
		"a later counter":      {undone: ops{create, raise}, then: ops{create, next}, want: "2000000001", wantNotes: 1},
		"a move that is kept":  {kept: ops{create, raise}, undone: ops{next, next}, then: ops{next}, want: "2000000003"},
		"a reverted move":      {kept: ops{create}, undone: ops{raise, fsm.Revert{Revision: 3}}, then: ops{next}, want: "42"},
		"a reserved move":      {kept: ops{create}, undone: ops{reserve("99")}, then: ops{next}, want: "42"},
		"reservations between": {kept: ops{create, reserve("50"), reserve("60")}, undone: ops{raise}, then: ops{next}, want: "2000000001", wantNotes: 1},
		"a move after a rename": {
			kept: ops{create}, undone: ops{rename, fsm.Bump{EntityID: "ci", Version: "1000"}}, then: ops{next},
			want: "1001", wantNotes: 2, // one for each id
		},
	} {
		for _, inGap := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, in a gap: %t", name, inGap), func(t *testing.T) {
				m, undone := applyAndUndoMaybeInGap(t, machineWithApp(c.kept...), inGap, c.undone...)

				results := m.Apply(systemEntry(m, c.then...))

				if last := results[len(results)-1]; last.Refusal != nil || last.Entities[0].CurrentVersion != c.want {
					t.Errorf("the next build gets %v (%v), want %s", last.Entities, last.Refusal, c.want)
				}
				if len(undone.Notes) != c.wantNotes || undone.Doubts != nil {
					t.Errorf("the undo has the notes %q and the doubts %q, want %d notes and no doubts", undone.Notes, undone.Doubts, c.wantNotes)
				}
			})
		}
	}
}

// TestUndoOfDeletedRegistry checks that an undo brings back a deleted registry, and keeps the undone version 1.1.0 taken.
func TestUndoOfDeletedRegistry(t *testing.T) {
	m, _ := applyAndUndo(t, machineWithApp(), minorOf("app"), fsm.DeleteRegistry{})
	if got := m.Apply(systemEntry(m, minorOf("app")))[0].Entities[0].CurrentVersion; got != "1.2.0" {
		t.Errorf("the next version is %s, want 1.2.0", got)
	}

	// If the deletion is in a gap of the log, the undo cannot know the registry's last versions, and warns.
	const inGap = true
	if _, undone := applyAndUndoMaybeInGap(t, machineWithApp(), inGap, fsm.DeleteRegistry{}); len(undone.Doubts) != 1 {
		t.Errorf("a deletion in a gap gives the doubts %q, want one", undone.Doubts)
	}
}

// TestUndoOfUpgradedAndDeletedRegistry checks that the undone version 1.1.0 stays taken if its registry got a ledger only
// in the entry that also deleted the registry.
func TestUndoOfUpgradedAndDeletedRegistry(t *testing.T) {
	later := smallMachine(setup{})
	later.Apply(systemEntry(later, fsm.Upgrade{Level: fsm.LedgerLevel - 1}, fsm.Put{Entity: entityAtVersion("app", "1.0.0")}))
	m := restore(t, snapshot(t, later.View()))
	u := fsm.NewUndo(later, "noon")
	u.Apply(systemEntry(later, minorOf("app")))
	u.Later() // after a view, the upgrade gives the ledger to a copy of the registry
	u.Apply(systemEntry(later, fsm.Upgrade{Level: fsm.MaxLevel}, fsm.DeleteRegistry{}))
	if undone, err := u.Finish(m, "undone", 0); err != nil || undone.Doubts != nil {
		t.Fatalf("got the doubts %q (%v), want none", undone.Doubts, err)
	}
	if got := m.Apply(systemEntry(m, minorOf("app")))[0].Entities[0].CurrentVersion; got != "1.2.0" {
		t.Errorf("the next version is %s, want 1.2.0", got)
	}
}

// TestUndoRevivesNoAccess checks that an undo neither brings back a revoked right nor keeps one that was granted later. The
// remaining grants are written as NAME[RULES].
func TestUndoRevivesNoAccess(t *testing.T) {
	type ops = []fsm.Op
	allow := func(name string, rules ...string) fsm.Op {
		g := fsm.Grant{Name: name}
		if name != fsm.Anonymous {
			copy(g.Secret[:], name)
		}
		for _, text := range rules {
			rule, _ := fsm.ParseRule(text)
			g.Rules = append(g.Rules, rule)
		}
		return fsm.AllowAccess{Grant: g}
	}
	root, lock := allow("root", "admin"), fsm.RevokeAccess{Name: fsm.Anonymous}
	for _, c := range []struct {
		name         string
		kept, undone ops
		want         string
	}{
		{
			name:   "a token was revoked and its name used again",
			kept:   ops{root, allow("ci", "bump")},
			undone: ops{fsm.RevokeAccess{Name: "ci"}, allow("ci", "read")},
			want:   "root[admin]",
		},
		{
			name:   "rights were granted later",
			kept:   ops{root, lock},
			undone: ops{allow(fsm.Anonymous, "admin"), allow("thief", "admin")},
			want:   "anonymous[] root[admin]",
		},
		{
			name:   "anonymous was locked out and let in again",
			kept:   ops{root},
			undone: ops{lock, allow(fsm.Anonymous, "admin")},
			want:   "anonymous[] root[admin]",
		},
		{
			name:   "anonymous keeps what both its grants allow",
			kept:   ops{root, allow(fsm.Anonymous, "read", "bump")},
			undone: ops{allow(fsm.Anonymous, "bump:a*", "write")},
			want:   "anonymous[bump:a*] root[admin]",
		},
		{
			name:   "the only admin came later, and leaves a placeholder",
			undone: ops{root, lock},
			want:   "anonymous[] unusable-admin-3[admin]", // the undo is the third change of access
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, _ := applyAndUndo(t, machineWithApp(c.kept...), c.undone...)
			var grants []string
			for _, g := range m.View().Grants() {
				grants = append(grants, fmt.Sprint(g.Name, g.Rules))
			}
			if got := strings.Join(grants, " "); got != c.want {
				t.Errorf("got the grants %s, want %s", got, c.want)
			}
		})
	}
}

// TestUndoKeepsLimitsOfAnonymous checks that after an undo, callers without a token may read only
// where and when both the earlier and the later grant allow it.
func TestUndoKeepsLimitsOfAnonymous(t *testing.T) {
	const now = 2_000_000_000_000
	reading := func(g fsm.Grant) fsm.Op {
		g.Name, g.Rules = fsm.Anonymous, []fsm.Rule{{Verb: fsm.VerbRead}}
		return fsm.AllowAccess{Grant: g}
	}
	for name, c := range map[string]struct {
		earlier, later fsm.Grant
		want           bool
	}{
		"both allow it":             {later: fsm.Grant{Registries: "shop", Expires: now + 1}, want: true},
		"the earlier is for others": {earlier: fsm.Grant{Registries: "docs"}},
		"the later is for others":   {later: fsm.Grant{Registries: "docs"}},
		"they share no registry":    {earlier: fsm.Grant{Registries: "shop"}, later: fsm.Grant{Registries: "docs"}},
		"the earlier has expired":   {earlier: fsm.Grant{Expires: now}},
		"the later has expired":     {later: fsm.Grant{Expires: now}},
	} {
		m := machineWithApp(tokenWith("root", fsm.Rule{Verb: fsm.VerbAdmin}), reading(c.earlier))
		m, _ = applyAndUndo(t, m, reading(c.later))
		if got := m.View().Authorize(fsm.Caller{}, now, fsm.VerbRead, "shop") == nil; got != c.want {
			t.Errorf("%s: anonymous may read shop: %t, want %t", name, got, c.want)
		}
	}
}

// TestUndoRevivesNoSigningKey checks that a key stays replaced, since it may have leaked.
func TestUndoRevivesNoSigningKey(t *testing.T) {
	m, _ := applyAndUndo(t, machineWithApp(), rotation())
	if got, want := m.View().Cluster().KeyID, rotation().NewID; got != want {
		t.Errorf("the cluster signs with the key %s, want %s", got, want)
	}
}

// TestCheckDescent checks that a cluster that continued from a state counts as its descendant, and that one which lost the state's
// last command in a rollback does not. Ten more bumps must not hide the loss, even if they hand out the same versions.
func TestCheckDescent(t *testing.T) {
	for _, historyKeep := range []uint64{0, 2} {
		for _, lost := range []fsm.Op{minorOf("app"), fsm.Freeze{Frozen: true}, fsm.DeleteRegistry{}} {
			continued, rolledBack := machineWithAppKeeping(historyKeep, lost), machineWithAppKeeping(historyKeep)
			older := continued.View()
			for range 10 {
				continued.Apply(systemEntry(continued, minorOf("app")))
				rolledBack.Apply(systemEntry(rolledBack, minorOf("app")))
			}
			if err := continued.View().CheckDescent(older); err != nil {
				t.Errorf("with history-keep %d, the state after %T does not descend: %v", historyKeep, lost, err)
			}
			if rolledBack.View().CheckDescent(older) == nil {
				t.Errorf("with history-keep %d, the loss of %T is not noticed", historyKeep, lost)
			}
		}
	}
}

// TestUndoDatesOverlappingReleases checks that an undo reports release times which keep a hotfix apart from a release that
// overlapped it. app 1.1.0 and the hotfix 1.0.1 are undone, and recorded with those times. A comparison of 1.0.0 with 1.1.0 must
// then list 1.0.1 as Later, which means that 1.1.0 does not include it.
func TestUndoDatesOverlappingReleases(t *testing.T) {
	minor, hotfix := minorOf("app"), fsm.Bump{EntityID: "app", Scope: fsm.Patch}
	for name, ops := range map[string][]fsm.Op{
		"the hotfix began later":    {fsm.Reserve{Bump: minor}, hotfix, fsm.Commit{Reservation: 2}},
		"the hotfix finished later": {fsm.Reserve{Bump: hotfix}, minor, fsm.Commit{Reservation: 2}},
	} {
		for kept := range 2 { // the reservation is undone too, or kept
			later := machineWithApp(ops[:kept]...)
			m := restore(t, snapshot(t, later.View()))
			u := fsm.NewUndo(later, "noon")
			for _, op := range ops[kept:] {
				u.Apply(systemEntry(later, op))
			}
			undone, err := u.Finish(m, "after-"+m.View().Cluster().ClusterID, m.View().Stamp()+1000)
			if err != nil || len(undone.Released) != 2 {
				t.Fatalf("%s: got the releases %v (%v), want two", name, undone.Released, err)
			}
			for _, v := range undone.Released {
				m.Apply(systemEntry(m, fsm.Record{Versions: []fsm.Recorded{{EntityID: "app", Version: v.Version, ReleasedAt: v.ReleasedAt}}}))
			}
			r, _ := m.View().Registry("shop")
			from, to := fsm.EntityVersion{EntityID: "app", Version: "1.0.0"}, fsm.EntityVersion{EntityID: "app", Version: "1.1.0"}
			all, _, err := r.Compare(from, to, withoutDetails)
			if err != nil || len(all[0].Later) != 1 {
				t.Errorf("%s, with %d commands kept: got %+v (%v), want 1.0.1 as a later version", name, kept, all, err)
			}
		}
	}
}
