package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

func parseRecord(in *input) (_ fsm.Op, dryRun bool) {
	r := listBody[client.RecordRequest](in)
	op := fsm.Record{Versions: make([]fsm.Recorded, len(r.Versions))}
	if r.Source != nil {
		op.Source = new(wire.Source(*r.Source))
	}
	for i, v := range r.Versions {
		op.Versions[i] = fsm.Recorded{EntityID: v.EntityID, Version: v.Version, Ref: v.Ref}
		if v.ReleasedAt.After(in.c.s.now().Add(wire.MaxDateLead)) {
			in.Add(fmt.Sprintf("versions[%d].releasedAt", i), "is more than 24 hours in the future")
		}
		if !v.ReleasedAt.IsZero() {
			op.Versions[i].ReleasedAt = v.ReleasedAt.UnixMilli()
		}
	}
	return op, r.DryRun
}

type releaseFilter struct {
	fsm.VersionFilter
	within   string // a constraint; "" for any version
	limit    int
	previous bool
}

// onlyReleased reports whether the filter selects only released versions, which cannot change without a new revision.
func (p *releaseFilter) onlyReleased() bool { return p.State == fsm.VersionReleased }

func parseReleases(in *input) (p releaseFilter) {
	p.VersionFilter = parseVersionFilter(in)
	p.within = in.checked("range", "string", "Only versions of entityId that satisfy this constraint of up to 512 bytes, such as ^1.4. "+
		"A page can then be empty and have next.", checkRange)
	if p.within != "" && p.EntityID == "" {
		in.Add("?range", "requires entityId")
	}
	p.Prefix = in.checked("prefix", "string", "Only versions that start with this text, such as 1.2. A leading v is ignored.", notEmpty)
	p.previous, _ = in.bool("previous", "Include the previousVersion of each version of entityId.")
	if p.previous && p.EntityID == "" {
		in.Add("?previous", "requires entityId")
	}
	p.After = in.checked("after", "string", "The value of next in the previous page.", func(after string) error {
		_, version, ok := parseRelease(after)
		if !ok {
			return errNotCursor
		}
		return noSpace(version)
	})
	p.limit = cmp.Or(in.limit(), maxPage)
	return p
}

// parseVersionFilter reads the parameters that the lists of one registry and of all registries share.
func parseVersionFilter(in *input) (p fsm.VersionFilter) {
	in.c.minLevel = fsm.LedgerLevel
	p.EntityID = in.entityID("entityId", "Only versions of this entity, under any id that it has had. It may have been deleted.")
	p.Version = in.checked("version", "string", "Only this version of entityId.", notEmpty)
	in.check("?version", noSpace(p.Version))
	if p.Version != "" && p.EntityID == "" {
		in.Add("?version", "requires entityId")
	}
	p.Ref = in.checked("ref", "string", "Only versions whose ref or commit has this prefix, or that have this tag.", notEmpty)
	state := in.choice("state", "released|reserved|abandoned|reverted|all", "Only versions in this state. Default: released.")
	p.State, _ = fsm.ParseVersionState(cmp.Or(state, client.StateReleased)) // zero for all
	p.Details, _ = in.bool("details", "Include all details, not only the commit and the tag.")
	return p
}

// notEmpty rejects an empty filter, which probably comes from an unset variable and would match everything.
func notEmpty(value string) error {
	if value == "" {
		return errors.New("is empty; give a value or leave it out")
	}
	return nil
}

// noSpace rejects a value with a space, such as the version 2.4.0+57 from a URL that did not escape it.
func noSpace(value string) error {
	if strings.Contains(strings.TrimSpace(value), " ") { // PEP 440 ignores spaces around a version
		return fmt.Errorf("%q contains a space%s", wire.Shorten(value), wire.PlusAdvice)
	}
	return nil
}

