package convert

import (
	"path"
	"slices"
	"strings"
)

// listUnreadTools lists the settings of the release tools that have no converter, at the root and in each package. Such a
// setting may keep a package private, as "npm.publish: false" of release-it does, so the user must learn that tesd ignores it.
func (c *converter) listUnreadTools() {
	if c.project.Changesets != nil { // Lerna is then not converted, but it may still upload what Changesets has versioned
		c.listKeys("Lerna", "lerna.json", "registry", "command.publish.registry")
	}
	dirs := []string{"."}
	for _, p := range c.project.Packages {
		dirs = append(dirs, p.Dir)
	}
	for _, dir := range dirs {
		c.listKeys("Nx", path.Join(dir, "nx.json"), "release", "targetDefaults.nx-release-publish")
		c.listKeys("Nx", path.Join(dir, "project.json"), "release", "targets.nx-release-publish")
		c.listKeys("Nx", path.Join(dir, "package.json"), "nx.release", "nx.targets.nx-release-publish")
		c.listKeys("release-it", path.Join(dir, "package.json"), "release-it")
		for _, extension := range []string{"json", "yaml", "yml", "toml", "js", "cjs", "mjs", "ts"} {
			c.listFile("release-it", path.Join(dir, ".release-it."+extension))
		}
		c.listKeys("cargo-release", path.Join(dir, "Cargo.toml"), "workspace.metadata.release", "package.metadata.release")
		c.listFile("cargo-release", path.Join(dir, "release.toml"))
	}
}

// listKeys lists those of some dotted keys that a file has.
func (c *converter) listKeys(tool, file string, keys ...string) {
	root, _ := c.open(file) // a broken file of another tool must not stop tesd
	for _, key := range keys {
		o := toolOption{Value: root.Get(strings.Split(key, ".")...), file: file, key: key}
		c.reject(o, "tesd does not read the settings of "+tool)
	}
}

// listFile lists a file that has only the settings of a tool, if it exists.
func (c *converter) listFile(tool, file string) {
	line := file + " is not converted: tesd does not read the settings of " + tool
	if c.project.Workspace.Read(file) != nil && !slices.Contains(c.unconverted, line) {
		c.unconverted = append(c.unconverted, line)
	}
}
