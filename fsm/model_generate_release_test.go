package fsm_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// releaseCommand is like command, but stays in one registry and is mostly valid. Its histories are dense enough for
// hotfixes, groups, reverts and scheme changes to interact.
func (d dice) releaseCommand(view fsm.View) fsm.Command {
	r, founded := view.Registry(defaultRegistry)
	switch {
	case !founded || d.rarely(12) || frozen(view, r.ID()) && d.rarely(2):
		return d.command(view)
	case view.Level() < 5:
		return fsm.Command{Op: fsm.Upgrade{Level: pick[uint64](d, fsm.MaxLevel, 5)}}
	case view.Level() < fsm.MaxLevel && d.rarely(25):
		return fsm.Command{Op: fsm.Upgrade{Level: pick[uint64](d, fsm.MaxLevel, fsm.MaxLevel, fsm.ProductLevel, fsm.ReleaseLevel, fsm.LedgerLevel)}}
	case len(view.Grants()) == 0:
		rules := []fsm.Rule{{Verb: fsm.VerbBump, Entities: "?"}, {Verb: fsm.VerbWrite, Entities: "?"}}
		return fsm.Command{Actor: "ci", Op: fsm.AllowAccess{Grant: fsm.Grant{Name: "team", Rules: rules, Secret: fsm.Hash{2}}}}
	}
	who := pick(d, fsm.System, d.caller(view))
	c := fsm.Command{Registry: r.ID(), Actor: who.Actor, Grant: who.Grant}
	c.Op = releaseDice{d, view, r, view.Level() >= fsm.LedgerLevel || d.rarely(20)}.op()
	if d.rarely(25) || (c.Kind() >= fsm.KindJoin || c.Kind() == fsm.KindApply) && d.rarely(8) || c.Kind() == fsm.KindReserve && d.rarely(2) { // other keys keep the history from being dropped
		c.Key = fmt.Sprint("job ", view.Index())
	}
	return c
}

// releaseDice generates the operations of releaseCommand.
type releaseDice struct {
	dice
	view   fsm.View
	r      fsm.Registry
	ledger bool // use the features of LedgerLevel
}

func (g releaseDice) op() fsm.Op {
	d := g.dice
	switch n := d(33); {
	case n < 2 || g.r.Len() < 3:
		return fsm.Put{Entity: g.definition()}
	case n >= 28 && g.products():
		return g.productStep()
	case n >= 26 && g.releases():
		return g.describe()
	case (n >= 20 || frozen(g.view, g.r.ID())) && g.releases():
		return g.runStep()
	case n < 3:
		return pick[fsm.Op](d, fsm.Delete{EntityID: g.existing().ID}, g.apply())
	case n < 4:
		return fsm.Batch{Requests: []fsm.Bump{g.bump(), g.bump(), g.bump()}[d(2):]}
	case n < 6:
		return fsm.Reserve{Bump: g.bump()}
	case n < 12:
		return d.release(g.view, g.r.ID())
	case n < 13 && g.ledger:
		var op fsm.Record
		if d.rarely(2) && g.releases() {
			op.Source = d.source(g.r)
		}
		for range 1 + d(3) {
			e := g.existing()
			op.Versions = append(op.Versions, fsm.Recorded{EntityID: e.ID, Version: g.version(e), Ref: d.ref(), ReleasedAt: pick[int64](d, 0, 0, 1e12, 11e11, 4e12)})
		}
		return op
	case n < 15:
		return fsm.Bump{EntityID: g.existing().ID, Scope: fsm.Patch, Cascade: true, Ref: d.ref(), Once: g.ledger}
	}
	b := g.bump()
	b.Once = g.ledger && b.Ref != "" && d.rarely(4)
	return b
}

// releases reports whether to use the features of ReleaseLevel.
func (g releaseDice) releases() bool { return g.view.Level() >= fsm.ReleaseLevel || g.rarely(20) }

// ref returns refs with common prefixes, or none.
func (d dice) ref() string {
	return pick(d, "", "0123abcd", "0123abcdef01", "0123abcdef02", "refs/tags/v1")
}

func (d dice) scheme() string {
	return pick(d, "semver", "semver", "semver", "pep440", "pep440", "pep440", "counter", "counter", "numeric", "numeric", monthly, weekly, "calver:QQ")
}

func (g releaseDice) existing() fsm.Entity { return pick(g.dice, slices.Collect(g.r.Entities(""))...) }

