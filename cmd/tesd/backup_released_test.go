package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
)

// releasedBackup is a continuous backup that release 0.7.0 wrote, and that never changes. The tests expect what the cluster
// itself reported at each time. The entities auth and shop are in the registry shop, and lib is in the registry team.
//
//	000001   auth 1.1.0, and shop 1.1.0 that contains it; the token ci; beforeRename; lib 0.1.1
//	000002   auth is renamed to identity; identity 1.1.1; beforeGap; shop 1.2.0
//	a gap    lib 0.2.0; inGap; the node drops its log while the backup is stopped
//	000003   identity 1.2.0; shop 2.0.0 is reserved; beforeRestore; ci is revoked; lib 0.2.1
//	000004   the cluster that was restored from 000003: shop 2.0.0 is committed; afterRestore; identity 1.2.1; team is deleted
const releasedBackup = "testdata/continuous-0.7.0"

const (
	beforeRename  = "2026-12-30T02:34:55.558Z"
	beforeGap     = "2026-12-30T02:35:01.970Z"
	inGap         = "2026-12-30T02:35:05.166Z"
	beforeRestore = "2026-12-30T02:35:25.998Z"
	afterRestore  = "2026-12-30T02:35:33.857Z"

	lastStateHash = "932e654dd2f81bb1f989fa63ee892dc82d1d85a00b1b2878a233f89cd5b0a3d1"
)

// replayReport is the part of the JSON output that describes the replay of a continuous backup.
type replayReport struct {
	StateHash     string
	Proven        bool
	CompleteUntil string
	Problems      []string
	Forks         []string
}

// wantProvenState reports an error unless the replay is sound, and has reached the state with a hash.
func (r replayReport) wantProvenState(t *testing.T, stateHash string) {
	t.Helper()
	if r.StateHash != stateHash || !r.Proven {
		t.Errorf("the replay has the state hash %s (proven: %t), but the cluster had %s", r.StateHash, r.Proven, stateHash)
	}
	if want := "2026-12-30T02:35:36.202Z"; r.CompleteUntil != want {
		t.Errorf("the backup is complete until %s, want %s", r.CompleteUntil, want)
	}
	if len(r.Problems)+len(r.Forks) > 0 {
		t.Errorf("the intact backup has the problems %q and the forks %q", r.Problems, r.Forks)
	}
}

// TestReleasedBackupPassesTheCheck checks that a continuous backup that a released tesd wrote still replays to the same
// state.
//
// lastStateHash is the hash that the cluster had at the end of the stored backup. The check must reach it, and report no problem or fork.
func TestReleasedBackupPassesTheCheck(t *testing.T) {
	t.Parallel()
	var report replayReport
	if err := json.Unmarshal([]byte(tesd(t, nil, "backup", "--check", releasedBackup, "-o", "json")), &report); err != nil {
		t.Fatal(err)
	}
	report.wantProvenState(t, lastStateHash)
}

// TestReleasedBackupRestoresTheLastState checks that a backup from an earlier release restores to the state hash that its
// cluster had.
func TestReleasedBackupRestoresTheLastState(t *testing.T) {
	t.Parallel()

	// Freezing the registries would change the hash.
	report, view := restoreReleasedBackup(t, "--frozen=false")
	report.wantProvenState(t, lastStateHash)
	if got := fmt.Sprintf("%x", view.StateHash()); got != lastStateHash {
		t.Errorf("the data directory has the state hash %s, but the cluster had %s", got, lastStateHash)
	}
}

