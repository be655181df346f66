package upload_test

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

// TestLosesSources checks for which uploads a requirement from git or a path matters.
func TestLosesSources(t *testing.T) {
	var (
		python  = files{"pyproject.toml": pyproject}
		public  = files{"Cargo.toml": cargoTOML}
		private = files{"Cargo.toml": cargoTOML + "publish = ['house']"}
		node    = files{"package.json": packageJSON}
	)
	for name, c := range map[string]struct {
		files   files
		command string // empty if the package manager uploads
		want    bool
	}{
		"Python":                       {files: python, want: true},
		"Python with a command":        {files: python, command: "uv build && uv publish", want: true},
		"Python with Twine":            {files: python, command: "twine upload dist/*", want: true},
		"an image of a Python program": {files: python, command: "docker build --push ."},
		"a private crate":              {files: private, want: true},
		"a public crate":               {files: public},
		"a flag for a private index":   {files: public, command: "cargo publish --registry house", want: true},
		"a flag for the public index":  {files: public, command: "cargo publish --registry crates-io"},
		"a plain command":              {files: node, command: "npm publish", want: true},
		"pnpm replaces the ranges":     {files: node, command: "pnpm publish"},
		"the archive will show them":   {files: node},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			for name, text := range c.files {
				writeFile(t, root, name, text)
			}
			checkout := upload.Open(root, []string{"HOME=" + t.TempDir()})
			var own *upload.OwnCommand
			if c.command != "" {
				own = checkout.OwnCommand(".", c.command)
			}

			got, err := checkout.LosesSources(t.Context(), artifactsOf(t, root)[0], own)

			if err != nil || got != c.want {
				t.Errorf("got %t, %v; want %t", got, err, c.want)
			}
		})
	}
}
