package archive

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/text/phrase"
)

// inspectTypes finds the declarations that the manifest names, and for which TypeScript finds
// nothing in the archive. It looks beside the JavaScript of "exports", but not beside "main".
//
//	{"types": "ui.d.ts", "exports": {".": {"types": "./ui.d.ts", "import": "./ui.mjs"}}}
func (a *Archive) inspectTypes(m nodeManifest, f *Findings) {
	missing := a.missingTypes(m["exports"])
	for subpath, value := range m.object("exports") {
		if strings.HasPrefix(subpath, "./") && !strings.Contains(subpath, "*") {
			missing = append(missing, a.missingTypes(value)...)
		}
	}
	if named := cmp.Or(m.text("typings"), m.text("types")); named != "" {
		// These fields, unlike "exports", may omit the extension or name a folder.
		leadsToTypes := func(name string) bool {
			return slices.ContainsFunc([]string{name, name + ".js", name + "/index.js"}, a.hasTypes)
		}
		others := append(targetsFor(m["exports"], "types", "import", "require"), "index")
		others = append(others, redirections(m.object("typesVersions"), path.Clean(named))...)
		if !a.has(path.Join(".", named)) && !slices.ContainsFunc(append(others, named), leadsToTypes) {
			missing = append(missing, path.Clean(named))
		}
	}
	if missing != nil {
		slices.Sort(missing)
		f.defect("the archive lacks these declarations, which types, typings or exports name: %s. %s",
			phrase.List(slices.Compact(missing)), entryPointAdvice)
	}
}

// redirections returns the files that "typesVersions" puts in place of one. With
// {">=4": {"*": ["ts4/*"]}}, ui.d.ts becomes ts4/ui.d.ts.
func redirections(versions nodeManifest, name string) (files []string) {
	for version := range versions {
		for key, targets := range versions.object(version) {
			match := starPattern(path.Clean(key)).FindStringSubmatch(name)
			if match == nil {
				continue
			}
			for _, target := range textsIn(targets) {
				files = append(files, strings.Replace(target, "*", match[len(match)-1], 1))
			}
		}
	}
	return files
}

// missingTypes returns the declarations that a value in "exports" names in vain. TypeScript tries
// each condition that applies, until one leads to declarations. Those of code that the archive
// lacks do not count, because that code may be meant only for the workspace.
func (a *Archive) missingTypes(value any) (missing []string) {
	for _, condition := range []string{"import", "require"} {
		code, all := targetsFor(value, condition), targetsFor(value, "types", condition)
		isUsable := targetsForNode(value) == nil || slices.ContainsFunc(code, a.exports)
		if !isUsable || slices.ContainsFunc(all, a.hasTypes) {
			continue
		}
		for _, target := range all {
			if !slices.Contains(code, target) && !a.exports(target) {
				missing = append(missing, path.Clean(target))
			}
		}
	}
	return missing
}

// hasTypes reports whether TypeScript finds declarations or sources for the name of a file. For
// ui.mjs or ui.d.mts, those are ui.d.mts and ui.mts. For ui.css, it is ui.d.css.ts.
func (a *Archive) hasTypes(name string) bool {
	extension := path.Ext(name)
	candidates := []string{".d" + extension + ".ts"}
	switch extension {
	case "":
		return false
	case ".js", ".jsx", ".ts", ".tsx":
		candidates = []string{".d.ts", ".ts", ".tsx"}
	case ".mjs", ".mts":
		candidates = []string{".d.mts", ".mts"}
	case ".cjs", ".cts":
		candidates = []string{".d.cts", ".cts"}
	}
	stem := strings.TrimSuffix(strings.TrimSuffix(name, extension), ".d")
	return slices.ContainsFunc(candidates, func(ending string) bool { return a.has(path.Join(".", stem+ending)) })
}
