package e2e_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPageMarksARestore checks that the history, a comparison, a link to a lost transaction and the
// command line all say where revisions have jumped. The backup has revision 2, and 3 is lost.
func TestPageMarksARestore(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	run(t, c, "create", "app", "1.0.0")
	run(t, c, "bump", "minor", "app")
	file := filepath.Join(c.Dir(), "backup")
	run(t, c, "backup", file)
	run(t, c, "bump", "minor", "app")
	wipeAndRestore(t, c, c.Nodes[0], file)
	const mark = "The cluster was restored or rolled back after revision 2."

	// The mark comes with the next transaction, which stands above it.
	p := newTab(t, browser, c.Nodes[0].URL+"/#/history")
	p.want(".history :is(.kind, strong)", "Bump", "Creation")
	p.eval("performance.clearResourceTimings()")
	run(t, c, "bump", "major", "app")
	p.want(".history :is(.kind, strong)", "Bump", mark, "Bump", "Creation")
	// The page has read only the new receipt.
	const reads = `performance.getEntriesByType("resource").filter((r) => r.name.includes("receipts=true"))`
	p.until(reads + `.some((r) => r.name.includes("after=2"))`)
	p.until(reads + `.every((r) => r.name.includes("after="))`)
	p.wantNone(".count")
	p.checkOnPhoneAndDesktop()

	p.eval(`location.hash = "#/compare?from=1"`)
	p.want("tes-compare .notice strong", mark)
	p.fill("#to", "2")
	p.want("tes-compare :is(.notice, .count)", "1 entity changed in the registry from revision 1 to revision 2")

	p.eval(`location.hash = "#/transaction?revision=3"`)
	p.wantPart("main .bad", "has no revision 3: it was lost when the cluster was restored or rolled back.")

	const line = "the cluster was restored or rolled back after revision 2; revisions 3 to "
	if out := run(t, c, "history"); !strings.Contains(out, line) {
		t.Errorf("tesd history printed\n%s\nwant a line with %q", out, line)
	}
	if out := run(t, c, "history", "--until", "2"); strings.Contains(out, line) {
		t.Errorf("tesd history --until 2 printed\n%s\nwant no mark, because the restore came later", out)
	}
}
