package disk_test

import (
	"testing"

	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/internal/test/testenv"
)

const (
	sizingPage = "../../../docs/cluster/sizing.md"
	alertsFile = "../../../packaging/monitoring/alerts.yml"
)

// measured returns a row of the manual's measurements, in MB. The headline is about the second column.
func measured(t *testing.T, row string) []float64 {
	t.Helper()
	return testenv.NumbersIn(t, sizingPage, `\| `+row+` \| (\d+) MB \| (\d+) MB \| (\d+) MB \|`)
}

// TestRecommendedDiskRaisesNoAlert checks that a disk of the size that the manual recommends never triggers the
// packaged alert for low space. It reads the numbers from both files. Sizes of backups are in MB.
func TestRecommendedDiskRaisesNoAlert(t *testing.T) {
	const mib = 1 << 20
	rule := testenv.NumbersIn(t, sizingPage, `(\d+) times the size of a backup, plus (\d+) GB`)
	alert := testenv.NumbersIn(t, alertsFile, `tesd_disk_free_bytes < (\S+) \* tesd_disk_required_bytes \+ (\d+) \* 2\^20`)
	recommended := func(backup float64) float64 { return rule[0]*backup*1e6 + rule[1]*1e9 }

	// A directory is largest with three snapshots, the history, and a log that is three times the distance between snapshots.
	largest := func(backup float64) float64 { return 4*backup*1e6 + 3*max(backup*1e6, 64*mib) }
	backups := measured(t, "backup")
	for i, directory := range measured(t, "data directory") {
		if directory*1e6 > largest(backups[i]) {
			t.Errorf("a backup of %v MB had a directory of %v MB, which is more than this test assumes", backups[i], directory)
		}
	}
	for _, backup := range append(backups, 0, 2100, 100_000) {
		free := recommended(backup) - largest(backup)
		threshold := alert[0]*float64(disk.RequiredSpace(int64(backup*1e6))) + alert[1]*mib
		if free < threshold {
			t.Errorf("with a backup of %v MB, the recommended disk has %.0f bytes free, and the alert fires below %.0f", backup, free, threshold)
		}
	}
	if headline := testenv.NumbersIn(t, sizingPage, `(\d+) GB of disk holds`)[0] * 1e9; headline < recommended(backups[1]) {
		t.Errorf("the headline recommends %.0f bytes of disk, but the rule %.0f", headline, recommended(backups[1]))
	}
}
