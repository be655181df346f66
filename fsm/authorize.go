package fsm

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/glob"
)

// authorize refuses a command that its caller may not give. What a cascade moves does not matter.
func (s *state) authorize(c *Command) *Refusal {
	if s.access == nil || c.Caller() == System {
		return nil
	}
	verb := c.Kind().spec().verb
	g, refusal := s.grant(c.Caller(), s.stamp, verb, c.Registry)
	if refusal != nil || g == nil || g.allows(verb, "") {
		return refusal
	}
	for i, id := range s.named(c) {
		if !g.allows(verb, id) {
			refusal := g.refuse(verb, id)
			if c.Kind() == KindBatch {
				refusal.Item = i
			}
			return refusal
		}
	}
	return nil
}

// grant returns the grant of a caller, which allows a verb for at least some entities of the registry. It is nil
// for a caller who may do everything.
func (s *state) grant(who Caller, now int64, verb Verb, registry string) (*Grant, *Refusal) {
	name := Anonymous
	if who.Grant != 0 {
		name, _, _ = strings.Cut(who.Actor, ":")
	}
	i, found := s.access.find(name)
	if !found && name == Anonymous {
		return nil, nil
	}
	if !found || who.Grant != 0 && s.access.grants[i].Number != who.Grant {
		return nil, refuse(CodeUnauthenticated, "", "", "the token was revoked")
	}
	g := s.access.grants[i]
	if g.Expires != 0 && now >= g.Expires || who.Expires != 0 && now >= who.Expires {
		return nil, refuse(CodeUnauthenticated, "", "", "the token has expired")
	}
	inRegistry := g.Registries == "" || glob.Match(g.Registries, registry)
	if registry == "" { // about the whole cluster
		inRegistry = g.Registries == "" || verb == VerbRead
	}
	if !inRegistry || !slices.ContainsFunc(g.Rules, func(r Rule) bool { return r.Verb == verb || r.Verb == VerbAdmin }) {
		return nil, g.refuse(verb, "")
	}
	return g, nil
}

// allows reports whether the grant has a rule for an entity; "" stands for all entities.
func (g *Grant) allows(verb Verb, entity string) bool {
	return slices.ContainsFunc(g.Rules, func(r Rule) bool {
		return r.Verb == VerbAdmin || r.Verb == verb && (r.Entities == "" || entity != "" && glob.Match(r.Entities, entity))
	})
}

func (g *Grant) refuse(verb Verb, entity string) *Refusal {
	if g.Name == Anonymous {
		return refuse(CodeUnauthenticated, entity, "", "the request needs a token")
	}
	return refuse(CodeForbidden, entity, string(verb), g.Name)
}

// A namingOp requires the right for a list of entities, in which "" stands for the whole registry. Any other operation
// requires it for [Command.EntityID].
type namingOp interface{ named(r Registry) []string }

// named returns the entities for which the caller needs the right. A command that refers to an earlier transaction
// needs the same rights as that one did.
func (s *state) named(c *Command) []string {
	if op, ok := c.Op.(namingOp); ok {
		return op.named(s.registryOrEmpty(c.Registry))
	}
	return []string{c.EntityID()}
}

// namedByReservation returns nothing for an unknown reservation: the command will be refused anyway. So does
// namedByTransaction.
func (r Registry) namedByReservation(number uint64) []string {
	if r.r.holds == nil {
		return nil
	}
	v, ok := r.r.holds.reservations.Get(number)
	if !ok {
		return nil
	}
	t, err := r.r.reserved(r.origin(), v)
	return namedByRequest(&t, err)
}

func (r Registry) namedByTransaction(revision uint64) []string {
	if revision < r.r.oldest || revision > r.r.revision {
		return nil
	}
	if r.r.holds != nil {
		if mark, _ := r.r.holds.reverts.Get(revision); mark.original != 0 {
			revision = mark.original // it may be older than the history: then a rule for all entities is needed
		}
	}
	t, err := r.Transaction(revision)
	if err == nil && (t.Kind == KindCommit || t.Kind == KindAbandon) {
		return r.namedByReservation(requestOf(&t).Reservation)
	}
	return namedByRequest(&t, err)
}

// request is the part of a transaction's request that says what it is about.
type request struct {
	EntityID    string    `json:"entityId"`
	ID          string    `json:"id"` // of a put
	Requests    []request `json:"requests"`
	Reservation uint64    `json:"reservation"`
}

func requestOf(t *Transaction) (r request) {
	if json.Unmarshal(t.Request, &r) != nil {
		return request{}
	}
	return r
}

func namedByRequest(t *Transaction, err error) []string {
	r := request{}
	if err == nil {
		r = requestOf(t)
	}
	if t.Kind != KindBatch {
		return []string{cmp.Or(r.EntityID, r.ID)}
	}
	ids := make([]string, len(r.Requests))
	for i := range r.Requests {
		ids[i] = r.Requests[i].EntityID
	}
	return ids
}
