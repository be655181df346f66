package fsm_test

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// modelAccess has the grants by name. The rules of the model use globs without a slash.
type modelAccess struct {
	changes uint64
	grants  map[string]fsm.Grant
}

func modelVerb(op fsm.Op) fsm.Verb {
	switch op.(type) {
	case fsm.Put, fsm.Delete, fsm.Migrate, fsm.Apply:
		return fsm.VerbWrite
	case fsm.Freeze, fsm.DeleteRegistry:
		return fsm.VerbAdmin
	}
	return fsm.VerbBump
}

func (a *modelAccess) hasAdmin() bool {
	if _, ok := a.grants[fsm.Anonymous]; !ok {
		return true
	}
	for _, g := range a.grants {
		if g.Trust == nil && g.Expires == 0 && g.Registries == "" && slices.Contains(g.Rules, fsm.Rule{Verb: fsm.VerbAdmin}) {
			return true
		}
	}
	return false
}

// refusal returns why a caller may not use a verb for the entities that a command names. Its code is empty if
// the caller may.
func (m *model) refusal(c fsm.Command, verb fsm.Verb, named []string) outcome {
	name := fsm.Anonymous
	if c.Grant != 0 {
		name = strings.Split(c.Actor, ":")[0]
	}
	g, ok := m.access.grants[name]
	switch {
	case c.Caller() == fsm.System || !ok && name == fsm.Anonymous:
		return outcome{}
	case !ok || c.Grant != 0 && c.Grant != g.Number:
		return outcome{Code: fsm.CodeUnauthenticated, EntityID: c.EntityID(), Actual: "the token was revoked"}
	case g.Expires != 0 && g.Expires <= m.stamp:
		return outcome{Code: fsm.CodeUnauthenticated, EntityID: c.EntityID(), Actual: "the token has expired"}
	}
	refused := outcome{Code: fsm.CodeForbidden, EntityID: c.EntityID(), Actual: g.Name}
	if name == fsm.Anonymous {
		refused.Code, refused.Actual = fsm.CodeUnauthenticated, "the request needs a token"
	}
	some := slices.ContainsFunc(g.Rules, func(r fsm.Rule) bool { return r.Verb == verb || r.Verb == fsm.VerbAdmin })
	if ok, _ := path.Match(g.Registries, c.Registry); g.Registries != "" && !ok || !some {
		return refused
	}
	for _, id := range named {
		latest := id
		if r := m.registries[c.Registry]; r != nil {
			latest = r.latest(id)
		}
		allowed := slices.ContainsFunc(g.Rules, func(r fsm.Rule) bool {
			ok, _ := path.Match(r.Entities, id)
			asLatest, _ := path.Match(r.Entities, latest)
			return r.Verb == fsm.VerbAdmin || r.Verb == verb && (r.Entities == "" || (ok || asLatest) && id != "")
		})
		if allowed {
			continue
		}
		if id != "" {
			refused.EntityID = id
		}
		return refused
	}
	return outcome{}
}

// authorize refuses a command if its caller lacks the right for an entity that it names, or for a member of their groups.
func (m *model) authorize(c fsm.Command) outcome {
	if op, ok := c.Op.(fsm.SetContents); ok && op.Replace {
		if refused := m.authorizeVerb(c, fsm.VerbWrite); refused.Code != "" {
			return refused
		}
	}
	return m.authorizeVerb(c, modelVerb(c.Op))
}

