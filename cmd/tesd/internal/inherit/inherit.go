// Package inherit gives an entity all versions of another one, for a rename or a split.
//
// No single transaction can do that. So a [Plan] has only the steps that the ledger of the new entity still lacks, and a new
// plan completes an interrupted one.
package inherit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// recordSize is how many versions one request records. With the longest ids and refs, they still fit into its body.
const recordSize = 1000

// holdReason starts the reason of each reservation of this package. The id of the old entity follows.
const holdReason = "allocated for "

// A Plan has the steps that are left. Its lists of versions are in ascending order.
type Plan struct {
	Released   []client.RecordedVersion // versions to record
	Unreleased []string                 // versions to reserve and abandon, which takes them without making them current
	Clashes    []string                 // versions that both entities have handed out, independently of each other
	Unshipped  string                   // the version that stays current, if the old entity has not released it

	id      string
	oldID   string
	floor   string   // a version below the unreleased ones, so that those below the current version can be reserved
	open    []uint64 // reservations that an interrupted run has not abandoned
	details []client.DescribedVersion

	hasLower bool // add has already seen a released version

	// The last sideCount versions of Released are pre-releases of side branches. sideSource keeps them from becoming current.
	sideCount  int
	sideSource *client.Source
}

// NewPlan compares the versions of an entity with those of an old one, which may have been renamed or deleted. It writes nothing, and
// fails if the entity's scheme cannot read one of them.
func NewPlan(ctx context.Context, c *client.Client, id, oldID string) (*Plan, error) {
	resp, err := c.Entity(ctx, id)
	if err != nil {
		return nil, err
	}
	scheme, err := version.ParseScheme(resp.Entity.Scheme)
	if err != nil {
		return nil, err
	}
	_, err = c.Entity(ctx, oldID)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return nil, err
	}
	oldID = cmp.Or(client.RenamedTo(err), oldID)
	oldCurrent, oldExists, err := lastCurrent(ctx, c, oldID)
	if err != nil {
		return nil, err
	}
	old, err := readLedger(ctx, c, oldID)
	if err != nil {
		return nil, err
	}
	own, err := readLedger(ctx, c, id)
	if err != nil {
		return nil, err
	}
	// The failed versions that a restore has taken from a journal have no revision, but none of them came first.
	candidates := slices.DeleteFunc(slices.Clone(own), func(v client.ReleaseInfo) bool { return v.Revision == 0 && v.State != client.StateReleased })
	if len(candidates) == 0 {
		return nil, fmt.Errorf("the cluster knows no versions of %s", id)
	}
	created := slices.MinFunc(candidates, func(a, b client.ReleaseInfo) int { return cmp.Compare(a.Revision, b.Revision) })
	byKey := make(map[string]client.ReleaseInfo, len(own))
	for _, v := range own {
		byKey[version.Adopt(scheme, v.Version).Key()] = v
	}
	p := &Plan{Released: []client.RecordedVersion{}, id: id, oldID: oldID, floor: version.Initial(scheme)}
	for _, v := range slices.Backward(old) {
		parsed, err := scheme.Parse(v.Version)
		if err != nil {
			return nil, fmt.Errorf("%s cannot have the versions of %s, because its scheme is %v: %w", id, oldID, scheme, err)
		}
		v.Version = parsed.String()
		if parsed.Compare(version.Adopt(scheme, p.floor)) < 0 {
			p.floor = v.Version
		}
		if oldExists { // the packages would make the new entity their provider
			v.Packages = nil
		}
		existing := byKey[parsed.Key()]
		p.add(v, existing, existing.Version == created.Version)
		if v.State != client.StateReleased && existing.Version == resp.Entity.CurrentVersion && !slices.Contains(p.Clashes, v.Version) {
			p.Unshipped = existing.Version
		}
	}
	if err := p.findSideReleases(ctx, c, scheme, oldCurrent); err != nil {
		return nil, err
	}
	if promoted := p.promoted(); len(promoted) > 0 && isAbove(scheme, promoted[len(promoted)-1].Version, p.Unshipped) {
		p.Unshipped = ""
	}
	return p, nil
}

func isAbove(scheme version.Scheme, a, b string) bool {
	return version.Adopt(scheme, a).Compare(version.Adopt(scheme, b)) > 0
}

// lastCurrent returns the current version of an entity, or the one at which it was deleted. That is empty if the history no
// longer has it.
func lastCurrent(ctx context.Context, c *client.Client, id string) (current string, exists bool, _ error) {
	resp, err := c.Entity(ctx, id)
	if err == nil {
		return resp.Entity.CurrentVersion, true, nil
	} else if !errors.Is(err, client.ErrNotFound) {
		return "", false, err
	}
	// Releases that were running can end after the deletion.
	for event, err := range c.Events(ctx, client.HistoryOptions{EntityID: id, Last: 20}) {
		if err != nil {
			return "", false, err
		}
		for _, change := range event.Changes {
			if change.EntityID == id && change.NewVersion == nil {
				current = *change.OldVersion
			}
		}
	}
	return current, false, nil
}

