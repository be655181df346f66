package convert

import (
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// folderOption matches a comment, or an option that names the folder to upload, with its value. It
// reads text, because the settings of semantic-release and release-it can be code.
//
//	["@semantic-release/npm", {pkgRoot: "dist"}]
//	"release": "lerna publish --contents dist"
var folderOption = lazyregexp.New(`(?m)^[ \t]*(?:#|//).*|` +
	`(?:\b(pkgRoot|publishPath|packageRoot|contents)["']?\s*[:=]` +
	`|"publish"\s*:\s*\{[^}]*"(directory)"\s*:` +
	`|lerna publish.* (--contents)[ =])\s*["']?([^"'\s,]*)`)

// Folders returns the settings of other tools that upload a built folder, where tesd would upload
// the sources of an npm package. An example is "pkgRoot in .releaserc".
func Folders(pr *plan.Project) (settings []string) {
	dirs := map[string]bool{}
	for _, p := range pr.Packages {
		isOpen := !p.Excluded && pr.Config.Packages[p.ID].Upload == "" && (!p.Private || len(pr.Packages) == 1)
		// An upload either follows publishConfig.directory, or is refused.
		if p.Ecosystem == workspace.NPM && isOpen && p.Manifests()[0].Manifest.Str("publishConfig", "directory") == "" {
			dirs["."], dirs[p.Dir] = true, true
		}
	}
	names := []string{"package.json", "lerna.json", "nx.json", "project.json", ".releaserc"}
	for _, extension := range []string{"json", "yaml", "yml", "toml", "js", "cjs", "mjs", "ts"} {
		names = append(names, ".releaserc."+extension, "release.config."+extension, ".release-it."+extension)
	}
	for dir := range dirs {
		for _, name := range names {
			settings = append(settings, foldersIn(pr, path.Join(dir, name))...)
		}
	}
	slices.Sort(settings)
	return slices.Compact(settings)
}

// foldersIn returns the settings in a file that name another folder than that of a package.
func foldersIn(pr *plan.Project, file string) (settings []string) {
	f := pr.Workspace.Read(file)
	if f == nil {
		return nil
	}
	for _, m := range folderOption.FindAllStringSubmatch(f.Text, -1) {
		option, value := m[1]+m[2]+m[3], path.Clean(strings.TrimPrefix(m[4], "{projectRoot}"))
		isPackage := slices.ContainsFunc(pr.Packages, func(p *plan.Package) bool { return p.Dir == value })
		isUnrelated := option == "" || option == "contents" && path.Base(file) != "lerna.json"
		if !isUnrelated && value != "." && !isPackage {
			settings = append(settings, option+" in "+file)
		}
	}
	return settings
}
