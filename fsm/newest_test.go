package fsm_test

import (
	"slices"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// TestNewestByRef uses refs that are too frequent for the model's short histories. A query for such a ref starts with the
// timeline, and may change to the ref index after some of its results.
func TestNewestByRef(t *testing.T) {
	const versions = 3000
	m := withVersions(fsm.MaxLevel, 1, versions, func(i int) string {
		if i < 600 || i >= versions-10 {
			return "old-and-new"
		}
		return "main"
	})
	timed := updateTimelines(t, make(map[string]fsm.Timeline), m.View())
	for ref, count := range map[string]int{"main": versions - 610, "old": 610, "other": 0} {
		var want []string // the highest version is also the newest
		for _, v := range listVersions(t, timed[0].Registry, fsm.VersionFilter{Ref: ref}) {
			want = append(want, v.Version)
		}
		var got []string
		for v, err := range fsm.Newest(timed, fsm.NewestFilter{VersionFilter: fsm.VersionFilter{Ref: ref}}) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, v.Version)
		}
		if len(got) != count || !slices.Equal(got, want) {
			t.Errorf("ref %s: got %d versions, want %d; want (-), got (+):\n%s", ref, len(got), count, diff(want, got))
		}
	}
}
