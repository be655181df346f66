package disk_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/grow"
)

// These benchmarks compare a machine that has a history file with one that keeps everything in memory, and report ratios.

func newBlockStore(b *testing.B) fsm.BlockStore {
	storage, d := mustOpen(b, b.TempDir())
	b.Cleanup(func() { mustClose(b, storage) })
	return d.BlockStore(hclog.NewNullLogger())
}

// manual returns the text of the manual. Invented notes would not compress like real ones.
func manual(b *testing.B) string {
	var all strings.Builder
	files, _ := filepath.Glob("../../../docs/*/*.md") // fails only for a bad pattern
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			b.Fatal(err)
		}
		all.Write(text)
	}
	return all.String()
}

// snapshotOfReleases returns a state whose registries have 300 releases each.
func snapshotOfReleases(b *testing.B, registries int) []byte {
	g := grow.New(b, fsm.New(), 0)
	g.Prose = manual(b)
	for i := range registries {
		registry := fmt.Sprint("team-", i)
		g.Create(registry, 10, nil)
		for release := range 300 {
			g.Release(registry, grow.Package(release%10))
		}
	}
	var file bytes.Buffer
	if _, err := g.Machine.View().WriteSnapshot(&file); err != nil {
		b.Fatal(err)
	}
	return file.Bytes()
}

func load(b *testing.B, file []byte, store fsm.BlockStore) *fsm.Machine {
	m, err := fsm.LoadWith(bytes.NewReader(file), store)
	if err != nil {
		b.Fatal(err)
	}
	return m
}

func liveHeap() float64 {
	runtime.GC()
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// BenchmarkHistoryMemory reports the live heap of a loaded state for each release with 2 KB of notes.
func BenchmarkHistoryMemory(b *testing.B) {
	const registries, releases = 20, 20 * 300
	file := snapshotOfReleases(b, registries)
	perRelease := func(store fsm.BlockStore) (heap, size float64) {
		before := liveHeap()
		m := load(b, file, store)
		return (liveHeap() - before) / releases, float64(m.View().Size()) / releases
	}
	for b.Loop() {
		inMemory, _ := perRelease(nil)
		withFile, counted := perRelease(newBlockStore(b))
		b.ReportMetric(inMemory, "B/release-in-memory")
		b.ReportMetric(withFile, "B/release-with-file")
		b.ReportMetric(counted, "B/release-counted")
		b.ReportMetric(withFile/inMemory, "ratio")
	}
}

// compareTimes runs the same work on two machines in turn, and reports how much longer it takes with a history file.
func compareTimes(b *testing.B, file []byte, work func(m *fsm.Machine, round int)) {
	machines := [2]*fsm.Machine{load(b, file, nil), load(b, file, newBlockStore(b))}
	var took [2]time.Duration
	for round := 0; b.Loop(); round++ {
		for turn := range 2 {
			i := (round + turn) % 2
			began := time.Now()
			work(machines[i], round)
			took[i] += time.Since(began)
		}
	}
	b.ReportMetric(took[1].Seconds()/took[0].Seconds(), "time-ratio")
}

// readPage reads the first hundred items of a sequence.
func readPage[T any](b *testing.B, all func(func(T, error) bool)) {
	count := 0
	for _, err := range all {
		if err != nil {
			b.Fatal(err)
		}
		count++
		if count == 100 {
			return
		}
	}
}

// BenchmarkHistoryPage reads pages from sealed blocks that the kernel has in its cache.
func BenchmarkHistoryPage(b *testing.B) {
	file := snapshotOfReleases(b, 1)
	registry := func(m *fsm.Machine) fsm.Registry {
		r, _ := m.View().Registry("team-0")
		return r
	}
	b.Run("transactions", func(b *testing.B) {
		compareTimes(b, file, func(m *fsm.Machine, round int) { readPage(b, registry(m).History(uint64(round*97%1000))) })
	})
	b.Run("versions-with-notes", func(b *testing.B) {
		compareTimes(b, file, func(m *fsm.Machine, _ int) { readPage(b, registry(m).Versions(fsm.VersionFilter{Details: true})) })
	})
}

// BenchmarkHistoryBumps applies entries of 256 bumps, so that each entry seals a block.
func BenchmarkHistoryBumps(b *testing.B) {
	var entry fsm.Entry
	for i := range 256 {
		entry.Commands = append(entry.Commands, fsm.Command{Registry: "team-0", Actor: "anonymous", Op: grow.Patch(grow.Package(i % 10))})
	}
	compareTimes(b, snapshotOfReleases(b, 1), func(m *fsm.Machine, _ int) {
		if results, err := m.TryApply(m.View().Index()+1, entry); err != nil || results[0].Refusal != nil {
			b.Fatal(results, err)
		}
	})
}
