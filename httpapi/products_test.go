package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// TestProductRoutes checks that the routes for contents, comparisons, former ids and labels answer valid queries, and
// refuse invalid ones.
//
// Unknown contents are reported, as "doubt" in a search and as "lacking" in a comparison. A comma in a range means "and", so no
// version satisfies 1,2. A list of releases is then empty, but a search refuses the range and suggests ||, because an empty result
// would be taken for an all-clear.
func TestProductRoutes(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))

	// suite 1.1.0 contains shop 1.1.0, which contains auth 1.0.0. suite 1.0.0 contains shop 1.0.0, whose contents are
	// unknown.
	for _, step := range [][2]string{
		{"migrate", `{"source": "test", "entities": [{"id": "suite", "currentVersion": "1.0.0"}, {"id": "shop", "currentVersion": "1.0.0"},
			{"id": "auth", "currentVersion": "1.0.0", "labels": {"owner": "accounts\u00a0team "}, "formerly": "login"}]}`},
		{"contents", `{"entityId": "suite", "version": "1.0.0", "ref": "c", "contents": [{"entityId": "shop", "version": "1.0.0"}]}`},
		{"bump", `{"entityId": "shop", "scope": "minor", "ref": "c", "contents": [{"entityId": "auth", "version": "1.0.0"}]}`},
		{"bump", `{"entityId": "suite", "scope": "minor", "ref": "c", "contents": [{"entityId": "shop", "version": "1.1.0"}]}`},
	} {
		if r := h.post("/version/"+step[0], step[1]); r.status != http.StatusOK {
			t.Fatalf("%s: %s", step, r.body)
		}
	}

	// Each path maps to a part of its response.
	for path, want := range map[string]string{
		"containing?component=auth@1.x":                `"path":[{"entityId":"shop","version":"1.1.0"},{"entityId":"auth","version":"1.0.0"}]`,
		"containing?component=auth@2.x&entityId=suite": `"path":[{"entityId":"shop","version":"1.0.0"}],"doubt":"no-contents"`,
		"containing":                              "INVALID_REQUEST",
		"containing?component=auth@x.y.z":         "INVALID_REQUEST",
		"containing?component=atuh@1.x":           "ENTITY_NOT_FOUND",
		"compare?from=suite@1.0.0&to=suite@1.1.0": `"lacking":["shop@1.0.0"]}]`,
		"compare?from=shop@1.0.0&to=shop@1.1.0":   `{"changes":[],"lacking":["shop@1.0.0"],"own":{"entityId":"shop",`,
		"compare?from=shop@1.1.0&to=suite@1.1.0":  `"unrelated":true`,
		"compare?from=shop@1.1.0&to=shop@9.0.0":   "REVISION_NOT_FOUND",
		"compare?from=shop&to=shop@1.1.0":         "INVALID_REQUEST",
		"entities/auth":                           `"formerIds":["login"]`,
		"entities/login":                          `"renamedTo":"auth"`,
		"registry?label=owner=accounts+team":      `"id":"auth"`,
		"registry?q=OWNER=acc":                    `"id":"auth"`,
		"registry?label=owner&label=tier":         `"entities":[]`,

		"containing?component=auth@1.0.0":                     `"current":true`,
		"containing?component=auth@1.0.0,1.0.1":               `them with ||"`,
		"containing?component=auth@1&entityId=shop&range=1,2": `them with ||"`,
		"releases?entityId=shop&range=1,2":                    `"releases":[]`,
		// A + in a query arrives as a space, so the error advises writing %2B.
		"containing?component=auth@1.0.0+57":       "%2B",
		"releases?entityId=auth&range=1.0.0+b7":    "%2B",
		"releases?entityId=auth&version=1.0.0+57":  "%2B",
		"releases?after=auth@1.0.0+57":             "%2B",
		"compare?from=shop@1.0.0+57&to=shop@1.1.0": "%2B",
		"at?point=shop@1.0.0+57":                   "%2B",
	} {
		if got := string(h.get("/version/" + path).body); !strings.Contains(got, want) {
			t.Errorf("GET %s: got %s, want %s in it", path, got, want)
		}
	}
}

// TestMissingContents checks that the header Tes-Missing-Contents names a new version that has no contents although its
// predecessor has them.
func TestMissingContents(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	const contents = `"ref": "c", "contents": [{"entityId": "auth", "version": "1.0.0"}]`
	h.do("PUT", "/version/registry", `{"entities": [{"id": "shop", "currentVersion": "1.0.0"}, {"id": "auth", "currentVersion": "1.0.0"}]}`)
	h.post("/version/contents", `{"entityId": "shop", "version": "1.0.0", `+contents+`}`)
	for _, c := range []struct{ route, fields, want string }{
		// Without an entityId, both entities are bumped. Only shop is named, because auth has never had contents.
		{route: "bump", fields: `"scope": "minor"`, want: "shop@1.1.0"},
		{route: "batch", fields: `"requests": [{"entityId": "shop", "scope": "major"}]`, want: "shop@2.0.0"},
		{route: "bump", fields: `"entityId": "shop", "scope": "minor", ` + contents},
		{route: "reservations", fields: `"targets": [{"entityId": "shop", "scope": "minor"}], ` + contents},
	} {
		r := h.post("/version/"+c.route, `{"dryRun": true, `+c.fields+`}`)
		if got := r.header.Get("Tes-Missing-Contents"); r.status != http.StatusOK || got != c.want {
			t.Errorf("%s with %s: got status %d and the header %q, want %q", c.route, c.fields, r.status, got, c.want)
		}
	}
}

// TestApplyDeletesManyIDs checks that one apply can delete a long list of entities.
func TestApplyDeletesManyIDs(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	var ids, entities []string
	for i := range 100 {
		ids = append(ids, fmt.Sprintf(`"e%d"`, i))
		entities = append(entities, fmt.Sprintf(`{"id": "e%d", "currentVersion": "1.0.0"}`, i))
	}
	h.do("PUT", "/version/registry", `{"entities": [`+strings.Join(entities, ",")+`]}`)
	r := h.do("PUT", "/version/registry", `{"entities": [`+entities[0]+`], "delete": [`+strings.Join(ids[1:], ",")+`]}`)
	if r.status != http.StatusOK || !strings.Contains(string(r.body), ids[99]) {
		t.Errorf("deleting 99 entities: %d %s", r.status, r.body)
	}
}
