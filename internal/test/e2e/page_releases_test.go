package e2e_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// A publisher writes what "tesd publish" does for a repository with a registry of the same name.
type publisher struct {
	t        *testing.T
	api      *client.Client
	registry string
}

func newPublisher(t *testing.T, c *e2e.Cluster, registry string) publisher {
	api, err := client.New([]string{c.Nodes[0].URL}, client.WithRegistry(registry))
	if err != nil {
		t.Fatal(err)
	}
	return publisher{t, api, registry}
}

func (p publisher) must(_ any, err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p publisher) source() client.Source {
	return client.Source{Repository: "https://git.example/" + p.registry, Branch: "main", Commit: "0123456789abcdef"}
}

func (p publisher) publish(id, version string, details client.Details) {
	p.t.Helper()
	ctx := p.t.Context()
	entity := client.Entity{ID: id, DisplayName: id, CurrentVersion: "0.0.0", Type: "component", UpdateStrategy: "independent", DisplayInUI: true}
	p.must(p.api.Apply(ctx, client.ApplyRequest{Entities: []client.Entity{entity}}))
	p.must(p.api.Record(ctx, client.RecordRequest{Versions: []client.RecordedVersion{{EntityID: id, Version: version, Ref: "aaaa"}}, Source: new(p.source())}))
	details.Commit, details.Packages = "fedcba9876543210", &[]client.Package{{Ecosystem: "npm", Name: id}}
	if details.Repository == "" {
		details.Repository = p.source().Repository
	}
	p.must(p.api.Describe(ctx, client.DescribeRequest{Versions: []client.DescribedVersion{{EntityID: id, Version: version, Details: details}}}))
}

