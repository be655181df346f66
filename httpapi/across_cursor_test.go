package httpapi_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
)

// tieTime is the time of all versions of [startWithTie], in Unix milliseconds.
const tieTime = 1607083200000

// startWithTie starts a server with three transactions whose versions have the same time.
func startWithTie(t *testing.T) *harness {
	h := startEmpty(t, newFakeNode(keepAll))
	c := h.clientOf("libs")
	for _, id := range []string{"a", "b"} {
		entity := client.Entity{ID: id, DisplayName: id, CurrentVersion: "9.0.0", Type: "component", UpdateStrategy: "independent"}
		if _, err := c.Put(t.Context(), entity); err != nil {
			t.Fatal(err)
		}
	}
	for _, transaction := range []string{"a@2.0.0", "a@1.0.9 a@1.0.10 a@1.0.10-rc.1 b@1.0.0", "b@1.1.0"} {
		var req client.RecordRequest
		for release := range strings.FieldsSeq(transaction) {
			id, version, _ := strings.Cut(release, "@")
			req.Versions = append(req.Versions, client.RecordedVersion{EntityID: id, Version: version, ReleasedAt: time.UnixMilli(tieTime)})
		}
		if _, err := c.Record(t.Context(), req); err != nil {
			t.Fatal(err)
		}
	}
	return h
}

// readFrom returns the versions after a cursor, from pages of one version.
func readFrom(h *harness, cursor string) (versions []string) {
	for cursor != "" {
		page := decodeAs[client.ReleasesResponse](h.get("/releases?limit=1&after=" + url.QueryEscape(cursor)))
		for _, v := range page.Releases {
			versions = append(versions, v.EntityID+"@"+v.Version)
		}
		cursor = page.Next
	}
	return versions
}

// TestOrderWithinOneMillisecond checks that releases with the same time have a fixed order, and that a cursor from a
// node of 0.5.0 neither repeats nor skips any.
func TestOrderWithinOneMillisecond(t *testing.T) {
	h := startWithTie(t)

	// Three transactions have recorded a@2.0.0, then the four versions in the middle, and then b@1.1.0. The newest
	// transaction comes first. Within one, the order is by entity, with the highest version first. A cursor is
	// TIME,REGISTRY,ENTITY,VERSION.
	want := []string{"b@1.1.0", "a@1.0.10", "a@1.0.10-rc.1", "a@1.0.9", "b@1.0.0", "a@2.0.0"}
	if got := readFrom(h, fmt.Sprint(tieTime+1, ",libs,,")); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}

	// Such a node lists the versions in the order of their text. After each, exactly the rest must follow.
	for _, listed := range slices.Sorted(slices.Values(want)) {
		want = slices.DeleteFunc(want, func(v string) bool { return v == listed })
		cursor := fmt.Sprint(tieTime, ",libs,", strings.Replace(listed, "@", ",", 1))
		if got := readFrom(h, cursor); !slices.Equal(got, want) {
			t.Errorf("after %s: got %v, want %v", cursor, got, want)
		}
	}
}