func (m *model) authorizeVerb(c fsm.Command, verb fsm.Verb) outcome {
	r := cmp.Or(m.registries[c.Registry], newModelRegistry())
	if refused := m.refusal(c, verb, nil); refused.Code != "" {
		return refused
	}
	if batch, ok := c.Op.(fsm.Batch); ok {
		for i, request := range batch.Requests {
			c.Op = request
			if refused := m.authorize(c); refused.Code != "" {
				refused.Item = i + 1
				return refused
			}
		}
		return outcome{}
	}
	named := m.named(c)
	var groups []string
	if modelVerb(c.Op) == fsm.VerbBump {
		for _, id := range named {
			groups = append(groups, groupOf(r.entities[r.latest(id)]))
		}
		others := slices.DeleteFunc(r.members(groups...), func(member string) bool {
			return slices.ContainsFunc(named, func(id string) bool { return r.same(id, member) })
		})
		return m.refusal(c, verb, slices.Concat(named, others))
	}
	written := entitiesOf(c.Op)
	var ids []string
	oldIDs := make(map[string]string)
	for _, e := range written {
		ids = append(ids, e.ID)
		if r.renames(e) {
			oldIDs[e.ID] = r.latest(formerOf(e))
			ids = append(ids, oldIDs[e.ID])
		}
	}
	oldID := func(id string) string { return cmp.Or(oldIDs[id], id) }
	links := func(e fsm.Entity) string {
		text := fmt.Sprintln(groupOf(e), oldID(e.ParentVersionID), e.UpdateStrategy)
		for _, d := range e.DependsOn {
			text += fmt.Sprintln(oldID(d.ID), d.From)
		}
		return text
	}
	for _, e := range written {
		if e := r.stored(e); links(e) != links(r.entities[oldID(e.ID)]) {
			groups = append(groups, groupOf(e))
		}
	}
	if c.Kind() == fsm.KindMigrate {
		return m.refusal(c, verb, named)
	}
	return m.refusal(c, verb, slices.Concat(ids, r.members(groups...), named))
}

// named returns the entities that a command names. The log remembers those of earlier commands.
func (m *model) named(c fsm.Command) []string {
	earlier := func(revision uint64) []string {
		if r := m.registries[c.Registry]; r != nil && revision > 0 && revision <= r.revision() {
			if kind := r.log[revision-1].Kind; slices.Contains([]string{"apply", "join", "progress", "describe"}, kind) || kind == "record" && m.level < fsm.ReleaseLevel { // they cannot be reverted
				return []string{""}
			}
			return r.log[revision-1].named
		}
		return nil
	}
	kept := func(revision uint64) bool {
		r, _ := m.before.Registry(c.Registry)
		return revision >= r.OldestRevision()
	}
	reserved := func(number uint64) []string {
		if r := m.registries[c.Registry]; r == nil || r.reservations[number].state == 0 {
			return nil
		}
		return earlier(number)
	}
	byVersion := func(id, version string, replace bool) string {
		r := cmp.Or(m.registries[c.Registry], newModelRegistry())
		if e := r.spelled(id, version); replace || e != nil && e.EntityID != id {
			return r.latest(id)
		}
		return id
	}
	switch op := c.Op.(type) {
	case fsm.SetContents:
		return []string{byVersion(op.EntityID, op.Version, op.Replace)}
	case fsm.Bump, fsm.Batch, fsm.Reserve:
		var ids []string
		for _, b := range bumpsOf(op) {
			for _, t := range modelTargets(b) {
				ids = append(ids, t.EntityID)
			}
		}
		return ids
	case fsm.Record:
		var ids []string
		for _, v := range op.Versions {
			ids = append(ids, v.EntityID)
		}
		return ids
	case fsm.Apply:
		var ids []string
		for _, e := range op.Entities {
			ids = append(ids, e.ID)
		}
		ids = append(ids, op.Delete...)
		if r := m.registries[c.Registry]; r != nil && op.Prune {
			for _, id := range slices.Sorted(maps.Keys(r.entities)) {
				if !slices.Contains(ids, id) {
					ids = append(ids, id)
				}
			}
		}
		return ids
	case fsm.Commit:
		return reserved(op.Reservation)
	case fsm.Describe:
		var ids []string
		for _, v := range op.Versions {
			ids = append(ids, byVersion(v.EntityID, v.Version, false))
		}
		return ids
	case fsm.Join:
		return reserved(op.Reservation)
	case fsm.Renew:
		return reserved(op.Reservation)
	case fsm.Progress:
		return reserved(op.Reservation)
	case fsm.Abandon:
		return reserved(op.Reservation)
	case fsm.Revert:
		r := m.registries[c.Registry]
		if r == nil || !kept(op.Revision) {
			return nil
		}
		if original := r.reverts[op.Revision].original; original != 0 && !kept(original) {
			return []string{""}
		}
		var ids []string
		for _, id := range earlier(op.Revision) {
			ids = append(ids, r.latest(id))
		}
		return ids
	}
	return []string{c.EntityID()}
}

