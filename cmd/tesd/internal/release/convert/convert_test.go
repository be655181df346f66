package convert_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/convert"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// convertedCommit is the only commit of the checkout in a conversion.
const convertedCommit = "0123456789abcdef0123456789abcdef01234567"

// A conversionTest is a file of another tool, and what it amounts to.
type conversionTest struct {
	name, file  string
	otherFiles  map[string]string
	tags        []string
	want        []string // a weak setting starts with "# "
	unconverted []string // without the name of the file
}

// runConversions converts each file in a checkout. It also checks that a second conversion has nothing to add.
func runConversions(t *testing.T, name string, checkout map[string]string, tests []conversionTest) {
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			files := maps.Clone(checkout)
			files[name] = test.file
			maps.Copy(files, test.otherFiles)
			pr := projectToConvert(t, files, test.tags)
			conversion, err := convert.Settings(pr)
			settings, unconverted := conversion.Settings, conversion.Unconverted
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, s := range settings {
				if got = append(got, s.String()); s.Weak {
					got[len(got)-1] = "# " + s.String()
				}
				if !strings.HasPrefix(s.Evidence, "Converted from ") || !strings.Contains(s.Evidence, filepath.Ext(name)) {
					t.Errorf("%s has the evidence %q", s, s.Evidence)
				}
			}
			for i, line := range unconverted {
				unconverted[i] = strings.Replace(line, name+": ", "", 1)
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("settings (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.unconverted, unconverted); diff != "" {
				t.Errorf("unconverted (-want +got):\n%s", diff)
			}

			text, err := pr.Config.Extend(pr.Config.Lacks(settings))
			if err != nil {
				t.Fatal(err)
			}
			files[config.FileName] = string(text)
			pr = projectToConvert(t, files, test.tags)
			if again, err := convert.Settings(pr); err != nil || pr.Config.Lacks(again.Settings) != nil {
				t.Errorf("the second conversion gives %v, %v after\n%s", again, err, text)
			}
		})
	}
}

func projectToConvert(t *testing.T, files map[string]string, tags []string) *plan.Project {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := config.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	s := &plan.Facts{}
	if s.Workspace, err = workspace.Load(dir, c.Workspace()); err != nil {
		t.Fatal(err)
	}
	if s.ChangesetFolder, err = s.Workspace.ChangesetFolder(); err != nil {
		t.Fatal(err)
	}
	byName := make(map[string]plan.Tag)
	for _, name := range tags {
		byName[name] = plan.Tag{Name: name, Commit: convertedCommit}
	}
	s.Tags = plan.NewTagIndex(byName)
	s.Ancestry.Add(&plan.Commit{ID: convertedCommit})
	pr, err := plan.Configure(c, s)
	if err != nil {
		t.Fatal(err)
	}
	return pr
}

// npmToConvert returns a workspace with two public packages and a private one.
func npmToConvert() map[string]string {
	return map[string]string{
		"package.json":               `{"private": true, "workspaces": ["packages/*"]}`,
		"packages/core/package.json": `{"name": "@acme/core", "version": "1.2.0"}`,
		"packages/ui/package.json":   `{"name": "@acme/ui", "version": "1.2.0"}`,
		"packages/site/package.json": `{"name": "site", "version": "1.2.0", "private": true}`,
	}
}

// TestConvertNamesAnInvalidFile checks that a syntax error in another tool's settings is reported with its file and
// line.
func TestConvertNamesAnInvalidFile(t *testing.T) {
	for _, name := range []string{"release-please-config.json", "release-plz.toml", ".release-plz.toml"} {
		files := npmToConvert()
		files[name] = "\n{]"
		if _, err := convert.Settings(projectToConvert(t, files, nil)); err == nil || !strings.Contains(err.Error(), name+":2") {
			t.Errorf("%s: got %v, want an error in line 2", name, err)
		}
	}
}

// TestConvertToleratesWrongTypes checks that a value of any JSON type, put in place of each X, causes neither a panic
// nor settings that cannot be written.
func TestConvertToleratesWrongTypes(t *testing.T) {
	for _, value := range []string{"null", "7", `""`, "[]", "[[null]]", `[{}]`, `{"a": {}}`} {
		files := npmToConvert()
		files["lerna.json"] = strings.ReplaceAll(`{"version": X, "command": X, "message": X, "allowBranch": X, "ignoreChanges": X}`, "X", value)
		files["release-please-config.json"] = strings.ReplaceAll(`{"plugins": X, "changelog-sections": X, "packages": {"packages/site": X,
			"packages/ui": {"extra-files": X, "exclude-paths": X, "changelog-path": X, "version-file": X, "tag-separator": X}}}`, "X", value)
		pr := projectToConvert(t, files, nil)
		conversion, err := convert.Settings(pr)
		if err == nil {
			_, err = pr.Config.Extend(conversion.Settings)
		}
		if err != nil {
			t.Errorf("%s: %v", value, err)
		}
	}
}
