package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
)

// An outage is a single node that is about to be lost, and later its restored successor.
type outage struct {
	t      *testing.T
	node   *running
	env    []string
	backup string
}

func startBeforeOutage(t *testing.T, flags ...string) *outage {
	t.Parallel()
	o := &outage{t: t, backup: filepath.Join(t.TempDir(), "backup")}
	flags = append(flags, "--init", "--data-dir", t.TempDir(), "--raft", freeAddress(t), "--election-timeout", "200ms")
	o.node, o.env = serveAlone(t, nil, flags...)
	o.want(cli.ExitDone, "create app 1.0.0")
	return o
}

func (o *outage) want(code int, command string, texts ...string) string {
	o.t.Helper()
	return wantOutput(o.t, o.env, strings.Fields(command), code, texts...)
}

// restore replaces the node with one that has only the backup, and returns the report.
func (o *outage) restore() string {
	o.node.stop()
	data := o.t.TempDir()
	report := tesd(o.t, nil, "restore", o.backup, "--data-dir", data, "--node-id", "n1", "--peers", "n1="+freeAddress(o.t))
	o.node, o.env = serveAlone(o.t, nil, "--data-dir", data, "--election-timeout", "200ms")
	return report
}

// field runs a command, and returns one field of its result.
func (o *outage) field(name, command string) string {
	var result map[string]json.RawMessage
	mustDo(o.t, json.Unmarshal([]byte(tesd(o.t, o.env, strings.Fields(command+" -o json")...)), &result))
	return strings.Trim(string(result[name]), `"`)
}

// TestRestoreOfAFileFreezes checks that a restored cluster does not repeat a version that came after
// its backup, and that the restore still shows which backup it has read.
func TestRestoreOfAFileFreezes(t *testing.T) {
	o := startBeforeOutage(t)
	hash := o.field("stateHash", "backup "+o.backup)
	o.want(cli.ExitDone, "bump patch app", "1.0.1")

	if report := o.restore(); !strings.Contains(report, hash) {
		t.Errorf("the restore does not print the backup's state hash %s:\n%s", hash, report)
	}
	o.want(cli.ExitConflict, "bump patch app", "frozen")
	o.want(cli.ExitDone, "record app 1.0.1")
	o.want(cli.ExitDone, "registry unfreeze -A")
	o.want(cli.ExitDone, "bump patch app", "1.0.2")
}

// TestRecoveryKeepsTheFreezeOfATeam checks that the advised unfreeze after a restore does not let the
// waiting jobs of a frozen team release.
func TestRecoveryKeepsTheFreezeOfATeam(t *testing.T) {
	o := startBeforeOutage(t)
	o.want(cli.ExitDone, "create pay 1.0.0 --registry bank")
	o.want(cli.ExitDone, "registry freeze --registry bank --reason audit")
	o.want(cli.ExitDone, "backup "+o.backup)

	o.restore()
	o.want(cli.ExitConflict, "bump patch pay --registry bank", "restored from a backup")
	o.want(cli.ExitDone, "create tool 1.0.0 --registry later")
	o.want(cli.ExitDone, "registry unfreeze -A", "bank keeps its own freeze")

	o.want(cli.ExitDone, "bump patch app")
	o.want(cli.ExitDone, "bump patch tool --registry later")
	o.want(cli.ExitConflict, "bump patch pay --registry bank", "audit")
	o.want(cli.ExitDone, "registry unfreeze --registry bank")
	o.want(cli.ExitDone, "bump patch pay --registry bank")
}

