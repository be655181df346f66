package restore_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/restore"
)

// TestPackedBackup checks that a backup in an archive or in a compressed file is not just called
// unusable.
func TestPackedBackup(t *testing.T) {
	for _, c := range []struct{ name, start, want string }{
		{name: "gzip", start: "\x1f\x8b\x08", want: "decompress it"},
		{name: "bzip2", start: "BZh91AY", want: "decompress it"},
		{name: "xz", start: "\xfd7zXZ\x00", want: "decompress it"},
		{name: "zstd", start: "\x28\xb5\x2f\xfd", want: "decompress it"},
		{name: "ZIP", start: "PK\x03\x04", want: "extract the backup"},
		{name: "tar", start: "mustard" + strings.Repeat("\x00", 250) + "ustar", want: "extract the backup"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := restore.Check("monday", strings.NewReader(c.start))

			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want the advice %q", err, c.want)
			}
		})
	}
}