// TestReleasedBackupGoesBack checks that a backup of release 0.7.0 can be restored to a time in each of its generations. The
// hashes and current versions are those that its cluster reported at those times. Later versions must stay taken, and the token
// ci, which was revoked, must not return. That also holds across a gap in the backup and an earlier restore of its cluster.
func TestReleasedBackupGoesBack(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, until, stateHash, current string }{
		{
			name:      "before the rename",
			until:     beforeRename,
			stateHash: "7678c760d9974df2ec2c8cb7b24b775d23c0be7fc1d4501b0b87eec4f9624bdf",
			current:   "auth@1.1.0 shop@1.1.0 lib@0.1.0",
		},
		{
			name:      "before the gap",
			until:     beforeGap,
			stateHash: "a1b8ce451283731351fb80d0c517201e045fc6d9be1ed46449d32bde92f49e4b",
			current:   "identity@1.1.1 shop@1.1.0 lib@0.1.1",
		},
		{
			name:      "before the restore",
			until:     beforeRestore,
			stateHash: "78abf00fca6a7955f268b508ce7e75aa374b9660dbb9e0e1c7211c76cb693b2d",
			current:   "identity@1.2.0 shop@1.2.0 lib@0.2.0",
		},
		{
			name:      "after the restore",
			until:     afterRestore,
			stateHash: "a5772946fc4ec8a84541b2f0c4a2f2f20874194252e48ff7d6b13a713641fd05",
			current:   "identity@1.2.0 shop@2.0.0 lib@0.2.1",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			report, view := restoreReleasedBackup(t, "--until", c.until)
			report.wantProvenState(t, c.stateHash)
			current, taken := versionsIn(t, view)
			if got := strings.Join(current, " "); got != c.current {
				t.Errorf("the current versions are %s, want %s", got, c.current)
			}

			// The cluster handed these out after the earliest time. It renamed auth to identity, so either id may have them.
			for version := range strings.FieldsSeq("auth@1.1.1 auth@1.2.0 auth@1.2.1 shop@1.2.0 shop@2.0.0 lib@0.1.1 lib@0.2.0 lib@0.2.1") {
				if !slices.Contains(taken, strings.Replace(version, "auth", "identity", 1)) && !slices.Contains(taken, version) {
					t.Errorf("%s could be handed out again, because only these versions are taken: %s", version, taken)
				}
			}
			for _, grant := range view.Grants() {
				if grant.Name == "ci" {
					t.Error("the revoked token ci is back")
				}
			}
		})
	}
}

// TestReleasedBackupHasAGap checks that a restore to a time that the stored backup does not cover fails, and names both
// ends of the gap.
func TestReleasedBackupHasAGap(t *testing.T) {
	t.Parallel()
	var output bytes.Buffer
	args := []string{"restore", releasedBackup, "--until", inGap, "--data-dir", filepath.Join(t.TempDir(), "data")}
	if code := run(t.Context(), args, nil, nil, &output, &output); code != cli.ExitNotFound {
		t.Errorf("the restore of a time in the gap exits with %d, want %d", code, cli.ExitNotFound)
	}
	for _, edge := range []string{"2026-12-30T02:35:04.397Z", "2026-12-30T02:35:24.702Z"} {
		if !strings.Contains(output.String(), edge) {
			t.Errorf("the restore does not name %s as an edge of the gap:\n%s", edge, &output)
		}
	}
}

// restoreReleasedBackup returns what a restore reports, and the state in the data directory that it writes.
func restoreReleasedBackup(t *testing.T, flags ...string) (replayReport, fsm.View) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	output := tesd(t, nil, append([]string{"restore", releasedBackup, "--data-dir", dir, "-o", "json"}, flags...)...)
	var report struct{ Log replayReport }
	if err := json.Unmarshal([]byte(output), &report); err != nil {
		t.Fatal(err)
	}
	machine, err := fsm.Restore(strings.NewReader(tesd(t, nil, "backup", "-", "--data-dir", dir)))
	if err != nil {
		t.Fatal(err)
	}
	return report.Log, machine.View()
}

// versionsIn returns the current version of each entity, and all versions that the entity cannot get again.
func versionsIn(t *testing.T, view fsm.View) (current, taken []string) {
	t.Helper()
	for registry := range view.Registries() {
		for entity := range registry.Entities("") {
			current = append(current, entity.ID+"@"+entity.CurrentVersion)
			for info, err := range registry.Versions(fsm.VersionFilter{EntityID: entity.ID}) {
				if err != nil {
					t.Fatal(err)
				}
				taken = append(taken, entity.ID+"@"+info.Version)
			}
		}
	}
	return current, taken
}
