package main

import (
	"os"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// The README and the tour send their readers to the web page, so it must list every example entity that they name.
func TestFirstPagesNameOnlyVisibleEntities(t *testing.T) {
	example, err := cli.DecodeRegistry(exampleRegistry, "test")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range []string{"README.md", "docs/registry/cluster-tour.md"} {
		text, err := os.ReadFile("../../" + page)
		if err != nil {
			t.Fatal(err)
		}
		for _, entity := range example.Entities {
			if !entity.DisplayInUI && strings.Contains(string(text), entity.ID) {
				t.Errorf("%s names %s, which example-registry.json hides from the web page", page, entity.ID)
			}
		}
	}
}
