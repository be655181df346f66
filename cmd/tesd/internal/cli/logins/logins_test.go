package logins_test

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli/logins"
)

// TestRelativeDirectory checks that a checkout cannot supply or receive logins through a relative
// configuration directory.
func TestRelativeDirectory(t *testing.T) {
	f, err := logins.Load(func(string) string { return "config" })
	if err != nil || f.Path != "" {
		t.Errorf("loading gave %+v, %v, want no file", f, err)
	}
}
