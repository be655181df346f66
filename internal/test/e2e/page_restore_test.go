package e2e_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPageMarksARestore checks that each view about the time that a restore has lost says so, and that
// no other one does. The backup has version 1.1.0 of the product kit, and app 1.1.0 is lost.
func TestPageMarksARestore(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	c := e2e.NewOn(t, make([]*e2e.Host, 1), binary)
	pins, file := filepath.Join(c.Dir(), "pins"), filepath.Join(c.Dir(), "backup")
	if err := os.WriteFile(pins, []byte("app@1.0.0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	run(t, c, "create", "app", "1.0.0")
	run(t, c, "create", "kit", "1.0.0")
	early := momentBetweenWrites()
	run(t, c, "bump", "minor", "kit", "--contents", pins, "--ref", "main") // revision 3
	run(t, c, "backup", file)
	run(t, c, "bump", "minor", "app")
	lost := momentBetweenWrites()
	wipeAndRestore(t, c, c.Nodes[0], file)
	const mark = "The cluster was restored or rolled back after revision 3."

	// The mark is at the top until the next transaction, of which the page reads only the receipt.
	p := newTab(t, browser, c.Nodes[0].URL+"/#/history")
	p.want(".history :is(.kind, strong)", mark, "Bump", "Creation", "Creation")
	p.eval("performance.clearResourceTimings()")
	run(t, c, "bump", "minor", "kit", "--contents", pins, "--ref", "main")
	p.want(".history :is(.kind, strong)", "Bump", mark, "Bump", "Creation", "Creation")
	const reads = `performance.getEntriesByType("resource").filter((r) => r.name.includes("receipts=true"))`
	p.until(reads + `.some((r) => r.name.includes("after=3"))`)
	p.until(reads + `.every((r) => r.name.includes("after="))`)
	p.wantNone(".count")
	p.checkOnPhoneAndDesktop()

	for _, view := range []struct {
		url, answer string
		isMarked    bool
	}{
		{url: "history?since=" + lost + "&until=" + lost, answer: "No changes are known in this period.", isMarked: true},
		{url: "history?since=" + early + "&until=" + early, answer: "No changes in this period."},
		{url: "at?point=" + lost, answer: "2 entities at revision 3", isMarked: true},
		{url: "at?point=" + early, answer: "2 entities at revision 2"},
		{url: "compare?from=" + lost + "&to=" + early, answer: "from revision 3 to revision 2", isMarked: true},
		{url: "compare?from=1&to=3", answer: "from revision 1 to revision 3"},
		{url: "compare?from=1", answer: "from revision 1 to revision", isMarked: true},
		{url: "compare?from=kit@1.1.0&to=kit@1.2.0", answer: "1.2.0", isMarked: true},
	} {
		p.eval(`location.hash = %q`, "#/"+view.url)
		p.wantPart("#view", view.answer)
		if view.isMarked {
			p.want("#view .notice strong", mark)
			p.checkOnPhoneAndDesktop()
		} else {
			p.wantNone("#view .notice strong")
		}
	}

	p.eval(`location.hash = "#/transaction?revision=4"`)
	p.wantPart("main .bad", "has no revision 4: it was lost when the cluster was restored or rolled back.")
}

// momentBetweenWrites returns a time in a millisecond of its own.
func momentBetweenWrites() string {
	moment := <-time.After(2 * time.Millisecond)
	<-time.After(2 * time.Millisecond)
	return moment.UTC().Format(time.RFC3339Nano)
}
