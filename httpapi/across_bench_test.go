package httpapi_test

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/solo"
)

// BenchmarkAcross queries 200 registries with 200,000 releases over loopback HTTP. Each release was reserved, committed
// and described with 1 KiB of notes and 20 requirements. One entity has another 50,000 versions, all with the same ref.
// It reports a page of 100 as a multiple of reading one entity, and as a multiple of the unfiltered page of releases.
func BenchmarkAcross(b *testing.B) {
	node := solo.New(solo.Config{NodeID: "n1", ClusterID: clusterID, Registry: defaultRegistry, Key: signingKey(), Now: time.Now})
	send := serveOnLoopback(b, node)
	middle := addReleases(b, node)
	var read, page float64
	report := func(b *testing.B) {
		cost := float64(b.Elapsed()) / float64(b.N)
		if read == 0 {
			read = cost
		} else {
			page = cmp.Or(page, cost)
			b.ReportMetric(cost/page, "pages")
		}
		b.ReportMetric(cost/read, "ratio")
	}
	for _, query := range [][2]string{
		{"entity", "/registries/r7/version/entities/@r7/package-3"},
		{"releases", "/releases"},
		{"old releases", fmt.Sprintf("/releases?after=%d,r0,a,1", middle)},
		{"releases with details", "/releases?details=true"},
		{"releases of one registry", "/releases?registry=r7"},
		{"releases of a rare scheme", "/releases?scheme=counter"},
		{"releases in a rare state", "/releases?state=reverted"},
		{"releases of an entity", "/releases?entityId=@r7/package-3"},
		{"releases of a busy entity", "/releases?entityId=build"},
		{"old releases of a busy entity", fmt.Sprintf("/releases?entityId=build&after=%d,r0,a,1", middle)},
		{"releases of a commit", fmt.Sprintf("/releases?ref=%x", sha1.Sum([]byte("7")))},
		{"releases of a branch", "/releases?ref=main"},
		{"releases of a ref with 1 digit", "/releases?ref=a"},
		{"releases of a ref with 2 digits", "/releases?ref=ab"},
		{"releases of a ref with 3 digits", "/releases?ref=abc"},
		{"search", "/entities?q=package-3&limit=20"},
		{"search with one match", "/entities?q=nightly"},
		{"dependents", "/dependents?name=@r7/package-3&limit=100"},
		{"many dependents", "/dependents?name=library-1&limit=100"},
	} {
		b.Run(query[0], func(b *testing.B) {
			start := time.Now()
			send("GET", query[1], "")
			first := time.Since(start)
			for b.Loop() {
				send("GET", query[1], "")
			}
			report(b)
			b.ReportMetric(first.Seconds()*1000, "first-ms")
		})
	}
	b.Run("releases after a revert", func(b *testing.B) {
		apply := func(op fsm.Op) uint64 { return applyTo(b, node, time.Now().UnixMilli(), 0, op) }
		for b.Loop() {
			apply(fsm.Revert{Revision: apply(fsm.Bump{EntityID: "build", Scope: fsm.Next})})
			send("GET", "/releases", "")
		}
		report(b)
	})
	b.Run("load snapshot", func(b *testing.B) {
		var memory runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&memory)
		var snapshot bytes.Buffer
		if _, err := node.View().WriteSnapshot(&snapshot); err != nil {
			b.Fatal(err)
		}
		for b.Loop() {
			if _, err := fsm.Load(bytes.NewReader(snapshot.Bytes())); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(memory.HeapAlloc)/1e6, "live-MB")
		b.ReportMetric(float64(snapshot.Len())/1e6, "snapshot-MB")
	})
}

// applyTo applies a command to one of the registries of BenchmarkAcross, and returns its revision.
func applyTo(b *testing.B, node *solo.Node, stamp int64, registry int, op fsm.Op) uint64 {
	result := node.Apply(fsm.Entry{Stamp: stamp, Commands: []fsm.Command{{Registry: fmt.Sprint("r", registry), Actor: "ci", Op: op}}})[0]
	if result.Refusal != nil {
		b.Fatal(result.Refusal)
	}
	return result.Revision
}

// addReleases fills the registries of BenchmarkAcross, and returns the time of the middle release.
func addReleases(b *testing.B, node *solo.Node) (middle int64) {
	const registries, packages, releases = 200, 20, 200_000
	manual, err := os.ReadFile("../docs/registry/api.md")
	if err != nil {
		b.Fatal(err)
	}
	words, random := strings.Fields(string(manual)), rand.New(rand.NewPCG(1, 1))
	stamp := time.Now().UnixMilli()
	apply := func(registry int, op fsm.Op) uint64 {
		stamp++
		return applyTo(b, node, stamp, registry, op)
	}
	// The oldest versions are the only ones of their scheme and state, so a scan would have to read all others first.
	apply(0, fsm.Put{Entity: fsm.Entity{
		ID: "nightly", DisplayName: "nightly", CurrentVersion: "1", Scheme: "counter", Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent,
	}})
	apply(0, fsm.Revert{Revision: apply(0, fsm.Bump{EntityID: "nightly", Scope: fsm.Next})})
	apply(0, fsm.Put{Entity: fsm.Entity{
		ID: "build", DisplayName: "build", CurrentVersion: "1.0", Scheme: "numeric", Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent,
	}})
	name := func(registry, n int) string { return fmt.Sprintf("@r%d/package-%d", registry%registries, n) }
	for i := range releases {
		r, n, round := i%registries, i/registries%packages, i/registries/packages
		id, version, commit := name(r, n), fmt.Sprintf("1.%d.0", round), fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, i)))
		if round == 0 {
			apply(r, fsm.Put{Entity: fsm.Entity{ID: id, DisplayName: id, CurrentVersion: "0.0.0", Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent}})
		}
		details := fsm.Details{
			Commit: commit, Tag: id + "@" + version, Repository: fmt.Sprint("https://git.example/acme/r", r),
			URL: fmt.Sprintf("https://git.example/acme/r%d/actions/runs/%d", r, i), Packages: []fsm.Package{{Ecosystem: "npm", Name: id}},
		}
		var notes []byte
		for len(notes) < 1024 {
			notes = append(append(notes, words[random.IntN(len(words))]...), ' ')
		}
		details.Notes = string(notes)
		for k := range 10 {
			for _, required := range []string{name(r+k*n+k+1, (n+k)%packages), fmt.Sprint("library-", n+k)} {
				within := fmt.Sprintf("^1.%d.%d", random.IntN(round+1), random.IntN(3))
				details.Requires = append(details.Requires, fsm.Requirement{Ecosystem: "npm", Name: required, Range: within})
			}
		}
		source := fmt.Sprintf("%x", sha1.Sum([]byte(commit)))
		apply(r, fsm.Commit{Reservation: apply(r, fsm.Reserve{Bump: fsm.Bump{EntityID: id, Version: version, Ref: source}})})
		apply(r, fsm.Describe{Versions: []fsm.Described{{EntityID: id, Version: version, Details: details}}})
		if i%4 == 0 {
			apply(0, fsm.Bump{EntityID: "build", Scope: fsm.Next, Ref: "main"})
		}
		if i == releases/2 {
			middle = stamp
		}
	}
	return middle
}
