package changelog

import "testing"

// TestDependencyVersion checks that tesd finds its note about core, and takes no other note for it.
func TestDependencyVersion(t *testing.T) {
	const heading = "### Updated Dependencies\n\n"
	for _, c := range []struct{ name, body, want string }{
		{name: "hyphen", body: heading + "- `core` 2.0.0", want: "2.0.0"},
		{name: "asterisk", body: heading + "* `core` 2.0.0", want: "2.0.0"},
		{name: "rewrapped", body: heading + "-   `core`\n    2.0.0", want: "2.0.0"},
		{name: "another package", body: heading + "- `core-utils` 2.0.0"},
		{name: "another heading", body: "### Features\n\n- `core` 2.0.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			body := Parse(DefaultName, "## 1.0.1\n\n"+c.body+"\n").Body("1.0.1")
			if got := body.DependencyVersion("core"); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
