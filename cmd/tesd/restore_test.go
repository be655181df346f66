package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// backupAfter returns the path of a backup of a cluster that was founded with oldKey, and has then applied the operations.
func backupAfter(t *testing.T, ops ...fsm.Op) string {
	t.Helper()
	genesis := fsm.Genesis{ClusterID: "old", RegistryID: client.DefaultRegistry, KeyID: client.KeyID([]byte(oldKey))}
	m := fsm.New()
	apply := func(registry string, op fsm.Op) {
		command := fsm.Command{Registry: registry, Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op}
		if result := m.Apply(m.View().Index()+1, fsm.Entry{Stamp: 1, Commands: []fsm.Command{command}})[0]; result.Refusal != nil {
			t.Fatal(result.Refusal)
		}
	}
	apply("", genesis)
	for m.View().Level() < fsm.MaxLevel {
		apply("", fsm.Upgrade{Level: fsm.MaxLevel})
	}
	for _, op := range ops {
		apply(client.DefaultRegistry, op)
	}
	var backup bytes.Buffer
	_, err := m.View().WriteTo(&backup)
	mustDo(t, err)
	path := filepath.Join(t.TempDir(), "backup")
	mustDo(t, os.WriteFile(path, backup.Bytes(), 0o600))
	return path
}

func restoreCommand(t *testing.T, backup string, flags ...string) []string {
	return append([]string{"restore", backup, "--data-dir", t.TempDir()}, flags...)
}

func keyVariables(current, next string) []string {
	return []string{"VERSION_SIGNING_KEY=" + current, "VERSION_SIGNING_KEY_NEXT=" + next}
}

// TestNewSigningKeyIsRefused checks that "restore --new-signing-key", which gives up the old signatures, is refused unless the
// key of the backup is really lost and the new one is valid and unused.
//
// The backup plain is signed with oldKey. In rotated, a lost key has replaced oldKey. releasedBackup contains its own key.
func TestNewSigningKeyIsRefused(t *testing.T) {
	plain := backupAfter(t)
	rotated := backupAfter(t, fsm.RotateKey{OldID: client.KeyID([]byte(oldKey)), NewID: "lost", Old: []byte("sealed")})
	for _, c := range []struct{ name, backup, key, next, want string }{
		{name: "no key", backup: plain, want: "needs a new key"},
		{name: "a short key", backup: plain, key: "short", want: "at least 32 bytes"},
		{name: "the old key", backup: plain, key: oldKey, want: "is not lost"},
		{name: "the old key as the next one", backup: plain, key: newKey, next: oldKey, want: "is not lost"},
		{name: "the old key in quotes", backup: plain, key: "'" + oldKey + "'", want: "without the quotes"},
		{name: "the old key with a space", backup: plain, key: oldKey + " ", want: "is not lost"},
		{name: "an earlier key", backup: rotated, key: oldKey, want: "before; make a new one"},
		{name: "a key in the backup", backup: releasedBackup, key: newKey, want: "the backup contains its key"},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantOutput(t, keyVariables(c.key, c.next), restoreCommand(t, c.backup, "--new-signing-key"), cli.ExitUsage, c.want)
		})
	}
}

// TestLostSigningKey checks that the loss of a key costs the old signatures and nothing else.
func TestLostSigningKey(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	const lostKey, lastKey = "the lost signing key, which is long enough", "the last signing key, which is long enough"
	node, env := serveAlone(t, keyVariables(oldKey, lostKey), "--init", "--data-dir", t.TempDir(), "--raft", freeAddress(t))
	want := func(command string, code int, texts ...string) string {
		t.Helper()
		return wantOutput(t, env, strings.Fields(command), code, texts...)
	}
	restore := func(keys []string, flags ...string) (report string) {
		backup, data := filepath.Join(t.TempDir(), "backup"), t.TempDir()
		tesd(t, env, "backup", backup)
		node.stop()
		report = tesd(t, keys, append([]string{"restore", backup, "--data-dir", data, "--node-id", "n1", "--peers", "n1=" + freeAddress(t)}, flags...)...)
		node, env = serveAlone(t, keys, "--data-dir", data)
		tesd(t, env, "registry", "unfreeze", "-A")
		return report
	}
	signatures := func() []string {
		var history client.HistoryResponse
		mustDo(t, json.Unmarshal([]byte(tesd(t, env, "history", "--receipts", "-o", "json")), &history))
		first, second := history.Events[0], history.Events[1]
		return []string{first.Signature + first.PublicSignature, second.Signature + second.PublicSignature}
	}

	// Two keys sign one transaction each.
	want("create app 1.0.0", cli.ExitDone)
	want("key rotate", cli.ExitDone, "saved outside the cluster")
	want("key rotate", cli.ExitDone, "Nothing has changed")
	want("bump minor app --idempotency-key job", cli.ExitDone, "1.1.0")
	originals := signatures()

	// The second key is lost, and takes the first with it.
	if report := restore(keyVariables(newKey, lastKey), "--new-signing-key"); !strings.Contains(report, "Lost: the signatures") {
		t.Errorf("the restore does not say what is lost:\n%s", report)
	}
	if got, zeros := signatures(), strings.Repeat("0", 64); !slices.Equal(got, []string{zeros, zeros}) {
		t.Errorf("the old signatures are %q, want only zeros", got)
	}
	want("audit", cli.ExitDone, "which was lost")
	want("bump minor app --idempotency-key job", cli.ExitDone, "1.1.0")
	want("verify --history", cli.ExitVerification, "it has no signature")

	// The next write vouches for the history, also after another rotation.
	want("key rotate", cli.ExitDone)
	want("bump minor app", cli.ExitDone, "1.2.0")
	want("verify --history", cli.ExitDone, "made with key "+client.KeyID([]byte(lastKey)))

	// The key turns up again, and an ordinary restore follows.
	restore(keyVariables(lastKey, lostKey))
	if got := signatures(); !slices.Equal(got, originals) {
		t.Errorf("with the found key, the old signatures are %q, want the original %q", got, originals)
	}
}

