package convert

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// A packageChoice is the tag format or the changelog that an option gives a package.
type packageChoice struct {
	id, value string
	source    toolOption
}

func sameChoice(packages []*plan.Package, o toolOption, value string) (choices []packageChoice) {
	for _, p := range packages {
		choices = append(choices, packageChoice{p.ID, value, o})
	}
	return choices
}

// A packageKey is a setting that exists both at the top level and for each package.
type packageKey struct {
	name    string
	value   func(text string) any
	applies func(p *plan.Package) bool              // the value at the top level affects the package
	holds   func(p *plan.Package, text string) bool // the package has the value already
}

// addTags gives packages their tag formats. A package that has release tags keeps their format, because a file can be
// outdated, and a wrong format would hide the releases.
func (c *converter) addTags(choices []packageChoice) {
	key := packageKey{
		name:    "tag",
		value:   func(text string) any { return config.TagFormat(text) },
		applies: func(p *plan.Package) bool { return p.TagPrefix == "" },
		holds: func(p *plan.Package, text string) bool {
			if p.Untagged {
				return text == config.Off
			}
			return p.TagFormat == config.TagFormat(text).For(p.ID, p.Dir)
		},
	}
	c.addChoices(key, slices.DeleteFunc(choices, func(choice packageChoice) bool {
		switch p := c.project.Package(choice.id); {
		case p.Excluded, key.holds(p, choice.value):
			return false
		case p.TagPrefix != "":
			c.reject(choice.source, fmt.Sprintf("Go requires the tags %q for %s", p.TagFormat, p))
		case p.Tags != nil:
			c.reject(choice.source, fmt.Sprintf("%s was released with the tag %s", p, p.Tags.Highest().Name))
		default:
			return false
		}
		return true
	}))
}

// addChangelogs gives packages their changelogs.
func (c *converter) addChangelogs(choices []packageChoice) {
	c.addChoices(packageKey{
		name:    "changelog",
		value:   func(text string) any { return config.Changelog{Path: text} },
		applies: func(*plan.Package) bool { return true },
		holds: func(p *plan.Package, text string) bool {
			if p.Changelog.Path == "" {
				return text == config.Off
			}
			return p.Changelog.Path == path.Clean(strings.ReplaceAll(text, "{dir}", p.Dir))
		},
	}, choices)
}

// addChoices writes the most common choice at the top level if it can, and the others as exceptions. A value that the
// top level has already wins over the other tool's default.
func (c *converter) addChoices(key packageKey, choices []packageChoice) {
	choices = slices.DeleteFunc(choices, func(choice packageChoice) bool { return c.project.Package(choice.id).Excluded })
	hadDefault := c.config.Has(config.Setting{Key: []string{key.name}})
	if common, ok := c.commonChoice(key, choices); ok && !hadDefault {
		c.addTogether(convertedSetting{common.source.setting(key.value(common.value), key.name), common.source})
	}
	var exceptions []convertedSetting
	for _, choice := range choices {
		overruled := hadDefault && choice.source.inherited
		if !overruled && !key.holds(c.project.Package(choice.id), choice.value) {
			exceptions = append(exceptions, convertedSetting{choice.source.setting(key.value(choice.value), "packages", choice.id, key.name), choice.source})
		}
	}
	c.addTogether(exceptions...)
}

// commonChoice returns the choice of most packages. It reports false if that choice would change nothing at the top level,
// or would change a package that has no choice.
func (c *converter) commonChoice(key packageKey, choices []packageChoice) (common packageChoice, ok bool) {
	counts, chosen := make(map[string]int), make(map[string]string)
	for _, choice := range choices {
		chosen[choice.id] = choice.value
		if counts[choice.value]++; counts[choice.value] > counts[common.value] {
			common = choice
		}
	}
	if 2*counts[common.value] <= len(choices) {
		return common, false
	}
	for _, p := range c.project.Packages {
		hasOwn := c.config.Has(config.Setting{Key: []string{"packages", p.ID, key.name}})
		if p.Excluded || hasOwn || !key.applies(p) || key.holds(p, common.value) {
			continue
		}
		if chosen[p.ID] == "" {
			return common, false
		}
		ok = ok || chosen[p.ID] == common.value
	}
	return common, ok
}

// addGroup makes packages share one version, unless they do already.
func (c *converter) addGroup(o toolOption, ids []string, weak bool) {
	var members []*plan.Package
	for _, id := range ids {
		members = append(members, c.project.Package(id))
	}
	if len(members) < 2 || plan.SoleGroup(members) != nil {
		return
	}
	s := o.item(slices.Sorted(slices.Values(ids)), "groups")
	s.Weak = weak
	c.addTogether(convertedSetting{s, o})
}

// exclusion returns the setting that keeps a package from being released.
func (o toolOption) exclusion(p *plan.Package) convertedSetting {
	return convertedSetting{o.setting(new(false), "packages", p.ID, "release"), o}
}

// A layeredFile is a file of another tool in which each package can override the options for all packages.
type layeredFile struct {
	*converter
	defaults toolOption
	ids      []string     // of the packages
	entries  []toolOption // the options of each package, which need not exist
}

// option returns an option of the package with an index.
func (f *layeredFile) option(i int, name string) toolOption {
	o, fallback := f.take(f.entries[i], name), f.take(f.defaults, name)
	if o.exists() {
		return o
	}
	fallback.inherited = true
	return fallback
}

// unanimous returns an option that tesd has only for the whole repository. If it differs between the released packages,
// unanimous lists it as unconverted and returns the zero option.
func (f *layeredFile) unanimous(name string) toolOption {
	var all []toolOption
	for i, id := range f.ids {
		if o := f.option(i, name); !f.project.Package(id).Excluded {
			all = append(all, o)
		}
	}
	if all == nil {
		return f.take(f.defaults, name)
	}
	if !slices.ContainsFunc(all, func(o toolOption) bool { return !o.Equal(all[0].Value) }) {
		return all[0]
	}
	for _, o := range all {
		f.reject(o, "it differs between packages, and tesd has one such setting for all")
	}
	return toolOption{}
}

// offBelowOne returns an option for versions below 1.0 that is false by default, and reports whether it is false. The
// default counts only if a released package has such a version, so that other repositories get no needless setting.
func (f *layeredFile) offBelowOne(name string) (o toolOption, off bool) {
	if o = f.unanimous(name); o.exists() || o == (toolOption{}) {
		return o, o.is("false")
	}
	return o, slices.ContainsFunc(f.ids, func(id string) bool {
		p := f.project.Package(id)
		return !p.Excluded && version.Max(p.Parse(p.Version), p.HighestFinal()).Part(0) == 0
	})
}
