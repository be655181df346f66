package fsm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/digest"
)

// Verb names a group of requests that a caller may be allowed to make.
type Verb string

// A [Rule] allows one of these verbs.
const (
	VerbRead   Verb = "read"   // VerbRead allows reads, watches and dry runs.
	VerbBump   Verb = "bump"   // VerbBump allows bumps, reservations and reverts.
	VerbWrite  Verb = "write"  // VerbWrite allows put, delete, migrate and apply.
	VerbBackup Verb = "backup" // VerbBackup allows downloading backups, and nothing else.
	VerbAdmin  Verb = "admin"  // VerbAdmin allows everything, even members, backups and grants.
)

// Rule allows a verb. A verb that changes entities can be limited to those whose ids match a glob.
type Rule struct {
	Verb     Verb
	Entities string // Entities, if set, limits the rule to the ids that match this glob.
}

// ParseRule reads VERB or VERB:GLOB.
func ParseRule(s string) (Rule, error) {
	verb, entities, limited := strings.Cut(s, ":")
	r := Rule{Verb: Verb(verb), Entities: entities}
	switch {
	case !slices.Contains([]Verb{VerbRead, VerbBump, VerbWrite, VerbBackup, VerbAdmin}, r.Verb):
		return r, fmt.Errorf("%s is not read, bump, write, backup or admin, alone or as in bump:component:*", quoteShort(s))
	case limited && r.Verb != VerbBump && r.Verb != VerbWrite:
		return r, fmt.Errorf("%s cannot be limited to entities, only bump and write can", verb)
	case limited && entities == "":
		return r, fmt.Errorf("%s ends after the colon: write a glob such as component:*, or leave out the colon", quoteShort(s))
	}
	return r, nil
}

func (r Rule) String() string {
	if r.Entities == "" {
		return string(r.Verb)
	}
	return string(r.Verb) + ":" + r.Entities
}

// Grant says what a caller may do. It is a token, or a trust in the tokens of an OIDC issuer.
type Grant struct {
	Name  string
	Rules []Rule

	// Registries, if set, limits the grant to the registries that match this glob.
	Registries string

	// Expires is when the grant expires, in Unix milliseconds, or 0 if it never does.
	Expires int64

	Secret Hash   // Secret is the SHA-256 of the token. It is zero for a trust and [Anonymous].
	Trust  *Trust // Trust is nil if the grant is a token.

	// The machine sets Number, Created and CreatedBy.
	Number    uint64 // Number distinguishes the grant from earlier ones with the same name.
	Created   int64  // Created is when the grant was created, in Unix milliseconds.
	CreatedBy string // CreatedBy is the actor who created the grant.
}

// A Trust accepts the tokens of an OIDC issuer whose audience and claims match.
type Trust struct {
	Issuer   string
	Audience string
	Claims   []Claim
}

// Claim says what a claim of a token must be.
type Claim struct{ Name, Glob string }

const (
	// Anonymous is the name of the grant for callers without a token. Until there is one, they may do everything.
	Anonymous = "anonymous"

	// MaxGrants is how many grants a cluster can have.
	MaxGrants = 1_000

	// MaxRules is how many rules a grant can have, and how many claims a trust.
	MaxRules = 64
)

// Caller identifies the sender of a request. The zero Caller has no token.
type Caller struct {
	Actor string // Actor is a token's name, or a trust's name followed by a colon and the subject.
	Grant uint64 // Grant is the [Grant.Number] of the caller's token or trust.

	// Expires is when the token expires by itself, in Unix milliseconds; 0 for never. Only [View.Authorize] looks at it.
	Expires int64
}

// System is the caller of the commands that the nodes issue themselves. It may do everything.
var System = Caller{Actor: "system", Grant: 1<<64 - 1}

// AllowAccess adds a grant. A grant for [Anonymous] replaces the previous one.
type AllowAccess struct{ Grant Grant }

// RevokeAccess removes a grant: a trust if Trust is set, and otherwise a token.
type RevokeAccess struct {
	Name  string
	Trust bool
}