// TestRestoreNamesDeletedRegistries checks that a restore names the deleted registries that its backup could still bring back.
// Once the new cluster has taken writes, that would lose those writes. The backup has the registries shop and team, and ends
// with the deletion of team.
func TestRestoreNamesDeletedRegistries(t *testing.T) {
	undo := []string{"--only", "shop", "--until", afterRestore}
	wantOutput(t, nil, restoreCommand(t, releasedBackup, undo...), cli.ExitDone, "Registry team stays deleted", "Decide that now")
	wantOutput(t, nil, restoreCommand(t, releasedBackup, "-o", "json"), cli.ExitDone, "\"deletedRegistries\": [\n    \"team\"\n")
	if out := tesd(t, nil, restoreCommand(t, releasedBackup, "--only", "team")...); strings.Contains(out, "stays deleted") {
		t.Errorf("the restore names a registry that it has brought back:\n%s", out)
	}
}

// TestUndoNamesTheTimesOfAGap checks that the operator learns from which period versions may be missing.
//
// The stored backup lacks the log between the two expected times, and the undo goes back across that gap.
func TestUndoNamesTheTimesOfAGap(t *testing.T) {
	wantOutput(t, nil, restoreCommand(t, releasedBackup, "--until", beforeGap, "-o", "json"), cli.ExitDone,
		`"from": "2026-12-30T02:35:04.397Z"`, `"until": "2026-12-30T02:35:24.702Z"`)
}

// TestUndoAcrossARestoreKnowsBothClusters checks an undo in a backup that spans two clusters, of which the second was restored
// from the first. Although the undo goes back to the first, its state must list the second as an earlier cluster too, so that
// the second cluster's nodes recognize their successor.
func TestUndoAcrossARestoreKnowsBothClusters(t *testing.T) {
	var last struct{ ClusterID string }
	mustDo(t, json.Unmarshal([]byte(tesd(t, nil, "backup", "--check", releasedBackup, "-o", "json")), &last))
	_, view := restoreReleasedBackup(t, "--until", beforeRestore)
	if got := view.EarlierClusters(); !slices.Contains(got, last.ClusterID) {
		t.Errorf("the earlier clusters are %q, want %s among them", got, last.ClusterID)
	}
}

// TestUndoUsesNoLaterRevision checks that the transactions of an undo get new revisions. A watcher
// knows other transactions by the later ones.
func TestUndoUsesNoLaterRevision(t *testing.T) {
	_, end := restoreReleasedBackup(t)
	_, view := restoreReleasedBackup(t, "--until", beforeRename)
	later, _ := end.Registry(end.Cluster().RegistryID)
	r, _ := view.Registry(later.ID())

	if !r.Lost(later.Revision()) || r.Revision() <= later.Revision() {
		t.Errorf("the undo ends at revision %d, and revision %d is not lost", r.Revision(), later.Revision())
	}
}

// TestTruncatedBackupIsNotCalledConverted checks that a restore blames a text conversion only if there was one. A conversion
// replaces invalid UTF-8 with U+FFFD, but that character alone proves nothing: here, it is part of the reason for a freeze.
func TestTruncatedBackupIsNotCalledConverted(t *testing.T) {
	path := backupAfter(t, fsm.Freeze{Frozen: true, Reason: "caf\uFFFD"})
	whole, err := os.ReadFile(path)
	mustDo(t, err)

	mustDo(t, os.WriteFile(path, whole[:len(whole)-20], 0o600))
	if out := wantOutput(t, nil, restoreCommand(t, path), cli.ExitVerification, "ends early"); strings.Contains(out, "conversion") {
		t.Errorf("a truncated backup is blamed on a conversion:\n%s", out)
	}
	mustDo(t, os.WriteFile(path, bytes.ToValidUTF8(whole, []byte("\uFFFD")), 0o600))
	wantOutput(t, nil, restoreCommand(t, path), cli.ExitVerification, "text conversion")
}
