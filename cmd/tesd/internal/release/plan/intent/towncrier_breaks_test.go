package intent

import "testing"

// TestBreakingFragments checks which news fragments announce a breaking change.
func TestBreakingFragments(t *testing.T) {
	settings := &Towncrier{types: []fragmentType{
		{name: "breaking", heading: "Read this first"},
		{name: "api", heading: "Backwards-incompatible Changes"},
		{name: "removal", heading: "Deprecations and Removals"},
	}}
	for _, c := range []struct {
		name, text string
		want       bool
	}{
		{name: "7.breaking.md", text: "It is gone.", want: true},
		{name: "7.api.rst", text: "It is gone.", want: true},
		{name: "7.removal.md", text: "\ufeff**Breaking:** it is gone.\r\n", want: true},
		{name: "7.removal.md", text: "It is deprecated."},
		{name: "breaking.removal.md", text: "It is deprecated."},
		{name: "7.breaking.md", text: "None.\n"},
	} {
		if got := settings.AnnouncesBreak(Fragment{Path: "notes/" + c.name, Content: []byte(c.text)}); got != c.want {
			t.Errorf("%s with %q: got %t, want %t", c.name, c.text, got, c.want)
		}
	}
}