func (AllowAccess) kind() Kind  { return kindAllowAccess }
func (RevokeAccess) kind() Kind { return kindRevokeAccess }

// check requires a secret for each token, and none for a trust or for [Anonymous].
func (o AllowAccess) check(c *checker) {
	g := &o.Grant
	if CheckRegistryID(g.Name) != nil { // names follow the rules of registry ids
		c.add("name", "must be 1 to %d letters, digits, and after the first character . _ -", MaxRegistryID)
	}
	c.require(g.Name != System.Actor, "name", "is reserved for the cluster itself")
	if g.Name == Anonymous && g.Trust != nil {
		c.add("name", "is reserved for requests without a token")
	}
	c.require(len(g.Rules) > 0, "allow", "is empty")
	if len(g.Rules) > MaxRules {
		c.add("allow", "has more than %d rules", MaxRules)
	}
	for i, rule := range g.Rules {
		_, err := ParseRule(rule.String())
		c.err(fmt.Sprintf("allow[%d]", i), err)
		c.text(fmt.Sprintf("allow[%d]", i), rule.Entities, MaxEntityID)
	}
	c.text("registry", g.Registries, MaxRegistryID)
	hasSecret := g.Secret != Hash{}
	needsSecret := g.Trust == nil && g.Name != Anonymous
	c.require(hasSecret == needsSecret, "sha256", "is required for tokens, but not allowed for trusts or the anonymous token")
	if t := g.Trust; t != nil {
		t.check(c)
	}
}

func (t *Trust) check(c *checker) {
	c.text("issuer", t.Issuer, MaxText)
	c.text("audience", t.Audience, MaxText)
	c.require(t.Issuer != "", "issuer", "is required")
	c.require(t.Audience != "", "audience", "is required")
	c.require(len(t.Claims) > 0, "claims", "is required: without it, anyone with an account at the issuer would be trusted")
	if len(t.Claims) > MaxRules {
		c.add("claims", "has more than %d claims", MaxRules)
	}
	for _, claim := range t.Claims {
		c.text("claims", claim.Name, MaxText)
		c.text("claims", claim.Glob, MaxText)
		if claim.Name == "" || claim.Glob == "" {
			c.add("claims", "must be NAME=GLOB, and neither can be empty")
		}
	}
}

// check accepts any name; [Machine.changeAccess] refuses an unknown one.
func (RevokeAccess) check(*checker) {}

func (o AllowAccess) encode(e *codec.Encoder) {
	o.Grant.encode(e)
}

func decodeAllowAccess(d *codec.Decoder) Op { return AllowAccess{decodeGrant(d)} }

func (o RevokeAccess) encode(e *codec.Encoder) {
	e.String(o.Name)
	e.Bool(o.Trust)
}

func decodeRevokeAccess(d *codec.Decoder) Op {
	return RevokeAccess{
		Name:  d.String(),
		Trust: d.Bool(),
	}
}

func (AllowAccess) appendRequest(dst []byte) []byte  { return dst }
func (RevokeAccess) appendRequest(dst []byte) []byte { return dst }

func (g *Grant) encode(e *codec.Encoder) {
	e.String(g.Name)
	e.Uint(uint64(len(g.Rules)))
	for _, rule := range g.Rules {
		e.Since(backupHasOwnRight, rule.Verb == VerbBackup)
		e.String(string(rule.Verb))
		e.String(rule.Entities)
	}
	e.String(g.Registries)
	e.Uint(uint64(g.Expires))
	e.Fixed(g.Secret[:])
	e.Uint(g.Number)
	e.Uint(uint64(g.Created))
	e.String(g.CreatedBy)
	e.Bool(g.Trust != nil)
	if t := g.Trust; t != nil {
		e.String(t.Issuer)
		e.String(t.Audience)
		e.Uint(uint64(len(t.Claims)))
		for _, claim := range t.Claims {
			e.String(claim.Name)
			e.String(claim.Glob)
		}
	}
}