// TestDiskSnapshotRepeatsNothing checks that a node whose data directory was put back repeats no
// version and no revision once its backup has asked for the log, and that the status explains why.
func TestDiskSnapshotRepeatsNothing(t *testing.T) {
	t.Parallel()
	data, snapshot := t.TempDir(), t.TempDir()
	o := &outage{t: t}
	o.node, o.env = serveAlone(t, nil, "--init", "--data-dir", data, "--raft", freeAddress(t), "--election-timeout", "200ms")
	o.want(cli.ExitDone, "create app 1.0.0")
	o.node.stop()
	mustDo(t, os.CopyFS(snapshot, os.DirFS(data)))

	// The backup gets a bump that the snapshot lacks.
	o.node, o.env = serveAlone(t, nil, "--data-dir", data)
	lostRevision := o.field("revision", "bump patch app")
	var base bytes.Buffer
	mustDo(t, o.logReader().Base(t.Context(), &base))
	var position client.LogPosition
	mustDo(t, json.NewDecoder(&base).Decode(&position))
	o.node.stop()

	o.node, o.env = serveAlone(t, nil, "--data-dir", snapshot)
	if _, err := o.logReader().Next(t.Context(), position, 0); err == nil {
		t.Fatal("the node continues a log that it has lost")
	}
	o.want(cli.ExitConflict, "bump patch app", "rolled back")
	o.want(cli.ExitUnavailable, "status --strict", "was rolled back", "restore that backup", "record the lost versions")
	o.want(cli.ExitDone, "record app 1.0.1")
	o.want(cli.ExitDone, "registry unfreeze -A")
	o.want(cli.ExitDone, "bump patch app", "1.0.2")
	o.want(cli.ExitNotFound, "show "+lostRevision)
}

func (o *outage) logReader() *client.LogReader {
	c, err := client.New([]string{strings.TrimPrefix(o.env[0], "TESD_ENDPOINTS=")})
	mustDo(o.t, err)
	return c.LogReader()
}

// TestOldJobLeavesNewReservationAlone checks that a job whose reservation was lost cannot use a
// new one, whereas a new job needs no change.
func TestOldJobLeavesNewReservationAlone(t *testing.T) {
	o := startBeforeOutage(t, "--history-keep", "1")
	kept := o.field("reservation", "reserve patch app")
	o.want(cli.ExitDone, "backup "+o.backup)
	lost := o.field("reservation", "reserve minor app")
	o.want(cli.ExitDone, "create tool 1.0.0 --registry later")
	lostWithRegistry := o.field("reservation", "reserve minor tool --registry later")
	o.restore()
	o.want(cli.ExitDone, "registry unfreeze -A")

	// New jobs do the same steps, and the history drops the first of them.
	fresh := o.field("reservation", "reserve major app")
	o.want(cli.ExitDone, "create other 1.0.0")
	o.want(cli.ExitDone, "create tool 1.0.0 --registry later")
	freshWithRegistry := o.field("reservation", "reserve major tool --registry later")

	stamp := "stamp --root " + t.TempDir() + " --reservation "
	o.want(cli.ExitNotFound, "commit "+lost, "no reservation")
	o.want(cli.ExitNotFound, "abandon --reuse "+lost, "no reservation")
	o.want(cli.ExitNotFound, stamp+lost, "no reservation")
	o.want(cli.ExitNotFound, "commit --registry later "+lostWithRegistry, "no reservation")

	o.want(cli.ExitDone, "commit "+kept, "1.0.1")
	o.want(cli.ExitDone, stamp+fresh)
	o.want(cli.ExitDone, "commit "+fresh, "2.0.0")
	o.want(cli.ExitDone, "commit --registry later "+freshWithRegistry, "2.0.0")

	// A response with a new number can be verified and shown.
	text := tesd(t, o.env, "reserve", "major", "app", "-o", "json")
	var reserved client.ReserveResponse
	mustDo(t, json.Unmarshal([]byte(text), &reserved))
	file := filepath.Join(t.TempDir(), "response.json")
	mustDo(t, os.WriteFile(file, []byte(text), 0o600))
	o.want(cli.ExitDone, "verify "+file)
	o.want(cli.ExitDone, fmt.Sprint("show ", reserved.Reservation), "3.0.0")
	o.want(cli.ExitDone, fmt.Sprintf("abandon %d --reservation-id %s", reserved.Revision, reserved.TransactionID))

	// After another restore of the same backup, the new number is lost too.
	o.restore()
	o.want(cli.ExitDone, "registry unfreeze -A")
	o.want(cli.ExitDone, "reserve major app")
	o.want(cli.ExitNotFound, "commit "+fresh, "it was lost when the cluster was restored")
}

