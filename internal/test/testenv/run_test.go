package testenv

import (
	"os"
	"testing"
)

// TestLeaveCI checks that the variables of a CI job are removed, but not others with similar names.
func TestLeaveCI(t *testing.T) {
	isKept := map[string]bool{
		"CI": false, "GITHUB_BASE_REF": false, "CI_COMMIT_BRANCH": false, "GITLAB_CI": false, "NPM_ID_TOKEN": false,
		"CINEMA": true, "TESD_TEST_GITHUB_OPENAPI": true,
	}
	for name := range isKept {
		t.Setenv(name, "1")
	}
	leaveCI()
	for name, want := range isKept {
		if _, got := os.LookupEnv(name); got != want {
			t.Errorf("%s is kept: got %t, want %t", name, got, want)
		}
	}
}
