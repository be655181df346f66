package archtest

import (
	"slices"
	"strings"
	"testing"
)

// tool is the directory of the packages of the command tesd.
const tool = "cmd/tesd/internal/"

// TestReleaseLayers keeps the planner free of I/O, and inference out of everything but a release.
func TestReleaseLayers(t *testing.T) {
	_, files := sources(t)
	for _, name := range []string{"plan", "intent", "changelog", "adopt", "release", "stamp"} {
		if files[tool+name] == nil {
			t.Errorf("the package %s has no sources", name)
		}
	}
	for dir, all := range files {
		for _, file := range all {
			for _, spec := range file.Imports {
				pkg := strings.Trim(spec.Path.Value, `"`)
				if reason := refuseLayer(dir, pkg); reason != "" {
					t.Errorf("%s must not import %s: %s", dir, pkg, reason)
				}
			}
		}
	}
}

func TestLayersAreRefused(t *testing.T) {
	for _, c := range []struct {
		dir, pkg string
		refused  bool
	}{
		{"plan", "os", true},
		{"plan", module + tool + "config", false},
		{"intent", "os/exec", true},
		{"intent", module + tool + "git", true},
		{"changelog", module + "client", true},
		{"cli", module + tool + "adopt", true},
		{"release", module + tool + "adopt", false},
		{"stamp", module + tool + "release", true},
		{"stamp", module + tool + "plan", false},
	} {
		if reason := refuseLayer(tool+c.dir, c.pkg); (reason != "") != c.refused {
			t.Errorf("whether %s may import %s: %q", c.dir, c.pkg, reason)
		}
	}
}

// refuseLayer returns why a directory must not import a package, or "" if it may.
func refuseLayer(dir, pkg string) string {
	planning := slices.Contains([]string{tool + "plan", tool + "intent", tool + "changelog"}, dir)
	doesIO := slices.ContainsFunc([]string{"os", module + tool + "git", module + "client"}, func(p string) bool { return within(pkg, p) })
	switch {
	case planning && doesIO:
		return "a plan is a function of its arguments"
	case pkg == module+tool+"adopt" && dir != tool+"release":
		return "only release may infer settings"
	case pkg == module+tool+"release" && dir == tool+"stamp":
		return "scan and stamp get groups and tags from plan"
	}
	return ""
}