func decodeGrant(d *codec.Decoder) (g Grant) {
	g.Name = d.String()
	g.Rules = codec.List(d, func() Rule {
		return Rule{
			Verb:     Verb(d.String()),
			Entities: d.String(),
		}
	})
	g.Registries = d.String()
	g.Expires = int64(d.Uint())
	g.Secret = d.Hash()
	g.Number = d.Uint()
	g.Created = int64(d.Uint())
	g.CreatedBy = d.String()
	if isTrust := d.Bool(); isTrust {
		g.Trust = &Trust{}
		g.Trust.Issuer = d.String()
		g.Trust.Audience = d.String()
		g.Trust.Claims = codec.List(d, func() Claim {
			return Claim{
				Name: d.String(),
				Glob: d.String(),
			}
		})
	}
	return g
}

// sameAs reports whether two grants give the same callers the same access. It compares their encodings, so that it misses no field.
func (g *Grant) sameAs(other *Grant) bool {
	bytes := func(g Grant) string {
		g.Number, g.Created, g.CreatedBy = 0, 0, ""
		e := codec.Encoder{}
		g.encode(&e)
		return string(e.Buf)
	}
	return bytes(*g) == bytes(*other)
}

// access holds the grants of the cluster. It is immutable, and nil until the first change.
type access struct {
	changes uint64          // the number of changes so far; a new grant takes it as its Number
	grants  []*Grant        // sorted by name, which is unique; hasAdmin always holds
	secrets map[Hash]*Grant // the grants that have a secret
	sum     Hash            // what it adds to the state hash
	size    int             // what it adds to the size of the state
}

// newAccess indexes grants, which must be sorted by name, and derives their hash and size from their encoding.
func newAccess(changes uint64, grants []*Grant) *access {
	a := &access{changes: changes, grants: grants, secrets: make(map[Hash]*Grant)}
	e := codec.Encoder{}
	e.Uint(changes)
	for _, g := range grants {
		g.encode(&e)
		a.size += g.overhead()
		if g.Secret != (Hash{}) {
			a.secrets[g.Secret] = g
		}
	}
	a.sum = digest.New("tesd access").Bytes(e.Buf).Hash()
	a.size += len(e.Buf)
	return a
}

func (a *access) find(name string) (i int, found bool) {
	if a == nil {
		return 0, false
	}
	return slices.BinarySearchFunc(a.grants, name, func(g *Grant, name string) int { return strings.Compare(g.Name, name) })
}

// hasAdmin reports whether somebody can always administer the cluster: anonymous callers, while no grant limits them, or an
// unlimited token that never expires. A trust does not count, because it depends on its issuer.
func (a *access) hasAdmin() bool {
	if _, limited := a.find(Anonymous); !limited {
		return true
	}
	return slices.ContainsFunc(a.grants, func(g *Grant) bool {
		return g.Trust == nil && g.Expires == 0 && g.Registries == "" && slices.Contains(g.Rules, Rule{Verb: VerbAdmin})
	})
}

func (AllowAccess) administer(m *Machine, c *Command) *Refusal  { return m.changeAccess(c) }
func (RevokeAccess) administer(m *Machine, c *Command) *Refusal { return m.changeAccess(c) }

