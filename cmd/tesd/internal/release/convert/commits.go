package convert

import (
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// usualCommitTypes returns the types that most projects with conventional commits use.
func usualCommitTypes() []string {
	return []string{"feat", "fix", "perf", "revert", "deps", "docs", "style", "refactor", "test", "build", "ci", "chore"}
}

// commitOfType returns what a commit of a type means with the settings so far.
func (c *converter) commitOfType(kind string) intent.Change {
	title := kind + ": change"
	if kind == "breaking" {
		title = "feat!: change"
	}
	change := intent.NewCommitRules(c.config).Parse(title, 1).Changes[0]
	if change.Heading == changelog.HeadingCommits {
		return intent.Change{}
	}
	return change
}

// addLevel gives a commit type a level.
func (c *converter) addLevel(o toolOption, kind string, level intent.Level) {
	if c.commitOfType(kind).Level != level {
		c.add(o, o.setting(level.String(), "commits", "types", kind))
	}
}

// addLevelBelowOne gives a commit type a level for packages below 1.0.
func (c *converter) addLevelBelowOne(o toolOption, kind string, level intent.Level) {
	if c.commitOfType(kind).LevelBelowOne != level {
		c.add(o, o.setting(level.String(), "commits", "below-1.0", kind))
	}
}

// addReleasingType makes a commit type give at least a patch.
func (c *converter) addReleasingType(o toolOption, kind string) {
	c.addLevel(o, kind, max(intent.Patch, c.commitOfType(kind).Level))
}

// addSection gives a commit type a heading in the changelog.
func (c *converter) addSection(o toolOption, kind, heading string) {
	if c.commitOfType(kind).Heading != heading {
		c.add(o, o.setting(heading, "commits", "sections", kind))
	}
}
