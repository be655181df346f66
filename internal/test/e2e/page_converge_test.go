package e2e_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

var (
	pageSeed  = flag.Uint64("page.seed", 1, "the seed of TestPageConverges")
	pageSteps = flag.Int("page.steps", testenv.Scale(3, 3, 22), "the number of changes that each view of TestPageConverges sees")
)

// TestPageConverges checks that after any change, each open view comes to show the same as a newly loaded page. The test finds
// the views in the page's table of routes and by following links, so a new view needs no entry here.
//
// Only the full run shows each kind of change to each view, because that takes many minutes. The long
// run deals the kinds out among the groups of tabs.
//
// It does not run in parallel, because its many tabs would starve those of other tests.
func TestPageConverges(t *testing.T) {
	testenv.SkipUnlessPage(t)
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	api, err := client.New([]string{c.Nodes[0].URL}, client.WithRegistry(t.Name()))
	if err != nil {
		t.Fatal(err)
	}
	s := site{t, browser, c, api}
	s.apply(client.Entity{ID: "api"}, client.Entity{ID: "kid", ParentVersionID: "api"}, client.Entity{ID: "web"}, client.Entity{ID: "shop"})
	s.tesd("bump", "minor", "shop", "--ref", "abc123", s.contentsFlag("api@1.0.0", "web@1.0.0"))
	s.tesd("reserve", "minor", "web")
	s.tesd("bump", "minor", "api")

	fresh := newTab(t, browser, c.Nodes[0].URL+"/"+s.url("registry"))
	fresh.eval(countRequests)
	views := findViews(s, fresh)
	t.Logf("seed %d, views:\n%s", *pageSeed, strings.Join(views, "\n"))

	// The tabs are opened by one page, so that they share its process, which is much cheaper.
	opener := newTab(t, browser, c.Nodes[0].URL)
	changer := pageChanger{site: s, random: rand.New(rand.NewPCG(*pageSeed, 0)), reservation: "3"}
	for some := range slices.Chunk(views, maxOpenTabs) {
		changer.after = openViews(s, fresh, opener, some)
		changer.after()
		changer.play(*pageSteps)
		opener.eval(`tabs.forEach((tab) => tab.close())`)
	}
}

// maxOpenTabs keeps the tabs from running into the page's timeouts on a busy machine.
const maxOpenTabs = 8

// openViews opens a tab for each view, and returns a function that compares them all with a newly loaded page.
func openViews(s site, fresh, opener tab, views []string) (compare func()) {
	opener.eval(`window.tabs = []`)
	for i, view := range views {
		opener.eval(`tabs.push(open(%q, "_blank", "width=1280,height=800"))`, view)
		opener.until(`tabs[%d].document.querySelector("footer")?.textContent.includes("Current")`, i)
	}
	// The size of the window decides which rows and columns a list has.
	var width, height int64
	s.must(fmt.Sscan(opener.eval(`tabs[0].innerWidth + " " + tabs[0].innerHeight`), &width, &height))
	fresh.do(chromedp.EmulateViewport(width, height))
	return func() {
		fresh.do(chromedp.Reload())
		fresh.eval(countRequests)
		for i, view := range views {
			showView(fresh, view)
			wantAgreement(fresh, opener, i)
		}
	}
}

// viewText is a JavaScript function that returns the text of a window's view, or "" while that is loading. It leaves out what
// changes with time, and the editor's form, which is a draft and stays as it was opened.
const viewText = `((w) => {
	const selector = w.document.querySelector("tes-edit") ? "#trouble, #frozen, main .title" : "#trouble, #frozen, main"
	const shown = [...w.document.querySelectorAll(selector)].map((e) => e.innerText).join("\n")
	const isLoading = w.requests > 0 || /Loading…|Previewing…/.test(shown) ||
		!w.document.querySelector("footer").innerText.includes("Current")
	return isLoading ? "" : shown.replace(/just now|\d+ \w+ ago|[\d.,]+ [GM]B/g, "~")
})`

// countRequests makes viewText also wait for the parts of a view that arrive without a message.
const countRequests = `window.requests = 0, window.fetch = ((send) => (...args) => {
	window.requests++
	return send(...args).finally(() => window.requests--)
})(fetch)`

// showView opens a new instance of a view, and waits until it has loaded.
func showView(p tab, view string) {
	p.t.Helper()
	p.eval(`history.replaceState(null, "", %q), dispatchEvent(new HashChangeEvent("hashchange"))`, view)
	p.until(`%s(window)`, viewText)
}

// findViews returns a URL for each route, and one for each combination of parameters with which the page links to a route.
func findViews(s site, p tab) (views []string) {
	queue := []string{"#/releases?registry=*&kind=versions", "#/registry?registry=*&q="}
	for route := range strings.FieldsSeq(p.eval(`import("./web/app.js").then(({routes}) => Object.keys(routes).join(" "))`)) {
		queue = append(queue, s.url(route))
	}
	seen := make(map[string]bool)
	for ; len(queue) > 0; queue = queue[1:] {
		view := queue[0]
		route, query, _ := strings.Cut(view, "?")
		parameters, err := url.ParseQuery(query)
		s.must(parameters, err)
		shape := fmt.Sprint(route, slices.Sorted(maps.Keys(parameters)))
		if seen[shape] {
			continue
		}
		seen[shape] = true
		views = append(views, view)
		showView(p, view)
		links := p.eval(`$$("main a[href^='#/']").map((a) => a.hash).join(" ")`)
		queue = append(queue, strings.Fields(links)...)
	}
	return views
}

