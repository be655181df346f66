package client_test

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/tesd/tesd/client"
)

// TestSettlingCodesAgree checks that the manual and the web page list the same codes that the client takes as proof that an
// earlier attempt was not applied.
func TestSettlingCodesAgree(t *testing.T) {
	var settling []string
	for _, code := range codesIn(t, "../docs/reference/routes.md", "\n### Code\n", "\n### ") {
		synctest.Test(t, func(t *testing.T) {
			c, _ := scriptedClient(t, threeEndpoints, broken, refuse(409, client.Code(code), client.OutcomeRejected))
			_, err := bump(t, c)
			if e, ok := errors.AsType[*client.Error](err); ok && e.Outcome == client.OutcomeRejected {
				settling = append(settling, code)
			}
		})
	}
	for _, list := range []struct{ path, begin, end string }{
		{path: "../docs/registry/api.md", begin: "- Its code is ", end: "\n\n"},
		{path: "../httpapi/web/data/api.js", begin: "const settlingCodes = ", end: "]"},
	} {
		if diff := cmp.Diff(settling, codesIn(t, list.path, list.begin, list.end)); diff != "" {
			t.Errorf("the codes that settle a retry differ (-client +%s):\n%s", list.path, diff)
		}
	}
}

// codesIn returns the sorted error codes that a file has between two texts.
func codesIn(t *testing.T, path, begin, end string) []string {
	t.Helper()
	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(file), begin)
	list, _, _ := strings.Cut(rest, end)
	codes := regexp.MustCompile(`[A-Z_]{4,}`).FindAllString(list, -1)
	if len(codes) == 0 {
		t.Fatalf("%s has no codes after %q", path, begin)
	}
	slices.Sort(codes)
	return codes
}
