package server

import (
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/tesd/tesd/cluster"
)

// numbersIn returns the numbers that the groups of a pattern match in a file of the repository.
func numbersIn(t *testing.T, file, pattern string) []float64 {
	t.Helper()
	text, err := os.ReadFile("../../../../" + file)
	if err != nil {
		t.Fatal(err)
	}
	match := regexp.MustCompile(pattern).FindStringSubmatch(string(text))
	if match == nil {
		t.Fatalf("%s has nothing that matches %s", file, pattern)
	}
	var numbers []float64
	for _, group := range match[1:] {
		n, err := strconv.ParseFloat(group, 64)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		numbers = append(numbers, n)
	}
	return numbers
}

const (
	sizingPage = "docs/cluster/sizing.md"
	alertsFile = "packaging/monitoring/alerts.yml"
)

// measured returns a row of the manual's measurements, in MB. The headline is about the second column.
func measured(t *testing.T, row string) []float64 {
	t.Helper()
	return numbersIn(t, sizingPage, `\| `+row+` \| (\d+) MB \| (\d+) MB \| (\d+) MB \|`)
}

func TestRecommendedMemoryRaisesNoAlert(t *testing.T) {
	rule := numbersIn(t, sizingPage, `(\S+) times its live heap, plus (\d+) MB`)
	overcount := numbersIn(t, sizingPage, `can exceed its live heap \| up to (\S+)`)[0]
	threshold := numbersIn(t, alertsFile, `tesd_state_limit_bytes > 0\)\) >= (0\.\d+)`)[0]
	recommended := func(heap float64) float64 { return (rule[0]*heap + rule[1]) * 1e6 }

	heaps := measured(t, "live heap")
	for _, heap := range append(heaps, 1, 1300, 100_000) {
		room := cluster.Room{Size: int64(overcount * heap * 1e6), Limit: limitFor(uint64(recommended(heap)))}
		if room.NearlyFull() {
			t.Errorf("with the recommended memory, a live heap of %v MB takes %d of %d bytes", heap, room.Size, room.Limit)
		}
	}
	at, below := cluster.Room{Size: int64(threshold * 1000), Limit: 1000}, cluster.Room{Size: int64(threshold*1000) - 1, Limit: 1000}
	if !at.NearlyFull() || below.NearlyFull() {
		t.Errorf("the alert fires at %v of the limit, but the status warns at another share", threshold)
	}
	if headline := numbersIn(t, sizingPage, `(\d+) GiB of memory and`)[0] * (1 << 30); headline < recommended(heaps[1]) {
		t.Errorf("the headline recommends %.0f bytes of memory, but the rule %.0f", headline, recommended(heaps[1]))
	}
}

func TestRecommendedDiskRaisesNoAlert(t *testing.T) {
	const mib = 1 << 20
	rule := numbersIn(t, sizingPage, `(\d+) times the size of a backup, plus (\d+) GB`)
	alert := numbersIn(t, alertsFile, `tesd_disk_free_bytes < (\S+) \* tesd_disk_required_bytes \+ (\d+) \* 2\^20`)
	// That package is internal to package cluster, so this test cannot call RequiredSpace.
	required := numbersIn(t, "cluster/internal/disk/history.go", `(?s)minFree = (\d+) << 20.*return minFree \+ (\d+)\*uint64\(snapshot\)`)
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
		threshold := alert[0]*(required[0]*mib+required[1]*backup*1e6) + alert[1]*mib
		if free < threshold {
			t.Errorf("with a backup of %v MB, the recommended disk has %.0f bytes free, and the alert fires below %.0f", backup, free, threshold)
		}
	}
	if headline := numbersIn(t, sizingPage, `(\d+) GB of disk holds`)[0] * 1e9; headline < recommended(backups[1]) {
		t.Errorf("the headline recommends %.0f bytes of disk, but the rule %.0f", headline, recommended(backups[1]))
	}
}
