package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi/internal/openapi"
	"github.com/tesd/tesd/internal/wire"
)

// readAcross handles a read of all registries. render gets only those that the caller may read, sorted by id, so nothing
// of the others can reach a response. A cursor consists of fields of the results, separated by commas.
func readAcross[Resp, P any](parse func(*input) P, render func(*call, []fsm.Registry, P) (*response, error)) handler {
	type read struct {
		options cluster.ReadOptions
		params  P
	}
	return handle[Resp](openapi.Operation{Tag: "cluster", Errors: readErrors}, func(in *input) read {
		return read{options: in.consistency(), params: parse(in)}
	}, func(c *call, p read) (*response, error) {
		view, err := c.read(p.options)
		if err != nil {
			return nil, err
		}
		return render(c, c.readable(view.WithContext(c.r.Context())), p.params)
	})
}

// readable returns the registries that the caller may read, sorted by id.
func (c *call) readable(view fsm.View) (registries []fsm.Registry) {
	newest, now := c.s.node.View(), c.s.now().UnixMilli() // the grants may have changed since view was read
	for r := range view.Registries() {
		if newest.Authorize(c.caller, now, fsm.VerbRead, r.ID()) == nil {
			registries = append(registries, r)
		}
	}
	return registries
}

var errNotCursor = errors.New("must be the value of next in the previous page")

// cursor returns the n fields of the parameter after, or nil if it is absent or invalid.
func (in *input) cursor(n int) []string {
	text, given := in.param("after", "string", "The value of next in the previous page.")
	fields := strings.Split(text, ",")
	if len(fields) == n {
		return fields
	}
	if given {
		in.check("?after", errNotCursor)
	}
	return nil
}

// cursorNumber reads a field of a cursor.
func (in *input) cursorNumber(field string) int64 {
	n, err := strconv.ParseInt(field, 10, 64)
	if err != nil || n < 1 {
		in.check("?after", errNotCursor)
	}
	return n
}

// timelines keeps a timeline for each registry that has been asked for its newest versions.
type timelines struct {
	mu         sync.Mutex
	byRegistry map[string]fsm.Timeline
}

// update returns the registries with complete timelines. It forgets the timelines of deleted registries.
//
// A result is never older than its argument, but it has the state of currentView if that is newer. Another request may
// have advanced a timeline since this one read its view, and rewinding a timeline would mean rebuilding it.
func (t *timelines) update(currentView func() fsm.View, registries []fsm.Registry) ([]fsm.TimedRegistry, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byRegistry == nil {
		t.byRegistry = make(map[string]fsm.Timeline)
	}
	newest := currentView() // under the lock, so that it is at least as new as every timeline
	timed := make([]fsm.TimedRegistry, 0, len(registries))
	for _, r := range registries {
		if newer, exists := newest.Registry(r.ID()); exists && newer.Revision() > r.Revision() {
			r = newer
		}
		timeline, err := t.byRegistry[r.ID()].Update(r)
		if err != nil {
			return nil, fmt.Errorf("ordering the versions of registry %q: %w", r.ID(), err)
		}
		t.byRegistry[r.ID()] = timeline
		timed = append(timed, fsm.TimedRegistry{Registry: r, Timeline: timeline})
	}
	for id := range t.byRegistry {
		if _, exists := newest.Registry(id); !exists {
			delete(t.byRegistry, id)
		}
	}
	return timed, nil
}

type newestFilter struct {
	fsm.NewestFilter
	registryID string // "" for all
	cursor     releaseCursor
	limit      int
}

// newestPage is the default size of a page of the newest versions, of which most callers want only a few.
const newestPage = 100

func parseAllReleases(in *input) (p newestFilter) {
	p.VersionFilter = parseVersionFilter(in)
	p.registryID = in.checked("registry", "name", "Only versions in this registry. One that does not exist, or that the caller may not read, has none.", fsm.CheckRegistryID)
	p.Schemes = in.schemes()
	if text, given := in.param("since", "string", "Only versions from this time on: a date, which means its start in UTC, or RFC 3339."); given {
		since, ok := wire.ParseTime(text)
		if !ok {
			in.Add("?since", "%q is not a date (2026-12-01) or an RFC 3339 time (2026-12-01T09:00:00Z); in a URL, write + as %%2B", wire.Shorten(text))
		}
		p.Since = since.UnixMilli()
	}
	if include, given := in.bool("initial", "Include the versions that entities were created with. Default: true."); given {
		p.SkipInitial = !include
	}
	p.cursor = in.releaseCursor()
	if p.cursor != (releaseCursor{}) {
		p.After = new(p.cursor.after)
	}
	p.limit = cmp.Or(in.pageSize("limit", "The page size. Default: 100. A page also ends when it exceeds 8 MiB."), newestPage)
	return p
}

