package e2e_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// axe is an accessibility checker. scripts/check installs it.
const axe = "../../../.node/node_modules/axe-core/axe.min.js"

// newBrowser starts a headless Chromium. It skips the test in a quick run.
func newBrowser(t *testing.T, more ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	testenv.SkipUnlessLong(t)
	path, err := exec.LookPath("chromium")
	if err != nil {
		testenv.Missing(t, "chromium")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU, chromedp.WindowSize(1280, 800),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("no-sandbox", os.Geteuid() == 0),
		chromedp.Flag("screen-info", "{1600x1200}"), chromedp.Flag("force-prefers-reduced-motion", true), chromedp.StartTimeout(time.Minute))
	allocator, cancel := chromedp.NewExecAllocator(t.Context(), append(options, more...)...)
	t.Cleanup(cancel)

	// On a busy machine, Chromium sometimes crashes as it starts. No page has been opened by then,
	// so another start cannot hide a fault of tesd.
	const starts = 3
	for range starts {
		browser, cancel := chromedp.NewContext(allocator)
		err := chromedp.Do(browser)
		if err == nil {
			t.Cleanup(cancel)
			return browser
		}
		cancel()
		t.Logf("starting Chromium: %v", err)
	}
	t.Fatalf("Chromium failed to start %d times", starts)
	return nil
}

// A tab is an open page. An uncaught exception or a violation of the content security policy fails its test.
type tab struct {
	t   *testing.T
	ctx context.Context
}

// plantedFailure is the message of an exception that a test causes on purpose.
const plantedFailure = "planted failure"

func newTab(t *testing.T, browser context.Context, url string) tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewWindow(true), chromedp.WithListener(func(event any) {
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			if text := e.ExceptionDetails.Exception.Description; !strings.Contains(text, plantedFailure) {
				t.Errorf("uncaught exception: %v", text)
			}
		case *log.EventEntryAdded:
			// Tests provoke failed API requests, and a node rejects the origin of a peer that it has yet to reach.
			isProbe := strings.Contains(e.Entry.Text, "/livez") || strings.Contains(e.Entry.Text, "/readyz")
			isNodeDown := strings.Contains(e.Entry.Text, "ERR_CONNECTION_REFUSED")
			isOtherBuild := strings.Contains(e.Entry.Text, "valid digest") && strings.HasSuffix(t.Name(), "/upgrade")
			expected := e.Entry.Source == "network" && !strings.Contains(e.Entry.URL, "/web/") || isProbe || isNodeDown || isOtherBuild
			if !expected {
				t.Errorf("console: %s (%s)", e.Entry.Text, e.Entry.URL)
			}
		}
	}))
	t.Cleanup(cancel)
	p := tab{t, ctx}
	p.do(chromedp.Navigate(url))
	return p
}

func (p tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, actions...); err != nil {
		p.t.Fatal(err)
	}
}

// helpers are in scope for all scripts. text joins the visible text of the matching elements with " | ".
const helpers = `const $ = (s) => document.querySelector(s), $$ = (s) => [...document.querySelectorAll(s)].filter((e) => e.checkVisibility()),
	text = (s) => $$(s).map((e) => (e.innerText ?? e.textContent).replace(/\s+/g, " ").trim()).join(" | ");`

// eval returns the value of a JavaScript expression as a string.
func (p tab) eval(format string, args ...any) string {
	p.t.Helper()
	script := "(async () => {" + helpers + "return String(await (" + fmt.Sprintf(format, args...) + "))})()"
	value, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
	if err != nil {
		p.t.Fatal(err)
	}
	return value
}

// until waits for a JavaScript condition.
func (p tab) until(format string, args ...any) {
	p.t.Helper()
	condition := fmt.Sprintf(format, args...)
	poll := chromedp.PollFunction[bool]("() => {"+helpers+"return Boolean("+condition+")}", chromedp.WithPollingInterval(25*time.Millisecond))
	if _, err := chromedp.Run(p.ctx, poll); err != nil {
		p.t.Fatalf("waiting for %s: %v\n%s", condition, err, p.eval(`location.hash + " shows: " + text("body")`))
	}
}

// want waits until the visible elements that match a selector have these texts.
func (p tab) want(selector string, texts ...string) {
	p.t.Helper()
	p.until("text(%q) === %q", selector, strings.Join(texts, " | "))
}

// wantNone waits until no visible element that matches a selector has any text.
func (p tab) wantNone(selector string) {
	p.t.Helper()
	p.want(selector)
}

// wantPart waits until an element that matches a selector contains a text.
func (p tab) wantPart(selector, text string) {
	p.t.Helper()
	p.until("text(%q).includes(%q)", selector, text)
}

