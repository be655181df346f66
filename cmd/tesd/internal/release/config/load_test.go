package config_test

import (
	"slices"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
)

// TestSettingsOfAnotherCommit checks that "registry" and "ignore-tags" are found even in a file that this release would reject.
func TestSettingsOfAnotherCommit(t *testing.T) {
	for _, c := range []struct {
		name, file   string
		wantRegistry string
		wantTags     []string
	}{
		{"unknown key", "future: true\nregistry: shop\nignore-tags: [v1, v2]", "shop", []string{"v1", "v2"}},
		{"aliases", "future: &list [&name v1, *name]\nregistry: *name\nignore-tags: *list", "v1", []string{"v1", "v1"}},
		{"merge key", "<<: {registry: shop, ignore-tags: [v1]}", "shop", []string{"v1"}},
		{"null", "registry: null\nignore-tags:", "", nil},
		{"not a mapping", "[registry, shop, ignore-tags]", "", nil},
		{"not YAML, but without these settings", "# registry: shop\nexclude: [docs", "", nil},
		{"no file", "", "", nil},
	} {
		if got, err := config.RegistryIn([]byte(c.file)); err != nil || got != c.wantRegistry {
			t.Errorf("%s: the registry is %q (%v), want %q", c.name, got, err, c.wantRegistry)
		}
		if got, err := config.IgnoredTagsIn([]byte(c.file)); err != nil || !slices.Equal(got, c.wantTags) {
			t.Errorf("%s: the ignored tags are %q (%v), want %q", c.name, got, err, c.wantTags)
		}
	}
}

// TestSettingInBrokenFile checks that a setting of another commit does not count as absent because its file is invalid.
func TestSettingInBrokenFile(t *testing.T) {
	for _, file := range []string{"registry: shop\nignore-tags: [v1", "registry: [shop]\nignore-tags: v1"} {
		if got, err := config.RegistryIn([]byte(file)); err == nil {
			t.Errorf("%q: the registry is %q, want an error", file, got)
		}
		if got, err := config.IgnoredTagsIn([]byte(file)); err == nil {
			t.Errorf("%q: the ignored tags are %q, want an error", file, got)
		}
	}
}
