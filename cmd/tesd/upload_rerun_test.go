package main

import (
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestRerunWithRealTools checks, with each real package manager, that a rerun in a fresh clone
// recognizes the uploads of a failed run, although no cluster has recorded them.
func TestRerunWithRealTools(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	npm := indextest.SharedNPM(t)
	for tool, c := range map[string]struct {
		index   func(testing.TB) *indextest.Index
		install string
	}{
		"npm":    {index: npm},
		"pnpm":   {index: npm, install: "pnpm install"},
		"yarn":   {index: npm, install: "yarn install"},
		"bun":    {index: npm, install: "bun install"},
		"cargo":  {index: indextest.Cargo},
		"uv":     {index: indextest.Python},
		"poetry": {index: indextest.Python},
	} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			p := newProject(t, c.index(t))
			prepare := p.unpack(tool)
			if tool == "cargo" {
				prepare += "cargo generate-lockfile; git add -A; git commit -q --amend --no-edit\n"
			}

			// The remote refuses the tags, so the run fails after its uploads.
			p.sh(prepare+`git init -q --bare -b main ../origin; git remote add origin ../origin; git push -q origin main
				mkdir -p ../origin/hooks
				printf '#!/bin/sh\ncase $1 in refs/tags/*) exit 1; esac\n' > ../origin/hooks/update; chmod +x ../origin/hooks/update
				if tesd publish --offline --upload --push; then exit 1; fi`, "@2.0.0 with "+tool)

			p.sh("rm origin/hooks/update; git clone -q origin job; cd job\n"+c.install+`
				tesd publish --offline --upload --push; git -C ../origin tag | grep 2.0.0`, "@2.0.0 is already in the index")
		})
	}
}
