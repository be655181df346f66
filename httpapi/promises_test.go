package httpapi_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestPromises plays random histories over every route of a registry, and compares the responses with each other:
//
//   - A dry run changes nothing, warns of its key, and has the result or the error of the real write.
//   - The retry of an applied write writes nothing. It gets the first result, an unknown outcome, or REVERTED after its revert.
//   - A 304 means that the body is the same.
//   - Every response matches the OpenAPI document. The harness checks that.
//
// The routes come from that document, so a new one joins the test. Odd seeds keep only a short history.
func TestPromises(t *testing.T) {
	testenv.SkipUnlessWide(t)
	writes, reads := registryRoutes(t)
	succeeded := make(map[string]bool)
	for seed := range testenv.Scale[uint64](2, 6, 50) {
		t.Logf("seed %d", seed)
		p := &promiseRun{
			harness: startEmpty(t, newFakeNode(keepLast(seed%2*5))), succeeded: succeeded, reads: reads,
			maker:  &requestMaker{random: rand.New(rand.NewPCG(seed, 0))},
			cached: make(map[string]*reply), reverted: make(map[uint64]bool), freed: make(map[string]bool),
		}
		p.play(writes)
	}
	for _, r := range slices.Concat(writes, reads) {
		if !succeeded[r.operation] {
			t.Errorf("%s has never succeeded, or never returned 304, so the test says nothing about it", r.operation)
		}
	}
}

type registryRoute struct {
	operation, method, pattern string
	hasDryRun                  bool
}

// registryRoutes returns the routes that take an idempotency key, and those that can return 304.
func registryRoutes(t *testing.T) (writes, reads []registryRoute) {
	d := openAPIDocument(t)
	for _, pattern := range slices.Sorted(maps.Keys(d.Paths.Map())) {
		operations := d.Paths.Value(pattern).Operations()
		for _, method := range slices.Sorted(maps.Keys(operations)) {
			o := operations[method]
			r := registryRoute{operation: o.OperationID, method: method, pattern: pattern}
			if o.RequestBody != nil {
				r.hasDryRun = o.RequestBody.Value.Content.Get("application/json").Schema.Value.Properties["dryRun"] != nil
			}
			switch {
			case strings.HasPrefix(pattern, "/registries/"): // the same routes again
			case o.Parameters.GetByInAndName("header", "Idempotency-Key") != nil:
				writes = append(writes, r)
			case o.Responses.Status(304) != nil:
				reads = append(reads, r)
			}
		}
	}
	return writes, reads
}

// A promiseRun is one history.
type promiseRun struct {
	*harness
	maker     *requestMaker
	reads     []registryRoute
	succeeded map[string]bool // by operation

	sent     int
	applied  []appliedWrite
	cached   map[string]*reply // by path
	reverted map[uint64]bool   // revisions and reservations
	freed    map[string]bool   // the paths that have abandoned a reservation with reuse
}

// An appliedWrite has made a transaction.
type appliedWrite struct {
	request
	operation, key string
	fields         jsonObject // of the body
	revision       uint64
	first          *reply
}

func (p *promiseRun) play(writes []registryRoute) {
	named := func(operation string) registryRoute {
		return writes[slices.IndexFunc(writes, func(r registryRoute) bool { return r.operation == operation })]
	}
	p.migrate("/registries/team", `[{"id":"a","currentVersion":"1.0.0"},{"id":"b","currentVersion":"1.0.0"},{"id":"c","currentVersion":"1.0.0"}]`)
	p.look()
	choices := slices.DeleteFunc(slices.Clone(writes), func(r registryRoute) bool { return r.operation == "deleteRegistry" })
	for range 3 { // the other writes need these
		choices = append(choices, named("reserve"), named("unfreeze"), named("put"))
	}
	for range 150 {
		p.write(anyOf(p.maker, choices...))
		p.checkCaches()
		if len(p.applied) > 0 {
			p.retry(anyOf(p.maker, p.applied[max(0, len(p.applied)-5):]...))
			p.checkCaches()
		}
	}
	for _, w := range p.applied {
		p.retry(w)
	}
	for p.maker.revision > 0 {
		p.write(named("deleteRegistry"))
	}
	for _, w := range p.applied {
		if w.operation != "reserve" { // its key is deleted with the registry
			p.retry(w)
		}
	}
}

// look tells the maker of requests what the registry has now. A deleted registry has revision 0.
func (p *promiseRun) look() {
	var now client.RegistryResponse
	if r := p.get(teamPath + "/registry"); r.status != 404 {
		now = decodeAs[client.RegistryResponse](r)
	}
	m := p.maker
	m.revision, m.entities = now.Revision, now.Entities
	for _, e := range now.Entities {
		if v := (client.EntityVersion{EntityID: e.ID, Version: e.CurrentVersion}); !slices.Contains(m.versions, v) {
			m.versions = append(m.versions, v)
		}
	}
}

