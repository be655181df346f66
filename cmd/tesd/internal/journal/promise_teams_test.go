package journal_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
)

type version struct{ registry, entity, text string }

// A job is a transaction that a later one can refer to: a reservation, or something to revert.
type job struct {
	registry string
	revision uint64
	at       time.Time
	versions []version
	undoes   bool // it is a revert that has made the versions fail
}

// teams are the clients of a cluster. What they know comes only from the responses that they get.
type teams struct {
	ctx    context.Context
	random *rand.Rand
	client *client.Client

	registries []string // that exist
	everUsed   []string
	jobs       []job // reservations
	releases   []job

	given  map[version]time.Time // when each was acknowledged, unless somebody has freed it
	failed map[version]time.Time // since when each is reserved, abandoned or reverted
	serial int
}

func newTeams(ctx context.Context, random *rand.Rand, c *client.Client) *teams {
	m := &teams{ctx: ctx, random: random, client: c, given: map[version]time.Time{}, failed: map[version]time.Time{}}
	m.create(client.DefaultRegistry)
	return m
}

// entities returns the definitions of each registry, with parents and dependencies first.
func entities() []client.Entity {
	all := []client.Entity{
		{ID: "app"},
		{ID: "docs", ParentVersionID: "app", UpdateStrategy: "linked-to-parent"},
		{ID: "cli", DependsOn: []client.Dependency{{ID: "app", From: "minor"}}},
		{ID: "left", Group: new("pair")},
		{ID: "right", Group: new("pair")},
		{ID: "wheel", Scheme: "pep440"},
		{ID: "build", Scheme: "counter"},
		{ID: "nightly", Scheme: "calver:YYYY.0M.MICRO"},
	}
	for i := range all {
		e := &all[i]
		e.Type, e.DisplayName, e.CurrentVersion = "component", e.ID, firstVersion(e.ID)
		if e.UpdateStrategy == "" {
			e.UpdateStrategy = "independent"
		}
	}
	return all
}

func firstVersion(entity string) string {
	switch entity {
	case "build":
		return "1"
	case "nightly":
		return "1999.01.0"
	}
	return "1.0.0"
}

