package workspace

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// InstallTimes returns the modification times of the files that installing from a lock file writes,
// but a build does not. npm, pnpm and Yarn keep a record of what they have installed. Bun has none,
// so the folders of the packages stand in for it.
func InstallTimes(root, lockFile string) map[string]int64 {
	var records []string
	for _, m := range Managers() {
		records = append(records, m.InstallRecords...)
	}
	dir := filepath.Join(root, path.Dir(lockFile))
	times := modificationTimes(dir, records)
	if len(times) > 0 {
		return times
	}
	packages, _ := fs.Glob(os.DirFS(dir), "node_modules/[^.]*") // the pattern is valid
	return modificationTimes(dir, append(packages, "node_modules/.bun"))
}

// modificationTimes returns the times of those files in a folder that exist.
func modificationTimes(dir string, names []string) map[string]int64 {
	times := make(map[string]int64)
	for _, name := range names {
		if info, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			times[name] = info.ModTime().UnixNano()
		}
	}
	return times
}
