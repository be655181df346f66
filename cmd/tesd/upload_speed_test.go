package main

import (
	"flag"
	"fmt"
	"net/http"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

var against = flag.String("against", "", "the `path` of another build of tesd, which BenchmarkUpload then runs in place of Changesets")

// A flock is a workspace whose packages are all at 1.0.0, and each have a changeset. From the
// eleventh on, each package depends on the one that is ten places before it.
type flock struct {
	program  string // npm, pnpm, yarn or bun, or an older one such as pnpm10
	packages int
	hasHooks bool // each package has the script prepack
}

func (f flock) tool() string { return strings.TrimRight(f.program, "0123456789") }

func (flock) name(i int) string { return fmt.Sprint("@flock/p", i) }

// start commits and tags the workspace in a new project.
func (f flock) start(tb testing.TB, index *indextest.Index) *project {
	p := newProject(tb, index)
	p.useProgram(f.tool(), f.program)
	var workspace txtar.Archive
	add := func(name, text string) {
		workspace.Files = append(workspace.Files, txtar.File{Name: name, Data: []byte(text + "\n")})
	}
	add("package.json", `{"name": "root", "private": true, "workspaces": ["p/*"]}`)
	add(".changeset/config.json", `{"baseBranch": "main", "access": "public"}`)
	add(".gitignore", "node_modules\n.yarn")
	script := map[string]string{
		"npm":  "echo {} > package-lock.json",
		"pnpm": "echo 'packages: [p/*]' > pnpm-workspace.yaml",
		"yarn": "touch .yarnrc.yml; yarn install --no-immutable",
		"bun":  "bun install",
	}[f.tool()] + "; git init -qb main; git add -A; git commit -qm start"
	for i := range f.packages {
		var dependency, hook string
		if i >= 10 {
			dependency = fmt.Sprintf(`%q: "^1.0.0"`, f.name(i-10))
		}
		if f.hasHooks {
			hook = `"prepack": "true"`
		}
		const manifest = `{"name": %q, "version": "1.0.0", "dependencies": {%s}, "scripts": {%s}}`
		add(fmt.Sprintf("p/%d/package.json", i), fmt.Sprintf(manifest, f.name(i), dependency, hook))
		add(fmt.Sprintf("p/%d/index.js", i), fmt.Sprint("module.exports = ", i))
		add(fmt.Sprintf(".changeset/c%d.md", i), fmt.Sprintf("---\n%q: minor\n---\n\nA change.", f.name(i)))
		script += "; git tag " + f.name(i) + "@1.0.0"
	}
	if err := txtar.Write(&workspace, p.dir); err != nil {
		tb.Fatal(err)
	}
	p.sh(script)
	return p
}

// logCalls makes a tool append its first argument to a file whenever it starts. The script is in a
// package that has the name of the tool, so that tesd does not take it for a wrapper.
func (p *project) logCalls(tool, program, log string) {
	file, _ := exec.LookPath(program)
	bin := p.tb.TempDir()
	p.env = append(p.env, "PATH="+bin+":"+p.getenv("PATH"))
	p.sh(fmt.Sprintf(`cd '%s'; echo '{"name": "%s"}' > package.json
		printf '%%s\n' '#!/bin/sh' 'echo %[2]s $1 >> "%s"' 'exec "%s" "$@"' > %[2]s; chmod +x %[2]s`, bin, tool, log, file))
}

func (p *project) getenv(name string) (value string) {
	for _, pair := range p.env {
		if text, ok := strings.CutPrefix(pair, name+"="); ok {
			value = text
		}
	}
	return value
}

// TestUploadStartsFewProcesses checks that packages share their look-ups, their packing and the
// questions about their settings. Starting the package managers takes most of a release's time.
func TestUploadStartsFewProcesses(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	for _, c := range []struct {
		name  string
		flock flock
		flags string
		want  string // how often each command starts
	}{
		{
			name: "a release of one package", flock: flock{program: "npm", packages: 1},
			want: "2 npm config, 1 npm pack, 1 npm publish, 2 npm view, 1 npm whoami",
		},
		{
			name: "a release of one package with pnpm", flock: flock{program: "pnpm", packages: 1},
			want: "1 npm config, 2 pnpm --version, 1 pnpm config, 1 pnpm pack, 3 pnpm publish, 2 pnpm view, 1 pnpm whoami",
		},
		{
			name: "npm", flock: flock{program: "npm", packages: 12}, flags: "--dry-run",
			want: "2 npm config, 1 npm pack, 2 npm view, 1 npm whoami",
		},
		{
			name: "the oldest npm", flock: flock{program: "npm9", packages: 12}, flags: "--dry-run",
			want: "2 npm config, 1 npm pack, 2 npm view, 1 npm whoami",
		},
		{
			name: "pnpm 10", flock: flock{program: "pnpm10", packages: 12}, flags: "--dry-run",
			want: "2 npm config, 2 pnpm --version, 2 pnpm config, 1 pnpm pack, 2 pnpm view, 1 pnpm whoami",
		},
		{
			name: "pnpm", flock: flock{program: "pnpm", packages: 12}, flags: "--dry-run",
			want: "1 npm config, 2 pnpm --version, 2 pnpm config, 1 pnpm pack, 2 pnpm publish, 12 pnpm view, 1 pnpm whoami",
		},
		{
			name: "Yarn", flock: flock{program: "yarn", packages: 12}, flags: "--dry-run",
			want: "1 npm config, 2 yarn config, 3 yarn npm, 1 yarn workspaces",
		},
		{
			name: "Bun", flock: flock{program: "bun", packages: 12}, flags: "--dry-run",
			want: "4 bun --version, 12 bun info, 12 bun pm, 2 bun publish, 1 npm config",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			p, log := c.flock.start(t, indextest.ReleasedNPM(t)), filepath.Join(t.TempDir(), "calls")
			p.logCalls("npm", "npm", log)
			p.logCalls(c.flock.tool(), c.flock.program, log)

			p.sh("tesd publish --upload " + c.flags)

			counts, err := exec.Command("sh", "-c", `LC_ALL=C sort "$0" | uniq -c | paste -sd, -`, log).Output()
			if got := strings.Join(strings.Fields(string(counts)), " "); err != nil || got != c.want {
				t.Errorf("tesd has started these commands (%v):\n%s\nwant\n%s", err, got, c.want)
			}
		})
	}
}

