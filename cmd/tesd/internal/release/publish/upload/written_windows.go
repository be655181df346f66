package upload

import (
	"io/fs"
	"syscall"
	"time"
)

// changedAt returns when a file was created. A copy does not inherit that time.
func changedAt(_ string, info fs.FileInfo) time.Time {
	return time.Unix(0, info.Sys().(*syscall.Win32FileAttributeData).CreationTime.Nanoseconds())
}
