package fsm_test

import (
	"slices"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// tokenWith returns the operation that creates a token. Its secret is its name.
func tokenWith(name string, rules ...fsm.Rule) fsm.AllowAccess {
	g := fsm.Grant{Name: name, Rules: rules}
	if name != fsm.Anonymous {
		copy(g.Secret[:], name)
	}
	return fsm.AllowAccess{Grant: g}
}

// refusalFor applies a command of a caller, and returns the code of its refusal or "".
func refusalFor(m *fsm.Machine, who fsm.Caller, op fsm.Op) fsm.Code {
	index, entry := systemEntry(m, op)
	entry.Commands[0].Actor, entry.Commands[0].Grant = who.Actor, who.Grant
	if refusal := m.Apply(index, entry)[0].Refusal; refusal != nil {
		return refusal.Code
	}
	return ""
}

// TestRefusedCallers checks that the state machine refuses commands by itself, without relying on
// the node that has admitted them. The token team may read, and change the entities in docs:*.
func TestRefusedCallers(t *testing.T) {
	type ops = []fsm.Op
	admin := fsm.Rule{Verb: fsm.VerbAdmin}
	team := fsm.Caller{Actor: "team", Grant: 1}
	lock := fsm.RevokeAccess{Name: fsm.Anonymous}
	for name, c := range map[string]struct {
		before      ops
		historyKeep uint64
		who         fsm.Caller
		op          fsm.Op
		want        fsm.Code
	}{
		"the cluster's name without its grant": {before: ops{lock}, who: fsm.Caller{Actor: "system"}, op: minorOf("app"), want: fsm.CodeUnauthenticated},
		"anonymous after losing its own grant": {before: ops{tokenWith(fsm.Anonymous, admin), lock}, op: minorOf("app"), want: fsm.CodeUnauthenticated},
		"freezing":                             {who: team, op: fsm.Freeze{Frozen: true}, want: fsm.CodeForbidden},
		"deleting a registry":                  {who: team, op: fsm.DeleteRegistry{}, want: fsm.CodeForbidden},
		"creating a token":                     {who: team, op: tokenWith("more", admin), want: fsm.CodeForbidden},
		"revoking a token":                     {who: team, op: lock, want: fsm.CodeForbidden},
		"writing to the audit log":             {who: team, op: fsm.Audit{Action: "node.add", Subject: "n4"}, want: fsm.CodeForbidden},
		"rotating the key":                     {who: team, op: rotation(), want: fsm.CodeForbidden},
		"renewing another entity's lease": {
			before: ops{fsm.Reserve{Bump: minorOf("app")}},
			who:    team, op: fsm.Renew{Reservation: 2, Run: "first"}, want: fsm.CodeForbidden,
		},
		"reverting a revert whose original was dropped": {
			before: ops{minorOf("app"), fsm.Revert{Revision: 2}}, historyKeep: 1,
			who: team, op: fsm.Revert{Revision: 3}, want: fsm.CodeForbidden,
		},
	} {
		t.Run(name, func(t *testing.T) {
			rules := []fsm.Rule{{Verb: fsm.VerbRead}, {Verb: fsm.VerbBump, Entities: "docs:*"}, {Verb: fsm.VerbWrite, Entities: "docs:*"}}
			m := machineWithAppKeeping(c.historyKeep, slices.Concat(ops{tokenWith("team", rules...), tokenWith("root", admin)}, c.before)...)
			if got := refusalFor(m, c.who, c.op); got != c.want {
				t.Errorf("the command got the refusal %q, want %s", got, c.want)
			}
			if m.View().Authorize(c.who, 0, fsm.VerbAdmin, "") == nil {
				t.Error("a view lets the caller administer the cluster, want a refusal")
			}
		})
	}
}

// TestRefusedChangesOfAccess checks that a secret identifies exactly one token, that tokens and
// trusts are not confused, and that neither a trust nor a limited token can be the last admin.
func TestRefusedChangesOfAccess(t *testing.T) {
	admin := fsm.Rule{Verb: fsm.VerbAdmin}
	limited := tokenWith("limited", admin)
	limited.Grant.Registries = "shop"
	twin := limited
	twin.Grant.Name = "twin"
	trust := fsm.AllowAccess{Grant: fsm.Grant{Name: "ci", Rules: []fsm.Rule{admin}, Trust: &fsm.Trust{
		Issuer: "https://ci.example", Audience: "tesd", Claims: []fsm.Claim{{Name: "repository", Glob: "acme/*"}},
	}}}
	m := machineWithApp(limited, trust)
	if got := len(m.View().Grants()); got != 2 {
		t.Fatalf("there are %d grants, want 2", got)
	}
	for name, c := range map[string]struct {
		op   fsm.Op
		want fsm.Code
	}{
		"a second token with one secret": {op: twin, want: fsm.CodeNameTaken},
		"an admin of some entities":      {op: tokenWith("docs", fsm.Rule{Verb: fsm.VerbAdmin, Entities: "docs:*"}), want: fsm.CodeInvalidRequest},
		"revoking a trust as a token":    {op: fsm.RevokeAccess{Name: "ci"}, want: fsm.CodeNoGrant},
		"removing a token as a trust":    {op: fsm.RevokeAccess{Name: "limited", Trust: true}, want: fsm.CodeNoGrant},
		"revoking anonymous":             {op: fsm.RevokeAccess{Name: fsm.Anonymous}, want: fsm.CodeLastAdmin},
	} {
		if got := refusalFor(m, fsm.System, c.op); got != c.want {
			t.Errorf("%s: got the refusal %q, want %s", name, got, c.want)
		}
	}
	if who, ok := m.View().Identify(fsm.Hash{}); ok {
		t.Errorf("the zero hash identifies %s, want nobody", who.Actor)
	}
}

// rotation replaces the signing key of machineWithApp.
func rotation() fsm.RotateKey {
	return fsm.RotateKey{OldID: machineWithApp().View().Cluster().KeyID, NewID: "2222222222222222", Old: []byte("encrypted")}
}