func (p *promiseRun) write(route registryRoute) {
	m, id := p.maker, p.maker.anyID()
	fields, known := m.writeBody(route.operation, id)
	if !known {
		p.t.Fatalf("add the operation %s to requestMaker.writeBody", route.operation)
	}
	p.sent++
	w := appliedWrite{
		request:   request{route.method, m.path(route.pattern, id), jsonText(fields), m.conditions()},
		operation: route.operation, key: fmt.Sprint("k", p.sent), fields: fields, revision: m.revision + 1,
	}
	if route.hasDryRun {
		w.first = p.writeAfterDryRun(w)
	} else {
		w.first = p.sendWithKey(w.request, w.key)
	}
	p.look()
	if w.first.status == 200 {
		p.succeeded[w.operation] = true
	} else if m.revision != w.revision-1 || w.first.failure().Outcome != client.OutcomeRejected {
		p.t.Fatalf("the first attempt of %v has written, or was not rejected: %s", w.request, w.first.body)
	}
	if m.revision == w.revision {
		p.noteApplied(w)
	}
}

func (p *promiseRun) writeAfterDryRun(w appliedWrite) *reply {
	preview, before := w.request, p.stateHash()
	preview.body = `{"dryRun":true,` + preview.body[1:]
	dry := p.sendWithKey(preview, w.key)
	if p.stateHash() != before || dry.status == 200 && !strings.Contains(dry.body, "ignores the idempotency key") {
		p.t.Fatalf("%v has changed the state, or lacks the warning: %s", preview, dry.body)
	}
	actual := p.sendWithKey(w.request, w.key)
	const ofTheRun = "dryRun warning revision reservation transactionId timestamp signature keyId"
	if diff := cmp.Diff(dry.without(ofTheRun), actual.without(ofTheRun)); diff != "" {
		p.t.Fatalf("%v (-dry run +real):\n%s", w.request, diff)
	}
	return actual
}

func (p *promiseRun) noteApplied(w appliedWrite) {
	p.applied = append(p.applied, w)
	switch m := p.maker; w.operation {
	case "reserve":
		made := decodeAs[client.ReserveResponse](w.first)
		m.reservations = append(m.reservations, made)
		m.versions = append(m.versions, client.EntityVersion{EntityID: made.Reserved[0].EntityID, Version: *made.Reserved[0].NewVersion})
	case "abandon":
		p.freed[w.path] = p.freed[w.path] || w.fields["reuse"] == true
	case "revert":
		revision := uint64(w.fields["revision"].(int))
		p.reverted[revision] = true
		for _, earlier := range p.applied {
			var reservation uint64
			if _, err := fmt.Sscanf(earlier.path, teamPath+"/reservations/%d/commit", &reservation); err == nil && earlier.revision == revision {
				p.reverted[reservation] = true
			}
		}
	}
}

func (p *promiseRun) retry(w appliedWrite) {
	if p.freed[fmt.Sprintf("%s/reservations/%d/abandon", teamPath, w.revision)] {
		return // its key is free again
	}
	if w.operation == "reserve" { // a rerun may leave out the contents, which removes them without a transaction
		delete(w.fields, "contents")
		w.body = jsonText(w.fields)
	}
	before := p.maker.revision
	got := p.sendWithKey(w.request, w.key)
	p.look()
	if p.maker.revision != before {
		p.t.Fatalf("the retry of %v has written again", w.request)
	}
	e, isDeleted := got.failure(), before == 0
	mayMissResult := isDeleted || w.headers != nil || e.Code == client.CodeRegistryInvalid // see TestRetryThatMissesItsResult
	if mayMissResult && e.Outcome == client.OutcomeUnknown && got.status < 500 {
		return
	}
	if e.Code == client.CodeReverted && p.reverted[w.revision] {
		return
	}
	const ofToday = "bumped entity" // these have the current names
	if diff := cmp.Diff(w.first.without(ofToday), got.without(ofToday)); diff != "" {
		p.t.Fatalf("%v (-first +retry):\n%s", w.request, diff)
	}
}

// checkCaches revalidates the cached responses, and replaces them with two others.
func (p *promiseRun) checkCaches() {
	for path, old := range p.cached {
		if p.get(path, "If-None-Match: "+old.header.Get("ETag")).status != 304 {
			continue
		}
		if now := p.get(path); now.body != old.body {
			p.t.Fatalf("%s returned 304, but has changed from\n%s to\n%s", path, old.body, now.body)
		}
	}
	clear(p.cached)
	for range 2 {
		route := anyOf(p.maker, p.reads...)
		path := p.maker.path(route.pattern, p.maker.existingID()) + p.maker.query(route.operation)
		if r := p.get(path); r.status == 200 {
			p.cached[path] = r
			p.succeeded[route.operation] = p.succeeded[route.operation] || p.get(path, "If-None-Match: "+r.header.Get("ETag")).status == 304
		}
	}
}

// without returns the code of an error, or the body of a success without the named fields at any depth.
func (r *reply) without(names string) any {
	if r.status != 200 {
		return r.failure().Code
	}
	var body any
	if err := json.Unmarshal([]byte(r.body), &body); err != nil {
		r.t.Fatal(err)
	}
	removeFields(body, strings.Fields(names))
	return body
}

func removeFields(value any, names []string) {
	switch value := value.(type) {
	case jsonObject:
		maps.DeleteFunc(value, func(name string, _ any) bool { return slices.Contains(names, name) })
		for _, inner := range value {
			removeFields(inner, names)
		}
	case []any:
		for _, inner := range value {
			removeFields(inner, names)
		}
	}
}
