package client_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// Every method that writes entities needs only an id and a version, and stores a complete entity as it is.
func TestEntityDefaults(t *testing.T) {
	given := []client.Entity{
		{ID: "api", CurrentVersion: "1.0.0"},
		{ID: "child", CurrentVersion: "1.0.0", ParentVersionID: "api", DisplayName: "Child", DisplayInUI: true},
		{ID: "complete", CurrentVersion: "1.0.0", Type: "global", UpdateStrategy: "independent"},
	}
	want := []client.Entity{
		{ID: "api", CurrentVersion: "1.0.0", Type: "component", UpdateStrategy: "independent", DisplayName: "api"},
		{
			ID: "child", CurrentVersion: "1.0.0", Type: "component", UpdateStrategy: "linked-to-parent", ParentVersionID: "api",
			DisplayName: "Child", DisplayInUI: true,
		},
		{ID: "complete", CurrentVersion: "1.0.0", Type: "global", UpdateStrategy: "independent", DisplayName: ""},
	}
	for name, write := range map[string]func(*client.Client) error{
		"Put": func(c *client.Client) error {
			for _, entity := range given {
				if _, err := c.Put(t.Context(), entity); err != nil {
					return err
				}
			}
			return nil
		},
		"Apply": func(c *client.Client) error {
			_, err := c.Apply(t.Context(), client.ApplyRequest{Entities: given})
			return err
		},
		"Migrate": func(c *client.Client) error {
			_, err := c.Migrate(t.Context(), client.MigrateRequest{Source: "test", Entities: given})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := clienttest.New(t).Client()

			if err := write(c); err != nil {
				t.Fatal(err)
			}

			for _, entity := range want {
				stored, err := c.Entity(t.Context(), entity.ID)
				if err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(entity, stored.Entity, cmpopts.EquateEmpty()); diff != "" {
					t.Errorf("the stored entity differs (-want +got):\n%s", diff)
				}
			}
		})
	}
}
