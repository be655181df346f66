package convert

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A lernaFile is a lerna.json.
type lernaFile struct {
	*converter
	levels []toolOption // the objects with options of "lerna version", the strongest first
	mode   toolOption   // "independent", or the version that all packages share
}

// lerna converts lerna.json. Beside Changesets, Lerna only runs tasks.
func (c *converter) lerna() error {
	root, err := c.open("lerna.json")
	if err != nil || !root.exists() || c.project.Changesets != nil {
		return err
	}
	commands := c.take(root, "command")
	f := lernaFile{c, []toolOption{commands.get("version"), commands.get("publish"), root}, c.take(root, "version")}
	f.mode.inherited = true
	f.convertPrivate()
	f.convertTags()
	f.convertChangelog()
	f.convertBranches()
	f.convertIgnoredChanges()
	f.convertMessage()
	f.listFixedMode()
	if o := f.option("conventionalCommits"); !o.is("true") {
		c.noEquivalent(o)
	}
	for _, level := range f.levels {
		c.listRest(level, "$schema", "lerna", "packages", "useWorkspaces", "useNx", "npmClient", "npmClientArgs", "loglevel", "yes")
	}
	return nil
}

// option returns the value that "lerna version" uses. For "message", that is the first of
// command.version.message, command.publish.message and message.
func (f lernaFile) option(name string) (found toolOption) {
	for _, level := range f.levels {
		if o := f.take(level, name); !found.exists() {
			found = o
		}
	}
	found.inherited = true
	return found
}

func (f lernaFile) independent() bool { return f.mode.is("independent") }

// packages returns the packages that Lerna releases. Without independent versions, those are the ones that share a version.
func (f lernaFile) packages() (packages []*plan.Package) {
	if !f.mode.exists() {
		return nil
	}
	all := f.independent() || len(f.project.Packages) == 1
	for _, p := range f.project.Packages {
		if p.Ecosystem == workspace.NPM && (all || p.Group != "") {
			packages = append(packages, p)
		}
	}
	return packages
}

// listFixedMode says how a group differs from Lerna's fixed mode, unless forcePublish already makes
// Lerna release every package.
func (f lernaFile) listFixedMode() {
	releasesAll := slices.ContainsFunc(f.levels, func(level toolOption) bool {
		o := level.get("forcePublish")
		return o.is("true") || o.is("*")
	})
	if !f.independent() && !releasesAll && len(f.packages()) > 1 {
		f.unconverted = append(f.unconverted, f.mode.file+": in fixed mode, Lerna releases only the changed packages and their dependents, but tesd releases all packages each time")
	}
}

// convertPrivate excludes the private packages from releases if lerna.json has "private": false.
func (f lernaFile) convertPrivate() {
	o := f.option("private")
	var batch []convertedSetting
	for _, p := range f.packages() {
		if o.is("false") && p.Private && !p.Excluded {
			batch = append(batch, o.exclusion(p))
		}
	}
	f.addTogether(batch...)
}

// convertTags converts the tag options: `"tagVersionPrefix": "rel-"` becomes "rel-{version}".
func (f lernaFile) convertTags() {
	prefix, separator, enabled := f.option("tagVersionPrefix"), f.option("tagVersionSeparator"), f.option("gitTagVersion")
	source, format := f.mode, string(config.PlainTag)
	switch {
	case enabled.is("false"):
		source, format = enabled, config.Off
	case f.independent() && separator.exists():
		source, format = separator, "{name}"+separator.Text+config.WholeVersion
	case f.independent():
		format = string(config.NamedTag)
	case prefix.exists():
		source, format = prefix, prefix.Text+config.WholeVersion
	}
	f.addTags(sameChoice(f.packages(), source, format))
}

func (f lernaFile) convertChangelog() {
	if o := f.option("changelog"); o.is("false") {
		f.addChangelogs(sameChoice(f.packages(), o, config.Off))
	} else if !o.is("true") { // the settings of lerna-changelog
		f.noEquivalent(o)
	}
}

// convertBranches converts allowBranch, such as "main" or ["main", "release/*"], to branches.
func (f lernaFile) convertBranches() {
	o := f.option("allowBranch")
	var patterns []string
	for _, branch := range o.list() {
		if needsMinimatch(branch.Text) {
			f.reject(o, "tesd has no patterns like "+branch.Text)
			return
		}
		patterns = append(patterns, branch.Text)
	}
	if patterns != nil && !o.is("false") {
		f.add(o, o.setting(patterns, "branches"))
	}
}

// convertIgnoredChanges converts ignoreChanges to paths. A pattern without a slash matches in any
// folder, so "*.md" becomes "!**/*.md".
func (f lernaFile) convertIgnoredChanges() {
	all := f.option("ignoreChanges")
	for _, o := range all.list() {
		switch {
		case needsMinimatch(o.Text):
			f.reject(o, "tesd has no patterns like "+o.Text)
		case strings.Contains(o.Text, "/"):
			f.add(o, all.item("!"+o.Text, "paths"))
		default:
			f.add(o, all.item("!**/"+o.Text, "paths"))
		}
	}
}

// needsMinimatch reports whether a pattern is negated or has a group such as @(a|b).
func needsMinimatch(pattern string) bool {
	return strings.HasPrefix(pattern, "!") || strings.Contains(pattern, "(")
}

// convertMessage converts the commit message, in which %s stands for the tag and %v for the
// version. With a shared version, "release %s" becomes "release v{version}".
func (f lernaFile) convertMessage() {
	o := f.option("message")
	if !o.exists() {
		return
	}
	prefix := "v"
	if own := f.option("tagVersionPrefix"); own.exists() {
		prefix = own.Text
	}
	tag, number := prefix+"{version}", "{version}"
	if f.independent() {
		tag, number = "{versions}", "{versions}"
	}
	f.add(o, o.setting(strings.NewReplacer("%s", tag, "%v", number).Replace(o.Text), "commit-message"))
}
