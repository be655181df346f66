package wire_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// TestSplitDescribed checks that the details of versions are split into requests within the limits on number and size.
// A version that is too large goes alone.
func TestSplitDescribed(t *testing.T) {
	const limit = fsm.MaxDescribeSize
	for name, test := range map[string]struct {
		sizes []int // of the tags
		want  []int // the number of versions in each request
	}{
		"none":      {want: nil},
		"many":      {sizes: make([]int, fsm.MaxDescribed+1), want: []int{fsm.MaxDescribed, 1}},
		"large":     {sizes: []int{limit / 3, limit / 3, limit / 2}, want: []int{2, 1}},
		"too large": {sizes: []int{limit, 0}, want: []int{1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			versions := make([]client.DescribedVersion, len(test.sizes))
			for i, size := range test.sizes {
				versions[i].Tag = strings.Repeat("x", size)
			}
			var got []int
			for _, request := range wire.SplitDescribed(versions) {
				got = append(got, len(request.Versions))
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("the requests have %v versions, want %v", got, test.want)
			}
		})
	}
}
