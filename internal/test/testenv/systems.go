package testenv

import (
	"io/fs"
	"runtime"
	"testing"
)

// SkipOnWindows skips a test that needs something that Windows lacks.
func SkipOnWindows(t testing.TB, needs string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skipf("this test needs %s", needs)
	}
}

// HasMode reports whether a file has exactly the given permission bits. Windows has no such bits, so every file passes there.
func HasMode(info fs.FileInfo, mode fs.FileMode) bool {
	return runtime.GOOS == "windows" || info.Mode().Perm() == mode
}
