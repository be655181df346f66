package wire_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

func TestSplitDescribed(t *testing.T) {
	const limit = fsm.MaxDescribeSize
	for name, test := range map[string]struct {
		sizes []int // of the tags
		want  []int // the number of versions in each request
	}{
		"none":      {nil, nil},
		"many":      {make([]int, fsm.MaxDescribed+1), []int{fsm.MaxDescribed, 1}},
		"large":     {[]int{limit / 3, limit / 3, limit / 2}, []int{2, 1}},
		"too large": {[]int{limit, 0}, []int{1, 1}},
	} {
		versions := make([]client.DescribedVersion, len(test.sizes))
		for i, size := range test.sizes {
			versions[i].Tag = strings.Repeat("x", size)
		}
		var got []int
		for _, request := range wire.SplitDescribed(versions) {
			got = append(got, len(request.Versions))
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: the requests have %v versions, want %v", name, got, test.want)
		}
	}
}
