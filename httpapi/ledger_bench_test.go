package httpapi_test

import (
	"context"
	"crypto/sha1"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/node/solo"
)

// BenchmarkPast queries a registry with 10,000 entities and a million transactions over loopback HTTP. It reports each
// query as a multiple of reading one entity, and a bump during continuous queries as a multiple of an undisturbed one.
func BenchmarkPast(b *testing.B) {
	const entities, transactions = 10_000, 1_000_000
	id := func(i int) string { return fmt.Sprint("component:c", i%entities) }
	ref := func(i int) string { return fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, i%transactions))) }
	node := solo.New(solo.Config{NodeID: "n1", ClusterID: clusterID, Registry: defaultRegistry, Key: signingKey(), Now: time.Now})
	send := serveOnLoopback(b, node)
	send("POST", "migrate", `{"source":"test","entities":`+components(entities)+`}`)
	for i := 0; i < transactions; {
		entry := fsm.Entry{Stamp: time.Now().UnixMilli()}
		for ; len(entry.Commands) < 100; i++ {
			op := fsm.Bump{Scope: fsm.Patch, EntityID: id(i), Ref: ref(i), Reason: "nightly build"}
			entry.Commands = append(entry.Commands, fsm.Command{Registry: defaultRegistry, Actor: fsm.Anonymous, Op: op})
		}
		if refusal := node.Apply(entry)[0].Refusal; refusal != nil {
			b.Fatal(refusal)
		}
	}
	run := func(name string, base float64, request func(i int)) (cost float64) {
		b.Run(name, func(b *testing.B) {
			for i := 0; b.Loop(); i += 7919 {
				request(i)
			}
			if cost = float64(b.Elapsed()) / float64(b.N); base > 0 {
				b.ReportMetric(cost/base, "ratio")
			}
		})
		return cost
	}
	read := run("entity", 0, func(i int) { send("GET", "entities/"+id(i), "") })
	run("versions", read, func(i int) { send("GET", "releases?entityId="+id(i), "") })
	run("ref", read, func(i int) { send("GET", "releases?ref="+ref(i)[:10], "") })
	for _, revision := range []int{1, transactions / 2, transactions} {
		run(fmt.Sprint("at/", revision), 0, func(int) { send("GET", fmt.Sprint("at?point=", revision), "") })
	}

	bump := func(i int) { send("POST", "bump", `{"scope":"patch","entityId":"`+id(i)+`"}`) }
	alone := run("bump", 0, bump)
	ctx, stop := context.WithCancel(b.Context())
	var queries sync.WaitGroup
	queries.Go(func() {
		for ctx.Err() == nil {
			send("GET", fmt.Sprint("at?point=", transactions/2), "")
		}
	})
	run("bump during at", alone, bump)
	stop()
	queries.Wait()
}

func serveOnLoopback(b *testing.B, node httpapi.Node) (send func(method, route, body string)) {
	s, err := httpapi.New(httpapi.Config{Node: node, DefaultRegistry: defaultRegistry, AlarmTimeout: time.Minute, Log: &silent{}})
	if err != nil {
		b.Fatal(err)
	}
	web := httptest.NewServer(s.Handler())
	b.Cleanup(web.Close)
	b.Cleanup(s.Close)
	return func(method, route, body string) {
		if !strings.HasPrefix(route, "/") {
			route = "/version/" + route
		}
		req, _ := http.NewRequest(method, web.URL+route, strings.NewReader(body))
		req.Header.Set("Content-Type", "application/json")
		resp, err := web.Client().Do(req)
		if err != nil {
			b.Error(err)
			return
		}
		defer resp.Body.Close()
		if n, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK || n < 100 {
			b.Errorf("%s: status %d, %d bytes, %v", route, resp.StatusCode, n, err)
		}
	}
}

// BenchmarkVersionSearch sends the web page's search to an entity with 100,000 versions, from 1.0.0 to
// 100.0.999. The first line has the oldest dates. The last has older ones than all in between, so the
// search for its predecessors passes those too.
func BenchmarkVersionSearch(b *testing.B) {
	const lines, patches = 100, 1000
	node := solo.New(solo.Config{NodeID: "n1", ClusterID: clusterID, Registry: defaultRegistry, Key: signingKey(), Now: time.Now})
	send := serveOnLoopback(b, node)
	send("PUT", "entities/app", `{"id":"app","currentVersion":"0.1.0"}`)
	for major := 1; major <= lines; major++ {
		var op fsm.Record
		for patch := range patches {
			releasedAt := time.Date(2020, 1, major, 0, 0, patch, 0, time.UTC)
			if major == lines { // in descending order, so that no version precedes another of its line
				releasedAt = time.Date(2020, 1, 1, 12, 0, -patch, 0, time.UTC)
			}
			op.Versions = append(op.Versions, fsm.Recorded{EntityID: "app", Version: fmt.Sprintf("%d.0.%d", major, patch), ReleasedAt: releasedAt.UnixMilli()})
		}
		entry := fsm.Entry{Stamp: time.Now().UnixMilli(), Commands: []fsm.Command{{Registry: defaultRegistry, Actor: fsm.Anonymous, Op: op}}}
		if refusal := node.Apply(entry)[0].Refusal; refusal != nil {
			b.Fatal(refusal)
		}
	}
	for _, search := range []struct{ name, prefix string }{
		{name: "newest", prefix: "99."},
		{name: "oldest", prefix: "1.0.999"},
		{name: "distant predecessors", prefix: "100."},
	} {
		b.Run(search.name, func(b *testing.B) {
			for b.Loop() {
				send("GET", "releases?entityId=app&state=all&details=true&previous=true&limit=200&prefix="+search.prefix, "")
			}
		})
	}
}

// BenchmarkAllDependents sends the query of the graph of all registries. Each of 200 registries has ten
// packages, which require one package of the next registry and 30 of 5,000 third-party ones.
func BenchmarkAllDependents(b *testing.B) {
	const registries, packages, requirements, thirdParty = 200, 10, 30, 5000
	node := solo.New(solo.Config{NodeID: "n1", ClusterID: clusterID, Registry: defaultRegistry, Key: signingKey(), Now: time.Now})
	send := serveOnLoopback(b, node)
	for i := range registries * packages {
		requires := fmt.Sprintf(`{"ecosystem":"npm","name":"own%d","range":"^1"}`, i+packages)
		for k := range requirements {
			requires += fmt.Sprintf(`,{"ecosystem":"npm","name":"other%d","range":"^1"}`, (i*requirements+k)%thirdParty)
		}
		registry, id := fmt.Sprintf("/registries/r%d/version/", i/packages), fmt.Sprint("own", i)
		send("PUT", registry+"entities/"+id, fmt.Sprintf(`{"id":%q,"currentVersion":"1.0.0"}`, id))
		send("POST", registry+"describe", fmt.Sprintf(`{"versions":[{"entityId":%[1]q,"version":"1.0.0","commit":"abc",
			"packages":[{"ecosystem":"npm","name":%[1]q}],"requires":[%[2]s]}]}`, id, requires))
	}
	for b.Loop() {
		send("GET", "/dependents?provider=*", "")
	}
}
