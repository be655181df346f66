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

func TestHasAndLacks(t *testing.T) {
	release := value("packages a release", new(false))
	for _, test := range []struct {
		text       string
		setting    config.Setting
		has, lacks bool
	}{
		{"", release, false, true},
		{"packages: {a: {release: true}}", release, true, false},
		{"packages: {b: {release: false}}", release, false, true},
		{"packages:\n  a:\n    # release: false\n", release, false, false},
		{"packages:\n  a:\n#    release: false\n", release, false, false},
		{"packages:\n  a:\n    #release: false\n", release, false, false},
		{"# packages:\r\n#   a:\r\n#     release: false\r\n", release, false, false},
		{"packages: # ours\n  'a': # old\n    # release: false # not yet\n", release, false, false},
		{"packages:\n# A comment.\n  a:\n    # release: false\n", release, false, false},
		{"packages:\n  b:\n    # release: false\n", release, false, true},
		{"# tag: 'r{version}'\n", value("tag", "v{version}"), false, true},
		{"tag: true", value("tag", "v{version}"), true, false},
		{"prepare:", value("prepare", "make"), true, false},
		{"groups: [[a, b]]", item("groups", []string{"a", "b"}), true, false},
		{"groups: [[a, c]]", item("groups", []string{"a", "b"}), false, true},
		{"groups:\n- [c, d]\n# - [a, b]\n", item("groups", []string{"a", "b"}), false, false},
	} {
		c := parse(t, "infer: false\n"+test.text)
		if has, lacks := c.Has(test.setting), c.Lacks([]config.Setting{test.setting}) != nil; has != test.has || lacks != test.lacks {
			t.Errorf("%q and %s: Has is %t, and Lacks is %t", test.text, test.setting, has, lacks)
		}
	}
}

func TestSettingCheck(t *testing.T) {
	if err := value("tag", "v{version}").Check(); err != nil {
		t.Error(err)
	}
	if err := weak(value("tag", "v")).Check(); err == nil || !strings.HasPrefix(err.Error(), "a tag format must end") {
		t.Errorf("got %v, want the reason without a position", err)
	}
}
