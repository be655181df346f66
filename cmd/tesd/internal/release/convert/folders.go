package convert

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A Folder is what another tool uploads in place of the folder of an npm package.
type Folder struct {
	ID     string // of the package
	Dir    string // from the folder of the package, or "FOLDER" if only the other tool can tell
	Source string // the setting, as in "pkgRoot in .releaserc"
}

// folderOption matches the option that names such a folder in semantic-release, release-it and Nx,
// or a script's flag for Lerna. It reads text, because the settings of these tools can be code.
//
//	["@semantic-release/npm", {pkgRoot: "dist"}]
//	"release": "lerna publish --contents dist"
var folderOption = lazyregexp.New(`(?m)(?:^[ \t]*(?:#|//).*)|(?:\b(pkgRoot|publishPath|packageRoot)["']?\s*[:=]|lerna publish.* (--contents)[ =])\s*(["']?)([^"'\s,}]*)`)

// Folders returns the npm packages whose sources tesd would upload, although a setting of another
// tool names a built folder. A package with its own setting "upload" is not among them.
func Folders(pr *plan.Project) (folders []Folder) {
	c := &converter{project: pr}
	inRoot := c.foldersIn(".")
	for _, p := range pr.Packages {
		isOpen := !p.Excluded && pr.Config.Packages[p.ID].Upload == "" && (!p.Private || len(pr.Packages) == 1)
		if p.Ecosystem != workspace.NPM || !isOpen {
			continue
		}
		found := slices.Concat(c.foldersIn(p.Dir), inRoot)
		a := p.Manifests()[0]
		if dir := a.Manifest.Str("publishConfig", "directory"); dir != "" {
			if m, err := workspace.ManagerOf(pr.Workspace.Root(), a); err == nil && m.UploadsOwnDirectory {
				continue
			}
			found = slices.Insert(found, 0, Folder{Dir: dir, Source: "publishConfig.directory in " + p.Manifest})
		}
		for _, f := range found {
			f.ID, f.Dir = p.ID, path.Clean(f.Dir)
			isPackage := slices.ContainsFunc(pr.Packages, func(other *plan.Package) bool { return other.Dir == f.Dir })
			if f.Dir != "." && !isPackage {
				folders = append(folders, f)
				break
			}
		}
	}
	return folders
}

// foldersIn returns the folders that the settings in a directory name, without their packages.
func (c *converter) foldersIn(dir string) (found []Folder) {
	for _, place := range [][2]string{
		{"package.json", "lerna.command.publish.directory"},
		{"lerna.json", "command.publish.contents"}, {"lerna.json", "command.publish.directory"}, {"lerna.json", "contents"},
	} {
		root, _ := c.open(path.Join(dir, place[0])) // a broken file of another tool must not stop tesd
		if name := root.Str(strings.Split(place[1], ".")...); name != "" {
			found = append(found, Folder{Dir: name, Source: place[1] + " in " + root.file})
		}
	}
	bases := []string{"package.json", "nx.json", "project.json", ".releaserc"}
	for _, extension := range settingsExtensions() {
		bases = append(bases, ".releaserc."+extension, "release.config."+extension, ".release-it."+extension)
	}
	for _, base := range bases {
		f := c.project.Workspace.Read(path.Join(dir, base))
		if f == nil {
			continue
		}
		for _, m := range folderOption.FindAllStringSubmatch(f.Text, -1) {
			option, name := cmp.Or(m[1], m[2]), m[4]
			isComputed := m[3] == "" && (strings.HasSuffix(base, "js") || strings.HasSuffix(base, "ts")) || strings.ContainsAny(name, "{$")
			if isComputed || option == "packageRoot" { // Nx counts from the root
				name = "FOLDER"
			}
			if option != "" {
				found = append(found, Folder{Dir: name, Source: option + " in " + f.Path})
			}
		}
	}
	return found
}