// TestSharedLookUpsDecideAsSingleOnes checks that an absent package, a failure and a taken version
// keep their meaning among the answers of one call. Only the checkout has the login for the index.
func TestSharedLookUpsDecideAsSingleOnes(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	for _, program := range []string{"npm9", "npm", "pnpm10", "yarn"} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			index := indextest.ReleasedNPM(t)
			p := flock{program: program, packages: 4}.start(t, index)
			p.sh(`mv ~/.npmrc .; mkdir -p .git/info; echo .npmrc > .git/info/exclude`)
			p.env = append(p.env, "npm_config_fetch_retries=0", "YARN_HTTP_RETRY=0")
			answer := func(statuses map[string]int) {
				index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
					status := statuses[path.Base(r.URL.Path)]
					if r.Header.Get("Authorization") != "Bearer "+index.Token {
						status = http.StatusNotFound // it hides its packages
					}
					if status != 0 {
						http.Error(w, "{}", status)
					}
					return status != 0
				})
			}

			answer(map[string]int{"p1": http.StatusNotFound, "p2": http.StatusServiceUnavailable})
			p.sh("! tesd publish --upload --dry-run", "asking the index for @flock/p2@1.1.0")

			answer(map[string]int{"p1": http.StatusNotFound})
			p.sh(`cp -r p/3 ~/taken; sed -i.old s/1.0.0/1.1.0/ ~/taken/package.json; cp .npmrc ~/taken; cd ~/taken; npm publish`)
			p.sh("! tesd publish --upload --dry-run", "the index already has @flock/p3@1.1.0, which")
		})
	}
}

// TestSharedLookUpsKeepTheGlobalSettings checks that a name goes to the index that npm's global
// settings choose, although npm masks their path, which has a UUID, in its list.
func TestSharedLookUpsKeepTheGlobalSettings(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	general, ofScope := indextest.ReleasedNPM(t), indextest.ReleasedNPM(t)
	requests := recordRequests(general)
	p := flock{program: "npm", packages: 2}.start(t, general)
	p.env = append(p.env, "PREFIX="+filepath.Join(t.TempDir(), "123e4567-e89b-42d3-a456-426614174000"))
	p.sh("mkdir -p $PREFIX/etc; echo @flock:registry=" + ofScope.URL + "/ > $PREFIX/etc/npmrc")

	p.sh("tesd publish --upload --dry-run", ofScope.URL)

	if got := requests(); strings.Contains(got, "flock") {
		t.Errorf("the general index has got these requests:\n%s", got)
	}
}

