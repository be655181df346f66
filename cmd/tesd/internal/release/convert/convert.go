// Package convert translates the options of other release tools into settings, for "tesd init". Each tool has a file.
package convert

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// A Conversion is what the options of other tools amount to.
type Conversion struct {
	Settings    []config.Setting // as far as they change the project
	Unconverted []string         // a line for each option that tesd does not follow
	HasLevels   bool             // a tool has said which release a feature causes, if only by its defaults
}

// Settings converts the options of semantic-release, release-please, release-plz and Lerna.
func Settings(pr *plan.Project) (Conversion, error) {
	c := &converter{project: pr, config: pr.Config, handled: make(map[*manifest.Value]bool)}
	for _, convert := range []func() error{c.semanticRelease, c.releasePlease, c.releasePlz, c.lerna} {
		if err := convert(); err != nil {
			return Conversion{}, err
		}
	}
	c.listUnreadTools()
	return Conversion{c.settings, c.unconverted, c.hasLevels}, nil
}

// A converter collects the settings that the options of other tools amount to.
type converter struct {
	config  *config.Config // with the settings so far
	project *plan.Project  // as of the last call of addTogether

	settings    []config.Setting
	unconverted []string
	hasLevels   bool
	handled     map[*manifest.Value]bool
}

// A toolOption is a value in the file of another tool. Value is nil if the file lacks it.
type toolOption struct {
	*manifest.Value
	file, key string
	inherited bool // it is the default for all packages
}

func (o toolOption) exists() bool { return o.Value != nil }
func (o toolOption) is(text string) bool {
	return o.exists() && o.Kind == manifest.Scalar && o.Text == text
}

// get returns a member of an object.
func (o toolOption) get(name string) toolOption {
	return toolOption{Value: o.Get(name), file: o.file, key: strings.TrimPrefix(o.key+"."+name, ".")}
}

// children returns the members of an object or the elements of an array.
func (o toolOption) children() (children []toolOption) {
	for i, v := range o.All() {
		key := fmt.Sprintf("%s[%d]", o.key, i)
		if o.Kind == manifest.Object {
			key = strings.TrimPrefix(o.key+"."+v.Key.Text, ".")
		}
		children = append(children, toolOption{Value: v, file: o.file, key: key, inherited: o.inherited})
	}
	return children
}

// list returns the elements of an array, or else the option itself.
func (o toolOption) list() []toolOption {
	if o.exists() && o.Kind != manifest.Array {
		return []toolOption{o}
	}
	return o.children()
}

// setting returns a setting for which the option is the evidence.
func (o toolOption) setting(value any, key ...string) config.Setting {
	source := o.key
	if !o.exists() {
		source = "the default of " + o.key
	}
	return config.Setting{Key: key, Value: value, Evidence: fmt.Sprintf("Converted from %s in %s.", source, o.file)}
}

// item is like setting, for an item of a list.
func (o toolOption) item(value any, key ...string) config.Setting {
	s := o.setting(value, key...)
	s.Item = true
	return s
}

// open returns the content of the first of the files that exists.
func (c *converter) open(names ...string) (toolOption, error) {
	for _, name := range names {
		if f := c.project.Workspace.Read(name); f != nil {
			err := f.Parse()
			return toolOption{Value: f.Root, file: name}, err
		}
	}
	return toolOption{}, nil
}

// take returns a member of an object, and keeps [converter.listRest] from listing it.
func (c *converter) take(object toolOption, name string) toolOption {
	o := object.get(name)
	c.handled[o.Value] = true
	return o
}

// listRest lists the members of an object that nothing has taken, except those that need no setting.
func (c *converter) listRest(object toolOption, needless ...string) {
	for _, o := range object.children() {
		if !c.handled[o.Value] && !slices.Contains(needless, o.Key.Text) {
			c.noEquivalent(o)
		}
	}
}

func (c *converter) noEquivalent(o toolOption) { c.report(o, "has no equivalent") }

func (c *converter) reject(o toolOption, reason string) { c.report(o, "is not converted: "+reason) }

// report adds at most one line for each option that exists.
func (c *converter) report(o toolOption, predicate string) {
	printable := func(text string) string {
		return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
	}
	subject := printable(o.file + ": " + o.key + " ")
	if o.exists() && !slices.ContainsFunc(c.unconverted, func(line string) bool { return strings.HasPrefix(line, subject) }) {
		c.unconverted = append(c.unconverted, subject+printable(predicate))
	}
}

// accepts reports whether a setting is valid and its key has no value yet.
func (c *converter) accepts(o toolOption, s config.Setting) bool {
	if c.config.Has(s) {
		return false
	}
	err := s.Check()
	if err != nil {
		c.reject(o, err.Error())
	}
	return err == nil
}

// add adds a setting that does not affect the groups, tags or changelogs.
func (c *converter) add(o toolOption, s config.Setting) {
	if c.accepts(o, s) {
		c.settings, c.config = append(c.settings, s), c.config.With(s)
	}
}

// A convertedSetting is a setting with the option that it comes from.
type convertedSetting struct {
	config.Setting
	source toolOption
}

// addTogether adds settings and applies them to the project. If they contradict the others, it adds none.
func (c *converter) addTogether(batch ...convertedSetting) {
	batch = slices.DeleteFunc(batch, func(s convertedSetting) bool { return !c.accepts(s.source, s.Setting) })
	if len(batch) == 0 {
		return
	}
	var settings []config.Setting
	for _, s := range batch {
		settings = append(settings, s.Setting)
	}
	pr, err := plan.Configure(c.config.With(settings...), c.project.Facts)
	if err == nil && c.project.CheckTagFormats() == nil {
		err = pr.CheckTagFormats()
	}
	if err == nil {
		c.settings, c.config, c.project = append(c.settings, settings...), pr.Config, pr
		return
	}
	_, reason, _ := strings.Cut(err.Error(), ": ") // after the position
	for _, s := range batch {
		c.reject(s.source, reason)
	}
}