// wantAgreement waits until one of the opener's tabs shows the same as a newly loaded page.
func wantAgreement(fresh, opener tab, i int) {
	fresh.t.Helper()
	var got, want string
	deadline := time.After(30 * time.Second)
	for got == "" || got != want {
		select {
		case <-deadline:
			fresh.t.Fatalf("%s is stale. The open tab shows:\n%s\n\nA new page shows:\n%s", fresh.eval("location.hash"), got, want)
		case <-time.After(10 * time.Millisecond):
		}
		got = opener.eval(`%s(tabs[%d])`, viewText, i)
		want = fresh.eval(`%s(window)`, viewText)
	}
}

// A pageChanger makes random changes to the registry of TestPageConverges.
type pageChanger struct {
	site
	random *rand.Rand
	after  func() // is called after each change
	step   int    // makes ids, names and versions unique

	reservation string // the open one
	order       []int  // the kinds of changes that are still to come in this round
}

// play makes changes in a random order, and repeats a kind only after all others. Each leaves the registry ready for any other.
func (c *pageChanger) play(steps int) {
	changes := []func(id string){
		func(id string) {
			c.run("bump", c.pick("patch", "minor", "major", "preminor"), id)
			c.run("revert", c.revision(), c.pick("--rest", "--reuse"))
		},
		func(id string) {
			c.run("reserve", "minor", id)
			older := c.reservation
			c.reservation = c.revision()
			c.run(c.pick("commit", "abandon"), older)
		},
		func(id string) {
			c.run("rename", id, id+"2")
			c.tesd("rename", id+"2", id)
		},
		func(id string) {
			c.run("delete", "kid")
			c.tesd("create", "kid", fmt.Sprintf("%d.0.0", 100*c.step), "--parent", id)
		},
		func(string) {
			c.run("registry", "freeze", "--reason", "incident")
			c.run("registry", "unfreeze")
		},
		func(id string) { c.run("bump", "patch", id, "--from", "1.0.x") },
		func(id string) { c.run("label", id, fmt.Sprint("owner=team-", c.step)) },
		func(id string) { c.run("record", id, fmt.Sprintf("%s.%d.0", c.pick("0", "50"), 100*c.step)) },
		func(id string) {
			c.run("record", "shop", "1.1.0", c.contentsFlag(id+"@1.0.0"), "--replace", "--reason", "Wrong pin")
		},
		c.joinGroup,
		c.publish,
	}
	for range steps {
		if len(c.order) == 0 {
			c.order = c.random.Perm(len(changes))
		}
		c.step++
		change := changes[c.order[0]]
		c.order = c.order[1:]
		change(c.pick("api", "web"))
	}
}

// joinGroup changes an entity's name, and lets a new group raise its version in the same transaction.
func (c *pageChanger) joinGroup(id string) {
	c.t.Logf("%s joins a group", id)
	e := c.entity(id)
	e.DisplayName = fmt.Sprint("Name ", c.step)
	e.Group = new(fmt.Sprint("group-", c.step))
	c.apply(e, client.Entity{ID: fmt.Sprint("peer-", c.step), Group: e.Group, CurrentVersion: fmt.Sprintf("%d.0.0", 100*c.step)})
	c.after()
}

// publish takes the steps of "tesd publish" for a new package that requires an entity.
func (c *pageChanger) publish(required string) {
	ctx := c.t.Context()
	id := fmt.Sprint("package-", c.step)
	c.t.Logf("%s is uploaded", id)
	c.apply(client.Entity{ID: id})
	owners, err := c.api.Owners(ctx)
	c.must(owners, err)
	claim := client.Claim{Source: client.Source{Branch: "main", Commit: "abc123"}, Basis: owners.Revision}
	run, err := c.api.StartRun(ctx, client.BumpRequest{EntityID: id, Scope: client.Minor}, claim)
	c.must(run, err)
	c.after()
	uploads := []client.Upload{{EntityID: id, Version: "1.1.0", Command: "x"}}
	c.must(nil, run.Report(ctx, client.ProgressRequest{Commit: "c", Tree: "t", Uploads: uploads}))
	c.after()

	c.t.Logf("%s is released and described", id)
	c.must(run.Finish(ctx, client.CommitRequest{}, client.ReleaseOptions{}, nil))
	requires := []client.Requirement{{Ecosystem: "npm", Name: required, Range: "^1.0.0"}}
	details := client.Details{Commit: "c", Notes: "- Start", Requires: &requires}
	c.must(c.api.Describe(ctx, client.DescribeRequest{Versions: []client.DescribedVersion{{EntityID: id, Version: "1.1.0", Details: details}}}))
	c.after()
}

func (c *pageChanger) run(command string, args ...string) {
	c.t.Helper()
	c.t.Log("tesd", command, strings.Join(args, " "))
	c.tesd(command, args...)
	c.after()
}

func (c *pageChanger) pick(options ...string) string { return options[c.random.IntN(len(options))] }

func (c *pageChanger) revision() string {
	r, err := c.api.Entity(c.t.Context(), "shop")
	c.must(r, err)
	return fmt.Sprint(r.Revision)
}