// TestOldJobLeavesNewContentsAlone checks that a job whose reservation was lost cannot store its
// contents on the same version of a new job, whereas a person can still record that version.
func TestOldJobLeavesNewContentsAlone(t *testing.T) {
	testenv.SkipUnlessWide(t)
	o := startBeforeOutage(t)
	o.want(cli.ExitDone, "create lib 1.0.0")
	o.want(cli.ExitDone, "backup "+o.backup)
	lost, err := strconv.ParseUint(o.field("reservation", "reserve minor app"), 10, 64)
	mustDo(t, err)
	o.restore()
	o.want(cli.ExitDone, "registry unfreeze -A")
	o.want(cli.ExitDone, "reserve minor app", "1.1.0")
	oldJob, err := client.New([]string{strings.TrimPrefix(o.env[0], "TESD_ENDPOINTS=")})
	mustDo(t, err)

	pins := []client.EntityVersion{{EntityID: "lib", Version: "1.0.0"}}
	_, err = oldJob.SetContents(t.Context(), client.ContentsRequest{EntityID: "app", Version: "1.1.0", Ref: "old", Contents: pins, Reservation: lost})

	if !errors.Is(err, client.ErrNotFound) {
		t.Errorf("the old job's write returns %v, want a reservation that is not found", err)
	}
	file := filepath.Join(t.TempDir(), "pins")
	mustDo(t, os.WriteFile(file, []byte("lib@1.0.0"), 0o600))
	o.want(cli.ExitDone, "record app 1.1.0 --ref new --contents "+file)
}

// TestOldRevisionNamesNothing checks that each way to use a lost revision is refused, both before
// and after the registry's first new transaction.
func TestOldRevisionNamesNothing(t *testing.T) {
	o := startBeforeOutage(t)
	o.want(cli.ExitDone, "backup "+o.backup)
	o.want(cli.ExitDone, "bump minor app -o json", `"revision": 2`)
	o.restore()
	o.want(cli.ExitDone, "registry unfreeze -A")

	for range 2 {
		for _, command := range []string{"revert 2 --reuse", "show 2", "list --at 2", "history --after 2", "watch --since 2 --timeout 1m"} {
			o.want(cli.ExitNotFound, command)
		}
		o.want(cli.ExitDone, "bump minor app")
	}
	reader, err := client.New([]string{strings.TrimPrefix(o.env[0], "TESD_ENDPOINTS=")})
	mustDo(t, err)
	if _, err := reader.Entity(t.Context(), "app", client.MinRevision(2)); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("a read of the lost write returns %v, want a revision that is not found", err)
	}
}

// TestHistoryContinuesAfterRestore checks that watchers and verifiers follow the history across the
// skipped revisions, but still notice that a transaction was lost.
func TestHistoryContinuesAfterRestore(t *testing.T) {
	o := startBeforeOutage(t)
	kept, lost := filepath.Join(t.TempDir(), "kept"), filepath.Join(t.TempDir(), "lost")
	o.want(cli.ExitDone, "backup "+o.backup)
	o.want(cli.ExitDone, "verify --history --seen "+kept)
	o.want(cli.ExitDone, "bump major app")
	o.want(cli.ExitDone, "verify --history --seen "+lost)
	o.restore()
	o.want(cli.ExitDone, "registry unfreeze -A")
	revision := o.field("revision", "bump minor app")

	o.want(cli.ExitDone, "verify --history --seen "+kept)
	o.want(cli.ExitVerification, "verify --history --seen "+lost, "the history was replaced")
	o.want(cli.ExitDone, "history --last 2", "put", "bump")
	padding := strings.Repeat(" ", len(revision)-1)
	o.want(cli.ExitDone, "watch --since 0 --verify --limit 2 --timeout 1m", "1"+padding+"  20", revision+"  20")

	// A registry that is new does not begin at revision 1 either.
	o.want(cli.ExitDone, "create tool 1.0.0 --registry prdo", "Created the new registry prdo")
	o.want(cli.ExitDone, "verify --history --registry prdo")
	o.want(cli.ExitDone, "watch --since 0 --verify --limit 1 --timeout 1m --registry prdo", "tool")
}
