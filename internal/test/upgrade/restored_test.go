package upgrade_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
)

// TestRestoredClusterOf012 checks what only 0.12.0 and earlier could store: a merge of entities
// that have the same version, an undo that has reused revisions, and a reservation from then.
// The upgrade keeps all of it, and the cluster keeps its numbers until it is restored again.
func TestRestoredClusterOf012(t *testing.T) {
	i := slices.IndexFunc(releases(), func(r release) bool { return r.version == "0.12.0" })
	forReleases(t, releases()[i:i+1], testRestoredCluster)
}

func testRestoredCluster(t *testing.T, b *builds) {
	c, _ := newReleasedCluster(t, b)
	dir, undone, merge := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "merge.yaml")
	must(t, os.WriteFile(merge, []byte("{id: market, formerly: store}"), 0o600))
	for _, args := range []string{
		"create store 1.0.0", "bump minor store --ref aaa", "create market 1.0.0", "bump minor market --ref bbb",
		"delete store", "put " + merge,
	} {
		runOld(t, c, args)
	}

	// The release undoes a bump, and then makes a reservation.
	stop := c.Follow(b.old, undone)
	c.AwaitBackup()
	until := time.Now().Format(time.RFC3339Nano)
	c.AwaitBackup()
	runOld(t, c, "bump minor market")
	c.AwaitBackup()
	stop()
	restoreCluster(t, c, b.old, undone, "--until="+until)
	var reserved client.ReserveResponse
	must(t, json.Unmarshal([]byte(runOld(t, c, "reserve minor market -o json")), &reserved))
	writeBackups(t, c, b, dir)
	versions := runOld(t, c, "versions market --all")
	must(t, os.WriteFile(filepath.Join(dir, stateHash), []byte(*c.Status().Nodes[0].StateHash), 0o600))
	stopAll(t, c)
	must(t, os.CopyFS(filepath.Join(dir, dataDir), os.DirFS(c.Nodes[0].DataDir)))
	if *record {
		saveZip(t, dir, "testdata/stored/"+b.version+"-restored.zip")
	}
	checkStoredFiles(t, b.current, dir)
	check := func(wantRevision func(uint64) bool) {
		t.Helper()
		if got := run(t, c, b.old, "versions market --all"); got != versions || strings.Count(got, "1.1.0") != 2 {
			t.Errorf("the versions are\n%s\nwant both builds of 1.1.0 in\n%s", got, versions)
		}
		var done client.BumpResponse
		commit := fmt.Sprintf("commit %d -o json", reserved.Revision)
		must(t, json.Unmarshal([]byte(run(t, c, b.old, commit)), &done))
		if !wantRevision(done.Revision) {
			t.Errorf("the commit of reservation %d has the revision %d", reserved.Revision, done.Revision)
		}
		run(t, c, b.current, "verify --history")
		c.Status() // fails unless all nodes reach the same state
	}

	startAll(t, c, b.current)
	check(func(revision uint64) bool { return revision == reserved.Revision+2 })
	run(t, c, b.old, "verify --history")

	// After a restore by this build, the released command line still follows the history.
	restoreCluster(t, c, b.current, filepath.Join(dir, backupFile))
	check(func(revision uint64) bool { return revision > 1e12 })
	run(t, c, b.old, fmt.Sprintf("watch --since %d --limit 2 --timeout 1m", reserved.Revision))
}
