package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/auth/signing"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A stallingNode lets the queries that sign a transaction hang in their places, as long as stalls is positive.
type stallingNode struct {
	httpapi.Node
	stalls *atomic.Int64
	resume chan struct{}
}

func (n stallingNode) SigningKey(id string) (*signing.Key, error) {
	if n.stalls.Add(-1) >= 0 {
		<-n.resume
	}
	return n.Node.SigningKey(id)
}

// serveAs serves a request without a network, so that it can run in virtual time.
func serveAs(ctx context.Context, s *httpapi.Server, token, method, path, body string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequestWithContext(ctx, method, "http://n1"+path, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	s.Handler().ServeHTTP(w, r)
	return w
}

// TestPlacesForSlowQueries checks that one token cannot take all the capacity for slow queries. While its own queries hang,
// its next ones wait and time out, and those of another token are served. A node runs four slow queries at once, and at most
// three of one token.
func TestPlacesForSlowQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, node: newFakeNode(keepAll)}
		node := stallingNode{Node: h.node, stalls: new(atomic.Int64), resume: make(chan struct{})}
		s, err := httpapi.New(httpapi.Config{Node: node, DefaultRegistry: defaultRegistry, AlarmTimeout: time.Minute, Log: &silent{}})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		h.grant("noisy", "read")
		h.grant("quiet", "read", "write")
		serveAs(t.Context(), s, "quiet", "POST", "/version/migrate", `{"source":"test","entities":`+example()+`}`)

		// Ten queries of the token noisy hang until the test ends.
		var stalled sync.WaitGroup
		defer stalled.Wait()
		defer close(node.resume)
		node.stalls.Store(10)
		for range 10 {
			stalled.Go(func() { serveAs(t.Context(), s, "noisy", "GET", "/version/history", "") })
		}
		synctest.Wait()
		node.stalls.Store(0) // later queries do not hang

		for _, path := range []string{
			"/version/history", "/version/receipts/1", "/version/reservations", "/version/at?point=1", "/releases", "/reservations",
			"/version/releases", "/version/releases?entityId=component:shop&range=1.x", "/version/containing?component=component:shop@1.x",
			"/version/compare?from=component:shop@1.2.3&to=component:shop@1.2.3",
		} {
			for token, want := range map[string]int{"quiet": http.StatusOK, "noisy": http.StatusServiceUnavailable} {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				if got := serveAs(ctx, s, token, "GET", path, ""); got.Code != want {
					t.Errorf("GET %s by a %s token that waits for a second: got %d %s, want %d", path, token, got.Code, got.Body, want)
				}
				cancel()
			}
		}
	})
}

// TestQueriesStopWithTheirCaller checks that each long query stops when its context is canceled. It asks the state
// machine directly, because a canceled request would end before it reaches the query.
func TestQueriesStopWithTheirCaller(t *testing.T) {
	h := start(t)
	h.post("/version/bump", `{"scope":"minor"}`)
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	view := h.node.View().WithContext(gone)
	r, _ := view.Registry(defaultRegistry)
	timeline, _ := fsm.Timeline{}.Update(r)
	nothing := fsm.VersionFilter{State: fsm.VersionAbandoned} // a search without results never returns to its caller in between
	errs := make(map[string]error)
	_, _, errs["Compare"] = r.Compare(fsm.EntityVersion{EntityID: "component:shop", Version: "1.2.3"}, fsm.EntityVersion{EntityID: "component:shop", Version: "1.3.0"}, false)
	_, errs["VersionsAt"] = r.VersionsAt(1)
	errs["Versions"], errs["Newest"] = nil, nil
	for _, err := range r.Versions(nothing) {
		errs["Versions"] = err
	}
	for _, err := range fsm.Newest([]fsm.TimedRegistry{{Registry: r, Timeline: timeline}}, fsm.NewestFilter{VersionFilter: nothing}) {
		errs["Newest"] = err
	}
	for query, err := range errs {
		if err != context.Canceled {
			t.Errorf("%s returned %v, want %v", query, err, context.Canceled)
		}
	}
	batch := fsm.Command{Registry: defaultRegistry, Actor: "test", Op: fsm.Batch{Requests: []fsm.Bump{{EntityID: "global:main", Scope: fsm.Patch}}}}
	if _, refusal := view.Plan(batch); refusal == nil || refusal.Code != fsm.CodeNotReady {
		t.Errorf("the plan of a batch has the refusal %v, want %s", refusal, fsm.CodeNotReady)
	}
}

// TestComparisonCountsVia checks that the path to a change counts toward the size at which a comparison is truncated,
// which is about 24 MB. The test nests products with long ids 100 deep, so that each change at the bottom repeats 25
// KB.
func TestComparisonCountsVia(t *testing.T) {
	const depth, parts = 100, 1200
	testenv.SkipUnlessLong(t)
	h := startEmpty(t, newFakeNode(keepAll))
	h.skipSchemaChecks()
	var ids, entities []string
	for i := range depth + parts {
		id := fmt.Sprint("c", i)
		if i < depth {
			id += strings.Repeat("x", 250)
		}
		ids = append(ids, id)
		entities = append(entities, fmt.Sprintf(`{"id":%q,"currentVersion":"1.0.0"}`, id))
	}
	h.migrate("", "["+strings.Join(entities, ",")+"]")
	h.post("/version/bump", `{"scope":"major"}`)

	// Each product contains the next, and the last contains all the parts.
	for i, product := range ids[:depth] {
		components := ids[i+1 : i+2]
		if i == depth-1 {
			components = ids[depth:]
		}
		for _, version := range []string{"1.0.0", "2.0.0"} {
			pins := `{"version":"` + version + `","entityId":"` + strings.Join(components, `"},{"version":"`+version+`","entityId":"`) + `"}`
			decodeAs[client.BumpResponse](h.post("/version/contents", fmt.Sprintf(`{"entityId":%q,"version":%q,"ref":"c","contents":[%s]}`, product, version, pins)))
		}
	}

	// From the top, the response is truncated. From 26 levels further down, it just fits.
	for _, c := range []struct {
		top       string
		truncated bool
		min, max  int // bytes
	}{{top: ids[0], truncated: true, min: 24e6, max: 25e6}, {top: ids[26], truncated: false, min: 22e6, max: 24e6}} {
		body := h.get("/version/compare?from=" + c.top + "@1.0.0&to=" + c.top + "@2.0.0").body
		if truncated := strings.Contains(body, `"truncated":true`); truncated != c.truncated || len(body) < c.min || len(body) > c.max {
			t.Errorf("%.4s: got %d bytes and truncated %t, want %d to %d and %t", c.top, len(body), truncated, c.min, c.max, c.truncated)
		}
		if changes, releases := strings.Count(body, `"newVersion"`), strings.Count(body, `"releases":[{`); releases != changes {
			t.Errorf("%.4s: only %d of %d changes have their releases", c.top, releases, changes)
		}
	}
}
