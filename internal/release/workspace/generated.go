package workspace

import (
	"path"
	"strings"

	"github.com/tesd/tesd/internal/text/lazyregexp"
)

var lockFile = lazyregexp.New(`\b(lock(b|file|\.json|\.ya?ml|\.txt)?|shrinkwrap\.json|go(\.work)?\.sum)$`)

// IsLockFile reports whether a path has the name of a package manager's lock file.
func IsLockFile(name string) bool { return lockFile.MatchString(name) }

// IsGenerated reports whether a tool writes a file, so that a search for versions must skip it.
func IsGenerated(name string) bool {
	vendored := strings.Contains("/"+name, "/vendor/")
	isBuilt := strings.HasSuffix(name, ".min.js") || strings.HasSuffix(name, "-min.js") || strings.Contains("/"+name, "/dist/")
	return vendored || isBuilt || IsLockFile(name) || path.Base(name) == "go.mod"
}
