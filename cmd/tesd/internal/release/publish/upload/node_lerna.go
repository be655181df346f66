package upload

import (
	"cmp"
	"context"
	"fmt"
	"path"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// A lernaProject is a folder with settings of Lerna or Lerna-Lite.
type lernaProject struct {
	dir, file string          // from the root of the checkout
	settings  *manifest.Value // nil if tesd cannot read the file
}

// registry returns the registry in the project's own settings, or "".
func (l *lernaProject) registry() string {
	commands := l.settings.Get("command")
	return cmp.Or(commands.Str("publish", "registry"), commands.Str("version", "registry"), l.settings.Str("registry"))
}

// findLerna returns the nearest project at or above the package, whichever packages that project
// lists. It returns nil if there is none.
func (p nodePackage) findLerna() *lernaProject {
	for dir := p.Dir; ; dir = path.Dir(dir) {
		for _, base := range []string{"lerna.json", "lerna.jsonc", "lerna.json5"} {
			if file := path.Join(dir, base); p.has(dir, base) {
				return &lernaProject{dir, file, readSettings(p.path(file), "lerna.json")}
			}
		}
		// A member can have this field too, for options of its own, but without a version.
		settings := p.PackageJSON(dir).Get("lerna")
		if settings != nil && (dir != p.Dir || settings.Get("version") != nil) {
			return &lernaProject{dir, path.Join(dir, "package.json"), settings}
		}
		if dir == "." {
			return nil
		}
	}
}

// lernaRegistry returns the address to which Lerna would upload the package, with its variables not
// yet replaced, and the file that names it. The address is empty if it cannot conflict with x.
//
// The user's general registry is left out, because it says nothing about this project.
func (p nodePackage) lernaRegistry(l *lernaProject, x index) (address, file string) {
	npmrc := path.Join(l.dir, ".npmrc")
	ofScope := npmrcText(p.path(npmrc), p.scopeKey())
	ofUsersScope := npmrcText(p.userNPMRC(), p.scopeKey())
	own := l.registry()
	switch {
	case p.ownScopeRegistry() != "":
		return p.ownScopeRegistry(), p.Manifest.File.Path
	case ofScope != "":
		return ofScope, npmrc
	case x.isOfScope: // a scope's registry beats the general ones
		return "", ""
	case ofUsersScope != "":
		return ofUsersScope, p.userNPMRC()
	case own != "":
		return own, l.file
	}
	return npmrcText(p.path(npmrc), "registry"), npmrc
}

// checkLerna returns an error if Lerna would upload the package to another registry than x, and
// nobody has chosen x. Lerna applies the settings of its folder to every package, whereas the
// package manager reads only its own, such as loginFile.
//
// The caller checks the choices that only its package manager knows.
func (p nodePackage) checkLerna(ctx context.Context, x index, loginFile string) error {
	l := p.findLerna()
	if l == nil || p.runsNoQueries && x.isPublicNPM() { // only npm can tell whether a file spells out the default
		return nil
	}
	text, file := p.lernaRegistry(l, x)
	if text == "" {
		return nil
	}
	address, isComplete := p.expand(text)
	ofLerna := p.indexAt(ctx, cmp.Or(address, text))
	if x.isSameAs(ofLerna) || p.isChosenBelow(ctx, l, x) {
		return nil
	}
	// The two may still be one registry if a variable is not set, or if npm does not tell its default.
	// Such a doubt stops only a package that certainly misses the .npmrc of Lerna's folder.
	mayBothBePublic := (x.isPublicNPM() || ofLerna.isPublicNPM()) && p.publicRegistry(ctx) == ""
	missesNPMRC := file == path.Join(l.dir, ".npmrc") && path.Dir(loginFile) != l.dir
	if (!isComplete || mayBothBePublic) && !missesNPMRC {
		return nil
	}
	return fmt.Errorf("%s names the registry %s, but %s would go to %s. Lerna applies that setting to the packages below %s, but %s does not.\n%s",
		file, ofLerna, p.Name, x, l.file, p.Tool(p.Artifact), p.adviseChoice(x, loginFile))
}

// isChosenBelow reports whether the package, a workspace below Lerna's folder, or a variable names
// the registry x.
func (p nodePackage) isChosenBelow(ctx context.Context, l *lernaProject, x index) bool {
	for dir := p.Dir; dir != l.dir; dir = path.Dir(dir) {
		if p.isInNPMRC(dir, x) {
			return true
		}
	}
	return p.isInManifest(x) || p.isInVariable(ctx, x)
}
