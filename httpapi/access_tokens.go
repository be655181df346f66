package httpapi

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/oidc"
)

// tokens returns all tokens. Until somebody limits anonymous, it has no grant and may do everything.
func (c *call) tokens(view fsm.View) (*response, error) {
	list := client.TokensResponse{Tokens: []client.Token{}}
	if !view.HasGrant(fsm.Anonymous) {
		list.Tokens = append(list.Tokens, client.Token{Name: fsm.Anonymous, Allow: []string{string(fsm.VerbAdmin)}})
	}
	for _, g := range view.Grants() {
		if g.Trust == nil {
			list.Tokens = append(list.Tokens, client.Token{
				Name: g.Name, Allow: rulesOf(g), Registry: g.Registries, ExpiresAt: g.Expires, CreatedAt: g.Created, CreatedBy: g.CreatedBy,
			})
		}
	}
	slices.SortFunc(list.Tokens, func(a, b client.Token) int { return strings.Compare(a.Name, b.Name) })
	return jsonResponse(list)
}

// parseToken parses a new token. The client generates the secret, so that no response ever contains it.
func parseToken(in *input) fsm.AllowAccess {
	r := body[client.TokenRequest](in)
	g := fsm.Grant{Name: r.Name, Rules: in.rules(r.Allow), Registries: r.Registry, Expires: r.ExpiresAt}
	if r.SHA256 != "" {
		sum, err := hex.DecodeString(r.SHA256)
		if err != nil || len(sum) != len(g.Secret) {
			in.Add("sha256", "must be the SHA-256 of the token, as 64 hex digits")
		}
		copy(g.Secret[:], sum)
	}
	if g.Expires != 0 && g.Expires <= in.c.s.now().UnixMilli() {
		in.Add("expiresAt", "is in the past; the unit is Unix milliseconds")
		// The log has not reached that time, so it may only seem past because this node's clock is ahead.
		if in.err == nil && g.Expires > in.c.s.node.View().Stamp() && in.c.s.node.Status().ClockDoubt.Ahead {
			in.err = clockFailure()
		}
	}
	return in.checkGrant(g)
}

// trusts returns all trusts.
func (c *call) trusts(view fsm.View) (*response, error) {
	list := client.TrustsResponse{Trusts: []client.Trust{}}
	for _, g := range view.Grants() {
		if g.Trust == nil {
			continue
		}
		t := client.Trust{CreatedAt: g.Created, CreatedBy: g.CreatedBy, TrustRequest: client.TrustRequest{
			Name: g.Name, Issuer: g.Trust.Issuer, Audience: g.Trust.Audience, Allow: rulesOf(g), Registry: g.Registries,
		}}
		for _, claim := range g.Trust.Claims {
			t.Claims = append(t.Claims, claim.Name+"="+claim.Glob)
		}
		if err := oidc.CheckOwner(g.Trust); err != nil {
			t.Problem = err.Error()
		}
		list.Trusts = append(list.Trusts, t)
	}
	return jsonResponse(list)
}

func parseTrust(in *input) fsm.AllowAccess {
	r := body[client.TrustRequest](in)
	if r.Issuer != "" {
		in.check("issuer", oidc.CheckURL(r.Issuer))
	}
	trust := &fsm.Trust{Issuer: r.Issuer, Audience: r.Audience}
	for i, claim := range r.Claims {
		name, pattern, ok := strings.Cut(claim, "=")
		if !ok {
			in.Add(fmt.Sprintf("claims[%d]", i), "must be NAME=GLOB, such as repository=acme/*")
		}
		trust.Claims = append(trust.Claims, fsm.Claim{Name: name, Glob: pattern})
	}
	in.check("claims", oidc.CheckOwner(trust))
	return in.checkGrant(fsm.Grant{Name: r.Name, Rules: in.rules(r.Allow), Registries: r.Registry, Trust: trust})
}

func rulesOf(g *fsm.Grant) []string {
	rules := make([]string, len(g.Rules))
	for i, rule := range g.Rules {
		rules[i] = rule.String()
	}
	return rules
}

func (in *input) rules(allow []string) (rules []fsm.Rule) {
	for i, text := range allow {
		rule, err := fsm.ParseRule(text)
		in.check(fmt.Sprintf("allow[%d]", i), err)
		rules = append(rules, rule)
	}
	return rules
}

// checkGrant returns the operation that adds g. It validates g only if parsing succeeded, to avoid follow-on errors.
func (in *input) checkGrant(g fsm.Grant) fsm.AllowAccess {
	op := fsm.AllowAccess{Grant: g}
	if len(in.List()) == 0 {
		in.checkCommand(&fsm.Command{Op: op})
	}
	return op
}

// grant adds a token or a trust.
func (c *call) grant(op fsm.AllowAccess) (*response, error) {
	if op.Grant.Trust != nil {
		return c.changeAccess(op, op.Grant.Name, c.trusts)
	}
	return c.changeAccess(op, op.Grant.Name, c.tokens)
}

func parseName(in *input) string { return in.path("name", "name", "The name of the token or trust.") }

func (c *call) revokeToken(name string) (*response, error) {
	return c.revoke(fsm.RevokeAccess{Name: name}, "token", "token.revoke", c.tokens)
}

func (c *call) removeTrust(name string) (*response, error) {
	return c.revoke(fsm.RevokeAccess{Name: name, Trust: true}, "trust", "trust.remove", c.trusts)
}

// revoke removes a token or a trust, which the audit log calls action. If there is none of that
// name, the error says which kind was looked for.
func (c *call) revoke(op fsm.RevokeAccess, kind, action string, list func(fsm.View) (*response, error)) (*response, error) {
	resp, err := c.changeAccess(op, op.Name, list)
	if err == nil || failureOf(err).code != client.CodeNotFound {
		return resp, err
	}
	notFound := &failure{code: client.CodeNotFound, message: fmt.Sprintf("there is no %s %q", kind, op.Name)}
	return c.answerRepeat(fsm.Audit{Action: action, Subject: op.Name}, list, notFound)
}

func (c *call) changeAccess(op fsm.Op, name string, list func(fsm.View) (*response, error)) (*response, error) {
	return c.administer(fsm.Command{Op: op}, list, "access_changed", "change", fmt.Sprintf("%T", op), "name", name)
}
