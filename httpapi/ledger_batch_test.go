package httpapi_test

import (
	"testing"

	"github.com/tesd/tesd/client"
)

// TestHotfixesInOneBatch checks that two hotfixes in one batch get different versions, although they
// continue the same version or line.
func TestHotfixesInOneBatch(t *testing.T) {
	for name, from := range map[string]string{"a version": "1.4.2", "a line": "1.4.x"} {
		t.Run(name, func(t *testing.T) {
			h, c := startSchemes(t, keepAll)
			decodeAs[client.BumpResponse](h.post("/version/bump", `{"scope":"major","entityId":"@harbor/ui"}`))
			hotfix := client.BumpRequest{Scope: client.Patch, EntityID: "@harbor/ui", From: from}

			batch, err := c.Batch(t.Context(), client.BatchRequest{Requests: []client.BumpRequest{hotfix, hotfix}})
			if err != nil {
				t.Fatal(err)
			}

			for i, want := range []string{"@harbor/ui=1.4.3", "@harbor/ui=1.4.4"} {
				if got := newVersions(batch.Results[i].Allocated); got != want {
					t.Errorf("request %d allocated %q, want %q", i, got, want)
				}
			}
		})
	}
}