// TestPageOfAllRepositories checks that the start page shows the releases of all registries, and leads to their notes, failures
// and dependents. The package shop in the registry apps requires ui ^1.0.0 from the registry libs, so it is behind once ui has
// 2.0.0. Each t.Log states what the next part checks.
func TestPageOfAllRepositories(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	libs, apps := newPublisher(t, c, "libs"), newPublisher(t, c, "apps")
	libs.publish("ui", "1.0.0", client.Details{Notes: "- Start"})
	apps.publish("shop", "1.0.0", client.Details{Requires: &[]client.Requirement{
		{Ecosystem: "npm", Name: "ui", Range: "^1.0.0"},
		{Ecosystem: "npm", Name: "icons", Range: "^1.0.0"},
	}})
	p := newTab(t, browser, c.Nodes[0].URL)
	p.want(".released .name", "shop", "ui")

	t.Log("new, running and failed releases appear")
	libs.publish("ui", "2.0.0", client.Details{Notes: "### Features\n\n- Add a **dark** theme\n  - Also for print\n- Drop `blue`", URL: "https://ci.example/7"})
	owners, err := apps.api.Owners(t.Context())
	apps.must(owners, err)
	claim := client.Claim{Source: apps.source(), Basis: owners.Revision, URL: "https://ci.example/8"}
	run, err := apps.api.StartRun(t.Context(), client.BumpRequest{EntityID: "shop", Scope: client.Minor}, claim)
	apps.must(run, err)
	p.want(".card :is(.tag, .progress)", "running", "0 of 1 uploads reported")
	p.want(".note", "Add a dark theme +1 more", "Start")
	p.click(".unfinished", "running")
	p.want(".packages .state .tag", "upload not reported")
	p.until(`$(".state .tag").offsetWidth <= $("td.state").offsetWidth`)
	p.click("nav", "Releases")
	failure := &client.StepError{Step: "upload", EntityID: "shop", Err: errors.New("refused")}
	if _, err := run.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, failure); !errors.Is(err, failure) {
		t.Fatal(err)
	}
	p.want(".card :is(.tag, .progress)", "failed", "0 of 1 uploads reported")
	p.checkAccessibility()

	t.Log("why did it fail? One click shows the step, the package, the job and the next action, at any width")
	p.click(".unfinished", "failed")
	p.want(".happened", "The step upload failed for shop.")
	p.wantPart(".next", "run the job again")
	p.until(`$(".verdict a").href === "https://ci.example/8"`)
	p.checkAccessibility()
	for _, width := range []int64{375, 860, 1280} {
		p.do(chromedp.EmulateViewport(width, 800))
		p.want(".packages tbody tr", "shop 1.0.0 → 1.1.0 failed")
		p.until(`innerWidth === %d && document.documentElement.scrollWidth <= innerWidth`, width)
	}

	t.Log("the menu chooses a registry")
	p.click("nav", "Releases")
	p.want(".feed .kind", "libs", "apps", "libs")
	p.choose("libs")
	p.want(".feed .kind, .card", "libs", "libs")

	t.Log("where is my package? The search finds it in another registry, which the menu then names")
	p.search("sho" + kb.Enter)
	p.want("#where, main h2", "Registry apps", "shop")
	p.until(`$("#registries").value === "apps"`)
	p.eval("history.back()")
	p.until(`$("#registries").value === "libs"`)
	p.choose("*")
	p.click(".released", "shop")
	p.click(".title", "History")
	p.click("main", "Show all entities")
	p.want("main h2", "History")
	p.until(`$("#registries").value === "*"`)
	p.choose("apps") // although the URL names it already
	p.click("nav", "Releases")
	p.want(".feed .kind", "apps")
	p.choose("*")

	t.Log("who is behind?")
	p.click("nav", "Graph")
	p.want(".vertex.behind .name, .edge.behind text", "^1.0.0", "shop")
	p.clickVertex("ui")
	p.wantPart(".bar", "ui reaches 1 package in this graph. 1 user is behind.")
	p.checkAccessibility()
	p.click("main", "Continue in libs")
	p.want("#where", "Registry libs")
	p.click("main", "List")
	p.want(".edges tbody tr", "ui 2.0.0", "shop in apps 1.0.0 requires ui ^1.0.0 behind")
	p.click("nav", "Releases")

	t.Log("one click leads to the notes, and one more to the dependents")
	p.click(".released", "2.0.0")
	p.want(".notes :is(h3, strong, code)", "Features", "dark", "blue")
	p.until(`$$("dd a[rel]").join(" ") === "https://git.example/libs https://git.example/libs/commit/fedcba9876543210 https://ci.example/7"`)
	p.checkAccessibility()
	p.click("main", "Versions and dependents")
	p.want(".downstream", "Dependents, 1 behind shop 1.0.0 in apps ^1.0.0 behind")
	p.want(".title .actions", "Edit Add a child What moves with it History")
	p.wantPart(".owner", "Belongs to git.example/libs.")
	p.checkAccessibility()
	p.click(".downstream", "shop")
	p.want(".upstream li", "ui 2.0.0 in libs ^1.0.0 behind", "icons ^1.0.0")
	p.eval(`location.hash = "#/bump?registry=apps&entity=shop"`)
	p.wantPart(".hint", "Belongs to git.example/apps.")
	p.wantNone("tes-preview button")

	t.Log("the history shows the notes and the tagged commit instead of the reason and the ref")
	reserved, err := libs.api.Reserve(t.Context(), client.BumpRequest{EntityID: "ui", Scope: client.Minor, Ref: "aaaa", Reason: "**raw**"})
	libs.must(reserved, err)
	libs.must(libs.api.Commit(t.Context(), reserved.Reservation, client.CommitRequest{}))
	details := client.Details{Commit: "0a1b2c3d4e", Notes: "- Add `Tabs`"}
	libs.must(libs.api.Describe(t.Context(), client.DescribeRequest{Versions: []client.DescribedVersion{{EntityID: "ui", Version: "2.1.0", Details: details}}}))
	for _, view := range []string{"history?registry=libs", "compare?registry=libs&from=ui@2.0.0"} {
		p.eval(`location.hash = %q`, "#/"+view)
		p.until(`$("tes-history, tes-compare")?.route === %q`, strings.Split(view, "?")[0])
		p.want(".history li:first-child .what", "Release 0a1b2c3d ui 2.0.0 → 2.1.0 Add Tabs")
	}

	t.Log("the feed and the history list the cause of a release first, although the transaction names none")
	var targets []client.Target
	var described []client.DescribedVersion
	for _, id := range []string{"a", "b", "c", "d", "tokens"} {
		libs.publish(id, "1.0.0", client.Details{})
		v := client.DescribedVersion{EntityID: id, Version: "1.0.1", Commit: "0b0b0b", Notes: "### Updated Dependencies\n\n- `tokens` 2.0.0"}
		v.Packages = &[]client.Package{{Ecosystem: "npm", Name: id}}
		v.Requires = &[]client.Requirement{{Ecosystem: "npm", Name: "tokens", Range: "^2.0.0"}}
		if id == "tokens" {
			v.Version, v.Notes, v.Requires = "2.0.0", "- Rename colors", nil
		}
		targets = append(targets, client.Target{EntityID: id, Version: v.Version})
		described = append(described, v)
	}
	reserved, err = libs.api.Reserve(t.Context(), client.BumpRequest{Targets: &targets, Ref: "bbbb"})
	libs.must(reserved, err)
	libs.must(libs.api.Commit(t.Context(), reserved.Reservation, client.CommitRequest{}))
	libs.must(libs.api.Describe(t.Context(), client.DescribeRequest{Versions: described}))
	p.click("main", "Registry libs")
	p.click("nav", "History")
	p.wantPart(".history li:first-child .what", "Release 0b0b0b tokens 1.0.0 → 2.0.0 breaking Rename colors a 1.0.0 → 1.0.1 Updated tokens 2.0.0")
	p.click(".history", "Release")
	p.wantPart("tes-transaction", "Commit 0b0b0b Ref bbbb")
	p.want("td.new", "2.0.0 breaking", "1.0.1", "1.0.1", "1.0.1", "1.0.1")
	p.click("nav", "Releases")
	p.wantPart(".feed li:first-child .what", "tokens 1.0.0 → 2.0.0 breaking Rename colors a 1.0.0 → 1.0.1 Updated tokens 2.0.0")

	t.Log("an entity without details has dependents too")
	icons := client.Entity{ID: "icons", DisplayName: "icons", CurrentVersion: "1.2.0", Type: "component", UpdateStrategy: "independent"}
	libs.must(libs.api.Apply(t.Context(), client.ApplyRequest{Entities: []client.Entity{icons}}))
	p.eval(`location.hash = "#/entity?registry=libs&entity=icons"`)
	p.want(".downstream", "Dependents shop 1.0.0 in apps ^1.0.0")

	t.Log("a package that several registries provide gets no verdict")
	newPublisher(t, c, "fork").publish("ui", "9.0.0", client.Details{})
	p.eval(`location.hash = "#/entity?registry=fork&entity=ui"`)
	p.want(".downstream", "Dependents shop 1.0.0 in apps provided by several registries ^1.0.0")

	t.Log("a long note is cut, but not the number of the other notes")
	libs.publish("ui", "2.2.0", client.Details{Notes: "- " + strings.Repeat("A long note. ", 40) + "\n- Another one"})
	p.eval(`location.hash = "#/releases?registry=libs"`)
	p.wantPart(".why .first", "A long note.")
	for _, width := range []int64{375, 1280} {
		p.do(chromedp.EmulateViewport(width, 800))
		p.until(`innerWidth === %d && ["right", "bottom"].every((side) =>
			$(".why .quiet").getBoundingClientRect()[side] <= $(".why").getBoundingClientRect()[side] + 1)`, width)
	}

	t.Log("in a release with several causes, a dependent names its own")
	targets, described = nil, []client.DescribedVersion{described[0], described[4], {EntityID: "ui"}}
	for i := range described {
		v := &described[i]
		v.Version, v.Commit, v.Notes = "2.3.0", "0c0c0c", "- A note of its own"
		targets = append(targets, client.Target{EntityID: v.EntityID, Version: v.Version})
	}
	reserved, err = libs.api.Reserve(t.Context(), client.BumpRequest{Targets: &targets, Ref: "cccc"})
	libs.must(reserved, err)
	libs.must(libs.api.Commit(t.Context(), reserved.Reservation, client.CommitRequest{}))
	libs.must(libs.api.Describe(t.Context(), client.DescribeRequest{Versions: described}))
	p.want(".follows .cause", "depends on tokens")

	checkHandwrittenNotes(p, libs)
	checkUntrustedNotes(p, libs)

	t.Log("the graph of all registries says what it leaves out, and its list has everything")
	requires := []client.Requirement{{Ecosystem: "npm", Name: "tokens", Range: "^2.0.0"}}
	libs.publish("e", "1.0.0", client.Details{Requires: &requires})
	libs.publish("f", "1.0.0", client.Details{Requires: &requires})
	p.eval(`location.hash = "#/graph?registry=*"`)
	p.wantPart(".bar", "The graph shows 10 of 11 packages")
	p.click("main", "List")
	p.until(`$$(".edges tbody tr").length === 11`)

	t.Log("a failed release leaves the list when somebody abandons it")
	p.click("nav", "Releases")
	p.choose("apps")
	p.click(".unfinished", "failed")
	p.click("main", "Abandon")
	p.click("dialog[open]", "I have checked")
	p.wantPart("dialog[open]", "Another release can then get its versions. Check the package index first")
	p.click("dialog[open]", "I have checked")
	p.wantPart("dialog[open]", "Its versions stay allocated")
	p.click("dialog[open]", "Abandon")
	p.want(".title .tag", "abandoned")

	t.Log("the page does not call a release harmless if it has uploads, or if it may be a hotfix")
	const afterUpload, beforeUpload = true, false
	failPatch := func(uploaded bool) uint64 {
		owners, err := libs.api.Owners(t.Context())
		libs.must(owners, err)
		claim := client.Claim{Source: libs.source(), Basis: owners.Revision}
		run, err := libs.api.StartRun(t.Context(), client.BumpRequest{EntityID: "e", Scope: client.Patch}, claim)
		libs.must(run, err)
		if uploaded {
			uploads := []client.Upload{{EntityID: "e", Version: run.Reserved.Version(), Command: "x"}}
			libs.must(nil, run.Report(t.Context(), client.ProgressRequest{Commit: "c", Tree: "t", Uploads: uploads}))
		}
		run.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, failure.Err)
		p.eval(`location.hash = "#/release?registry=libs&reservation=%d"`, run.Reserved.Reservation)
		return run.Reserved.Reservation
	}
	libs.must(libs.api.Abandon(t.Context(), failPatch(afterUpload), client.AbandonRequest{Reuse: true}))
	p.wantPart(".happened", "Its uploaded versions stay allocated.")
	failPatch(beforeUpload)
	libs.must(libs.api.Bump(t.Context(), client.BumpRequest{EntityID: "e", Scope: client.Major}))
	p.wantPart(".next", "unless this is a hotfix")

	t.Log("a token for one registry sees that one, without an error")
	token, _ := c.Run("token", "create", "team", "--allow", "read", "--registry", "apps")
	otherToken, _ := c.Run("token", "create", "other", "--allow", "read", "--registry", "fork")
	c.Run("token", "create", "root", "--allow", "admin")
	c.Run("token", "revoke", "anonymous")
	p = newTab(t, browser, c.Nodes[0].URL)
	p.fill("#token input", strings.TrimSpace(token))
	p.want("main .kind", "apps")
	p.click("nav", "Entities")
	p.want("tbody th", "shop")
	p.search("ui")
	p.want(".popup", "No entity matches in any registry that you can read.")
	p.press(kb.Escape)
	p.click("nav", "Graph")
	p.want(".vertex .name", "shop")
	p.wantNone(".bad, #trouble p")
	p.until(`!document.body.innerHTML.includes("libs")`)

	t.Log("another token sees nothing of what the first one has read")
	p.click("nav", "Entities")
	p.want("tbody th", "shop")
	p.reloadsAfter(c, func() { p.click("header", "Sign out") })
	p.fill("#token input", strings.TrimSpace(otherToken))
	p.wantPart("main .empty", "may not read")
	p.until(`!document.body.innerHTML.includes("shop")`)
	p.eval("history.back()")
	p.wantPart("tes-graph .empty", "may not read")
	p.until(`!document.body.innerHTML.includes("shop")`)
}

