// Package testenv tells tests how thorough to be, and prepares the programs that they run.
// There are four runs:
//
//   - The quick run, "go test ./...", skips the slow tests and those that the machine cannot run.
//   - The wide run has TESD_TEST_WIDE=1. It adds larger samples, and the tests that take a second
//     or more. It needs no more tools, so GitHub's workflow "check" can do it on every system.
//   - The long run has TESD_TEST_LONG=1, as in .ci/run. It adds the slow tests, and a missing tool fails a test.
//   - The full run has TESD_TEST_FULL=1, as in .ci/full. It is a long run with more seeds, releases and faults.
package testenv

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Wide reports whether this is a wide quick run, a long run or a full run.
func Wide() bool { return os.Getenv("TESD_TEST_WIDE") == "1" || Long() }

// Long reports whether this is a long or a full run.
func Long() bool { return os.Getenv("TESD_TEST_LONG") == "1" || Full() }

// Full reports whether this is a full run.
func Full() bool { return os.Getenv("TESD_TEST_FULL") == "1" }

// Sample returns wide if the run is [Wide], and quick otherwise.
func Sample[T any](quick, wide T) T {
	if Wide() {
		return wide
	}
	return quick
}

// Pick returns long in a long or a full run, and quick otherwise.
func Pick[T any](quick, long T) T { return Scale(quick, long, long) }

// Scale returns the value that belongs to this run.
func Scale[T any](quick, long, full T) T {
	switch {
	case Full():
		return full
	case Long():
		return long
	}
	return quick
}

// SkipUnlessWide skips a test that takes a second or more, unless the run is [Wide].
func SkipUnlessWide(t testing.TB) {
	t.Helper()
	if !Wide() {
		t.Skip("slow; set TESD_TEST_WIDE=1")
	}
}

// SkipUnlessLong skips a slow test in a quick run.
func SkipUnlessLong(t testing.TB) {
	t.Helper()
	if !Long() {
		t.Skip("slow; set TESD_TEST_LONG=1")
	}
}

// SkipUnlessReleaseTool is like [SkipUnlessLong] for a test of the release tool in a package that
// also tests the service. .ci/run leaves it out if no change can affect it.
func SkipUnlessReleaseTool(t testing.TB) {
	t.Helper()
	skipUnlessAffected(t, "release-tool")
}

// SkipUnlessMatrices is like [SkipUnlessReleaseTool] for a test that tries many cases with the real
// package managers.
func SkipUnlessMatrices(t testing.TB) {
	t.Helper()
	skipUnlessAffected(t, "matrices")
}

// SkipUnlessPage is like [SkipUnlessReleaseTool] for a test that goes through all views of the web page.
func SkipUnlessPage(t testing.TB) {
	t.Helper()
	skipUnlessAffected(t, "page")
}

func skipUnlessAffected(t testing.TB, area string) {
	t.Helper()
	SkipUnlessLong(t)
	areas, isLimited := os.LookupEnv("TESD_TEST_AREAS")
	if isLimited && !Full() && !slices.Contains(strings.Fields(areas), area) {
		t.Skipf("TESD_TEST_AREAS lacks %s", area)
	}
}

// SkipUnlessFull skips a test, except in a full run.
func SkipUnlessFull(t testing.TB) {
	t.Helper()
	if !Full() {
		t.Skip("part of the full run; set TESD_TEST_FULL=1")
	}
}

// OverlapWaits lets a quick run have four parallel tests for each processor, unless -parallel says otherwise. TestMain calls it
// in a package whose tests spend much of their time waiting for timers or for other processes. A wide run has two for each
// processor, and a long run keeps the default, because their tests under load need the processors.
func OverlapWaits() {
	if !Long() {
		flag.Set("test.parallel", strconv.Itoa(Sample(4, 2)*runtime.GOMAXPROCS(0)))
	}
}

// CollectLessGarbage lets the heap grow to five times its live size, unless GOGC says otherwise. TestMain calls it in a package
// whose tests allocate much and keep little, because up to half of their time would go to the garbage collector.
func CollectLessGarbage() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
}

// Missing ends a test that lacks a prerequisite: it is skipped in a quick run or if TESD_TEST_WITHOUT lists it, and fails otherwise.
func Missing(t testing.TB, what string) {
	t.Helper()
	skipIfWithout(t, what)
	Pick(t.Skipf, t.Fatalf)("this test needs %s", what)
}
