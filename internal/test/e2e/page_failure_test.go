//go:build unix

package e2e_test

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPageSavesWhileItsNodeDies checks that a save is applied exactly once, and reported as saved, if
// the node that has received it dies without a response.
func TestPageSavesWhileItsNodeDies(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	for _, test := range []struct {
		name string
		// hold keeps the page from getting a response, and sets window.held once the save is under way.
		hold func(tab, *e2e.Cluster, *e2e.Node)
	}{
		{name: "before it has proposed the write", hold: func(p tab, c *e2e.Cluster, node *e2e.Node) {
			p.eval(`window.fetch = ((send) => (url, options) => {
				window.held ||= options?.method === "PUT"
				return send(url, options)
			})(fetch)`)
			c.Signal(node, syscall.SIGSTOP)
		}},
		{name: "after the write was applied", hold: func(p tab, _ *e2e.Cluster, _ *e2e.Node) {
			p.eval(`window.fetch = ((send) => async (url, options) => {
				const response = await send(url, options)
				if (options?.method !== "PUT" || window.held) return response
				window.held = true
				return new Promise((_, reject) => { window.disconnect = reject })
			})(fetch)`)
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t)
			leader := c.Leader()
			p := newTab(t, browser, leader.URL+"/#/edit?entity="+hot)
			p.write("#field-description", "Saved once")
			for _, other := range c.Nodes { // the page can fail over once they accept its origin
				p.until(`%t || performance.getEntriesByName(%q).some((r) => r.responseStatus === 200)`, other == leader, other.URL+"/livez")
			}

			test.hold(p, c, leader)
			p.click("main", "Save")
			p.until(`window.held`)
			c.Kill(leader)
			p.eval(`window.disconnect?.(new TypeError("Failed to fetch"))`)
			c.Leader()

			// If the election has taken longer than the page's own retries, the user must save again.
			p.until(`$("tes-entity") || text(".problem").includes("may have been applied")`)
			p.eval(`$("tes-edit .main")?.click()`)
			p.wantPart("tes-entity .head", "Saved once")
			saved, err := c.Client().Entity(t.Context(), hot)
			if err != nil || saved.Revision != 2 {
				t.Errorf("the entity is %+v (error: %v), want it at revision 2, which is the only edit", saved, err)
			}
		})
	}
}

// TestPageKeepsAFormWhenANodeIsLost checks that an open form keeps its text and its focus when the
// page's node dies, and that another node then stores that text.
func TestPageKeepsAFormWhenANodeIsLost(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := newCluster(t)
	leader := c.Leader()
	p := newTab(t, browser, leader.URL+"/#/bump?entity="+hot)
	p.want("td.new", "1.0.1")
	p.write("#reason", "Typed before")
	for _, other := range c.Nodes { // the page can fail over once they accept its origin
		p.until(`%t || performance.getEntriesByName(%q).some((r) => r.responseStatus === 200)`, other == leader, other.URL+"/livez")
	}

	c.Kill(leader)
	c.Leader()
	p.want("#health a", "2 of 3 nodes")
	p.press(" and after")
	p.click("main", "Bump 1 entity")

	p.want("tes-preview [role=status]", "Done: Hot is at 1.0.1. This is revision 2.")
	p.click("main", "Show transaction")
	p.want("dd:first-of-type, .verified", "Typed before and after", "receipt verified")
}

// TestPageSavesWithoutAQuorum checks that a save is not reported as saved while the cluster has no
// quorum, and that it is applied exactly once after the quorum is back.
func TestPageSavesWithoutAQuorum(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := newCluster(t)
	leader := c.Leader()
	followers := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *e2e.Node) bool { return n == leader })
	p := newTab(t, browser, leader.URL+"/#/edit?entity="+hot)
	p.write("#field-description", "Saved once")

	c.Kill(followers...)
	p.click("main", "Save")
	c.Wait("the save to fail", time.Minute, func() bool { return p.eval(`text(".problem")`) != "" })
	p.wantPart(".problem", "The change may have been applied. Sending it again is safe.")
	p.wantPart("#trouble", "No quorum")

	for _, n := range followers {
		c.Start(n)
	}
	c.Ready()
	p.click("main", "Save")

	p.wantPart("tes-entity .head", "Saved once")
	saved, err := c.Client().Entity(t.Context(), hot)
	if err != nil || saved.Revision != 2 {
		t.Errorf("the entity is %+v (error: %v), want it at revision 2, which is the only edit", saved, err)
	}
}
