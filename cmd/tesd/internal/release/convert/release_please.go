package convert

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// A releasePleaseFile is a release-please-config.json.
type releasePleaseFile struct {
	layeredFile // with the packages that the file lists
}

// releasePlease converts the settings and the manifest of release-please.
func (c *converter) releasePlease() error {
	root, err := c.open("release-please-config.json")
	if err != nil || !root.exists() {
		return err
	}
	versions, err := c.open(".release-please-manifest.json")
	if err != nil {
		return err
	}
	f := &releasePleaseFile{layeredFile{converter: c, defaults: root}}
	f.findPackages()
	f.convertPlugins()
	f.excludeUnlisted()
	f.convertTags()
	f.convertChangelogs()
	f.convertLevels()
	f.convertSections()
	f.convertTitle()
	for i := range f.ids {
		f.convertBaseline(i, versions)
		f.convertExcludedPaths(i)
		f.convertExtraFiles(i)
	}
	for _, object := range append([]toolOption{root}, f.entries...) {
		c.listRest(object, "$schema", "release-type")
	}
	return nil
}

// findPackages finds the package for each folder in an option like `"packages": {"libs/ui": {}}`.
func (f *releasePleaseFile) findPackages() {
	byDir := make(map[string]*plan.Package)
	for _, p := range f.project.Packages {
		for _, dir := range p.Dirs {
			byDir[dir] = cmp.Or(byDir[dir], p)
		}
	}
	whole := f.project.Whole()
	for _, entry := range f.take(f.defaults, "packages").children() {
		entry.key = `packages["` + entry.Key.Text + `"]`
		p := byDir[path.Clean(entry.Key.Text)]
		if isRoot := path.Clean(entry.Key.Text) == "."; p == nil && isRoot && whole != nil {
			p = whole[0] // the root of a workspace whose members share a version
		}
		if p == nil {
			f.reject(entry, "tesd finds no package in that folder")
		} else {
			f.ids, f.entries = append(f.ids, p.ID), append(f.entries, entry)
		}
	}
}

// excludeUnlisted leaves out the packages that the file does not list, unless they share a version with a listed one. A
// person must decide about a package with release tags, because something else may release it.
func (f *releasePleaseFile) excludeUnlisted() {
	if f.ids == nil {
		return
	}
	isListed := func(p *plan.Package) bool { return slices.Contains(f.ids, p.ID) }
	var batch []convertedSetting
	for _, p := range f.project.Packages {
		if !p.Excluded && !slices.ContainsFunc(p.VersionGroup.Members, isListed) {
			s := f.defaults.get("packages").exclusion(p)
			s.Weak = p.Tags != nil
			batch = append(batch, s)
		}
	}
	f.addTogether(batch...)
}

// resolve returns the path of a file that the options of a package name. A leading slash stands for the root.
func (f *releasePleaseFile) resolve(i int, name string) string {
	if fromRoot, ok := strings.CutPrefix(name, "/"); ok {
		return path.Clean(fromRoot)
	}
	return path.Join(f.entries[i].Key.Text, name)
}

// component returns the name that release-please has for a package in tags and groups, or "" if it
// has none. By default, the component of @acme/ui is ui.
func (f *releasePleaseFile) component(i int) string {
	given := f.option(i, "package-name")
	name := given.Str()
	readsName := slices.Contains([]string{"", "node", "expo", "rust", "helm", "dart"}, f.option(i, "release-type").Str())
	if readsName && !given.exists() {
		name = f.project.Package(f.ids[i]).Name
	}
	if strings.HasPrefix(name, "@") {
		name = path.Base(name)
	}
	return cmp.Or(f.option(i, "component").Str(), name)
}

// convertPlugins converts the plugins, written as "node-workspace" or {"type": "node-workspace"}.
func (f *releasePleaseFile) convertPlugins() {
	for _, plugin := range f.take(f.defaults, "plugins").children() {
		switch kind := cmp.Or(plugin.Str("type"), plugin.Str()); kind {
		case "node-workspace", "cargo-workspace": // tesd always moves the ranges within a workspace
			f.listRest(plugin, "type", "merge")
		case "linked-versions":
			f.convertLinkedVersions(plugin)
		default:
			plugin.key += " (" + kind + ")"
			f.noEquivalent(plugin)
		}
	}
}

// convertLinkedVersions makes a group of {"type": "linked-versions", "components": ["a", "b"]}.
func (f *releasePleaseFile) convertLinkedVersions(plugin toolOption) {
	byComponent := make(map[string]string)
	for i, id := range f.ids {
		byComponent[f.component(i)] = id
	}
	var ids []string
	for _, component := range plugin.get("components").children() {
		if id := byComponent[component.Text]; id != "" {
			ids = append(ids, id)
		} else {
			f.reject(component, "no package has the component "+component.Text)
		}
	}
	f.addGroup(plugin, ids, false)
}

// convertTags converts the options that change release-please's default tag, such as ui-v1.2.0. For
// example, `"tag-separator": "/"` becomes "{unscoped}/v{version}".
func (f *releasePleaseFile) convertTags() {
	var choices []packageChoice
	for i, id := range f.ids {
		withComponent, withV, separator := f.option(i, "include-component-in-tag"), f.option(i, "include-v-in-tag"), f.option(i, "tag-separator")
		sources := []toolOption{withComponent, withV, separator, f.option(i, "component"), f.option(i, "package-name")}
		first := slices.IndexFunc(sources, toolOption.exists)
		if first < 0 {
			continue
		}
		format := config.WholeVersion
		if !withV.is("false") {
			format = "v" + format
		}
		if component := f.component(i); component != "" && !withComponent.is("false") {
			format = componentInTag(f.project.Package(id), component) + cmp.Or(separator.Str(), "-") + format
		}
		choices = append(choices, packageChoice{id, format, sources[first]})
	}
	f.addTags(choices)
}

