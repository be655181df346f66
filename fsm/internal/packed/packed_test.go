package packed_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm/internal/packed"
)

// TestFromKeys checks that a map built from 3,000 keys finds and lists all of them in order, along with keys added
// before, between and after them.
func TestFromKeys(t *testing.T) {
	var want []string
	for i := range 3000 {
		want = append(want, fmt.Sprintf("key %04d", i))
	}
	m := packed.FromKeys(want)
	for _, key := range []string{"a", "key 1500+", "z"} {
		m.Swap(key, []byte{})
		want = append(want, key)
	}
	slices.Sort(want)
	var got []string
	for key := range m.Scan("", "") {
		got = append(got, key)
		if m.Get(key) == nil {
			t.Errorf("Get does not find %q", key)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the map has %d keys, want %d in order", len(got), len(want))
	}
}

// TestAgainstMap checks that a packed map has the same content as a Go map after the same random writes, and after it is rebuilt
// from its pages. Earlier clones must not change. Writing nil deletes a key.
func TestAgainstMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	m, want := packed.New(), make(map[string]string)
	clone, wantInClone := m.Clone(), maps.Clone(want)
	for i := range 6000 {
		key := fmt.Sprintf("%c/%d", 'a'+random.IntN(3), random.IntN(500))
		var value []byte
		if random.IntN(3) > 0 {
			value = []byte(strings.Repeat("v", 1+random.IntN(80)))
		}
		if old := m.Swap(key, value); string(old) != want[key] {
			t.Fatalf("write %d replaces %q of %s, want %q", i, old, key, want[key])
		}
		want[key] = string(value)
		if value == nil {
			delete(want, key)
		}
		if i%500 == 0 {
			compare(t, clone, wantInClone)
			clone, wantInClone = m.Clone(), maps.Clone(want)
		}
	}
	compare(t, m, want)

	restored := packed.New()
	for bound, page := range m.Pages() {
		if err := restored.AppendPage(bound, page, func(string, []byte) {}); err != nil {
			t.Fatal(err)
		}
		if new(restored.Clone()).AppendPage(bound, page, func(string, []byte) {}) == nil {
			t.Fatalf("the page %q is accepted twice", bound)
		}
	}
	compare(t, restored, want)
	if restored.Size() != m.Size() {
		t.Errorf("the same pages have the sizes %d and %d", m.Size(), restored.Size())
	}
}

func compare(t *testing.T, m packed.Map, want map[string]string) {
	t.Helper()
	var wantScan, gotScan []string
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if got := m.Get(key); string(got) != want[key] {
			t.Fatalf("%s has %q, want %q", key, got, want[key])
		}
		if rest, ok := strings.CutPrefix(key, "b/"); ok && rest >= "2" {
			wantScan = append(wantScan, rest)
		}
	}
	for rest := range m.Scan("b/", "2") {
		gotScan = append(gotScan, rest)
	}
	if !slices.Equal(gotScan, wantScan) {
		t.Fatalf("a scan yields %q, want %q", gotScan, wantScan)
	}
}