// checkHandwrittenNotes checks that steps, tables and code are shown as such, and that a date or a comment is no summary.
func checkHandwrittenNotes(p tab, repository publisher) {
	const notes = "Released 2026-01-02\n\n<!-- hint -->\n\nBack up first.\n\n1. Stop\n\n| old |\n| - |\n| out |\n\n```\nconvert\n```"
	repository.publish("ui", "2.4.0", client.Details{Notes: notes})
	p.eval(`location.hash = "#/entity?registry=libs&entity=ui"`)
	p.wantPart(".note", "Back up first.")
	p.eval(`location.hash = "#/version?registry=libs&entity=ui&version=2.4.0"`)
	p.want(".notes :is(ol li, td, pre)", "Stop", "out", "convert")
	p.until(`!$(".notes").textContent.includes("hint")`)
}

// checkUntrustedNotes shows a version whose details try to add elements, to load something and to link to other schemes.
func checkUntrustedNotes(p tab, repository publisher) {
	var requests atomic.Int32
	remote := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer remote.Close()
	notes := strings.ReplaceAll(`- <img src="REMOTE/a" onerror="document.title = 'ran'"> ![pixel](REMOTE/b) <script>document.title = 'ran'</script>
- [a](javascript:document.title='ran') [b](JaVa&#83;cript:1) [c](data:text/html,x) [d](mailto:a@b.example) [e](//host.example) [f](#/bump) <ftp://host.example>
- [fine](https://docs.example/x "title") `+"\u202e"+`&amp;

<iframe src="REMOTE/c"></iframe><style>main { display: none }</style>

`+strings.Repeat(">", 2000)+strings.Repeat("[*a", 2000), "REMOTE", remote.URL)
	repository.publish("ui", "3.0.0", client.Details{Notes: notes, URL: "javascript:document.title='ran'", Repository: "data:text/html,x"})
	for _, view := range []string{"releases", "entity?registry=libs&entity=ui", "version?registry=libs&entity=ui&version=3.0.0"} {
		p.eval(`location.hash = %q`, "#/"+view)
		p.until(`$("tes-overview, tes-entity, tes-version")?.route === %q`, strings.Split(view, "?")[0])
		p.wantPart(".note, .notes", `<img src=`)
		p.until(`!$("main :is(img, script, iframe, style, [onerror], [src])") && document.title !== "ran"`)
		p.until(`$$(":is(.note, .notes, .commit) a, dd a[rel]").every((a) => /^https?:\/\//.test(a.getAttribute("href")))`)
	}
	p.wantPart(".notes", "fine <U+202E>&")
	p.until(`$$(".notes a").some((a) => a.href === "https://docs.example/x" && a.rel.includes("noreferrer"))`)
	p.until(`!$$("dd a").some((a) => a.protocol !== "http:")`)
	if n := requests.Load(); n != 0 {
		p.t.Errorf("the notes made the browser send %d requests", n)
	}
}
