package inherit_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/cmd/tesd/internal/inherit"
	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) { testenv.Run(m) }

// withoutAbandonedDetails lists abandoned versions as a cluster does that has taken them from a journal.
type withoutAbandonedDetails struct{}

func (withoutAbandonedDetails) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil || !strings.HasSuffix(r.URL.Path, "/releases") {
		return resp, err
	}
	defer resp.Body.Close()
	var page client.ReleasesResponse
	if err := json.NewDecoder(resp.Body).Decode(&page); err != nil {
		return nil, err
	}
	for i, v := range page.Releases {
		if v.State == "abandoned" {
			page.Releases[i] = client.ReleaseInfo{EntityID: v.EntityID, Version: v.Version, State: v.State}
		}
	}
	text, err := json.Marshal(page)
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(text)), -1
	return resp, err
}

// TestRepeatAfterRestore checks that a finished inheritance leaves nothing to do and no clash, even after a restore from a
// journal has dropped the details of abandoned versions.
func TestRepeatAfterRestore(t *testing.T) {
	entity := func(id, version string) client.Entity {
		return client.Entity{ID: id, CurrentVersion: version, Type: "component", UpdateStrategy: "independent", DisplayName: id}
	}
	s := clienttest.New(t)
	s.Seed(entity("auth", "1.0.0"), entity("identity", "1.1.0"))
	c, err := client.New([]string{s.URL}, client.WithHTTPClient(&http.Client{Transport: withoutAbandonedDetails{}}))
	if err != nil {
		t.Fatal(err)
	}

	// auth gets a release with a number that identity also has, and a reserved version.
	released := client.RecordedVersion{EntityID: "auth", Version: "1.1.0", ReleasedAt: time.Date(2020, 1, 2, 0, 0, 0, 0, time.UTC)}
	_, err1 := c.Record(t.Context(), client.RecordRequest{Versions: []client.RecordedVersion{released}})
	_, err2 := c.Reserve(t.Context(), client.BumpRequest{EntityID: "auth", Scope: client.Major})
	plan, err3 := inherit.NewPlan(t.Context(), c, "identity", "auth")
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}

	// Let identity inherit from auth, which copies the reserved version as an abandoned one. Then plan the same again.
	if err := plan.Run(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	plan, err = inherit.NewPlan(t.Context(), c, "identity", "auth")
	if err != nil || len(plan.Clashes)+len(plan.Released)+len(plan.Unreleased) > 0 {
		t.Errorf("the second plan is %+v, with the error %v", plan, err)
	}
}
