package checkout

import (
	"go/build"
	"os"
	"path/filepath"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

var unimportedFolder = lazyregexp.New(`^[._]|^(cmd|internal|vendor|testdata|node_modules)$`)

// isGoProgram reports whether the Go module in a folder is a program. The package in that folder decides, because a
// library can have tools in cmd. Without such a package, a program has cmd, and no code that others could import.
func (c *Checkout) isGoProgram(dir string) bool {
	root := filepath.Join(c.Root, dir)
	if pkg, _ := build.ImportDir(root, 0); len(pkg.GoFiles) > 0 {
		return pkg.IsCommand()
	}
	commands, _ := c.readDir(dir + "/cmd")
	return len(commands) > 0 && !hasGoLibrary(root)
}

// hasGoLibrary reports whether others could import a package below a folder. Tests, commands and nested modules do not count.
func hasGoLibrary(parent string) bool {
	entries, _ := os.ReadDir(parent)
	return slices.ContainsFunc(entries, func(entry os.DirEntry) bool {
		dir := filepath.Join(parent, entry.Name())
		if !entry.IsDir() || unimportedFolder.MatchString(entry.Name()) {
			return false
		}
		pkg, _ := build.ImportDir(dir, 0)
		_, err := os.Stat(filepath.Join(dir, "go.mod"))
		isLibrary, isOtherModule := len(pkg.GoFiles) > 0 && !pkg.IsCommand(), err == nil
		return !isOtherModule && (isLibrary || hasGoLibrary(dir))
	})
}