// TestSharedPackingRunsNoOtherHooks checks that tesd packs no private member along with the others.
// One is in a folder that has the name of a public member, and one is below such a member.
func TestSharedPackingRunsNoOtherHooks(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	for _, program := range []string{"npm", "pnpm10", "pnpm", "yarn"} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			p := flock{program: program, packages: 3}.start(t, indextest.ReleasedNPM(t))
			p.sh(`for dir in @flock/p0 p/1/inner; do
					mkdir -p $dir
					echo '{"name": "'${dir##*/}'", "version": "1.0.0", "private": true, "scripts": {"prepack": "mkdir '$HOME/ran'"}}' > $dir/package.json
				done
				echo '{"name": "root", "private": true, "workspaces": ["p/*", "p/1/*", "@flock/*"]}' > package.json
				test ! -e pnpm-workspace.yaml || printf '%s\n' 'packages: [p/*, p/1/*, "@flock/*"]' 'legacyDirFiltering: true' > pnpm-workspace.yaml
				test ! -e yarn.lock || yarn install --no-immutable
				echo inner > p/1/.npmignore; git add -A; git commit -qm 'chore: add private members'`)

			p.sh("tesd publish --upload --dry-run; test ! -e ~/ran")
		})
	}
}

// BenchmarkUpload releases a [flock] to an index that answers after 200 ms, and compares that with
// Changesets, whose program must be on the PATH. With -against, it compares two builds of tesd, and
// their dry runs too. The CPU time is that of all processes.
func BenchmarkUpload(b *testing.B) {
	tesd, cleanup := testenv.Command()
	b.Cleanup(cleanup)
	for _, program := range []string{"npm", "pnpm10", "pnpm", "yarn", "bun"} {
		for _, packages := range []int{1, 30, 100} {
			for _, hasHooks := range []bool{false, true} {
				for _, isDryRun := range []bool{false, true} {
					name := fmt.Sprintf("%s/%d/hooks=%t/dry=%t", program, packages, hasHooks, isDryRun)
					b.Run(name, func(b *testing.B) { compareUploads(b, tesd, flock{program, packages, hasHooks}, isDryRun) })
				}
			}
		}
	}
}

func compareUploads(b *testing.B, tesd string, f flock, isDryRun bool) {
	args := fmt.Sprintf(" publish --upload --jobs 10 --dry-run=%t", isDryRun)
	other := *against + args
	if *against == "" {
		if isDryRun || f.tool() == "yarn" || f.tool() == "bun" {
			b.Skip("Changesets cannot do this")
		}
		testenv.Need(b, "changeset")
		other = "changeset version; changeset publish"
	}
	var ours, theirs cost
	for b.Loop() {
		ours.addRelease(b, f, tesd+args, isDryRun)
		theirs.addRelease(b, f, other, isDryRun)
	}
	b.ReportMetric(float64(ours.wall)/float64(b.N), "ns/op")
	b.ReportMetric(ours.cpu.Seconds()/float64(b.N), "cpu-s")
	b.ReportMetric(float64(ours.cpu)/float64(theirs.cpu), "cpu-ratio")
	b.ReportMetric(float64(ours.wall)/float64(theirs.wall), "wall-ratio")
}

type cost struct{ cpu, wall time.Duration }

// addRelease runs a script in a new copy of a workspace, and adds the time that it takes.
func (c *cost) addRelease(b *testing.B, f flock, script string, isDryRun bool) {
	index := indextest.ReleasedNPM(b)
	p := f.start(b, index)
	var uploads atomic.Int64
	index.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut {
			uploads.Add(1)
		}
		<-time.After(200 * time.Millisecond)
		return false
	})
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = p.dir
	cmd.Env = p.env

	start := time.Now()
	output, err := cmd.CombinedOutput()
	c.wall += time.Since(start)
	c.cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()

	if err != nil || !isDryRun && uploads.Load() != int64(f.packages) {
		b.Fatalf("%s has made %d uploads: %v\n%s", script, uploads.Load(), err, output)
	}
}
