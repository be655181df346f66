package checkout

import (
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// findOtherCase returns [plan.Facts.DirsInGit]. On macOS and Windows, git does not notice that
// p/Button was renamed to p/button. Its commits keep the old name, and they must still count for the
// package that tesd finds on disk.
func (c *Checkout) findOtherCase(w *workspace.Workspace, tracked []string) map[string][]string {
	names := make(map[string][]string)
	members := make(map[string]string) // their folders, by the name in lower case
	for _, dir := range w.MemberDirs() {
		members[strings.ToLower(dir)] = dir
	}
	seen := map[string]bool{".": true}
	for _, name := range tracked {
		for inGit := path.Dir(name); !seen[inGit]; inGit = path.Dir(inGit) {
			seen[inGit] = true
			dir := members[strings.ToLower(inGit)]
			if dir != "" && dir != inGit && !c.isAnotherFolder(inGit, dir) {
				names[dir] = append(names[dir], inGit)
			}
		}
	}
	return names
}

// isAnotherFolder reports whether name exists beside the folder dir, as it can where case matters.
func (c *Checkout) isAnotherFolder(name, dir string) bool {
	full := filepath.Join(c.Root, name)
	_, err := os.Stat(full)
	return err == nil && !isSameFolder(full, filepath.Join(c.Root, dir))
}
