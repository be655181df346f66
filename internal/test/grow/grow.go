// Package grow fills a state machine with the writes of a busy cluster, for tests and benchmarks of large states.
package grow

import (
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// Registry is the id of the default registry.
const Registry = "default"

// A Grower fills a machine as a node does: each command comes from its encoding, and so has memory of its own.
type Grower struct {
	Machine *fsm.Machine

	// Prose, if it is not empty, is where Text takes its text from.
	Prose string

	t      testing.TB
	random *rand.Rand
	stamp  int64
}

// New bootstraps a new machine at the highest feature level. keep is its history-keep.
func New(t testing.TB, m *fsm.Machine, keep uint64) *Grower { return NewAt(t, m, keep, fsm.MaxLevel) }

// NewAt is New for any feature level.
func NewAt(t testing.TB, m *fsm.Machine, keep, level uint64) *Grower {
	g := &Grower{Machine: m, t: t, random: rand.New(rand.NewPCG(1, 2)), stamp: 1_700_000_000_000}
	g.Try(fsm.Command{Op: fsm.Genesis{ClusterID: "0123456789abcdef", RegistryID: Registry, KeyID: "key", HistoryKeep: keep}})
	g.Try(fsm.Command{Op: fsm.Upgrade{Level: level}})
	return g
}

// Try applies a command.
func (g *Grower) Try(c fsm.Command) fsm.Result {
	c, err := fsm.DecodeCommand(fsm.EncodeCommand(nil, c))
	if err != nil {
		g.t.Fatal(err)
	}
	g.stamp++
	return g.Machine.Apply(g.Machine.View().Index()+1, fsm.Entry{Stamp: g.stamp, Commands: []fsm.Command{c}})[0]
}

// Do applies a command that must succeed.
func (g *Grower) Do(registry, key string, op fsm.Op) fsm.Result {
	result := g.Try(fsm.Command{Registry: registry, Actor: "anonymous", Key: key, Op: op})
	if result.Refusal != nil {
		g.t.Fatalf("%T: %v", op, result.Refusal)
	}
	return result
}

// WaitADay lets all idempotency keys expire.
func (g *Grower) WaitADay() {
	const step = 10 * 60 * 1000
	for waited := 0; waited <= fsm.KeyTTL || g.Machine.View().Keys() > 0; waited += step {
		g.stamp += step
		g.Try(fsm.Command{Op: fsm.Lead{}})
	}
}

// Digest returns 40 hexadecimal digits, like the id of a commit.
func (g *Grower) Digest() string { return hash(g.random.Int()) }

// Text returns a random part of Prose, or else invented words.
func (g *Grower) Text(size int) string {
	if len(g.Prose) > size {
		start := g.random.IntN(len(g.Prose) - size)
		return strings.ToValidUTF8(g.Prose[start:start+size], "")
	}
	var b strings.Builder
	for b.Len() < size {
		word := g.random.IntN(1 + g.random.IntN(2000))
		b.WriteString(hash(word)[:3+word%6] + " ")
	}
	return b.String()[:size]
}

func hash(n int) string { return fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, n))) }

// Package returns the id of an entity that Create makes.
func Package(i int) string { return fmt.Sprint("@acme/package-", i) }

// Create adds entities to a registry. shape may be nil.
func (g *Grower) Create(registry string, count int, shape func(i int, e *fsm.Entity)) {
	entities := make([]fsm.Entity, count)
	for i := range entities {
		entities[i] = fsm.Entity{ID: Package(i), CurrentVersion: "1.0.0"}
		entities[i].SetDefaults(func(string) bool { return false })
		if shape != nil {
			shape(i, &entities[i])
		}
	}
	g.Do(registry, "", fsm.Apply{Entities: entities})
}

// Repeat creates ten entities in the default registry, and calls write with each in turn.
func (g *Grower) Repeat(times int, write func(id string)) {
	g.Create(Registry, 10, nil)
	for i := range times {
		write(Package(i % 10))
	}
}

// Patch returns a patch bump.
func Patch(id string) fsm.Bump { return fsm.Bump{EntityID: id, Scope: fsm.Patch} }

// Release makes the five writes of a release that has 2 KB of notes and ten requirements.
func (g *Grower) Release(registry, id string) {
	r, _ := g.Machine.View().Registry(registry)
	url, commit, tree := "https://git.example.com/acme/"+registry, g.Digest(), g.Digest()
	claim := &fsm.ReleaseClaim{
		Source: fsm.Source{Repository: url, Branch: "main", Commit: g.Digest()},
		Basis:  r.Revision(),
		Lease:  fsm.Lease{Run: g.Digest()[:26], Millis: 600_000},
	}
	reserved := g.Do(registry, g.Digest(), fsm.Reserve{Bump: Patch(id), Claim: claim})
	number, version := reserved.Revision, reserved.Transaction.Reserved[0].NewVersion
	upload := fsm.Upload{EntityID: id, Version: version, Command: g.Digest()}
	g.Do(registry, "", fsm.Progress{Reservation: number, Commit: commit, Tree: tree})
	g.Do(registry, "", fsm.Progress{Reservation: number, Commit: commit, Tree: tree, Uploads: []fsm.Upload{upload}})
	g.Do(registry, "", fsm.Commit{Reservation: number, Ref: commit})
	details := fsm.Details{Commit: commit, Tag: id + "@" + version, Repository: url, URL: url + "/actions/runs/1", Notes: g.Text(2000)}
	for i := range 10 {
		library := fsm.Package{Ecosystem: "npm", Name: fmt.Sprint("library-", i)}
		details.Requires = append(details.Requires, fsm.Requirement{Package: library, Range: fmt.Sprintf("^%d.1.0", g.random.IntN(20))})
	}
	g.Do(registry, "", fsm.Describe{Versions: []fsm.Described{{EntityID: id, Version: version, Details: details}}})
}
