package upload_test

import (
	"os"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestCargoRefusesBuiltFiles checks that Cargo's refusal of uncommitted files gets advice, also if
// it comes only with the upload, for which Cargo packs again.
func TestCargoRefusesBuiltFiles(t *testing.T) {
	testenv.Need(t, "sh", "tar")
	for _, step := range []string{"package", "publish"} {
		t.Run("cargo "+step, func(t *testing.T) {
			bin, root := t.TempDir(), t.TempDir()
			refusal := "case $1 in\n  " + step + ") echo 'changes that were not yet committed into git'; exit 101 ;;"
			writeFile(t, bin, "cargo", strings.Replace(fakeTool, "case $1 in", refusal, 1))
			t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
			writeFile(t, root, "Cargo.toml", "[package]\nname = 'a'\nversion = '1.0.0'\npublish = ['own']\n")
			environ := []string{"CALLS=" + os.DevNull, "HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
			b := newBatch(t, root, environ, packagesOf(artifactsOf(t, root)))

			err := b.pack()
			if err == nil {
				err = b.upload(upload.Options{})
			}

			wantError(t, err, "If your build adds those files, and they do not belong in the crate, remove them in the build")
			wantError(t, err, `let "prepare" write them, or set "upload: cargo publish -p a --allow-dirty"`)
		})
	}
}
