package e2e_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPageSearchReachesEveryMatch checks that the keyboard can reach an id that 14 registries have,
// either by showing more matches or by naming the registry.
func TestPageSearchReachesEveryMatch(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	for i := range 14 {
		c.Run("create", "api", "1.0.0", "--registry", fmt.Sprintf("repo-%02d", i+1))
	}
	c.Run("create", "booking-service", "1.0.0")
	p := newTab(t, browser, c.Nodes[0].URL)
	p.want("main h2", "Entities")

	p.search("api")
	p.want("#match-12", "Show more matches")
	p.checkOnPhoneAndDesktop()
	p.press(kb.ArrowUp, kb.Enter)
	p.want("[aria-selected=true] small", "in the registry repo-13")
	p.press(kb.ArrowDown, kb.Enter)
	p.want("#where, main h2", "Registry repo-14", "api")

	for text, want := range map[string]string{"api repo-14": "repo-14", "service booking": client.DefaultRegistry} {
		p.search(text)
		p.want("#matches small", "in the registry "+want)
		p.press(kb.Escape)
	}
}

// keepsNamesReadable checks that neither a label nor a long version cuts a name on a phone.
func (s site) keepsNamesReadable() {
	s.apply(client.Entity{ID: "plots", DisplayName: "Harbor UI Charts", Labels: map[string]string{"owner": "design"}})
	s.apply(client.Entity{ID: "nightly", DisplayName: "Harbor Nightly", CurrentVersion: "1.0.0-" + strings.Repeat("nightly.", 5) + "1"})
	p := s.open("registry", nil)
	p.do(chromedp.EmulateViewport(390, 800))

	p.until(`innerWidth === 390 && $$("tbody a").some((a) => a.title === "Harbor UI Charts" && a.scrollWidth <= a.clientWidth)`)

	p.search("Harbor Nightly")
	p.want("#matches bdi", "Harbor Nightly")
	p.until(`$("#matches bdi").offsetHeight < 30`) // one line
}
