package httpapi

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/version/schemechange"
)

// This file adds the way out to the refusals that a change of scheme runs into.

// withHotfixAdvice extends the refusal of a version that belongs to an earlier scheme of its
// entity. The refusal of a mere typo stays as it is.
func (c *call) withHotfixAdvice(err error) error {
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	if !ok || refusal.EntityID == "" || len(refusal.Problems) != 1 {
		return err
	}
	text, ok := rejectedVersion(refusal.Problems[0].Message)
	if !ok {
		return err
	}
	r, ok := c.registryForAdvice()
	if !ok {
		return err
	}
	e, exists := r.Entity(refusal.EntityID)
	if !exists || !followsEarlierScheme(r, e, text) {
		return err
	}
	return refusalOf(refusal).withAdvice(schemechange.HotfixAdvice(e.ID, e.CurrentVersion, text, schemeOf(e)))
}

// rejectedVersion returns the version in the error of a scheme, such as
// `version "3.2.0" does not match calver:YYYY.MM.MICRO`. For a line, that is its highest release.
func rejectedVersion(message string) (text string, ok bool) {
	rest, ok := strings.CutPrefix(message, "version ")
	quoted, _ := strconv.QuotedPrefix(rest)
	text, _ = strconv.Unquote(quoted)
	return text, ok && version.Plausible(text)
}

// followsEarlierScheme reports whether the entity's scheme also rejects the version in the ledger
// that equals text, or else the next lower one with the same first number. If the ledger has no lower
// version at all, any rejected version counts.
func followsEarlierScheme(r fsm.Registry, e fsm.Entity, text string) bool {
	scheme := schemeOf(e)
	for _, filter := range []fsm.VersionFilter{{EntityID: e.ID, Version: text}, {EntityID: e.ID, After: e.ID + "@" + text}} {
		for v, err := range r.Versions(filter) {
			isRelated := version.Adopt(scheme, v.Version).Part(0) == version.Adopt(scheme, text).Part(0)
			isCounter := !strings.Contains(text, ".")
			return err == nil && (isRelated || isCounter) && !schemechange.CanRead(scheme, v.Version)
		}
	}
	examined := 0
	for v, err := range r.Versions(fsm.VersionFilter{EntityID: e.ID}) {
		examined++
		if err != nil || examined > maxExamined {
			break
		}
		if !schemechange.CanRead(scheme, v.Version) {
			return true
		}
	}
	return false
}

// withSwitchAdvice extends the refusal of a put or an apply if an entity cannot get its new scheme.
func (c *call) withSwitchAdvice(err error, entities ...fsm.Entity) error {
	f := failureOf(err)
	namesScheme := slices.ContainsFunc(entities, func(e fsm.Entity) bool { return e.Scheme != "" })
	if !namesScheme || f.code != client.CodeRegistryInvalid && f.code != client.CodeVersionConflict {
		return err
	}
	r, ok := c.registryForAdvice()
	if !ok {
		return err
	}
	for _, e := range entities {
		old, exists := r.Entity(e.ID)
		if !exists || e.Scheme == "" {
			continue
		}
		if advice := schemechange.SwitchAdvice(e.ID, old.CurrentVersion, schemeOf(old), schemeOf(e)); advice != "" {
			return f.withAdvice(advice)
		}
	}
	return err
}

// registryForAdvice returns the latest state of the registry, if the caller can read it.
func (c *call) registryForAdvice() (_ fsm.Registry, ok bool) {
	if c.may(fsm.VerbRead, c.registry) != nil {
		return fsm.Registry{}, false
	}
	view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
	if err != nil {
		return fsm.Registry{}, false
	}
	return view.Registry(c.registry)
}

// schemeOf returns the scheme of an entity that has passed [fsm.Entity.Check].
func schemeOf(e fsm.Entity) version.Scheme {
	scheme, _ := version.ParseScheme(e.Scheme)
	return scheme
}
