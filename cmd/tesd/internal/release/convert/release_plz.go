package convert

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A releasePlzFile is a release-plz.toml.
type releasePlzFile struct {
	layeredFile // with [workspace], and the [[package]] of each crate
}

// releasePlz converts the settings of release-plz.
func (c *converter) releasePlz() error {
	root, err := c.open("release-plz.toml", ".release-plz.toml", ".config/release-plz.toml")
	if err != nil || !root.exists() {
		return err
	}
	f := releasePlzFile{layeredFile{converter: c, defaults: c.take(root, "workspace")}}
	f.findCrates(c.take(root, "package"))
	f.convertReleases()
	f.convertGroups()
	f.convertTags()
	f.convertChangelogs()
	f.convertLevels()
	changelog := c.take(root, "changelog")
	f.convertParsers(c.take(changelog, "commit_parsers"))
	if o := c.take(f.defaults, "repo_url"); o.exists() {
		c.add(o, o.setting(strings.TrimSuffix(strings.TrimSuffix(o.Text, "/"), ".git"), "repository"))
	}
	if o := c.take(f.defaults, "pr_name"); o.exists() {
		if subject, ok := f.expand(o, "{name}"); ok {
			c.add(o, o.setting(subject, "commit-message"))
		}
	}
	for _, table := range slices.Concat([]toolOption{root, f.defaults}, f.entries, []toolOption{changelog}) {
		c.listRest(table, "$schema", "name")
	}
	return nil
}