// version returns a version that an entity has had, or one that suits its scheme.
func (g releaseDice) version(e fsm.Entity) string {
	d := g.dice
	var known []string
	for v := range g.r.Versions(fsm.VersionFilter{EntityID: e.ID}) {
		known = append(known, v.Version)
	}
	if len(known) > 0 && d.rarely(2) {
		return pick(d, known...)
	}
	line := fmt.Sprintf("%d.%d", 1+d(3), d(3))
	switch e.Scheme {
	case "counter":
		return pick(d, "1", "2", "3", "5", "007", "9007199254740990")
	case "numeric":
		return line + pick(d, "", ".0", ".1", ".0.27")
	case "pep440":
		return line + pick(d, "", ".0", ".1", ".0rc0", "b0", ".0-RC.1", ".0.dev1", ".post1", ".0+cpu")
	case monthly:
		return fmt.Sprintf("%d.%02d.%d", 2023+d(3), 9+d(4), d(3))
	case weekly:
		return fmt.Sprintf("%d.%d", 23+d(3), 45+d(3))
	}
	return line + pick(d, ".0", ".0", ".1", ".2", "", ".0-rc.0", ".0-beta.0")
}

// definition returns a new entity, or an existing one with other links, another scheme or another group.
func (g releaseDice) definition() fsm.Entity {
	d := g.dice
	e := fsm.Entity{ID: g.anyID(d.id()), Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, DisplayName: "A name"}
	if g.r.Len() > 0 && !d.rarely(3) {
		e.UpdateStrategy, e.ParentVersionID = fsm.LinkedToParent, g.existing().ID
	}
	if g.r.Len() > 0 && d.rarely(4) {
		e.DependsOn = []fsm.Dependency{{ID: g.existing().ID, From: pick(d, "patch", "minor", "major")}}
	}
	if g.ledger {
		e.Scheme, e.Group = pick(d, "", d.scheme()), pick(d, nil, nil, new(""), new("g"), new("g"), new("h"))
		if g.r.Len() > 0 && d.rarely(4) {
			other := g.existing()
			e.Scheme, e.Group = other.Scheme, other.Group
		}
	}
	if g.products() {
		e.Labels = pick(d, nil, nil, map[string]string{}, map[string]string{"owner": "a", "reason": "\"b\""})
		e.Formerly = pick(d, nil, nil, new(""))
	}
	if _, exists := g.r.Entity(e.ID); !exists {
		e.CurrentVersion = g.version(e)
	}
	return e
}

// apply defines one entity, or changes the scheme of a whole group.
func (g releaseDice) apply() (op fsm.Apply) {
	scheme := g.scheme()
	for e := range g.r.Entities("") {
		if e.Scheme = scheme; groupOf(e) == "g" {
			op.Entities = append(op.Entities, e)
		}
	}
	if op.Entities == nil || g.rarely(2) {
		op.Entities = []fsm.Entity{g.definition()}
	}
	return op
}

func (g releaseDice) bump() fsm.Bump {
	d := g.dice
	hotfix := g.ledger && d.rarely(3)
	t := g.target(hotfix)
	b := fsm.Bump{Cascade: !d.rarely(6), Ref: d.ref(), Reason: pick(d, "", "because", "a \"reason\":\n\x01\u2028\\")}
	switch {
	case d.rarely(20):
		b.Scope, b.Preid = cmp.Or(t.Scope, fsm.Release), t.Preid
	case g.ledger && d.rarely(3):
		targets := []fsm.Target{t}
		if d.rarely(4) {
			b.From, b.Preid, targets[0].From, targets[0].Preid = t.From, t.Preid, "", ""
		}
		for range d(4) {
			targets = append(targets, g.target(hotfix && d.rarely(2)))
		}
		b.Targets = &targets
	default:
		b.EntityID, b.Scope, b.Version, b.Preid, b.From = t.EntityID, t.Scope, t.Version, t.Preid, t.From
		b.Cascade = b.Cascade && t.Version == ""
	}
	return b
}

func (g releaseDice) target(hotfix bool) fsm.Target {
	d, e := g.dice, g.existing()
	t := fsm.Target{EntityID: e.ID, Scope: pick(d, fsm.Patch, fsm.Patch, fsm.Patch, fsm.Minor, fsm.Minor, fsm.Major)}
	switch n := d(10); {
	case n == 5:
		t.Scope, t.Version = 0, g.version(e)
	case n == 6 && g.ledger:
		t.Scope = fsm.Next
	case n < 7 || !hasPrereleases(e.Scheme) && !d.rarely(8):
	case n == 7:
		t.Scope = fsm.Release
	default:
		t.Scope, t.Preid = pick(d, fsm.Prerelease, fsm.Prerelease, fsm.Prepatch, fsm.Preminor, fsm.Premajor), pick(d, "", "rc", "rc", "beta", "dev")
	}
	if hotfix {
		t.From = g.version(e)
		if n := numbers(t.From); len(n) > 1 && d.rarely(2) {
			t.From = strings.ReplaceAll(strings.Trim(fmt.Sprint(n[:1+d(2)]), "[]"), " ", ".") + ".x"
		}
	}
	return t
}