// findSideReleases looks for pre-releases above the old entity's current version, as a repository makes them on a side branch.
// Only a repository can record them so, and that makes it the owner of the new entity, unless that has an owner.
func (p *Plan) findSideReleases(ctx context.Context, c *client.Client, scheme version.Scheme, oldCurrent string) error {
	count := 0
	for _, v := range slices.Backward(p.Released) {
		if oldCurrent == "" || !isAbove(scheme, v.Version, oldCurrent) || !version.Adopt(scheme, v.Version).IsPrerelease() {
			break
		}
		count++
	}
	if count == 0 {
		return nil
	}
	resp, err := c.Owners(ctx)
	if err != nil {
		return err
	}
	for _, id := range []string{p.oldID, p.id} {
		for _, owner := range resp.Owners {
			if slices.Contains(owner.Entities, id) {
				p.sideCount = count
				p.sideSource = &client.Source{Repository: owner.Repository, Commit: owner.Commit, Side: true}
			}
		}
	}
	return nil
}

// promoted returns the released versions that can become current.
func (p *Plan) promoted() []client.RecordedVersion { return p.Released[:len(p.Released)-p.sideCount] }

// readLedger returns all versions of an entity, highest first.
func readLedger(ctx context.Context, c *client.Client, id string) (list []client.ReleaseInfo, _ error) {
	for v, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: id, State: client.StateAll, Details: true}) {
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, nil
}

// add plans one version of the old entity. own is the same version of the new entity, or the zero value. isInitial says that
// the new entity was created with it.
func (p *Plan) add(old, own client.ReleaseInfo, isInitial bool) {
	isMissing := own.State == "" || isHold(own)
	if !isMissing && !isInitial && !isSameRelease(old, own) {
		p.Clashes = append(p.Clashes, old.Version)
		return
	}
	if isMissing && own.State == client.StateReserved {
		p.open = append(p.open, own.Reservation)
	}
	if old.State != client.StateReleased {
		if own.State == "" {
			p.Unreleased = append(p.Unreleased, old.Version)
		}
		return
	}
	releasedAt, _ := time.Parse(time.RFC3339, old.ReleaseTimestamp) // zero if it is unknown
	releasedAt = wire.RecordableDate(releasedAt)
	ownDate, _ := time.Parse(time.RFC3339, own.ReleaseTimestamp)
	// An initial version takes a ref only together with a date. A date alone matters only if there are lower versions to order it by.
	gainsRef := own.Ref == "" && old.Ref != ""
	gainsDate := releasedAt.Before(ownDate) && own.Ref == old.Ref && p.hasLower
	gainsOrigin := isInitial && !releasedAt.IsZero() && (gainsRef || gainsDate)
	p.hasLower = true
	if isMissing || gainsOrigin {
		p.Released = append(p.Released, client.RecordedVersion{EntityID: p.id, Version: old.Version, Ref: old.Ref, ReleasedAt: releasedAt})
	}
	if old.Commit != "" && own.Commit == "" {
		p.details = append(p.details, client.DescribedVersion{EntityID: p.id, Version: old.Version, Details: old.Details})
	}
}

// isHold reports whether this package has reserved a version. The reason and the actor expire with the history.
func isHold(v client.ReleaseInfo) bool {
	if v.State == client.StateAbandoned && v.Actor == "" {
		return true
	}
	return strings.HasPrefix(v.Reason, holdReason) && (v.State == client.StateReserved || v.State == client.StateAbandoned)
}

// isSameRelease reports whether one of two versions may be a copy of the other. A copy keeps the ref and the date.
func isSameRelease(old, own client.ReleaseInfo) bool {
	switch {
	case isHold(old): // the entity gets its former id back
		return true
	case old.Ref != "" || own.Ref != "":
		return old.Ref == own.Ref
	}
	return old.ReleaseTimestamp == "" || old.ReleaseTimestamp == own.ReleaseTimestamp
}

// Run takes the steps. The version that becomes current comes after all others, so an entity that has reached it skips them all.
func (p *Plan) Run(ctx context.Context, c *client.Client) error {
	for _, reservation := range p.open {
		if _, err := c.Abandon(ctx, reservation, client.AbandonRequest{}); err != nil {
			return err
		}
	}
	for _, v := range p.Unreleased {
		if err := p.hold(ctx, c, v); err != nil {
			return err
		}
	}
	promoted := p.promoted()
	if err := record(ctx, c, p.Released[len(promoted):], p.sideSource); err != nil {
		return err
	}
	if err := record(ctx, c, promoted, nil); err != nil {
		return err
	}
	for _, request := range wire.SplitDescribed(p.details) {
		if _, err := c.Describe(ctx, request); err != nil {
			return err
		}
	}
	return nil
}

func record(ctx context.Context, c *client.Client, all []client.RecordedVersion, source *client.Source) error {
	for versions := range slices.Chunk(all, recordSize) {
		if _, err := c.Record(ctx, client.RecordRequest{Versions: versions, Source: source}); err != nil {
			return err
		}
	}
	return nil
}

// hold allocates a version without releasing it.
func (p *Plan) hold(ctx context.Context, c *client.Client, v string) error {
	reserved, err := c.Reserve(ctx, client.BumpRequest{EntityID: p.id, Version: v, From: p.floor, Reason: holdReason + p.oldID})
	if wire.HasCode(err, client.CodeVersionTaken) {
		return nil // no bump can get it either, as when another member of the entity's group has it
	} else if err != nil {
		return err
	}
	_, err = c.Abandon(ctx, reserved.Reservation, client.AbandonRequest{}, client.ReservationID(reserved.TransactionID))
	return err
}
