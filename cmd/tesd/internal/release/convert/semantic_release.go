package convert

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// A semanticReleaseFile has the settings of semantic-release.
type semanticReleaseFile struct {
	*converter
	root toolOption

	// usesDefaults is false if the file extends shared settings, which may replace any default.
	usesDefaults bool
}

// semanticRelease converts the settings of semantic-release, unless they are code. It leaves a complete tesd.yaml alone:
// that repository has switched already, and the defaults of a leftover file or dependency would change its releases.
func (c *converter) semanticRelease() error {
	if !c.config.Infers() || c.project.Changesets != nil {
		return nil
	}
	root, err := c.openSemanticRelease()
	if err != nil {
		c.unconverted = append(c.unconverted, err.Error())
		return nil
	}
	if root.file == "" {
		return nil
	}
	f := semanticReleaseFile{converter: c, root: root, usesDefaults: !root.get("extends").exists()}
	c.hasLevels = true
	f.convertBranches()
	if o := c.take(root, "tagFormat"); o.exists() {
		c.addTags(f.forAll(o, strings.ReplaceAll(o.Text, "${version}", config.WholeVersion)))
	}
	f.convertPlugins()
	c.listRest(root, "$schema", "ci", "debug", "repositoryUrl")
	return nil
}

// openSemanticRelease returns the settings from the first place in which semantic-release looks. They have no file if the
// repository does not use that tool, and no value if it relies on the defaults.
func (c *converter) openSemanticRelease() (toolOption, error) {
	pkg, _ := c.open("package.json") // the workspace reports an invalid manifest
	if o := pkg.get("release"); o.exists() && o.Kind == manifest.Object {
		return o, nil
	}
	if root, err := c.open(".releaserc", ".releaserc.json", ".releaserc.yaml", ".releaserc.yml"); err != nil || root.exists() {
		return root, err
	}
	for _, base := range []string{".releaserc", "release.config"} {
		for _, extension := range []string{".js", ".cjs", ".mjs", ".ts"} {
			if name := base + extension; c.project.Workspace.Read(name) != nil {
				c.unconverted = append(c.unconverted, name+" is code, which tesd does not run. To convert it, write its settings to .releaserc.json, remove \"infer: false\" from "+config.FileName+", and run this command again")
				return toolOption{}, nil
			}
		}
	}
	if pkg.get("devDependencies").get("semantic-release").exists() {
		return pkg.get("release"), nil
	}
	return toolOption{}, nil
}

// packages returns the packages that the settings apply to. semantic-release gives a repository one version.
func (f semanticReleaseFile) packages() []*plan.Package {
	return slices.DeleteFunc(slices.Clone(f.project.Whole()), func(p *plan.Package) bool { return p.Excluded })
}

// forAll returns the same choice for each package.
func (f semanticReleaseFile) forAll(o toolOption, value string) []packageChoice {
	if len(f.packages()) == 0 {
		f.reject(o, "the packages of this repository do not share one version")
	}
	return sameChoice(f.packages(), o, value)
}

// maintenanceGlob is semantic-release's own pattern for branches such as 1.x and 1.2.x.
const maintenanceGlob = "+([0-9])?(.{+([0-9]),x}).x"

// convertBranches converts the branches for final versions to "branches", and the others to
// "publish.preid".
//
//	"branches": ["main", "1.x", {"name": "beta", "prerelease": true}]
func (f semanticReleaseFile) convertBranches() {
	all := f.take(f.root, "branches")
	if !all.exists() && f.usesDefaults {
		f.add(all, all.setting([]string{"main", "master", "*.x"}, "branches"))
		f.add(all, all.setting("alpha", "publish", "preid", "alpha"))
		f.add(all, all.setting("beta", "publish", "preid", "beta"))
		return
	}
	var patterns []string
	hasMainLine := false
	for _, o := range all.list() {
		name := o.Text
		if o.Kind == manifest.Object {
			name = o.Str("name")
		}
		prerelease := f.take(o, "prerelease")
		isUsual := slices.Contains([]string{"main", "master", "trunk", f.project.Branch.Default}, name)
		switch {
		case name == maintenanceGlob:
			patterns = append(patterns, "*.x")
		case needsMinimatch(name):
			f.reject(o, "tesd has no patterns like "+name)
		case prerelease.exists() && !prerelease.is("false"):
			f.convertPrerelease(o, name, prerelease)
		case plan.IsMaintenanceBranch(name), o.get("range").exists():
			patterns = append(patterns, name)
		case hasMainLine && !isUsual:
			f.reject(o, "tesd has no channels for final versions; to release pre-releases from "+name+", add it to publish.preid")
		default:
			patterns = append(patterns, name)
			hasMainLine = true
		}
		if o.Kind == manifest.Object {
			f.listRest(o, "name")
		}
	}
	if patterns != nil {
		f.add(all, all.setting(patterns, "branches"))
	}
}

// convertPrerelease converts a branch such as {"name": "next", "prerelease": "rc"} to
// publish.preid. In tesd, the name of the pre-releases is also their dist-tag.
func (f semanticReleaseFile) convertPrerelease(branch toolOption, name string, prerelease toolOption) {
	preid := prerelease.Text
	if prerelease.is("true") {
		preid = name
	}
	if branch.get("channel").is(preid) {
		f.take(branch, "channel")
	}
	f.add(prerelease, prerelease.setting(preid, "publish", "preid", name))
}
