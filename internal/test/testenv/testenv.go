// Package testenv tells tests how thorough to be. "go test ./..." is quick and skips what the machine
// cannot run. With TESD_TEST_LONG=1, as in CI, everything runs.
package testenv

import (
	"os"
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

// Missing ends a test that lacks a prerequisite: it fails in a long run, and is skipped otherwise.
func Missing(t testing.TB, what string) {
	t.Helper()
	Pick(t.Skipf, t.Fatalf)("this test needs %s", what)
}
