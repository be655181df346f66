package config_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
)

// value returns a setting. The parts of its key are separated by spaces.
func value(key string, v any) config.Setting {
	return config.Setting{Key: strings.Fields(key), Value: v}
}

func item(key string, v any) config.Setting {
	return config.Setting{Key: strings.Fields(key), Value: v, Item: true}
}

func weak(s config.Setting) config.Setting {
	s.Weak = true
	return s
}

func because(evidence string, s config.Setting) config.Setting {
	s.Evidence = evidence
	return s
}

// TestWithKeepsValuesAndTheOriginal checks that With adds settings to a copy. It replaces no value, repeats no item of
// a list, and ignores weak settings, which are only suggestions.
func TestWithKeepsValuesAndTheOriginal(t *testing.T) {
	const text = "tag: 'v{version}'\nexclude: [x]\npackages: {a: {release: true, paths: [p]}}\n"
	c := parse(t, text)
	got := c.With(
		value("tag", "r{version}"), value("packages a release", new(false)), item("exclude", "x"), weak(value("prepare", "make")),
		item("exclude", "z"), item("packages a paths", "q"), value("packages b dir", "b"), value("packages b dir", "later"), value("commits types docs", "patch"),
	)
	want := parse(t, "tag: 'v{version}'\nexclude: [x, z]\npackages: {a: {release: true, paths: [p, q]}, b: {dir: b}}\ncommits: {types: {docs: patch}}\n")
	if diff := diffSettings(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if diff := diffSettings(parse(t, text), c); diff != "" {
		t.Errorf("the original has changed:\n%s", diff)
	}
}

// TestHasAndLacks checks that a file has a setting if it gives the key any value, or lists the item. A setting that is
// commented out was declined, so the file neither has nor lacks it.
func TestHasAndLacks(t *testing.T) {
	release := value("packages a release", new(false))
	for _, test := range []struct {
		text       string
		setting    config.Setting
		has, lacks bool
	}{
		{setting: release, has: false, lacks: true},
		{text: "packages: {a: {release: true}}", setting: release, has: true, lacks: false},
		{text: "packages: {b: {release: false}}", setting: release, has: false, lacks: true},
		{text: "packages:\n  a:\n    # release: false\n", setting: release, has: false, lacks: false},
		{text: "packages:\n  a:\n#    release: false\n", setting: release, has: false, lacks: false},
		{text: "packages:\n  a:\n    #release: false\n", setting: release, has: false, lacks: false},
		{text: "# packages:\r\n#   a:\r\n#     release: false\r\n", setting: release, has: false, lacks: false},
		{text: "packages: # ours\n  'a': # old\n    # release: false # not yet\n", setting: release, has: false, lacks: false},
		{text: "packages:\n# A comment.\n  a:\n    # release: false\n", setting: release, has: false, lacks: false},
		{text: "packages:\n  b:\n    # release: false\n", setting: release, has: false, lacks: true},
		{text: "# tag: 'r{version}'\n", setting: value("tag", "v{version}"), has: false, lacks: true},
		{text: "tag: true", setting: value("tag", "v{version}"), has: true, lacks: false},
		{text: "prepare:", setting: value("prepare", "make"), has: true, lacks: false},
		{text: "groups: [[a, b]]", setting: item("groups", []string{"a", "b"}), has: true, lacks: false},
		{text: "groups: [[a, c]]", setting: item("groups", []string{"a", "b"}), has: false, lacks: true},
		{text: "groups:\n- [c, d]\n# - [a, b]\n", setting: item("groups", []string{"a", "b"}), has: false, lacks: false},
	} {
		// Only a file that mentions infer can decline a setting.
		c := parse(t, "infer: false\n"+test.text)
		if has, lacks := c.Has(test.setting), c.Lacks([]config.Setting{test.setting}) != nil; has != test.has || lacks != test.lacks {
			t.Errorf("%q and %s: Has is %t, and Lacks is %t", test.text, test.setting, has, lacks)
		}
	}
}

// TestSettingCheck checks that an invalid setting, even a weak one, gets its reason without a position in a file.
func TestSettingCheck(t *testing.T) {
	if err := value("tag", "v{version}").Check(); err != nil {
		t.Error(err)
	}
	if err := weak(value("tag", "v")).Check(); err == nil || !strings.HasPrefix(err.Error(), "a tag format must end") {
		t.Errorf("got %v, want the reason without a position", err)
	}
}