// click waits for a link or button whose text starts with label inside of a selector, and activates it.
func (p tab) click(selector, label string) {
	p.t.Helper()
	p.until(`$$(%q).some((e) => e.textContent.startsWith(%q) && (e.focus(), e.click(), true))`, selector+" :is(a, button, label)", label)
}

// press sends keys to the focused element.
func (p tab) press(keys ...string) {
	p.t.Helper()
	p.do(chromedp.KeyEvent(strings.Join(keys, "")))
}

// search moves to the search box with its key, and types a text.
func (p tab) search(text string) {
	p.t.Helper()
	p.press("/")
	p.until(`document.activeElement === $("#search")`)
	p.press(kb.Backspace, text) // chromedp types the slash although the page has prevented that
}

// choose selects a registry in the menu.
func (p tab) choose(registry string) {
	p.t.Helper()
	p.until(`[...$("#registries").options].some((o) => o.value === %q)`, registry)
	p.eval(`Object.assign($("#registries"), {value: %q}).dispatchEvent(new Event("change"))`, registry)
}

// clickVertex clicks the box of an entity in the graph.
func (p tab) clickVertex(name string) {
	p.t.Helper()
	p.until(`$$(".vertex .name").some((e) => e.textContent === %q && e.dispatchEvent(new MouseEvent("click", {bubbles: true})))`, name)
}

// write replaces the text of an input.
func (p tab) write(selector, text string) {
	p.t.Helper()
	p.until(`$$(%q).some((e) => (e.focus(), e.select(), true))`, selector)
	p.press(kb.Backspace, text)
}

// fill replaces the text of an input and presses Enter.
func (p tab) fill(selector, text string) {
	p.t.Helper()
	p.write(selector, text+kb.Enter)
}

// signIn enters a token, and waits until the page has reloaded itself.
func (p tab) signIn(c *e2e.Cluster, token string) {
	p.t.Helper()
	p.reloadsAfter(c, func() {
		p.click("header", "Sign in")
		p.fill("#token input", strings.TrimSpace(token))
	})
}

// reloadsAfter calls act, and waits until the page has reloaded itself.
func (p tab) reloadsAfter(c *e2e.Cluster, act func()) {
	p.t.Helper()
	p.eval(`window.beforeReload = true`)
	act()
	c.Wait("the page to reload", time.Minute, func() bool {
		reloaded, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`!window.beforeReload && document.readyState === "complete"`))
		return err == nil && reloaded // a script fails while the document is being replaced
	})
}

// checkAccessibility reports what axe finds.
func (p tab) checkAccessibility() {
	p.t.Helper()
	script, err := os.ReadFile(axe)
	if err != nil {
		p.t.Logf("skipping the accessibility check: %v", err)
		return
	}
	if p.eval("typeof axe") == "undefined" {
		p.eval("(() => {%s\n})()", script)
	}
	if found := p.eval(`axe.run().then((r) => r.violations.map((v) => v.help + ": " + v.nodes.map((n) => n.html)).join("\n"))`); found != "" {
		p.t.Errorf("axe: %s", found)
	}
}

// checkOnPhoneAndDesktop checks that the page is accessible at both widths, and needs no horizontal scrolling.
func (p tab) checkOnPhoneAndDesktop() {
	p.t.Helper()
	for _, width := range []int64{375, 1280} {
		p.do(chromedp.EmulateViewport(width, 800))
		p.until(`innerWidth === %d && document.documentElement.scrollWidth <= innerWidth`, width)
		p.until(`$("nav").scrollWidth <= $("nav").clientWidth`) // no tab is cut
		p.checkAccessibility()
	}
}

// An interceptor handles a request on its way to a node.
type interceptor func(w http.ResponseWriter, r *http.Request, node http.Handler)

// newPathProxy serves a node under /tesd/, and returns that URL. intercept may be nil.
func newPathProxy(t *testing.T, nodeURL string, intercept interceptor) string {
	t.Helper()
	target, err := url.Parse(nodeURL)
	if err != nil {
		t.Fatal(err)
	}
	node := httputil.NewSingleHostReverseProxy(target)
	node.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	var handler http.Handler = node
	if intercept != nil {
		handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { intercept(w, r, node) })
	}
	server := httptest.NewServer(http.StripPrefix("/tesd", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header["X-Forwarded-For"] = nil // an open node refuses forwarded requests
		handler.ServeHTTP(w, r)
	})))
	t.Cleanup(server.Close)
	t.Cleanup(server.CloseClientConnections)
	return server.URL + "/tesd/"
}
