package e2e_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPageAccess checks that the page can close an open cluster, and offers each token only what it may do.
func TestPageAccess(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	c.Run("migrate", "../../../cmd/tesd/example-registry.json")
	create := func(args ...string) string {
		token, _ := c.Run(append([]string{"token", "create"}, args...)...)
		return strings.TrimSpace(token)
	}
	root := create("root", "--allow", "admin")
	team := create("team", "--allow", "admin", "--registry", "tes-*")
	writer := create("writer", "--allow", "read", "--allow", "write:@harbor/*")
	reader := create("reader", "--allow", "read")
	c.Run("trust", "add", "ci", "--issuer", "https://127.0.0.1:1", "--claim", "repository=<img src=x>", "--allow", "read")

	p := newTab(t, browser, c.Nodes[0].URL)
	revoke := func(p tab, name string) {
		p.click("[id='token:"+name+"']", "Revoke…")
		p.click("dialog[open]", "Revoke")
	}
	switchTo := func(token, view string) {
		p.eval(`location.hash = %q`, view)
		p.reloadsAfter(c, func() { p.click("header", "Sign out") })
		p.until(`sessionStorage.length === 0 && !document.body.innerHTML.includes("Harbor")`)
		p.fill("#token input", token)
	}

	// Revoking anonymous asks for a token, and the last admin cannot be revoked.
	p.click("nav", "Access")
	p.want("[aria-label=Tokens] tbody th", "anonymous you Requests without a token", "reader", "root", "team", "writer")
	p.wantPart("[aria-label=Trusts]", "repository=<img src=x>")
	p.checkOnPhoneAndDesktop()
	p.reloadsAfter(c, func() { revoke(p, "anonymous") })
	p.click("#token", "Cancel")
	p.want("#trouble .calm, #health", "Sign in", "Sign in to use this page. The cluster requires a token.")
	p.wantPart("main [role=status] span:not(.bad)", "The request needs a token;")
	p.signIn(c, root)
	p.wantPart("footer", "Signed in as root.")
	p.wantPart("[aria-label='Audit log'] tbody tr:first-child", "anonymous token.revoke anonymous")
	revoke(p, "root")
	p.wantPart("dialog[open] .bad", "admin") // it is the last one
	p.checkOnPhoneAndDesktop()
	p.press(kb.Escape)

	t.Log("an administrator of some registries has no tab for the whole cluster")
	switchTo(team, "#/registry")
	p.want(".title .actions", "New entity Bump")
	p.until(`performance.getEntriesByType("resource").some((r) => r.name.endsWith("/cluster/trusts") && r.responseStatus === 403)`)
	p.want("nav", "Entities Releases Graph History Cluster")

	t.Log("a reader is offered no change")
	switchTo(reader, "#/entity?entity=@harbor/ui")
	p.wantPart("footer", "Signed in as reader.")
	p.want(".title .actions", "What moves with it History")
	p.click("nav", "Entities")
	p.want("tes-registry .title :is(h2, a)", "Entities")
	p.eval(`location.hash = "#/edit?entity=@harbor/ui"`)
	p.wantPart("main", "You do not have permission to change this entity.")
	p.wantNone("main button")

	t.Log("a pattern limits which entities can be edited")
	switchTo(writer, "#/entity?entity=component:booking-service")
	p.want(".title .actions", "Add a child What moves with it History")
	p.click("tes-entity", "Add a child")
	p.write("#field-currentVersion", "1.0.0")
	p.fill("#field-id", "foreign")
	p.wantPart("#id-error", `"writer" may not write "foreign"`)
	p.eval(`location.hash = "#/entity?entity=@harbor/ui"`)
	p.click("tes-entity", "Edit")
	p.write("#field-displayName", "Kit")

	t.Log("a draft outlasts the revocation of its token")
	admin := newTab(t, browser, c.Nodes[0].URL+"/#/access")
	admin.fill("#token input", root)
	revoke(admin, "writer")
	admin.want("[aria-label=Tokens] tbody th", "anonymous Requests without a token", "reader", "root you", "team")
	p.reloadsAfter(c, func() { p.fill("#token input", team) })
	p.click("main", "Save")
	p.want("tes-entity h2", "Kit")
}