func (c *call) releases(r fsm.Registry, p releaseFilter) (*response, error) {
	if p.EntityID != "" && !r.Knows(p.EntityID) {
		return nil, unknownEntity(p.EntityID, r.ID())
	}
	if p.within != "" {
		return c.releasesInRange(r, p)
	}
	if p.onlyReleased() && c.clientHas(r.Revision()) {
		return notModified(), nil
	}
	leave, err := c.enterSlow()
	if err != nil {
		return nil, err
	}
	defer leave()
	page := releasePage{limit: p.limit}
	for v, err := range r.Versions(p.VersionFilter) {
		if err = cmp.Or(err, c.r.Context().Err()); err != nil {
			return nil, fmt.Errorf("reading the ledger: %w", err)
		}
		if page.full() {
			last := page.Releases[len(page.Releases)-1]
			page.Next = last.EntityID + "@" + last.Version
			break
		}
		page.add(&v)
	}
	return c.releasesResponse(r, p, &page)
}

func (c *call) releasesResponse(r fsm.Registry, p releaseFilter, page *releasePage) (*response, error) {
	if p.previous && len(page.Releases) > 0 {
		if err := page.addPrevious(r); err != nil {
			return nil, fmt.Errorf("reading the ledger: %w", err)
		}
	}
	if p.onlyReleased() {
		return jsonResponse(page.ReleasesResponse)
	}
	return c.taggedByBody(r.Revision(), page.ReleasesResponse)
}

// A releasePage collects a page of versions.
type releasePage struct {
	client.ReleasesResponse
	limit int
	size  int // the approximate size of the details so far, in bytes
}

func (p *releasePage) full() bool { return len(p.Releases) == p.limit || p.size >= maxPageBytes }

// add appends a version as clients see it, and returns that.
func (p *releasePage) add(v *fsm.VersionInfo) *client.ReleaseInfo {
	if v.Details != nil {
		p.size += (&fsm.Described{Details: *v.Details}).Size()
	}
	p.Releases = append(p.Releases, releaseInfo(v))
	return &p.Releases[len(p.Releases)-1]
}

// addPrevious gives each version its predecessor. The page must be that of one entity.
func (p *releasePage) addPrevious(r fsm.Registry) error {
	versions := make([]fsm.EntityVersion, len(p.Releases))
	for i, v := range p.Releases {
		versions[i] = fsm.EntityVersion{EntityID: v.EntityID, Version: v.Version}
	}
	previous, err := r.PreviousReleases(versions)
	for i, version := range previous {
		p.Releases[i].PreviousVersion = version
	}
	return err
}

func releaseInfo(v *fsm.VersionInfo) client.ReleaseInfo {
	info := client.ReleaseInfo{
		EntityID: v.EntityID, Version: v.Version, State: v.State.String(), Revision: v.Revision, Reservation: v.Reservation,
		Ref: v.Ref, Actor: v.Actor, Reason: v.Reason, Cause: v.Cause, Uploaded: v.Upload != "", Corrected: v.Corrected,
	}
	if v.Timestamp != 0 {
		info.ReleaseTimestamp = time.UnixMilli(v.Timestamp).UTC().Format("2006-01-02T15:04:05.000Z")
	}
	if v.Details != nil {
		info.Details = wire.Details(v.Details)
	}
	return info
}

func parseAt(in *input) *point {
	p := in.point("point", "The point in the history")
	in.require(p != nil, "point")
	return p
}

func (c *call) at(r fsm.Registry, p *point) (*response, error) {
	revision, err := p.resolve(r)
	if err != nil {
		return nil, err
	}
	leave, err := c.enterSlow()
	if err != nil {
		return nil, err
	}
	defer leave()
	jumps, err := c.jumpsBetween(r, p.place(revision), p.place(revision))
	if err != nil {
		return nil, err
	}
	versions, err := r.VersionsAt(revision)
	switch {
	case errors.Is(err, fsm.ErrCompacted):
		return nil, p.dropped(r)
	case err != nil:
		return nil, fmt.Errorf("reading the history: %w", err)
	case c.clientHas(r.Revision()):
		return notModified(), nil
	}
	resp := client.AtResponse{Revision: revision, Versions: make([]client.EntityVersion, len(versions)), Jumps: jumps}
	for i, v := range versions {
		resp.Versions[i] = client.EntityVersion(v)
	}
	return jsonResponse(resp)
}
