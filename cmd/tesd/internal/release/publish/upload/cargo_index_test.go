package upload_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestCargoIncludes checks that tesd finds the registry that Cargo would use, and stops if it cannot read the settings. In a
// long run, Cargo confirms each name if it is new enough to know includes.
func TestCargoIncludes(t *testing.T) {
	for _, c := range []struct {
		name, settings string
		want, wantErr  string
	}{
		{name: "one file", settings: "include = ['one.toml']", want: "one"},
		{name: "the last file wins", settings: "include = ['one.toml', 'more/two.toml', 'empty.toml']", want: "two"},
		{name: "the own value wins", settings: "include = ['one.toml']\nregistry.default = 'own'", want: "own"},
		{name: "nested", settings: "include = ['more/nested.toml']", want: "two"},
		{name: "tables", settings: "[[include]]\npath = '../.cargo/one.toml'", want: "one"},
		{name: "optional", settings: "include = ['one.toml', {path = 'gone.toml', optional = true}]", want: "one"},
		{name: "missing", settings: "include = ['gone.toml']", wantErr: "gone.toml is included, but does not exist"},
		{name: "broken", settings: "include = ['broken.toml']", wantErr: "broken.toml:1"},
		{name: "cycle", settings: "include = ['../.cargo/config.toml']", wantErr: "cycle"},
		{name: "unknown form", settings: "include = [{glob = '*.toml'}]", wantErr: "config.toml:1: an include has no path"},
	} {
		t.Run(c.name, func(t *testing.T) {
			realPATH := os.Getenv("PATH")
			useFakeManagers(t)
			one := checkoutCase{flags: []string{"one", "two", "own"}, want: c.want, wantRefusal: c.wantErr}
			b := one.open(t, files{
				"Cargo.toml":              cargoTOML,
				".cargo/config.toml":      c.settings,
				".cargo/one.toml":         "registry.default = 'one'",
				".cargo/more/two.toml":    "registry.default = 'two'",
				".cargo/more/nested.toml": "include = ['two.toml']",
				".cargo/empty.toml":       "",
				".cargo/broken.toml":      "[registry",
			})

			one.check(t, b)

			if c.wantErr == "" && testenv.Long() {
				t.Setenv("PATH", realPATH)
				wantCargoToChoose(t, b.root, c.want)
			}
		})
	}
}

// wantCargoToChoose checks Cargo's default registry in a folder. That registry has no address, so Cargo names it in an error.
func wantCargoToChoose(t *testing.T, dir, want string) {
	testenv.Need(t, "cargo")
	cargo := func(args ...string) string {
		cmd := exec.Command("cargo", args...)
		cmd.Dir = dir
		cmd.Env = testenv.Confine(t, t.TempDir())
		output, _ := cmd.CombinedOutput()
		return string(output)
	}
	if isUnstable := strings.Contains(cargo("-Z", "help"), "config-include"); isUnstable {
		return
	}
	if output := cargo("owner", "--offline", "--list", "a"); !strings.Contains(output, "`"+want+"`") {
		t.Errorf("Cargo says %q, want the registry %s", output, want)
	}
}
