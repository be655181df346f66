package convert

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A Folder is what another tool uploads in place of the folder of an npm package.
type Folder struct {
	ID      string // of the package
	Source  string // the setting, as in "pkgRoot in .releaserc"
	Command string // that uploads it

	dir string // from the folder of the package, or unknownFolder
}

// unknownFolder stands for a folder that only the other tool can tell.
const unknownFolder = "FOLDER"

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
			found = slices.Insert(found, 0, Folder{dir: dir, Source: "publishConfig.directory in " + p.Manifest})
		}
		for _, f := range found {
			dir := path.Clean(f.dir)
			isPackage := slices.ContainsFunc(pr.Packages, func(other *plan.Package) bool { return other.Dir == dir })
			if dir != "." && !isPackage {
				folders = append(folders, Folder{ID: p.ID, Source: f.Source, Command: uploadCommand(a, dir)})
				break
			}
		}
	}
	return folders
}

// uploadCommand returns the command that uploads a folder for a package. It runs npm in the root of
// the workspace, because npm 9 ignores its argument inside a member. It passes the variable for
// provenance on, because only a flag outranks publishConfig.provenance.
func uploadCommand(a workspace.Artifact, dir string) (command string) {
	if a.Dir != a.Root {
		member := strings.TrimPrefix(a.Dir, a.Root+"/")
		command = "cd .." + strings.Repeat("/..", strings.Count(member, "/")) + " && "
		if dir != unknownFolder {
			dir = path.Join(member, dir)
		}
	}
	return command + "npm publish " + phrase.ShellQuote("./"+dir) + " ${npm_config_provenance:+--provenance=$npm_config_provenance}"
}

// foldersIn returns the folders that the settings in a directory name, without their packages.
func (c *converter) foldersIn(dir string) (found []Folder) {
	for _, place := range [][2]string{
		{"package.json", "lerna.command.publish.directory"},
		{"lerna.json", "command.publish.contents"}, {"lerna.json", "command.publish.directory"}, {"lerna.json", "contents"},
	} {
		root, _ := c.open(path.Join(dir, place[0])) // a broken file of another tool must not stop tesd
		if name := root.Str(strings.Split(place[1], ".")...); name != "" {
			found = append(found, Folder{dir: name, Source: place[1] + " in " + root.file})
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
				name = unknownFolder
			}
			if option != "" {
				found = append(found, Folder{dir: name, Source: option + " in " + f.Path})
			}
		}
	}
	return found
}
