package blockfile

import (
	"os"

	"golang.org/x/sys/unix"
)

// punchHole returns the space of an extent to the file system, if that supports holes.
func punchHole(f *os.File, e extent) {
	unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, e.start, e.end-e.start)
}