// schemes returns the parameter scheme, after checking the names in it.
func (in *input) schemes() string {
	known := strings.Join(fsm.SchemeFamilies(), ", ")
	list, given := in.param("scheme", "string", "Only versions of entities with one of these schemes, separated by commas: "+known+".")
	if !given {
		return ""
	}
	for name := range strings.SplitSeq(list, ",") {
		if !slices.Contains(fsm.SchemeFamilies(), name) {
			in.Add("?scheme", "%q is not one of %s", wire.Shorten(name), known)
			return ""
		}
	}
	return list
}

// allReleases returns a page of the versions of the given registries, newest first, each with the step from its predecessor.
func (c *call) allReleases(registries []fsm.Registry, p newestFilter) (*response, error) {
	if p.registryID != "" {
		registries = slices.DeleteFunc(registries, func(r fsm.Registry) bool { return r.ID() != p.registryID })
	}
	currentView := func() fsm.View { return c.s.node.View().WithContext(c.r.Context()) }
	timed, err := c.s.timelines.update(currentView, registries)
	if err != nil {
		return nil, err
	}
	leave, err := c.enterSlow()
	if err != nil {
		return nil, err
	}
	defer leave()
	page := releasePage{limit: p.limit}
	var last fsm.Position
	for v, err := range fsm.Newest(timed, p.NewestFilter) {
		if err = cmp.Or(err, c.r.Context().Err()); err != nil {
			return nil, fmt.Errorf("reading the ledgers: %w", err)
		}
		if p.cursor.hasListed(v.Position()) {
			continue
		}
		if page.full() {
			page.Next = p.cursor.between(last, v.Position())
			break
		}
		info := page.add(&v.VersionInfo)
		info.RegistryID, info.Initial = v.RegistryID, v.Initial
		last = v.Position()
		own, _ := slices.BinarySearchFunc(timed, v.RegistryID, func(t fsm.TimedRegistry, id string) int { return strings.Compare(t.Registry.ID(), id) })
		addStep(info, timed[own].Registry.StepTo(&v.VersionInfo))
	}
	return jsonResponse(page.ReleasesResponse)
}

func addStep(info *client.ReleaseInfo, step fsm.VersionStep) {
	info.Scheme = step.Scheme
	info.Prerelease = step.Prerelease
	if step.Previous != "" {
		info.PreviousVersion = step.Previous
		info.Step = step.Scope.String()
	}
}

type allReservationsFilter struct {
	fsm.ReservationFilter
	afterRegistry string // the registry in which the previous page ended; After applies only there
	limit         int
}

func parseAllReservations(in *input) (p allReservationsFilter) {
	p.EntityID = in.entityID("entityId", "Only reservations that include this entity.")
	state := in.choice("state", "open|committed|abandoned|reverted|unfinished|all",
		"Only reservations in this state. Default: unfinished, which are open, or have the status running or failed.")
	if state != client.StateAll {
		p.State = cmp.Or(state, fsm.Unfinished)
	}
	if after := in.cursor(2); after != nil { // REGISTRY,RESERVATION
		p.afterRegistry, p.After = after[0], uint64(in.cursorNumber(after[1]))
	}
	p.limit = cmp.Or(in.limit(), maxPage)
	return p
}

// allReservations returns a page of reservations, ordered by registry and number. The registries must be sorted by id.
func (c *call) allReservations(registries []fsm.Registry, p allReservationsFilter) (*response, error) {
	const maxVersions = 50_000 // about maxPageBytes
	leave, err := c.enterSlow()
	if err != nil {
		return nil, err
	}
	defer leave()
	var resp client.AllReservationsResponse
	versions := 0
	for _, r := range registries {
		filter := p.ReservationFilter
		if r.ID() < p.afterRegistry {
			continue
		}
		if r.ID() != p.afterRegistry {
			filter.After = 0
		}
		for found, err := range r.FindReservations(filter) {
			if err = cmp.Or(err, c.r.Context().Err()); err != nil {
				return nil, fmt.Errorf("reading the reservations: %w", err)
			}
			if n := len(resp.Reservations); n == p.limit || versions >= maxVersions {
				last := resp.Reservations[n-1]
				resp.Next = fmt.Sprintf("%s,%d", last.RegistryID, last.Reservation)
				return jsonResponse(resp)
			}
			reservation := reservationOf(&found)
			reservation.RegistryID = r.ID()
			resp.Reservations = append(resp.Reservations, reservation)
			versions += len(reservation.Reserved)
		}
	}
	return jsonResponse(resp)
}
