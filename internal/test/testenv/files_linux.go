package testenv

import (
	"os"

	"golang.org/x/sys/unix"
)

// KeepFilesInMemory moves the temporary files of this process and its children to /dev/shm, where creating and syncing them is
// cheap. TestMain calls it in a package that creates many git repositories or data directories. It does nothing if TMPDIR is
// set, or if /dev/shm is small or cannot hold programs, as in a container. A full run stays on the real disk.
func KeepFilesInMemory() {
	const dir, neededBytes = "/dev/shm", 2 << 30
	if Full() || os.Getenv("TMPDIR") != "" {
		return
	}
	var stat unix.Statfs_t
	if unix.Statfs(dir, &stat) != nil || unix.Access(dir, unix.W_OK) != nil {
		return
	}
	isRoomy := uint64(stat.Bavail)*uint64(stat.Bsize) >= neededBytes
	runsPrograms := stat.Flags&unix.ST_NOEXEC == 0
	if isRoomy && runsPrograms {
		os.Setenv("TMPDIR", dir)
	}
}