// returning returns an entity at a version that rises with n.
func returning(e client.Entity, n int) client.Entity {
	switch e.CurrentVersion = fmt.Sprint(n, ".0.0"); e.ID {
	case "build":
		e.CurrentVersion = fmt.Sprint(n)
	case "nightly":
		e.CurrentVersion = fmt.Sprint("2000.01.", n)
	}
	return e
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

// recent returns one of the last jobs, and a client for its registry.
func (m *teams) recent(jobs []job) (job, *client.Client) {
	j := pick(m.random, jobs[max(0, len(jobs)-4):]...)
	return j, m.client.InRegistry(j.registry)
}

// done reports whether a request was applied. It must not have failed for another reason than a refusal.
func done(err error) bool {
	if refused, _ := errors.AsType[*client.Error](err); err != nil && (refused == nil || refused.Status/100 != 4) {
		panic(err)
	}
	return err == nil
}

func (m *teams) create(id string) {
	must(m.client.InRegistry(id).Apply(m.ctx, client.ApplyRequest{Entities: entities()}))
	m.registries, m.everUsed = append(m.registries, id), append(m.everUsed, id)
}

// request returns any way to get a version.
func (m *teams) request() client.BumpRequest {
	semantic := pick(m.random, "app", "app", "docs", "left", "wheel")
	return pick(m.random, []client.BumpRequest{
		{EntityID: semantic, Scope: client.Patch, Ref: fmt.Sprint("commit-", m.serial)},
		{EntityID: semantic, Scope: client.Minor},
		{EntityID: semantic, Scope: client.Major},
		{EntityID: semantic, Scope: "preminor", Preid: "rc"},
		{EntityID: semantic, Scope: client.Patch, From: "1.0.x"},
		{EntityID: semantic, Version: fmt.Sprint(m.serial, ".5.0")},
		{EntityID: "build", Scope: client.Next},
		{EntityID: "nightly", Scope: client.Next},
		{Targets: &[]client.Target{{EntityID: "app", Scope: client.Minor}, {EntityID: "right", Scope: client.Patch}}},
	}...)
}

// give notes the new versions of a response.
func (m *teams) give(registry string, revision uint64, changes ...[]client.Change) job {
	j := job{registry: registry, revision: revision, at: time.Now()}
	for _, c := range slices.Concat(changes...) {
		v := version{registry, c.EntityID, *c.NewVersion}
		j.versions, m.given[v] = append(j.versions, v), j.at
		delete(m.failed, v)
	}
	return j
}

// mark notes that the versions of a job have failed, or have not. A failure with reuse frees them.
func (m *teams) mark(j job, failed, reuse bool) {
	for _, v := range j.versions {
		delete(m.failed, v)
		if reuse {
			delete(m.given, v)
		} else if failed {
			m.failed[v] = time.Now()
		}
	}
}

// act sends one request. Time passes before and after it, so that no other event has the same millisecond.
func (m *teams) act() {
	<-time.After(2 * time.Millisecond)
	defer func() { <-time.After(2 * time.Millisecond) }()
	m.serial++
	id := pick(m.random, m.registries...)
	c, reuse := m.client.InRegistry(id), m.random.IntN(3) == 0
	switch n := m.random.IntN(100); {
	case n < 25:
		req := m.request()
		req.Once = req.Ref != ""
		if r, err := c.Bump(m.ctx, req); done(err) {
			m.releases = append(m.releases, m.give(id, r.Revision, r.Changes, r.Allocated))
		}
	case n < 30:
		if r, err := c.Batch(m.ctx, client.BatchRequest{Requests: []client.BumpRequest{m.request(), m.request()}}); done(err) {
			first, second := r.Results[0], r.Results[1]
			m.releases = append(m.releases, m.give(id, r.Revision, first.Changes, first.Allocated, second.Changes, second.Allocated))
		}
	case n < 48:
		if r, err := c.Reserve(m.ctx, m.request()); done(err) {
			m.jobs = append(m.jobs, m.give(id, r.Revision, r.Reserved))
			m.mark(m.jobs[len(m.jobs)-1], true, false)
		}
	case n < 57 && m.jobs != nil:
		j, c := m.recent(m.jobs)
		if r, err := c.Commit(m.ctx, j.revision, client.CommitRequest{}); done(err) && !r.Replayed {
			m.mark(j, false, false)
			j.revision = r.Revision
			m.releases = append(m.releases, j)
		}
	case n < 63 && m.jobs != nil:
		j, c := m.recent(m.jobs)
		if r, err := c.Abandon(m.ctx, j.revision, client.AbandonRequest{Reuse: reuse}); done(err) && !r.Replayed && reuse {
			m.mark(j, true, true)
		}
	case n < 75 && m.releases != nil:
		j, c := m.recent(m.releases)
		if r, err := c.Revert(m.ctx, client.RevertRequest{Revision: j.revision, Reuse: reuse}); done(err) {
			j.revision, j.undoes = r.Revision, !j.undoes
			m.mark(j, j.undoes, reuse)
			m.releases = append(m.releases, j)
		}
	case n < 80:
		v := client.RecordedVersion{EntityID: "app", Version: fmt.Sprint(pick(m.random, 1, m.serial), ".", 1000+m.serial, ".0")}
		if r, err := c.Record(m.ctx, client.RecordRequest{Versions: []client.RecordedVersion{v}}); done(err) {
			m.releases = append(m.releases, m.give(id, r.Revision, r.Changes, r.Allocated))
		}
	case n < 84:
		_, err := c.Delete(m.ctx, pick(m.random, "docs", "wheel", "build", "nightly"))
		done(err)
	case n < 90: // an entity is edited, or returns, and may change its scheme
		e := pick(m.random, entities()...)
		if e.ID == "wheel" {
			e.Scheme = pick(m.random, "semver", "pep440")
		}
		e.Description = fmt.Sprint("edit ", m.serial)
		_, err := c.Apply(m.ctx, client.ApplyRequest{Entities: []client.Entity{returning(e, 10*m.serial)}})
		done(err)
	case n < 96:
		m.create(fmt.Sprint("team-", m.serial))
	case id != client.DefaultRegistry:
		must(c.DeleteRegistry(m.ctx, id))
		m.registries = slices.DeleteFunc(m.registries, func(other string) bool { return other == id })
	}
}
