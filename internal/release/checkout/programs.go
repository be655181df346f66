package checkout

import (
	"go/build"
	"path/filepath"
)

// isGoProgram reports whether the Go module in a folder is a program. The package in that folder decides, because a
// library can have tools in cmd. Without such a package, the module is a program if it has that folder.
func (c *Checkout) isGoProgram(dir string) bool {
	if pkg, _ := build.ImportDir(filepath.Join(c.Root, dir), 0); len(pkg.GoFiles) > 0 {
		return pkg.IsCommand()
	}
	commands, _ := c.readDir(dir + "/cmd")
	return len(commands) > 0
}
