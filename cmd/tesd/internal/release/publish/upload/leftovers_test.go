package upload_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

// TestNameMissingSettings checks that a failure names the untracked settings that a rerun has set
// aside, if they can explain it.
func TestNameMissingSettings(t *testing.T) {
	failure := errors.New("no login")
	for name, c := range map[string]struct {
		err       error
		leftovers []string
		want      string // the files that the error names
	}{
		"settings":        {err: failure, leftovers: []string{"a/.npmrc", "notes.txt", "uv.toml"}, want: "a/.npmrc, uv.toml"},
		"other files":     {err: failure, leftovers: []string{"notes.txt"}},
		"a taken version": {err: upload.ErrTaken, leftovers: []string{".npmrc"}},
		"success":         {leftovers: []string{".npmrc"}},
	} {
		t.Run(name, func(t *testing.T) {
			got := upload.NameMissingSettings(c.err, c.leftovers)

			if c.want == "" && got != c.err || c.want != "" && !strings.Contains(got.Error(), ": "+c.want+". ") {
				t.Errorf("got %v, want it to name %q", got, c.want)
			}
		})
	}
}
