package chaos_test

import (
	"encoding/json"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/node/solo"
	"github.com/tesd/tesd/internal/test/chaos"
)

// TestEveryRouteThatReads checks that no route misses an acknowledged write. The harness's witness makes a write, and then asks a
// random node for it. The routes come from the OpenAPI document, so the test fails for a new one until the witness asks that route
// too.
func TestEveryRouteThatReads(t *testing.T) {
	t.Parallel()
	report := runOnce(t, chaos.Options{Storms: 6, Direct: 2, Web: 2})
	for _, err := range report.Findings {
		t.Error(err)
	}
	for _, operation := range readOperations(t) {
		// The clusters keep one signing key, with which the checker verifies all receipts.
		if operation != "keys" && report.Counts["read through "+operation] == 0 {
			t.Errorf("nobody has read through the route %s", operation)
		}
	}
}

// readOperations returns the routes that offer a choice of consistency, according to the OpenAPI document.
func readOperations(t *testing.T) (ids []string) {
	t.Helper()
	api, err := httpapi.New(httpapi.Config{
		Node: solo.New(solo.Config{Now: time.Now}), DefaultRegistry: "main", AlarmTimeout: time.Minute,
		Log: hclog.NewNullLogger(), MaxConnections: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	response := httptest.NewRecorder()
	api.Handler().ServeHTTP(response, httptest.NewRequest("GET", "/openapi.json", nil))

	type parameter struct{ Name string }
	var document struct {
		Paths map[string]struct {
			Get struct {
				OperationID string
				Parameters  []parameter
			}
		}
	}
	if err := json.Unmarshal(response.Body.Bytes(), &document); err != nil {
		t.Fatal(err)
	}
	for _, path := range document.Paths {
		if slices.Contains(path.Get.Parameters, parameter{"consistency"}) {
			ids = append(ids, strings.TrimSuffix(path.Get.OperationID, "OfRegistry"))
		}
	}
	if len(ids) == 0 {
		t.Fatal("the document has no route that reads")
	}
	return ids
}
