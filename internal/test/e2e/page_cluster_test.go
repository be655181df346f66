package e2e_test

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPageOfAFullCluster checks that the page says when the state has reached its limit. The example registry exceeds 1
// KiB.
func TestPageOfAFullCluster(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary, "--state-limit", "1KiB")
	c.Run("migrate", "../../../cmd/tesd/example-registry.json")
	p := newTab(t, browser, c.Nodes[0].URL)
	p.click("nav", "Cluster")
	p.wantPart(".lead p", "The cluster refuses most writes.")
	p.wantPart(".lead .warn", "The state is full, so new versions are refused")
	p.want("#health a", "Cluster full")
}

// TestPageWarnsOfTwoVoters checks that the page advises a third voter.
func TestPageWarnsOfTwoVoters(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 2), binary)
	p := newTab(t, browser, c.Nodes[0].URL)
	p.click("nav", "Cluster")
	p.want(".lead .warn", "One more failure stops writes, because the cluster has only two voters. Add a third voter.")
	p.want("#health a", "1 warning")
}

// TestPageShowsTheContinuousBackup checks that the page says how far a running "tesd backup --follow" has come.
func TestPageShowsTheContinuousBackup(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	follower := exec.Command(binary, "backup", "--follow", t.TempDir(), "--endpoints", c.Nodes[0].URL)
	if err := follower.Start(); err != nil {
		t.Fatal(err)
	}
	defer follower.Wait()
	defer follower.Process.Kill()
	p := newTab(t, browser, c.Nodes[0].URL)
	p.click("nav", "Cluster")
	p.wantPart(".backup", "The continuous backup is complete up to")
}

// TestPageAfterARestore checks that a write which was prepared for one cluster does not change the cluster that replaces it. Both
// clusters are at revision 1, so the revision alone cannot tell them apart.
func TestPageAfterARestore(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	old := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	old.Run("create", "app", "2.0.0", "--name", "Old name")
	restored := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	restored.Run("create", "app", "1.0.0", "--name", "Restored name")

	// The proxy switches clusters at the write itself, so the page gets no earlier hint.
	toRestored := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: restored.Nodes[0].HTTP})
	open := func(view string) tab {
		var switched atomic.Bool
		return newTab(t, browser, newPathProxy(t, old.Nodes[0].URL, func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if switched.Load() || isPageWrite(r) {
				switched.Store(true)
				node = toRestored
			}
			node.ServeHTTP(w, r)
		})+view)
	}

	// Instead of bumping, the page reloads and previews the first patch of the restored version.
	p := open("#/bump?entity=app")
	p.want("td.new", "2.0.1")
	p.reloadsAfter(restored, func() { p.click("main", "Bump 1 entity") })
	p.want("td.new", "1.0.1")

	// A draft outlasts the reload. Saving it takes in the restored name instead of overwriting it.
	p = open("#/edit?entity=app")
	p.write("#field-description", "A draft")
	p.reloadsAfter(restored, func() { p.click("main", "Save") })
	p.click("main", "Save")
	p.until(`$("#field-displayName")?.value === "Restored name" && $("#field-description").value === "A draft"`)
}
