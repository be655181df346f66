package httpapi

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// A point is a position in the history of a registry: a revision, a time or a release.
type point struct {
	param, text string // as in the request

	revision          uint64
	time              *time.Time
	entityID, version string
}

const pointForms = "a revision (12), a date (2026-12-01), an RFC 3339 time (2026-12-01T09:00:00Z) or a release (platform@4.3.0)"

// point returns a query parameter that is a point, or nil.
func (in *input) point(name, doc string) *point {
	text, given := in.param(name, "string", doc+": "+pointForms+".")
	if !given {
		return nil
	}
	p := &point{param: "?" + name, text: wire.Shorten(text)}
	if revision, ok := parseRevision(text); ok {
		p.revision = revision
	} else if t, ok := wire.ParseTime(text); ok {
		p.time = &t
	} else if p.entityID, p.version, ok = parseRelease(text); ok {
		in.c.minLevel = fsm.LedgerLevel
		in.check(p.param, noSpace(p.version))
	} else if _, ok := wire.ParseTime(text + "Z"); ok {
		in.Add(p.param, "%q is ambiguous without a time zone; add Z or an offset", p.text)
	} else if _, ok := wire.ParseTime(strings.Replace(text, " ", "+", 1)); ok {
		in.Add(p.param, "%q contains a space%s", p.text, wire.PlusAdvice)
	} else {
		in.Add(p.param, "%q is not %s", p.text, pointForms)
	}
	return p
}

// parseRelease is [wire.SplitRelease], but also requires a valid id, and a version that is not empty.
func parseRelease(text string) (entityID, version string, ok bool) {
	entityID, version, ok = wire.SplitRelease(text)
	return entityID, version, ok && fsm.CheckEntityID(entityID) == nil && version != ""
}

// resolve returns the revision that the registry had at the point.
func (p *point) resolve(r fsm.Registry) (uint64, error) {
	switch {
	case p.entityID != "":
		return p.resolveRelease(r)
	case p.time != nil:
		revision, err := r.RevisionAt(p.time.UnixMilli())
		if errors.Is(err, fsm.ErrCompacted) {
			err = p.dropped(r)
		}
		return revision, err
	case r.Lost(p.revision):
		return 0, lost(client.CodeRevisionNotFound, p.param, p.revision, r)
	case p.revision > r.Revision():
		return 0, p.fail(client.CodeRevisionNotFound, "registry %q has no revision %d; the latest is %d", r.ID(), p.revision, r.Revision())
	}
	return p.revision, nil
}

// place returns the point as package fsm has it, given the result of resolve. A time stays a time,
// because all of a lost period resolves to one revision.
func (p *point) place(revision uint64) fsm.Point {
	if p.time != nil {
		return fsm.Point{Time: p.time.UnixMilli()}
	}
	return fsm.Point{Revision: revision}
}

// jumpsBetween returns the jumps that an answer about a period must name. A rollback adds one without
// a new revision, so it also goes into the ETag.
func (c *call) jumpsBetween(r fsm.Registry, a, b fsm.Point) (list []client.Jump, _ error) {
	jumps, err := r.Jumps(a, b)
	if err != nil {
		return nil, fmt.Errorf("reading the history: %w", err)
	}
	for _, jump := range jumps {
		list = append(list, client.Jump(jump))
		c.etagVariant = strconv.FormatUint(jump.Last, 10)
	}
	return list, nil
}

// resolveRelease returns the revision that released the point's version.
func (p *point) resolveRelease(r fsm.Registry) (uint64, error) {
	if !r.Knows(p.entityID) {
		return 0, unknownEntity(p.entityID, r.ID())
	}
	e, _ := r.Entity(p.entityID)
	for v, err := range r.Versions(fsm.VersionFilter{EntityID: p.entityID, Version: p.version}) {
		switch {
		case err != nil:
			return 0, fmt.Errorf("reading the ledger: %w", err)
		case e.Scheme == "" && strings.HasPrefix(v.Version, strings.TrimPrefix(p.version, "v")+"."): // 4.3 could mean the whole line
			return 0, p.fail(client.CodeInvalidRequest, "%q is ambiguous; give the full version, such as %s@%s", p.text, v.EntityID, v.Version)
		case v.State == fsm.VersionReserved || v.State == fsm.VersionAbandoned:
			return 0, p.fail(client.CodeRevisionNotFound, "%q was not released: it is %s (reservation %d)", p.text, v.State, v.Reservation)
		case v.Revision == 0: // the ledger does not know which transaction released it
			return 0, p.dropped(r)
		}
		return v.Revision, nil
	}
	return 0, p.fail(client.CodeRevisionNotFound, "%q has no version %q; list them with: %s",
		p.entityID, wire.Shorten(p.version), phrase.Tesd("versions", []string{p.entityID}))
}

func (p *point) dropped(r fsm.Registry) error {
	return p.fail(client.CodeRevisionCompacted, "%q is older than the retained history of registry %q, which starts at revision %d",
		p.text, r.ID(), r.OldestRevision())
}

func (p *point) fail(code client.Code, format string, args ...any) error {
	return failureAt(code, p.param, fmt.Sprintf(format, args...))
}
