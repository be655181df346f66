package main

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/powerloss"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestWrittenFilesSurviveAPowerLoss checks that a command has synced its files by the time it succeeds. Right after the command,
// a simulated disk loses everything that was not synced.
func TestWrittenFilesSurviveAPowerLoss(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	server := clienttest.New(t)
	server.Seed(client.Entity{
		ID: "app", Type: "component", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: "app",
		Files: []client.File{{Path: "VERSION", Pattern: `(\d.*)`, Replacement: "{{version}}"}},
	})
	continuous, err := filepath.Abs(releasedBackup)
	if err != nil {
		t.Fatal(err)
	}
	const repository = `git init -q -b main && echo '{"name": "app", "version": "1.0.0"}' > package.json && git add . &&
		git -c user.name=Test -c user.email=test@example.com commit -q -m "feat: begin" && `
	for _, c := range []struct{ name, script, files string }{
		{"backup", "tesd backup tesd.backup", "tesd.backup"},
		{"cert", "tesd cert ca --dir new/certs", "new/certs/ca.crt new/certs/ca.key"},
		{"restore", `tesd restore "$CONTINUOUS" --data-dir new/data`, "new/data/raft.db new/data/settings.json"},
		{"stamp", "echo 0.0.0 > VERSION && tesd stamp", "VERSION"},
		{"init", repository + "tesd init --offline", "tesd.yaml"},
		{"pipeline", repository + "tesd init --offline --upload --push --ci github --action example/tesd@main", ".github/workflows/tesd.yml"},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := t.TempDir()
			disk := mountDisk(t, root)
			// The shell changes the directory; see [powerloss.Disk.Live].
			cmd := exec.Command("sh", "-c", `tesd() { `+commandName+` "$@"; }; cd "$DISK" && `+c.script)
			cmd.Env = append(os.Environ(), "DISK="+root, "CONTINUOUS="+continuous, "TESD_ENDPOINTS="+server.URL)
			if output, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", c.script, err, output)
			}
			written := make(map[string][]byte)
			for name := range strings.FieldsSeq(c.files) {
				content, err := os.ReadFile(filepath.Join(root, name))
				if err != nil {
					t.Fatal(err)
				}
				written[name] = content
			}
			if _, err := disk.Lose(nil); err != nil {
				t.Fatal(err)
			}
			for name, want := range written {
				if got, err := os.ReadFile(filepath.Join(root, name)); err != nil || !bytes.Equal(got, want) {
					t.Errorf("after the loss of power, %s has %d bytes instead of the %d that were written: %v", name, len(got), len(want), err)
				}
			}
		})
	}
}

// mountDisk mounts a disk that loses what was not synced when the power fails.
func mountDisk(t *testing.T, root string) *powerloss.Disk {
	t.Helper()
	disk, err := powerloss.New(root)
	if errors.Is(err, powerloss.ErrUnavailable) {
		testenv.MissingPrivilege(t, err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := disk.Close(); err != nil {
			t.Error(err)
		}
	})
	return disk
}