// TestPageSignsInOverTLS checks that a user can sign in, save and verify a receipt at a node with TLS,
// and behind a proxy with TLS. At first, anonymous is still an administrator.
func TestPageSignsInOverTLS(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t, chromedp.Flag("ignore-certificate-errors", true)) // both certificates are the test's own
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	c.Run("create", "shop", "1.0.0")
	token, _ := c.Run("token", "create", "root", "--allow", "admin")
	node := c.Nodes[0]
	restartWithTLS(t, c, node)

	direct := newTab(t, browser, node.URL+"/#/edit?entity=shop")
	direct.signIn(c, token)
	direct.fill("#field-displayName", "Direct")
	direct.click("tes-entity", "History")
	direct.want("#revision-2 :is(.who small, .verified)", "root", "receipt verified")

	if _, err := c.Client().RevokeToken(t.Context(), "anonymous"); err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: node.HTTP})
	forward.Transport = c.HTTP().Transport
	proxy := httptest.NewTLSServer(http.StripPrefix("/tesd", forward))
	t.Cleanup(proxy.Close)
	t.Cleanup(proxy.CloseClientConnections)

	proxied := newTab(t, browser, proxy.URL+"/tesd/#/edit?entity=shop")
	proxied.fill("#token input", strings.TrimSpace(token))
	proxied.fill("#field-displayName", "Proxied")
	proxied.click("tes-entity", "History")
	proxied.want("#revision-3 :is(.who small, .verified)", "root", "receipt verified")
	direct.wantPart("#revision-3", "Name: changed to Proxied")
}

// TestPageVerifiesWithARestrictedToken checks that a token which may only read one registry is
// enough to read and verify a receipt over TLS.
func TestPageVerifiesWithARestrictedToken(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t, chromedp.Flag("ignore-certificate-errors", true)) // the certificate is the test's own
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	run(t, c, "create", "shop", "1.0.0", "--registry", "apps")
	run(t, c, "bump", "minor", "shop", "--registry", "apps", "--reason", "New checkout")
	run(t, c, "create", "vault", "1.0.0", "--registry", "secrets")
	token := run(t, c, "token", "create", "auditor", "--allow", "read", "--registry", "apps")
	run(t, c, "token", "create", "root", "--allow", "admin")
	restartWithTLS(t, c, c.Nodes[0])
	if _, err := c.Client().RevokeToken(t.Context(), "anonymous"); err != nil {
		t.Fatal(err)
	}

	p := newTab(t, browser, c.Nodes[0].URL+"/#/transaction?registry=apps&revision=2")
	p.fill("#token input", strings.TrimSpace(token))

	p.want("dd:first-of-type, .verified", "New checkout", "receipt verified")
	p.wantPart("footer", "Signed in as auditor.")
	p.want(".title .actions", "Snapshot Compare with now")
	p.eval(`location.hash = "#/transaction?registry=secrets&revision=1"`)
	p.wantPart("main .bad", "may not read")
}

// restartWithTLS gives the HTTP port of a node a certificate that the cluster's clients trust.
func restartWithTLS(t *testing.T, c *e2e.Cluster, node *e2e.Node) {
	t.Helper()
	dir := t.TempDir()
	c.Run("cert", "ca", "--dir", dir)
	c.Run("cert", "node", node.ID, "--dir", dir, "--host", "127.0.0.1")
	authority, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil || !c.Trusted.AppendCertsFromPEM(authority) {
		t.Fatalf("reading the authority: %v", err)
	}
	if err := c.Stop(node); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, node.ID)
	node.URL, node.Args = "https://"+node.HTTP, []string{"--tls-cert", file + ".crt", "--tls-key", file + ".key"}
	c.Start(node)
	c.Ready()
}

// TestPageSaysWhyItsHostIsRefused checks that an open cluster does not just ask for a token, which
// nobody has yet, if its page is opened under a name that it does not know.
func TestPageSaysWhyItsHostIsRefused(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t, chromedp.Flag("host-resolver-rules", "MAP tesd.example 127.0.0.1"), chromedp.Flag("no-proxy-server", true))
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)

	p := newTab(t, browser, strings.Replace(c.Nodes[0].URL, "127.0.0.1", "tesd.example", 1))

	p.wantPart("#token-problem", "allowed-origins")
	p.checkAccessibility()
	p.click("#token", "Cancel")
	p.wantPart("#trouble", "allowed-origins")
}
