package release

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/version"
)

// The states of a version in the ledger.
const (
	stateReleased  = "released"
	stateReserved  = "reserved"
	stateAbandoned = "abandoned"
	stateReverted  = "reverted"
)

// An allocatedVersion is an entry of the cluster's ledger.
type allocatedVersion struct {
	client.ReleaseInfo
	version version.Version
}

// is reports whether the version is allocated and has a state.
func (a *allocatedVersion) is(state string) bool { return a != nil && a.State == state }

// fewPackages is up to how many packages the ledger is read for each. The registry may have far more entities than the
// checkout.
const fewPackages = 16

// readEntities reads the entities of the registry.
func (c *checkout) readEntities(ctx context.Context) error {
	c.entities = make(map[string]*client.Entity)
	if c.Client == nil {
		return nil
	}
	for e, err := range c.Client.Entities(ctx, client.RegistryOptions{}) {
		if hasCode(err, client.CodeRegistryNotFound) {
			c.entities = nil
			return nil
		} else if err != nil {
			return err
		}
		c.entities[e.ID] = &e
	}
	return nil
}

// readLedger gives the packages their entities, and reads their allocated versions.
func (c *checkout) readLedger(ctx context.Context) (err error) {
	c.commands = make(map[uint64]string)
	if c.Client == nil || c.entities == nil {
		return nil
	}
	for _, p := range c.packages {
		if p.entity = c.entities[p.ID]; p.entity != nil {
			if p.scheme, err = version.ParseScheme(cmp.Or(p.Scheme, p.entity.Scheme)); err != nil {
				return fmt.Errorf("%s: %w", p, err)
			}
		}
	}
	if len(c.packages) > fewPackages {
		return c.readVersions(ctx, "")
	}
	for _, p := range c.packages {
		if err := c.readVersions(ctx, p.ID); err != nil && !hasCode(err, client.CodeEntityNotFound) {
			return err
		}
	}
	return nil
}

func (c *checkout) readVersions(ctx context.Context, entityID string) error {
	for info, err := range c.Client.Releases(ctx, client.ReleasesOptions{EntityID: entityID, State: "all"}) {
		if err != nil {
			return err
		}
		if p := c.byID[info.EntityID]; p != nil {
			v := version.Adopt(p.scheme, info.Version)
			p.ledger[v.Key()] = &allocatedVersion{info, v}
		}
	}
	return nil
}

func hasCode(err error, code client.Code) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && refused.Code == code
}

// plainCommand is the command line of a final release from changesets or commits.
const plainCommand = "tesd publish"

// hasArguments reports whether the command line of a run names what to release.
func hasArguments(command string) bool {
	return command != "" && command != plainCommand && !strings.HasPrefix(command, plainCommand+" --")
}

// commandOf returns the command line of the run that reserved a version, or "" if that was not "tesd publish".
func (c *checkout) commandOf(ctx context.Context, a *allocatedVersion) (string, error) {
	if !a.reserved() || a.Ref == "" {
		return "", nil
	}
	if command, _, _ := strings.Cut(a.Reason, summarySeparator); strings.HasPrefix(command, plainCommand) {
		return command, nil
	}
	command, ok := c.commands[a.Reservation]
	if ok {
		return command, nil
	}
	// Whoever ended the reservation may have given another reason.
	page, err := c.Client.History(ctx, client.HistoryOptions{After: a.Reservation - 1, Limit: 1, All: true})
	switch {
	case hasCode(err, client.CodeRevisionCompacted):
		if a.is(stateReleased) {
			command = plainCommand // the guess that releases nothing twice
		}
	case err != nil:
		return "", err
	case len(page.Events) > 0 && strings.HasPrefix(page.Events[0].Reason, plainCommand):
		command = page.Events[0].Reason
	}
	c.commands[a.Reservation] = command
	return command, nil
}

// A run is an earlier or concurrent "tesd publish" with the same source commit and command line.
type run struct {
	reservation uint64
	source      string
	versions    map[*pkg]version.Version
	released    bool
	from        map[string]string // the versions that its request counted from, by package
}

// findRun returns the run that a command line repeats on HEAD, which is its source or its release commit, or nil.
func (c *checkout) findRun(ctx context.Context, command string) (*run, error) {
	head := c.history.byID[c.history.head()]
	if head == nil {
		return nil, nil
	}
	var found *run
	for _, p := range c.packages {
		for _, a := range p.ledger {
			wrote := a.Reservation == head.reservation && c.history.written[p.ID+"@"+a.Version] == head &&
				(head.truncated || len(head.parents) == 1 && head.parents[0] == a.Ref)
			if a.Ref != head.id && !wrote || a.is(stateReverted) {
				continue
			}
			if other, err := c.commandOf(ctx, a); err != nil {
				return nil, err
			} else if other != command {
				continue
			}
			if found == nil || a.Reservation > found.reservation {
				found = &run{a.Reservation, a.Ref, make(map[*pkg]version.Version), true, make(map[string]string)}
			}
			if a.Reservation == found.reservation {
				found.versions[p], found.released = a.version, found.released && a.is(stateReleased)
			}
		}
	}
	if found == nil {
		return nil, nil
	}
	// The ledger was read in several requests, so it may show only a part of a concurrent run.
	r, err := c.Client.Reservation(ctx, found.reservation)
	if found.released && errors.Is(err, client.ErrNotFound) { // it has expired
		return found, nil
	} else if err != nil {
		return nil, err
	}
	// A release commit is dated at its reservation. An amended one may have other content than was published so far.
	if !found.released && found.source != head.id && head.time.Unix() != r.Since/1000 {
		return nil, nil
	}
	for _, change := range r.Reserved {
		if p := c.byID[change.EntityID]; p != nil {
			found.versions[p] = version.Adopt(p.scheme, *change.NewVersion)
		}
		if change.OldVersion != nil {
			found.from[change.EntityID] = *change.OldVersion
		}
	}
	return found, nil
}

// finished reports whether the cluster, the files and the tags all have the versions of a run.
func (c *checkout) finished(r *run) bool {
	for p, v := range r.versions {
		tag, _ := p.tag(v)
		if !p.untagged && c.history.byID[tag.Commit] == nil || !p.TagsOnly && version.Adopt(p.scheme, p.Version).Compare(v) != 0 {
			return false
		}
	}
	return r.released
}

// highestFinal returns the highest final release of a package on any branch.
func (p *pkg) highestFinal() (top version.Version) {
	for _, tag := range p.tags {
		if !tag.version.IsPrerelease() && !p.ledger[tag.version.Key()].is(stateReverted) {
			top = tag.version
		}
	}
	for _, a := range p.ledger {
		if a.is(stateReleased) && !a.version.IsPrerelease() && a.version.Compare(top) > 0 && p.CheckVersion(a.Version) == nil {
			top = a.version
		}
	}
	return top
}
