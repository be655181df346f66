package upload

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/checkout/manifest"
)

// checkBuilt returns an error if a package that needs a build has none of its entry points. The package managers would
// upload it without its code, and report success.
func (p nodePackage) checkBuilt() error {
	entryPoints := p.entryPoints()
	if len(entryPoints) == 0 || slices.ContainsFunc(entryPoints, p.hasEntryPoint) {
		return nil
	}
	missing := entryPoints[0]
	if !p.needsBuild(missing.Text) {
		return nil
	}
	return missing.Errorf("%s does not exist, so the package would have no code. Run the command again with --build SCRIPT, or correct this path", missing.Text)
}

// needsBuild reports whether a build script may write a missing file, and the upload runs no script that could call it.
func (p nodePackage) needsBuild(file string) bool {
	hasScript := func(name string) bool { return p.Manifest.Get("scripts", name) != nil }
	if slices.ContainsFunc([]string{"prepublishOnly", "prepublish", "prepack", "prepare"}, hasScript) {
		return false
	}
	if hasScript("build") {
		return true
	}
	// "npm init" names index.js, even in a package that never gets any code.
	return file != "index.js" && p.settings(p.Root, "package.json").Get("scripts", "build") != nil
}

// entryPoints returns the files through which users load or run the package.
func (p nodePackage) entryPoints() (files []*manifest.Value) {
	if path.Clean(p.ownDirectory()) != "." {
		return nil // that folder has another manifest
	}
	var add func(*manifest.Value)
	add = func(v *manifest.Value) {
		for _, child := range v.All() {
			add(child)
		}
		if v == nil || v.Kind != manifest.Scalar {
			return
		}
		isPattern, isCode := strings.Contains(v.Text, "*"), !slices.Contains([]string{"", "null", "./package.json"}, v.Text)
		if isCode && !isPattern {
			files = append(files, v)
		}
	}
	for _, field := range []string{"main", "exports", "bin"} {
		add(cmp.Or(p.Manifest.Get("publishConfig", field), p.Manifest.Get(field)))
	}
	return files
}

// hasEntryPoint reports whether a file exists. Node.js allows "main" to omit the extension.
func (p nodePackage) hasEntryPoint(file *manifest.Value) bool {
	return slices.ContainsFunc([]string{"", ".js", ".json", ".node"}, func(extension string) bool {
		return p.has(p.Dir, file.Text+extension)
	})
}
