//go:build unix

package upload

import (
	"io/fs"
	"time"

	"golang.org/x/sys/unix"
)

// changedAt returns when a file or its attributes last changed. No program can set that time.
func changedAt(name string, _ fs.FileInfo) time.Time {
	var stat unix.Stat_t   // each system names the field of a FileInfo differently
	unix.Stat(name, &stat) // after a failure, the result is long ago
	return time.Unix(stat.Ctim.Unix())
}