func (m *model) changeAccess(c fsm.Command) outcome {
	if refused := m.refusal(c, fsm.VerbAdmin, nil); refused.Code != "" {
		return refused
	}
	next := modelAccess{m.access.changes + 1, make(map[string]fsm.Grant)}
	maps.Copy(next.grants, m.access.grants)
	var action, subject string
	switch op := c.Op.(type) {
	case fsm.AllowAccess:
		action, subject = "token.create", op.Grant.Name
		g := op.Grant
		g.Number, g.Created, g.CreatedBy = next.changes, m.stamp, c.Actor
		old, exists := next.grants[g.Name]
		if exists && g.Name != fsm.Anonymous {
			return outcome{Code: fsm.CodeNameTaken, Actual: g.Name}
		}
		if exists && slices.Equal(old.Rules, g.Rules) && old.Registries == g.Registries && old.Expires == g.Expires {
			return outcome{}
		}
		next.grants[g.Name] = g
	case fsm.RevokeAccess:
		action, subject = "token.revoke", op.Name
		if _, exists := next.grants[op.Name]; !exists && op.Name != fsm.Anonymous {
			return outcome{Code: fsm.CodeNoGrant, Actual: op.Name}
		}
		delete(next.grants, op.Name)
		if op.Name == fsm.Anonymous {
			next.grants[op.Name] = fsm.Grant{Name: op.Name, Number: next.changes}
		}
	}
	if !next.hasAdmin() {
		return outcome{Code: fsm.CodeLastAdmin}
	}
	m.access = next
	m.audit(c, action, subject)
	return outcome{}
}

// rotateKey remembers the ids of all keys so far.
func (m *model) rotateKey(c fsm.Command, op fsm.RotateKey) outcome {
	if refused := m.refusal(c, fsm.VerbAdmin, nil); refused.Code != "" {
		return refused
	}
	if op.NewID == m.cluster.KeyID {
		return outcome{}
	}
	if op.OldID != m.cluster.KeyID || slices.Contains(m.oldKeys, op.NewID) {
		return outcome{Code: fsm.CodeInvalidRequest}
	}
	m.audit(c, "key.rotate", op.NewID)
	m.oldKeys, m.cluster.KeyID = append(m.oldKeys, op.OldID), op.NewID
	return outcome{}
}

// access returns a command about tokens, the signing key or the audit log.
func (d dice) access(view fsm.View) fsm.Op {
	if d.rarely(10) {
		return fsm.Audit{Action: "member.add", Subject: "n4"}
	}
	if d.rarely(6) {
		return fsm.RotateKey{OldID: pick(d, view.Cluster().KeyID, view.Cluster().KeyID, "k0"), NewID: fmt.Sprint("k", d(20)), Old: []byte("sealed")}
	}
	if d.rarely(3) {
		return fsm.RevokeAccess{Name: pick(d, fsm.Anonymous, "t1", "t2", "t3")}
	}
	g := fsm.Grant{Name: pick(d, "t1", "t2", "t3", "t4", fsm.Anonymous), Registries: pick(d, "", "", "", "tes-*")}
	for range 1 + d(2) {
		g.Rules = append(g.Rules, pick(d, fsm.Rule{Verb: fsm.VerbAdmin}, fsm.Rule{Verb: fsm.VerbBump}, fsm.Rule{Verb: fsm.VerbWrite},
			fsm.Rule{Verb: fsm.VerbBump, Entities: "?"}, fsm.Rule{Verb: fsm.VerbWrite, Entities: "?"}))
	}
	if d.rarely(8) {
		g.Expires = view.Stamp() + 1000
	}
	if g.Name != fsm.Anonymous {
		g.Secret = fsm.Hash{1, byte(view.AccessChanges()), byte(view.AccessChanges() >> 8)}
	}
	return fsm.AllowAccess{Grant: g}
}

// caller returns somebody who can mostly do something.
func (d dice) caller(view fsm.View) fsm.Caller {
	grants := view.Grants()
	if len(grants) == 0 || d.rarely(4) {
		return fsm.Caller{Actor: pick(d, fsm.Anonymous, "ci")}
	}
	if d.rarely(3) {
		return fsm.System
	}
	g := pick(d, grants...)
	if g.Name == fsm.Anonymous {
		return fsm.Caller{Actor: g.Name}
	}
	return fsm.Caller{Actor: g.Name, Grant: g.Number + uint64(d(20)/19)}
}
