// Package testenv tells tests how thorough to be. "go test ./..." is quick and skips what the machine
// cannot run. With TESD_TEST_LONG=1, as in CI, everything runs.
package testenv

import (
	"flag"
	"os"
	"runtime"
	"strconv"
	"testing"
)

// Long reports whether TESD_TEST_LONG is 1.
func Long() bool { return os.Getenv("TESD_TEST_LONG") == "1" }

// Pick returns long in a long run, and quick otherwise.
func Pick[T any](quick, long T) T {
	if Long() {
		return long
	}
	return quick
}

// SkipUnlessLong skips a slow test, except in a long run.
func SkipUnlessLong(t testing.TB) {
	t.Helper()
	if !Long() {
		t.Skip("slow; set TESD_TEST_LONG=1")
	}
}

// OverlapWaits lets a quick run have twice as many parallel tests as processors, unless -parallel says otherwise. TestMain calls
// it in a package whose tests spend much of their time waiting for timers or for other processes. A long run keeps the default,
// because its tests under load need the processors.
func OverlapWaits() {
	if !Long() {
		flag.Set("test.parallel", strconv.Itoa(2*runtime.GOMAXPROCS(0)))
	}
}

// Missing ends a test that lacks a prerequisite: it fails in a long run, and is skipped otherwise.
func Missing(t testing.TB, what string) {
	t.Helper()
	Pick(t.Skipf, t.Fatalf)("this test needs %s", what)
}
