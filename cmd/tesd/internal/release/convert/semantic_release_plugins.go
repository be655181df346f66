package convert

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// convertPlugins converts the options of the plugins, and also what it means that a plugin is
// missing.
//
//	"plugins": ["@semantic-release/git", ["@semantic-release/npm", {"npmPublish": false}]]
func (f semanticReleaseFile) convertPlugins() {
	all := f.take(f.root, "plugins")
	used := make(map[string]bool)
	for _, o := range all.list() {
		name, _ := splitPlugin(o)
		used[name] = true
	}
	f.convertCommitRules(f.root) // options at the top level reach all plugins
	for _, o := range all.list() {
		name, options := splitPlugin(o)
		switch name {
		case "commit-analyzer", "release-notes-generator":
			f.convertCommitRules(options)
		case "changelog":
			path := changelog.DefaultName
			if file := f.take(options, "changelogFile"); file.exists() {
				path = file.Text
			}
			f.addChangelogs(f.forAll(o, path))
		case "npm":
			f.convertNPM(options)
		case "git":
			f.convertMessage(f.take(options, "message"))
			f.reject(f.take(options, "assets"), "tesd commits every change of a release, including those of prepare, except in files that git ignores")
		case "github", "gitlab", "@saithodev/semantic-release-gitea":
			used["forge"] = true
			if draft := f.take(options, "draftRelease"); draft.is("true") {
				f.add(draft, draft.setting(config.Draft, "forge-releases"))
			}
		case "exec":
			f.convertCommands(options, used["git"])
		default:
			f.report(o, "("+name+") has no equivalent")
			continue
		}
		f.listRest(options, "path", "changelogTitle")
	}
	if all.exists() || f.usesDefaults {
		f.convertMissingPlugins(all, used)
		f.convertBelowOne()
	}
}

// splitPlugin returns the name of a plugin, without the scope of the official ones, and its
// options. A plugin is written as "name", ["name"], ["name", {...}] or {"path": "name", ...}.
func splitPlugin(o toolOption) (name string, options toolOption) {
	switch parts := o.children(); {
	case o.Kind == manifest.Object:
		name, options = o.Str("path"), o
	case len(parts) > 1:
		name, options = parts[0].Text, parts[1]
	case len(parts) == 1:
		name = parts[0].Text
	default:
		name = o.Text
	}
	return strings.TrimPrefix(name, "@semantic-release/"), options
}

// convertMissingPlugins turns off what semantic-release does only with a plugin. Its default plugins upload to npm and
// create releases on GitHub, but write no changelog and commit nothing.
func (f semanticReleaseFile) convertMissingPlugins(all toolOption, used map[string]bool) {
	if !used["changelog"] && len(f.packages()) > 0 && !slices.ContainsFunc(f.packages(), f.keepsChangelog) {
		f.addChangelogs(f.forAll(all, config.Off))
	}
	if all.exists() && !used["forge"] {
		f.add(all, all.setting(config.Off, "forge-releases"))
	}
	for _, p := range f.packages() {
		isForNPM := p.Ecosystem == workspace.NPM && !p.Private
		if all.exists() && !used["npm"] && isForNPM {
			f.add(all, all.setting(config.Off, "packages", p.ID, "upload"))
			f.report(all, "lacks the plugin npm, so tesd uploads nothing to npm; if another plugin did, remove upload: false")
		}
	}
	for _, p := range f.packages() {
		if used["git"] || p.TagsOnly || !f.tagsHaveVersion(p) {
			continue
		}
		key := []string{"packages", p.ID, "version-from"}
		if len(f.project.Packages) == 1 {
			key = []string{"version-from"}
		}
		f.add(all, all.setting(workspace.FromTags, key...))
	}
}

// tagsHaveVersion reports whether a package would keep its version if only the tags of this branch counted.
func (f semanticReleaseFile) tagsHaveVersion(p *plan.Package) bool {
	v := p.Parse(p.Version)
	isPlaceholder := v.Part(0)+v.Part(1)+v.Part(2) == 0
	return isPlaceholder || slices.ContainsFunc(p.Tags, func(tag plan.ReleaseTag) bool {
		return f.project.Ancestry.Contains(tag.Commit) && tag.Version.Compare(v) >= 0
	})
}

// keepsChangelog reports whether the changelog of a package has its latest release, so that somebody maintains it.
func (f semanticReleaseFile) keepsChangelog(p *plan.Package) bool {
	if p.Changelog.Path == "" || p.Tags == nil {
		return false
	}
	file := f.project.Workspace.Read(p.Changelog.Path)
	return file != nil && changelog.Parse(file.Path, file.Text).Has(p.HighestFinal().String())
}

