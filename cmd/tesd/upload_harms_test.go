package main

import (
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestWheelHasItsBuiltFiles checks that a wheel is refused without the ignored files that its
// manifest names, and that users get them after the advised change.
func TestWheelHasItsBuiltFiles(t *testing.T) {
	testenv.SkipUnlessLong(t)
	testenv.Need(t, "uv")
	t.Parallel()
	m := realManagers()["poetry"]
	m.project += `
		echo '  build: mkdir -p oak/ignored && echo hello > oak/ignored/page.html' >> tesd.yaml
		sed -i.ignored '/^version/a\
include = ["oak/ignored/*"]' pyproject.toml; rm pyproject.toml.ignored`
	p := m.start(t, "poetry", m.index(t))

	p.sh(inRepo+"refuse --index local", "the wheel lacks the built files that the manifest names as oak/ignored/*")

	p.sh(inRepo + `sed -i.ignored 's|"oak/ignored/\*"|{path = &, format = ["sdist", "wheel"]}|' pyproject.toml; rm pyproject.toml.ignored
		git commit -qam 'fix: pack the page'; tesd publish --index local
		cd ..; uv pip install -q --target user oak==1.0.1; test -f user/oak/ignored/page.html`)
}
