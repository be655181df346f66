package checkout

import (
	"go/build"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// isGoProgram reports whether the Go module in a folder is a program. The package in that folder decides, because a
// library can have tools in cmd. Without such a package, a program has cmd, and no code that others could import.
func (c *Checkout) isGoProgram(dir string) bool {
	root := filepath.Join(c.Root, dir)
	if pkg, _ := build.ImportDir(root, 0); len(pkg.GoFiles) > 0 {
		return pkg.IsCommand()
	}
	commands, _ := c.readDir(dir + "/cmd")
	hasLibrary := false
	_ = fs.WalkDir(os.DirFS(root), ".", func(name string, _ fs.DirEntry, _ error) error { // skips what it cannot read
		if name == "cmd" || name == "internal" || name == "vendor" {
			return fs.SkipDir
		}
		hasLibrary = hasLibrary || path.Ext(name) == ".go"
		return nil
	})
	return len(commands) > 0 && !hasLibrary
}