// findCrates pairs each crate with the [[package]] table that has its name, if there is one.
func (f *releasePlzFile) findCrates(tables toolOption) {
	byName := make(map[string]toolOption)
	for _, table := range tables.children() {
		table.key = "package." + table.Str("name")
		byName[table.Str("name")] = table
	}
	for _, p := range f.project.Packages {
		if p.Ecosystem == workspace.Cargo {
			f.ids, f.entries = append(f.ids, p.ID), append(f.entries, byName[p.Name])
			delete(byName, p.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if !slices.Contains(f.project.Workspace.Skipped, name) {
			f.reject(byName[name], "the checkout has no such crate")
		}
	}
}

// convertReleases excludes the crates with "release = false", and marks those with
// "publish = false" or "git_only = true" as private.
func (f *releasePlzFile) convertReleases() {
	var excluded []convertedSetting
	for i, id := range f.ids {
		release, publish, gitOnly := f.option(i, "release"), f.option(i, "publish"), f.option(i, "git_only")
		switch p := f.project.Package(id); {
		case p.Excluded:
		case release.is("false"):
			excluded = append(excluded, release.exclusion(p))
		case p.Private:
		case publish.is("false"):
			f.add(publish, publish.setting(new(true), "packages", id, "private"))
		case gitOnly.is("true"):
			f.add(gitOnly, gitOnly.setting(new(true), "packages", id, "private"))
		}
	}
	f.addTogether(excluded...)
}

// convertGroups converts version groups. release-plz leaves a member without changes behind, and tesd does not. So a
// person must decide about a group whose versions have drifted apart.
func (f *releasePlzFile) convertGroups() {
	members, sources := make(map[string][]string), make(map[string]toolOption)
	for i, id := range f.ids {
		if o := f.take(f.entries[i], "version_group"); o.exists() {
			members[o.Text], sources[o.Text] = append(members[o.Text], id), o
		}
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		ids := members[name]
		drifted := slices.ContainsFunc(ids, func(id string) bool { return f.project.Package(id).Version != f.project.Package(ids[0]).Version })
		f.addGroup(sources[name], ids, drifted)
	}
}

// convertTags converts git_tag_enable, and a git_tag_name such as "v{{ version }}".
func (f *releasePlzFile) convertTags() {
	var choices []packageChoice
	for i, id := range f.ids {
		switch enabled, template := f.option(i, "git_tag_enable"), f.option(i, "git_tag_name"); {
		case enabled.is("false"):
			choices = append(choices, packageChoice{id, config.Off, enabled})
		case template.exists():
			if format, ok := f.expand(template, crateInTag(f.project.Package(id))); ok {
				choices = append(choices, packageChoice{id, format, template})
			}
		}
	}
	f.addTags(choices)
}

// crateInTag returns what stands for the name of a crate in a tag format.
func crateInTag(p *plan.Package) string {
	if p.ID == p.Name {
		return "{name}"
	}
	return p.Name
}

var teraVariable = lazyregexp.New(`\{\{\s*(package|version)\s*\}\}`)

// expand replaces the variables of a Tera template by placeholders. It reports false if the
// template has more than those. If name is "ui", "{{ package }}-v{{ version }}" becomes
// "ui-v{version}".
func (f *releasePlzFile) expand(template toolOption, name string) (string, bool) {
	if strings.ContainsAny(teraVariable.ReplaceAllString(template.Text, ""), "{}") {
		f.reject(template, "tesd has no conditions or filters in templates")
		return "", false
	}
	return teraVariable.ReplaceAllStringFunc(template.Text, func(variable string) string {
		if strings.Contains(variable, "package") {
			return name
		}
		return config.WholeVersion
	}), true
}

func (f *releasePlzFile) convertChangelogs() {
	var choices []packageChoice
	for i, id := range f.ids {
		switch update, name := f.option(i, "changelog_update"), f.option(i, "changelog_path"); {
		case update.is("false"):
			choices = append(choices, packageChoice{id, config.Off, update})
		case name.exists():
			choices = append(choices, packageChoice{id, strings.TrimPrefix(name.Text, "./"), name})
		case update.is("true"):
			choices = append(choices, packageChoice{id, "{dir}/CHANGELOG.md", update})
		}
	}
	f.addChangelogs(choices)
}

// convertLevels converts the options that say which commits cause which release, such as
// `custom_minor_increment_regex = "^perf"` and `release_commits = "^(feat|fix)"`.
func (f *releasePlzFile) convertLevels() {
	f.hasLevels = true
	if o, off := f.offBelowOne("features_always_increment_minor"); off {
		f.addLevelBelowOne(o, "feat", intent.Patch)
	}
	for _, level := range []intent.Level{intent.Major, intent.Minor} {
		o := f.unanimous("custom_" + level.String() + "_increment_regex")
		for _, kind := range f.typesOf(o) {
			f.addLevel(o, kind, level)
		}
	}
	o := f.take(f.defaults, "release_commits")
	releasing := f.typesOf(o)
	for _, kind := range releasing {
		f.addReleasingType(o, kind)
	}
	for _, kind := range usualCommitTypes() {
		if releasing != nil && !slices.Contains(releasing, kind) {
			f.addLevel(o, kind, intent.None)
		}
	}
}

// typeList matches a regular expression that only lists commit types, such as ^feat|^fix or ^(feat|fix)[(:].
var typeList = lazyregexp.New(`^\^?(?:\((?:\?:)?)?([a-z]+(?:\|\^?[a-z]+)*)\)?(?:\(\\\(.*\\\)\)\?)?(?:!\?)?(:|\$|\[[(:!\\]+\])? ?$`)

// typesOf returns the commit types that a regular expression matches. If it matches by anything else, typesOf lists the
// option as unconverted and returns nil.
func (f *releasePlzFile) typesOf(pattern toolOption) (kinds []string) {
	m := typeList.FindStringSubmatch(pattern.Str())
	if m == nil {
		f.reject(pattern, "the pattern is more than a list of commit types")
		return nil
	}
	for word := range strings.SplitSeq(strings.ReplaceAll(m[1], "^", ""), "|") {
		i := slices.IndexFunc(usualCommitTypes(), func(kind string) bool { return strings.HasPrefix(kind, word) })
		if isPrefix := m[2] == ""; isPrefix && i >= 0 { // as ^doc is of docs
			word = usualCommitTypes()[i]
		}
		kinds = append(kinds, word)
	}
	return kinds
}

// convertParsers converts the rules that sort commits into sections. The first rule for a type
// decides.
//
//	commit_parsers = [{ message = "^feat", group = "added" }, { message = "^ci", skip = true }]
func (f *releasePlzFile) convertParsers(parsers toolOption) {
	seen := make(map[string]bool)
	skipped := make(map[string]toolOption)
	for _, parser := range parsers.children() {
		message, group, skip := parser.get("message"), parser.get("group"), parser.get("skip")
		hasAction := group.exists() || skip.is("true")
		if isSimple := len(parser.All()) == 2 && message.exists() && hasAction; !isSimple {
			f.noEquivalent(parser)
			continue
		}
		kinds := []string{"*"}
		if !message.is(".*") && !message.is("^.*") {
			kinds = f.typesOf(message)
		}
		for _, kind := range kinds {
			switch {
			case seen[kind], seen["*"]:
			case group.exists():
				f.addSection(parsers, kind, sectionHeading(group.Text))
			default:
				skipped[kind] = parser
			}
			seen[kind] = true
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(skipped)) {
		if commit := f.commitOfType(kind); commit.Level != intent.None {
			f.reject(skipped[kind], "tesd lists every commit that starts a release")
		} else if commit.Heading != "" {
			f.add(parsers, parsers.setting(intent.None.String(), "commits", "types", kind))
		}
	}
}

var orderComment = lazyregexp.New(`<!--.*?-->`)

// sectionHeading returns the heading of a group of commits as the changelog shows it. For example,
// "<!-- 0 -->added" becomes "Added".
func sectionHeading(group string) string {
	letters := []rune(strings.TrimSpace(orderComment.ReplaceAllString(group, "")))
	if len(letters) > 0 {
		letters[0] = unicode.ToUpper(letters[0])
	}
	return string(letters)
}
