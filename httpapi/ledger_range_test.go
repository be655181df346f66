package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
)

func (h *harness) recordVersions(id string, versions ...string) {
	h.t.Helper()
	var req client.RecordRequest
	for _, version := range versions {
		req.Versions = append(req.Versions, client.RecordedVersion{EntityID: id, Version: version})
	}
	body, _ := json.Marshal(req)
	decodeAs[client.BumpResponse](h.post("/version/record", string(body)))
}

// versionPages follows a list to its end, and returns the versions of each page, separated by spaces.
func (h *harness) versionPages(query string) (pages []string) {
	h.t.Helper()
	for after := ""; ; {
		page := decodeAs[client.ReleasesResponse](h.get("/version/releases?" + query + after))
		var versions []string
		for _, v := range page.Releases {
			versions = append(versions, v.Version)
		}
		if pages = append(pages, strings.Join(versions, " ")); page.Next == "" {
			return pages
		}
		after = "&after=" + url.QueryEscape(page.Next)
	}
}

// TestRange checks that ?range= lists the matching versions of each scheme, highest first, and works with the other
// filters. In want, "|" separates pages.
func TestRange(t *testing.T) {
	h, _ := startSchemes(t, keepAll) // has @harbor/ui 1.4.2, build 41, py 1.0rc1 and cal 2025.01.3
	h.recordVersions("@harbor/ui", "1.10.0", "1.3.0", "2.0.0", "1.9.0", "1.11.0-rc.1")
	h.recordVersions("build", "9", "100")
	h.recordVersions("py", "1.0", "1.0.post1", "2.0.0", "0.9")
	h.recordVersions("cal", "2025.10.0", "2024.12.1")

	// Reserve 2.1.0, and release the hotfix 1.9.1.
	decodeAs[client.ReserveResponse](h.post("/version/reservations", `{"scope":"minor","entityId":"@harbor/ui","cascade":false}`))
	decodeAs[client.BumpResponse](h.post("/version/bump", `{"scope":"patch","entityId":"@harbor/ui","from":"1.9","ref":"abc"}`))
	for _, test := range []struct{ id, constraint, more, want string }{
		{id: "@harbor/ui", constraint: "^1.4", want: "1.10.0 1.9.1 1.9.0 1.4.2"},
		{id: "@harbor/ui", constraint: "^1.4", more: "&limit=2", want: "1.10.0 1.9.1|1.9.0 1.4.2"},
		{id: "@harbor/ui", constraint: ">=1.11.0-0", want: "2.0.0 1.11.0-rc.1"},
		{id: "@harbor/ui", constraint: "^2", more: "&state=all", want: "2.1.0 2.0.0"},
		{id: "@harbor/ui", constraint: "^2", more: "&state=reserved", want: "2.1.0"},
		{id: "@harbor/ui", constraint: "^1", more: "&ref=ab&details=true", want: "1.9.1"},
		{id: "@harbor/ui", constraint: "^1", more: "&version=1.9.0", want: "1.9.0"},
		{id: "@harbor/ui", constraint: "^2", more: "&version=1.9.0", want: ""},
		{id: "build", constraint: ">9", want: "100 41"},
		{id: "py", constraint: "==1.0.*", want: "1.0.post1 1.0"},
		{id: "cal", constraint: "2025", more: "&limit=1", want: "2025.10.0|2025.01.3"},
	} {
		query := url.Values{"entityId": {test.id}, "range": {test.constraint}}.Encode() + test.more
		if got := strings.Join(h.versionPages(query), "|"); got != test.want {
			t.Errorf("%s: got %q, want %q", query, got, test.want)
		}
	}

	// An unchanged list gets a 304, but a bad range gets a 400 even with a matching ETag.
	tag := h.get("/version/releases?entityId=build&range=*").header.Get("ETag")
	if r := h.get("/version/releases?entityId=build&range=*", "If-None-Match: "+tag); r.status != 304 {
		t.Errorf("an unchanged list has status %d", r.status)
	}
	for _, query := range []string{"range=1", "entityId=build&range=", "entityId=build&range=latest", "entityId=build&range=" + strings.Repeat("1+", 257)} {
		e := h.get("/version/releases?"+query, "If-None-Match: "+tag).wantFailure(400, client.CodeInvalidRequest)
		if len(e.Details) != 1 || e.Details[0].Path != "?range" {
			t.Errorf("%s: the details are %v", query, e.Details)
		}
	}
	h.get("/version/releases?entityId=missing&range=1").wantFailure(404, client.CodeEntityNotFound)
}

// TestRangeOfDeletedEntity checks that the versions of a deleted entity are still compared by its scheme, here PEP 440,
// although its highest version is also strict SemVer. The range is >=1.0.post1.
func TestRangeOfDeletedEntity(t *testing.T) {
	h, _ := startSchemes(t, keepAll)
	h.recordVersions("py", "3.0.0", "2.0", "1.0.post1")
	decodeAs[client.EntityWriteResponse](h.do("DELETE", "/version/entities/py", ""))
	if got, want := h.versionPages("entityId=py&limit=1&range=%3E%3D1.0.post1"), []string{"3.0.0", "2.0", "1.0.post1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestRangeBoundsWorkOfPage checks that one page examines at most 5000 versions (maxExamined). The counter build has 41 and
// 100 to 5099, which is one more. So a list takes two pages even if few or none match.
func TestRangeBoundsWorkOfPage(t *testing.T) {
	h, c := startSchemes(t, keepAll)
	var versions []string
	for n := range 5000 {
		versions = append(versions, fmt.Sprint(100+n))
	}
	h.recordVersions("build", versions...)
	for query, want := range map[string][]string{
		"range=41":               {"", "41"},
		"range=41||100":          {"100", "41"},
		"range=*&state=reserved": {"", ""},
	} {
		if got := h.versionPages("entityId=build&" + query); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}

	// The client continues after an empty page.
	o := client.ReleasesOptions{EntityID: "build", Range: "<100", Limit: 1}
	var got []string
	for v, err := range c.Releases(t.Context(), o) {
		got = append(got, fmt.Sprint(v.Version, " ", err))
	}
	if !slices.Equal(got, []string{"41 <nil>"}) {
		t.Errorf("the client got %q", got)
	}

	// The list of all registries refuses a range.
	for v, err := range c.AllReleases(t.Context(), client.AllReleasesOptions{ReleasesOptions: o}) {
		if err == nil {
			t.Fatalf("the list of all registries ignored the range, and has %s", v.Version)
		}
	}
}

// TestEntitiesRedirectToList checks that /version/entities leads to the list of entities with its query intact, even
// behind a proxy that adds a prefix.
func TestEntitiesRedirectToList(t *testing.T) {
	h := start(t)
	h.migrate("/registries/shop", `[{"id":"cart","currentVersion":"1.0.0"},{"id":"checkout","currentVersion":"1.0.0"}]`)
	proxy := httptest.NewServer(http.StripPrefix("/tesd", h.server.Handler()))
	defer proxy.Close()
	for target, want := range map[string]string{
		h.url + "/version/entities?q=babel":                          "@babel/core",
		proxy.URL + "/tesd/registries/shop/version/entities?q=check": "checkout",
	} {
		resp, err := http.Get(target)
		if err != nil {
			t.Fatal(err)
		}
		var list client.RegistryResponse
		err = json.NewDecoder(resp.Body).Decode(&list)
		resp.Body.Close()
		if err != nil || len(list.Entities) != 1 || list.Entities[0].ID != want {
			t.Errorf("%s: got %+v, %v; want only %s", target, list, err, want)
		}
	}
}
