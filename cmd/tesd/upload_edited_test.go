package main

import (
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestEditedReleaseCanBeInstalled checks that real npm can install what tesd uploads after a person
// has lowered a proposed version that has a dependent.
func TestEditedReleaseCanBeInstalled(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	testenv.Need(t, "npm")
	t.Parallel()
	p := newProject(t, indextest.NPM(t))
	const inRepo = `cd repo
		lower() { for file; do sed s/2.0.0/1.1.0/ "$file" > ../edited; mv ../edited "$file"; done; }
	`

	// tesd proposes core 2.0.0, and ui 1.0.1 with ^2.0.0.
	p.sh(`mkdir -p repo/core repo/ui user; cd repo
		echo '{"private": true, "workspaces": ["core", "ui"]}' > package.json
		echo '{"name": "core", "version": "1.0.0"}' > core/package.json
		echo '{"name": "ui", "version": "1.0.0", "dependencies": {"core": "^1.0.0"}}' > ui/package.json
		echo 'console.log("ui with core", require("core/package.json").version)' > ui/index.js
		git init -qb main; git add -A; git commit -qm 'chore: start'; git tag core@1.0.0; git tag ui@1.0.0
		echo 'exports.a = 1' > core/index.js; git add -A; git commit -qm 'feat!: start over'
		tesd plan --write`)

	// A person lowers core, tries to release, and only then repairs the range.
	p.sh(inRepo + `lower core/package.json core/CHANGELOG.md; git add -A; git commit -qm 'chore: release'
		tesd publish --upload || true
		lower ui/package.json; git commit -qam 'chore: repair the range'
		tesd publish --upload`)

	p.sh(`cd user; npm install --prefix . --no-audit ui@1.0.1; node -e 'require("ui")'`, "ui with core 1.1.0")
}
