package client_test

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// TestReleaseCommitsItsOwnContents lets a second run with the same key replace the contents while the first is publishing.
func TestReleaseCommitsItsOwnContents(t *testing.T) {
	s := clienttest.New(t)
	var entities []client.Entity
	for _, id := range []string{"shop", "auth", "web"} {
		entities = append(entities, client.Entity{ID: id, CurrentVersion: "1.0.0", Type: "component", UpdateStrategy: "independent"})
	}
	s.Seed(entities...)
	c := s.Client()
	release := func(component string, publish func() error) error {
		req := client.BumpRequest{EntityID: "shop", Scope: client.Minor, Ref: "c", Contents: &[]client.EntityVersion{{EntityID: component, Version: "1.0.0"}}}
		_, err := c.Release(t.Context(), req, client.ReleaseOptions{Key: "job"}, func(context.Context, *client.ReserveResponse) error { return publish() })
		return err
	}
	wantContained := func(component, state string) {
		t.Helper()
		for page, err := range c.Containing(t.Context(), client.ReleasesOptions{State: state}, []string{component + "@1.x"}) {
			if err != nil || len(page.Releases) != 1 {
				t.Errorf("the search for %s among %s versions gave %+v, %v; want shop 1.1.0", component, state, page, err)
			}
		}
	}
	err := release("auth", func() error {
		if err := release("web", func() error { return io.EOF }); !errors.Is(err, io.EOF) {
			t.Errorf("the second run ended with %v, want the error of its function", err)
		}
		wantContained("web", "abandoned")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	wantContained("auth", "released")
}