// componentInTag returns the placeholder that gives a component, or else the component itself. It prefers {unscoped},
// which serves packages with and without a scope.
func componentInTag(p *plan.Package, component string) string {
	for _, placeholder := range []string{"{unscoped}", "{name}", "{dir}", "{folder}"} {
		if string(config.TagFormat(placeholder).For(p.ID, p.Dir)) == component {
			return placeholder
		}
	}
	return component
}

// convertChangelogs converts skip-changelog and changelog-path. For a package in a subfolder,
// "NEWS.md" becomes "{dir}/NEWS.md".
func (f *releasePleaseFile) convertChangelogs() {
	var choices []packageChoice
	for i, id := range f.ids {
		switch skip, name := f.option(i, "skip-changelog"), f.option(i, "changelog-path"); {
		case skip.is("true"):
			choices = append(choices, packageChoice{id, config.Off, skip})
		case name.exists():
			file := f.resolve(i, name.Text)
			if below, ok := strings.CutPrefix(file, f.project.Package(id).Dir+"/"); ok {
				file = "{dir}/" + below
			}
			choices = append(choices, packageChoice{id, file, name})
		}
	}
	f.addChangelogs(choices)
}

// convertLevels converts options such as `"versioning": "always-bump-patch"` to commit rules.
func (f *releasePleaseFile) convertLevels() {
	f.hasLevels = true
	switch o := f.unanimous("versioning"); o.Str() {
	case "default":
	case "always-bump-patch":
		f.addLevel(o, "breaking", intent.Patch)
		f.addLevel(o, "feat", intent.Patch)
		f.addLevelBelowOne(o, "breaking", intent.Patch)
	default:
		f.noEquivalent(o)
	}
	if o, off := f.offBelowOne("bump-minor-pre-major"); off {
		f.addLevelBelowOne(o, "breaking", f.commitOfType("breaking").Level)
	}
	if o := f.unanimous("bump-patch-for-minor-pre-major"); o.is("true") {
		f.addLevelBelowOne(o, "feat", intent.Patch)
	}
}

// convertSections converts the sections of the changelog. A commit starts a release exactly if its
// section is visible.
//
//	[{"type": "feat", "section": "Features"}, {"type": "docs", "hidden": true}]
func (f *releasePleaseFile) convertSections() {
	sections := f.unanimous("changelog-sections")
	for _, section := range sections.children() {
		switch kind := section.Str("type"); {
		case kind == "", section.get("scope").exists():
			f.noEquivalent(section)
		case section.get("hidden").is("true"):
			f.addLevel(sections, kind, intent.None)
		default:
			f.addReleasingType(sections, kind)
			f.addSection(sections, kind, section.Str("section"))
		}
	}
}

// convertTitle converts the title of the release pull request, which is also the subject of its
// commit. For example, "release${component} ${version}" becomes "release {versions}".
func (f *releasePleaseFile) convertTitle() {
	var o toolOption
	if separate := f.defaults.get("separate-pull-requests"); separate.is("true") || !separate.exists() && len(f.ids) == 1 {
		o = f.unanimous("pull-request-title-pattern")
	} else {
		o = f.take(f.defaults, "group-pull-request-title-pattern")
	}
	// ${component} starts with a space.
	subject := strings.NewReplacer("${component} ${version}", " {versions}", "${version}", "{version}").Replace(o.Str())
	if strings.Contains(subject, "${") {
		f.reject(o, "the subject of a release commit can have only versions as placeholders")
	} else if o.exists() {
		f.add(o, o.setting(strings.Join(strings.Fields(subject), " "), "commit-message"))
	}
}

// convertBaseline converts the last release of a package that has no tag. If it has one, a higher
// version in the manifest belongs to a merged pull request that still awaits its release. versions
// is that manifest, such as {"libs/ui": "1.2.0"}.
func (f *releasePleaseFile) convertBaseline(i int, versions toolOption) {
	p, last, bootstrap := f.project.Package(f.ids[i]), f.take(f.defaults, "last-release-sha"), f.take(f.defaults, "bootstrap-sha")
	if p.Excluded {
		return
	}
	if p.Tags != nil {
		f.reject(last, "commits count from the last release tag")
		return
	}
	var baseline config.Baseline
	source := bootstrap
	if last.exists() {
		source = last
	}
	if f.project.Ancestry.Contains(source.Str()) {
		baseline.Commit = source.Text
	} else {
		f.reject(source, "HEAD does not contain that commit")
	}
	if released := versions.get(f.entries[i].Key.Text); released.exists() && !released.is("0.0.0") {
		released.key = `"` + released.Key.Text + `"`
		source, baseline.Version = released, released.Text
	}
	if baseline != (config.Baseline{}) {
		f.add(source, source.setting(baseline, "packages", p.ID, "baseline"))
	}
}

// convertExcludedPaths converts the folders whose commits do not count. They are relative to the
// root. For example, "libs/ui/docs" becomes the pattern "!libs/ui/docs/**".
func (f *releasePleaseFile) convertExcludedPaths(i int) {
	all := f.option(i, "exclude-paths")
	if !all.exists() {
		return
	}
	key := []string{"packages", f.ids[i], "paths"}
	if all.inherited {
		key = []string{"paths"}
	}
	layout := plan.NewLayout(f.project)
	escape := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, "{", `\{`)
	for _, o := range all.children() {
		dir := path.Clean(strings.Trim(o.Text, "/"))
		if slices.Contains(layout.Owners(dir+"/file"), f.project.Package(f.ids[i])) {
			f.add(o, all.item("!"+escape.Replace(dir)+"/**", key...))
		}
	}
}