// changeAccess executes an [AllowAccess] or a [RevokeAccess]. Repeating a grant changes nothing, and no change may leave
// the cluster without an administrator.
func (m *Machine) changeAccess(c *Command) *Refusal {
	var changes uint64
	var grants []*Grant
	if m.access != nil {
		changes, grants = m.access.changes, slices.Clone(m.access.grants)
	}
	changes++
	var what Audit
	switch op := c.Op.(type) {
	case AllowAccess:
		g := op.Grant
		what = g.audit()
		g.Number, g.Created, g.CreatedBy = changes, m.stamp, c.Actor
		i, exists := m.access.find(g.Name)
		switch {
		case exists && grants[i].sameAs(&g):
			return nil
		case exists && g.Name != Anonymous:
			return refuseGrant(CodeNameTaken, g.Name)
		case exists: // only the grant of Anonymous can be replaced
			grants[i] = &g
		case len(grants) >= MaxGrants && c.Caller() != System: // System must be able to replace a lost admin token
			return refuseLimit(CodeTooLarge, fmt.Sprintf("%d tokens and trusts", MaxGrants))
		case g.Trust == nil && m.access != nil && m.access.secrets[g.Secret] != nil: // a secret must identify a single token
			return refuseGrant(CodeNameTaken, m.access.secrets[g.Secret].Name)
		default:
			grants = slices.Insert(grants, i, &g)
		}
	case RevokeAccess:
		what = Audit{Action: "token.revoke", Subject: op.Name}
		if op.Trust {
			what.Action = "trust.remove"
		}
		i, exists := m.access.find(op.Name)
		switch {
		case op.Name == Anonymous && !op.Trust: // keep a grant without rules, because having no grant allows everything
			revoked := &Grant{Name: Anonymous, Number: changes, Created: m.stamp, CreatedBy: c.Actor}
			if exists {
				grants[i] = revoked
			} else {
				grants = slices.Insert(grants, i, revoked)
			}
		case !exists || (grants[i].Trust != nil) != op.Trust: // or it is a token instead of a trust, or the reverse
			return refuseGrant(CodeNoGrant, op.Name)
		default:
			grants = slices.Delete(grants, i, i+1)
		}
	}
	next := newAccess(changes, grants)
	if !next.hasAdmin() {
		return refuse(CodeLastAdmin)
	}
	m.setAccess(next)
	m.audit(c, what)
	return nil
}

func (m *Machine) setAccess(a *access) {
	if m.access != nil {
		m.sum.Sub(m.access.sum)
		m.size -= m.access.size
	}
	m.access = a
	m.sum.Add(a.sum)
	m.size += a.size
}

// Identify returns the caller whose token has this SHA-256.
func (v View) Identify(secret Hash) (Caller, bool) {
	if v.s.access == nil {
		return Caller{}, false
	}
	g, ok := v.s.access.secrets[secret]
	if !ok {
		return Caller{}, false
	}
	return Caller{Actor: g.Name, Grant: g.Number}, true
}

// Authorize refuses a caller who may not use a verb for any entity of a registry. For requests about the whole
// cluster the registry is "". now is the time in Unix milliseconds.
func (v View) Authorize(who Caller, now int64, verb Verb, registry string) *Refusal {
	if v.s.access == nil || who == System {
		return nil
	}
	_, refusal := v.s.grant(who, now, verb, registry)
	if refusal != nil {
		refusal.Registry = registry
	}
	return refusal
}

// AuthorizeCommand refuses a command that the machine would not let its caller run. It returns nil
// if the history that would decide this cannot be read.
func (v View) AuthorizeCommand(c Command) (refusal *Refusal) {
	if err := catchReadFailure(func() { refusal = v.s.authorize(&c) }); err != nil || refusal == nil {
		return nil
	}
	return refusal.about(&c)
}

// GrantsAfter returns a view that has nothing but the grants, as the next entry will leave them.
func (v View) GrantsAfter(entry Entry) View {
	m := &Machine{state: state{access: v.s.access, stamp: max(v.s.stamp, entry.Stamp)}}
	for i := range entry.Commands {
		switch c := &entry.Commands[i]; c.Op.(type) {
		case AllowAccess, RevokeAccess:
			if m.authorize(c) == nil {
				m.changeAccess(c) // a refusal changes nothing
			}
		}
	}
	return View{&m.state}
}

// HasGrant reports whether a token or a trust has this name.
func (v View) HasGrant(name string) bool {
	_, found := v.s.access.find(name)
	return found
}

// Grants returns the grants, ordered by name. The caller must not modify them.
func (v View) Grants() []*Grant {
	if v.s.access == nil {
		return nil
	}
	return v.s.access.grants
}

// AccessChanges returns how many times the grants have changed.
func (v View) AccessChanges() uint64 {
	if v.s.access == nil {
		return 0
	}
	return v.s.access.changes
}
