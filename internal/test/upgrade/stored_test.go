package upgrade_test

import (
	"archive/zip"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
	"golang.org/x/mod/semver"
)

var record = flag.Bool("record", false, "let TestStoredData save the files of each release that it runs in testdata/stored")

// The files that a release has stored, within a directory.
const (
	dataDir     = "data"       // of the first node
	backupFile  = "backup"     // of the last state
	stateHash   = "hash"       // of that state, as the cluster reported it
	continuous  = "continuous" // since 0.7.0
	journalFile = "journal"    // from 0.6.0 to 0.11.6
	earlyBackup = "early"      // lacks the last version, which the journal has
)

// TestStoredData stops all nodes of a release, and opens their data directories, the backups and
// the journal with this build. The cluster then has the same registry, and so has one that is
// restored from the backup.
func TestStoredData(t *testing.T) { forEachRelease(t, testStoredData) }

func testStoredData(t *testing.T, b *builds) {
	c, checkData := newReleasedCluster(t, b)
	dir := t.TempDir()
	writeBackups(t, c, b, dir)
	want := runOld(t, c, "export")
	must(t, os.WriteFile(filepath.Join(dir, stateHash), []byte(*c.Status().Nodes[0].StateHash), 0o600))
	stopAll(t, c)
	must(t, os.CopyFS(filepath.Join(dir, dataDir), os.DirFS(c.Nodes[0].DataDir)))
	if *record {
		saveZip(t, dir, "testdata/stored/"+b.version+".zip")
	}
	checkStoredFiles(t, b.current, dir)

	if b.level == fsm.OutcomeLevel {
		checkLowLevelRefuses(t, c, b)
	}
	startAll(t, c, b.current)
	wantRegistry(t, want, run(t, c, b.current, "export"))
	checkData(b.current)
	c.Status() // fails unless all nodes reach the same state

	restoreCluster(t, c, b.current, filepath.Join(dir, backupFile))
	awaitMaxLevel(t, c)
	wantRegistry(t, want, run(t, c, b.current, "export"))
	run(t, c, b.current, "registry unfreeze -A")
	checkData(b.current)
	c.Status()
}

// TestRecordedData opens files in each stored format, without building the release that wrote them.
func TestRecordedData(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	recordings, _ := filepath.Glob("testdata/stored/*.zip")
	if len(recordings) == 0 {
		t.Fatal("there are no recordings")
	}
	for _, path := range recordings {
		t.Run(filepath.Base(path), func(t *testing.T) {
			files, err := zip.OpenReader(path)
			must(t, err)
			defer files.Close()
			dir := t.TempDir()
			must(t, os.CopyFS(dir, files))
			checkStoredFiles(t, currentBuild, dir)
		})
	}
}

// checkLowLevelRefuses starts only two of the stopped nodes, so that the level cannot rise. A record
// with contents must then name the missing node, and must not record the version without them.
func checkLowLevelRefuses(t *testing.T, c *e2e.Cluster, b *builds) {
	pins := filepath.Join(t.TempDir(), "pins")
	must(t, os.WriteFile(pins, []byte("lib@1.0.0"), 0o600))
	for _, n := range c.Nodes[:2] {
		n.Binary = b.current
		c.Start(n)
		defer func() { must(t, c.Stop(n)) }()
	}
	c.Ready()

	_, err := output(".", b.current, "record", "app", "9.0.0", "--ref", "abc", "--contents", pins,
		"--registry", "shop", "--timeout", "15s", "--endpoints", c.Nodes[0].URL)

	if err == nil || !strings.Contains(err.Error(), "n3") {
		t.Errorf("the record ends with %v, want a refusal that names n3", err)
	}
	if got := run(t, c, b.current, "get app -o version --registry shop"); got == "9.0.0" {
		t.Error("the version is recorded without its contents")
	}
}

// writeBackups lets the release write each kind of backup that it has, around one more bump.
func writeBackups(t *testing.T, c *e2e.Cluster, b *builds, dir string) {
	since := func(version string) bool { return semver.Compare("v"+b.version, "v"+version) >= 0 }
	runOld(t, c, "backup "+filepath.Join(dir, earlyBackup))
	if since("0.7.0") {
		stop := c.Follow(b.old, filepath.Join(dir, continuous))
		defer stop()
		c.AwaitBackup()
		defer c.AwaitBackup()
	}
	runOld(t, c, "bump patch "+busy)
	if since("0.6.0") && !since("0.12.0") {
		runOld(t, c, "journal --once "+filepath.Join(dir, journalFile))
	}
	runOld(t, c, "backup "+filepath.Join(dir, backupFile))
}

// checkStoredFiles checks that each file of a release gives the state that its cluster had.
func checkStoredFiles(t *testing.T, binary, dir string) {
	t.Helper()
	type report struct {
		StateHash string
		Journal   struct {
			Versions int
			Gaps     []string
		}
	}
	tesd := func(args string) (r report) {
		t.Helper()
		out, err := output(dir, append([]string{binary}, strings.Fields(args+" -o json")...)...)
		must(t, err)
		must(t, json.Unmarshal([]byte(out), &r))
		return r
	}
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	want, err := os.ReadFile(filepath.Join(dir, stateHash))
	must(t, err)

	commands := []string{"backup copy --data-dir " + dataDir, "backup --check " + backupFile}
	if has(continuous) {
		commands = append(commands, "backup --check "+continuous)
	}
	for _, command := range commands {
		if got := tesd(command).StateHash; got != string(want) {
			t.Errorf("tesd %s finds the state %s, but the cluster had %s", command, got, want)
		}
	}
	if has(journalFile) {
		got := tesd("restore " + earlyBackup + " --journal " + journalFile + " --data-dir restored").Journal
		if got.Versions != 1 || len(got.Gaps) > 0 {
			t.Errorf("the journal gives %+v, want one version and no gaps", got)
		}
	}
}

// wantRegistry compares the entities of two exports.
func wantRegistry(t *testing.T, before, after string) {
	t.Helper()
	var want, got struct{ Entities []map[string]any }
	must(t, json.Unmarshal([]byte(before), &want))
	must(t, json.Unmarshal([]byte(after), &got))
	if diff := cmp.Diff(want, got); diff != "" || len(got.Entities) == 0 {
		t.Errorf("the registry is empty or differs (-before +after):\n%.2000s", diff)
	}
}

func stopAll(t *testing.T, c *e2e.Cluster) {
	t.Helper()
	for _, n := range c.Nodes {
		must(t, c.Stop(n))
	}
}

// startAll starts the stopped nodes with this build, and waits for its feature level.
func startAll(t *testing.T, c *e2e.Cluster, binary string) {
	t.Helper()
	for _, n := range c.Nodes {
		n.Binary = binary
		c.Start(n)
	}
	c.Ready()
	awaitMaxLevel(t, c)
}

func saveZip(t *testing.T, dir, path string) {
	t.Helper()
	f, err := os.Create(path)
	must(t, err)
	defer f.Close()
	w := zip.NewWriter(f)
	must(t, w.AddFS(os.DirFS(dir)))
	must(t, w.Close())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