// convertBelowOne keeps the rule of semantic-release that a breaking change means the same below 1.0 as above.
func (f semanticReleaseFile) convertBelowOne() {
	isBelowOne := func(p *plan.Package) bool { return p.Tags != nil && p.HighestFinal().Part(0) == 0 }
	if slices.ContainsFunc(f.packages(), isBelowOne) {
		f.addLevelBelowOne(f.root.get("releaseRules"), "breaking", f.commitOfType("breaking").Level)
	}
}

// convertCommitRules converts the options that say what commits mean.
//
//	"preset": "conventionalcommits",
//	"presetConfig": {"types": [{"type": "feat", "section": "Features"}]}
func (f semanticReleaseFile) convertCommitRules(options toolOption) {
	if preset := f.take(options, "preset"); !preset.is("angular") && !preset.is("conventionalcommits") {
		f.noEquivalent(preset)
	}
	for _, rule := range f.take(options, "releaseRules").list() {
		f.convertReleaseRule(rule)
	}
	presetConfig := f.take(options, "presetConfig")
	for _, o := range f.take(presetConfig, "types").children() {
		if o.get("scope").exists() {
			f.noEquivalent(o)
		} else if section := o.Str("section"); section != "" && !o.get("hidden").is("true") {
			f.addSection(o, o.Str("type"), section)
		}
	}
	f.listRest(presetConfig)
}

// convertReleaseRule converts a rule such as {"type": "docs", "release": "patch"}.
func (f semanticReleaseFile) convertReleaseRule(rule toolOption) {
	kind := rule.Str("type")
	if rule.get("breaking").is("true") {
		kind = "breaking"
	} else if rule.get("revert").is("true") {
		kind = "revert"
	}
	levels := map[string]intent.Level{"major": intent.Major, "minor": intent.Minor, "patch": intent.Patch, "false": intent.None}
	level, isLevel := levels[rule.Str("release")]
	const conditionAndResult = 2
	if kind == "" || !isLevel || len(rule.children()) != conditionAndResult {
		f.reject(rule, "in tesd, only the type of a commit decides")
		return
	}
	f.addLevel(rule, kind, level)
}

func (f semanticReleaseFile) convertNPM(options toolOption) {
	if o := f.take(options, "npmPublish"); o.is("false") {
		for _, p := range f.packages() {
			f.add(o, o.setting(config.Off, "packages", p.ID, "upload"))
		}
	}
	f.reject(f.take(options, "pkgRoot"), "to upload another folder, set packages.NAME.upload to a command")
}

// convertMessage converts the message of the release commit. tesd puts the notes into the tag
// instead. So "release ${nextRelease.version}\n\n${nextRelease.notes}" becomes "release {version}".
func (f semanticReleaseFile) convertMessage(o toolOption) {
	if !o.exists() {
		return
	}
	message := strings.NewReplacer("${nextRelease.version}", "{version}", "${nextRelease.notes}", "", `\n`, "\n").Replace(o.Text)
	if strings.Contains(message, "<%") {
		f.reject(o, "tesd has no templates")
		return
	}
	f.add(o, o.setting(strings.TrimSpace(message), "commit-message"))
}

// convertCommands converts the commands of the plugin exec. isCommitted is set if their changes end
// up in a commit. The prepareCmd "./bump ${nextRelease.version}" becomes "./bump ${TESD_VERSION}".
func (f semanticReleaseFile) convertCommands(options toolOption, isCommitted bool) {
	f.reject(f.take(options, "publishCmd"), "set packages.NAME.upload to a command, which gets $TESD_VERSION")
	o := f.take(options, "prepareCmd")
	if !o.exists() {
		return
	}
	const placeholder = "${nextRelease.version}"
	hasOtherTemplate := strings.Count(o.Text, "${") > strings.Count(o.Text, placeholder) || strings.Contains(o.Text, "<%")
	mayBeQuoted := strings.Contains(o.Text, placeholder) && strings.Contains(o.Text, "'") // a shell would not expand the variable
	switch {
	case !isCommitted:
		f.reject(o, "its changes are not committed, so set publish.build to a command, which gets $TESD_VERSION")
	case hasOtherTemplate, mayBeQuoted:
		f.reject(o, "set prepare to a command, which gets $TESD_VERSION")
	default:
		f.add(o, o.setting(strings.ReplaceAll(o.Text, placeholder, "${TESD_VERSION}"), "prepare"))
	}
}
