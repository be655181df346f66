package upload

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/text/textfile"
)

// doubtYarnrc returns a warning if the .yarnrc of a Yarn 1 project names another registry for the
// package than x, to which npm uploads. Otherwise it returns "". That registry may be a mirror for
// downloads, so it is no reason to refuse.
func (n npm) doubtYarnrc(ctx context.Context, x index) string {
	if !n.mayUseYarnClassic() || n.ownRegistry() != "" || n.ownScopeRegistry() != "" {
		return ""
	}
	address, file := n.yarnrcSetting(n.scopeKey())
	if address == "" && x.isGeneral {
		address, file = n.yarnrcSetting("registry")
		if address != "" && (n.isInNPMRC(n.settingsDir(), x) || n.isInVariable(ctx, x)) {
			return ""
		}
	}
	if address == "" {
		return ""
	}
	ofYarn := n.indexAt(ctx, address)
	if x.isSameAs(ofYarn) {
		return ""
	}
	return fmt.Sprintf("%s names the registry %s, but %s goes to %s, because npm uploads for Yarn 1 and ignores that file. %s",
		file, ofYarn, n.Name, x, n.adviseChoice(x, path.Join(n.settingsDir(), ".npmrc")))
}

// mayUseYarnClassic reports whether the workspace declares Yarn, or at least shows no sign of npm.
// Many libraries commit no lock file.
func (n npm) mayUseYarnClassic() bool {
	if declared := n.PackageJSON(n.Root).Str("packageManager"); declared != "" {
		return strings.HasPrefix(declared, "yarn@")
	}
	return n.has(n.Root, "yarn.lock") || !n.has(n.Root, "package-lock.json")
}

// yarnrcLine matches a line such as `"@acme:registry" "https://npm.acme.example/"`. The quotes are
// optional, and a colon may follow the key.
var yarnrcLine = lazyregexp.New(`(?m)^[ \t]*["']?([^\s"'#]+?)["']?:?[ \t]+["']?([^\s"']+)`)

// yarnrcSetting returns a setting from the nearest .yarnrc of the checkout that has it, and that
// file.
func (n npm) yarnrcSetting(key string) (value, file string) {
	for dir := n.Dir; ; dir = path.Dir(dir) {
		file = path.Join(dir, ".yarnrc")
		text, _ := textfile.Read(n.path(file)) // it is usually missing
		for _, line := range yarnrcLine.FindAllStringSubmatch(string(text), -1) {
			if line[1] == key {
				value = line[2]
			}
		}
		if value != "" || dir == "." {
			expanded, _ := n.expand(value)
			return cmp.Or(expanded, value), file
		}
	}
}
