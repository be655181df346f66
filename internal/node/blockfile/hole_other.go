//go:build !linux

package blockfile

import "os"

// punchHole does nothing, so the space of the extent stays in the file until a later block takes it.
func punchHole(*os.File, extent) {}
