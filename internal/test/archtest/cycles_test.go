package archtest

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// TestArrowsPointOneWay checks that sibling directories form no cycle, each taken with everything below it. The
// compiler refuses only cycles of packages, so it would let a import b/x while b imports a/y.
func TestArrowsPointOneWay(t *testing.T) {
	_, files := sources(t)
	imports := make(map[string][]string)
	for dir, all := range files {
		for _, file := range all {
			for _, spec := range file.Imports {
				if pkg, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module); ours {
					imports[dir] = append(imports[dir], pkg)
				}
			}
		}
	}
	for _, parent := range []string{"internal", tool} {
		arrows := arrowsBelow(parent, imports)
		if len(arrows) == 0 {
			t.Errorf("no directory of %s imports another", parent)
		}
		if cycle := findCycle(arrows); cycle != "" {
			t.Errorf("the directories of %s import each other: %s", parent, cycle)
		}
	}
}

// TestCyclesAreFound checks the detector behind TestArrowsPointOneWay, on the directories below p.
func TestCyclesAreFound(t *testing.T) {
	for name, c := range map[string]struct {
		imports map[string][]string
		want    string
	}{
		"a diamond":              {imports: map[string][]string{"p/a": {"p/b", "p/c"}, "p/b": {"p/d"}, "p/c": {"p/d"}}, want: ""},
		"within one directory":   {imports: map[string][]string{"p/a": {"p/a/x"}, "p/a/y": {"p/a"}}, want: ""},
		"outside the parent":     {imports: map[string][]string{"p/a": {"q/b/x"}, "q/b": {"p/a/y"}}, want: ""},
		"through subdirectories": {imports: map[string][]string{"p/a": {"p/b/x"}, "p/b": {"p/a/y"}}, want: "a → b → a"},
		"of three, behind a fourth": {
			imports: map[string][]string{"p/a": {"p/b"}, "p/b": {"p/c"}, "p/c/x": {"p/d"}, "p/d": {"p/b/y"}},
			want:    "b → c → d → b",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := findCycle(arrowsBelow("p", c.imports)); got != c.want {
				t.Errorf("found %q, want %q", got, c.want)
			}
		})
	}
}

// arrowsBelow returns, for each directory in parent, the siblings that it or a package below it imports.
func arrowsBelow(parent string, imports map[string][]string) map[string][]string {
	childOf := func(pkg string) string {
		rest, isBelow := strings.CutPrefix(pkg, parent+"/")
		if !isBelow {
			return ""
		}
		child, _, _ := strings.Cut(rest, "/")
		return child
	}
	arrows := make(map[string][]string)
	for dir, packages := range imports {
		for _, pkg := range packages {
			from, to := childOf(dir), childOf(pkg)
			if from != "" && to != "" && from != to && !slices.Contains(arrows[from], to) {
				arrows[from] = append(arrows[from], to)
			}
		}
	}
	return arrows
}

// findCycle returns a cycle such as "a → b → a", or "" if there is none.
func findCycle(arrows map[string][]string) string {
	cleared := make(map[string]bool) // no cycle can be reached from these
	var search func(trail, next []string) string
	search = func(trail, next []string) string {
		for _, dir := range slices.Sorted(slices.Values(next)) {
			if start := slices.Index(trail, dir); start >= 0 {
				return strings.Join(append(trail[start:], dir), " → ")
			}
			if cleared[dir] {
				continue
			}
			if cycle := search(append(trail, dir), arrows[dir]); cycle != "" {
				return cycle
			}
			cleared[dir] = true
		}
		return ""
	}
	return search(nil, slices.Collect(maps.Keys(arrows)))
}
