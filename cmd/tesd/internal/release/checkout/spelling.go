package checkout

import (
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// warnOfOtherCase reports the members whose folder git spells in another case. On macOS and
// Windows, git does not notice that p/Button was renamed to p/button. Its commits keep the old
// name, and so they do not count for the package that tesd finds on disk.
func (c *Checkout) warnOfOtherCase(w *workspace.Workspace, tracked []string) {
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
				c.Warnf("git knows the folder %s as %s, so the plan may miss its changes. "+
					"Give the folder the name that git has", dir, inGit)
			}
		}
	}
}

// isAnotherFolder reports whether name exists beside the folder dir, as it can where case matters.
func (c *Checkout) isAnotherFolder(name, dir string) bool {
	full := filepath.Join(c.Root, name)
	_, err := os.Stat(full)
	return err == nil && !isSameFolder(full, filepath.Join(c.Root, dir))
}
