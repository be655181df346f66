package fsm

import (
	"cmp"
	"fmt"
	"slices"
)

// This file has the part of an [Undo] that revives no credential.

// named returns a grant, or nil.
func (a *access) named(name string) *Grant {
	if i, found := a.find(name); found {
		return a.grants[i]
	}
	return nil
}

// restrictAnonymous takes away from callers without a token whatever the later state does not allow them. Two different globs
// count as having nothing in common, which errs on the safe side.
func (u *Undo) restrictAnonymous() {
	old, next := u.anonymous, u.later.access.named(Anonymous)
	if old == nil || next == nil || old.sameAs(next) { // nil allows everything, so the other grant is the intersection
		u.anonymous = cmp.Or(old, next)
		return
	}
	both := *old
	both.Registries = cmp.Or(old.Registries, next.Registries)
	both.Expires = min(cmp.Or(old.Expires, next.Expires), cmp.Or(next.Expires, old.Expires)) // the earlier one, where 0 means never
	both.Rules = nil
	shareRegistries := next.Registries == "" || next.Registries == both.Registries
	for _, rule := range slices.Concat(old.Rules, next.Rules) {
		if shareRegistries && old.covers(rule) && next.covers(rule) && !both.covers(rule) {
			both.Rules = append(both.Rules, rule)
		}
	}
	u.anonymous = &both
}

func (g *Grant) covers(rule Rule) bool {
	return g.allows(rule.Verb, allEntities) || slices.Contains(g.Rules, rule)
}

// keepCredentialsWithdrawn gives a machine the last signing key, and leaves it only the grants that the last state has too.
func (u *Undo) keepCredentialsWithdrawn(m *Machine) {
	system := &Command{Actor: System.Actor}
	for _, k := range u.later.replaced[min(len(m.replaced), len(u.later.replaced)):] { // the signing keys that were replaced later
		m.keepReplaced(k)
	}
	if last := u.later.cluster; last.KeyID != m.cluster.KeyID {
		m.audit(system, Audit{Action: "key.rotate", Subject: last.KeyID, Detail: "replaces " + m.cluster.KeyID})
		m.cluster.KeyID, m.cluster.Key = last.KeyID, last.Key
	}
	if u.later.access == nil {
		return
	}
	noteRevoked := func(g *Grant) {
		action := "token.revoke"
		if g.Trust != nil {
			action = "trust.remove"
		}
		m.audit(system, Audit{Action: action, Subject: g.Name, Detail: "repeated by a restore"})
		u.report.Revoked = append(u.report.Revoked, g.Name)
	}
	var grants []*Grant
	for _, g := range u.kept.Grants() {
		switch last := u.later.access.named(g.Name); {
		case g.Name == Anonymous: // handled below
		case last != nil && last.Number == g.Number: // the same grant, and not a new one with its name
			grants = append(grants, g)
		default:
			noteRevoked(g)
		}
	}
	if u.anonymous != nil {
		grants = append(grants, u.anonymous)
		if old := m.access.named(Anonymous); old == nil || !old.sameAs(u.anonymous) {
			noteRevoked(u.anonymous)
		}
	}
	u.setGrants(m, grants)
}

// setGrants replaces the grants of a machine. Every state must have an administrator, so it adds one if necessary. Nobody can
// use that token, because nobody can find a secret whose SHA-256 is a given text.
func (u *Undo) setGrants(m *Machine, grants []*Grant) {
	byName := func(a, b *Grant) int { return cmp.Compare(a.Name, b.Name) }
	slices.SortFunc(grants, byName)
	changes := u.later.access.changes + 1 // so that no number of a grant repeats
	if !newAccess(changes, grants).hasAdmin() {
		admin := &Grant{Rules: []Rule{{Verb: VerbAdmin}}, Number: changes, Created: m.stamp, CreatedBy: System.Actor}
		admin.Name = fmt.Sprint("unusable-admin-", changes)
		copy(admin.Secret[:], admin.Name)
		grants = append(grants, admin)
		slices.SortFunc(grants, byName)
		u.report.Placeholder = admin.Name
	}
	m.setAccess(newAccess(changes, grants))
}
