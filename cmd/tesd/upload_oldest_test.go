package main

import (
	"os"
	"os/exec"
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// useProgram makes the project run a program such as npm9 under the name of its tool.
func (p *project) useProgram(tool, program string) {
	testenv.Need(p.tb, program)
	file, _ := exec.LookPath(program)
	bin := p.tb.TempDir()
	p.sh("ln -s '" + file + "' '" + bin + "/" + tool + "'")
	p.env = append(p.env, "PATH="+bin+":"+os.Getenv("PATH"))
}

// TestReleasesWithOldestAndNewestNPM checks that a package gets its first three releases. Up to
// version 10.7, npm prints the only version of a package without the brackets of a list.
func TestReleasesWithOldestAndNewestNPM(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	index := indextest.SharedNPM(t)
	for _, program := range []string{"npm9", "npm"} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			p := newProject(t, index(t))
			p.useProgram("npm", program)
			p.env = append(p.env, "NAME=oak-of-"+program)
			p.sh(`git init -qb main; echo "{\"name\": \"$NAME\", \"version\": \"1.0.0\"}" > package.json`)

			for _, version := range []string{"1.0.0", "1.0.1", "1.0.2"} {
				p.sh(`echo >> index.js; git add -A; git commit -qm 'fix: grow'
					tesd publish --upload `+version, "@"+version+" with npm")
			}

			p.sh("npm dist-tag ls $NAME", "latest: 1.0.2")
		})
	}
}
