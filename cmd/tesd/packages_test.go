//go:build linux

package main

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

var packagesDir = flag.String("packages", "", "upload and install the packages that scripts/package has put into this `directory`")

// installLauncher wraps the command of the tests in npm packages, and unpacks them as a package manager would.
func (r *runner) installLauncher() {
	wrap, err := filepath.Abs("../../scripts/wrap")
	if err != nil {
		r.t.Fatal(err)
	}
	programs := "programs/linux_" + runtime.GOARCH
	r.want(r.shell(`mkdir -p `+programs+`; cp tesd `+programs+`; touch `+programs+`/LICENSES-OF-LIBRARIES
		'`+wrap+`' 1.2.3 programs dist
		for file in dist/npm/*; do
			folder=node_modules/$(tar -xzOf $file package/package.json | node -p 'JSON.parse(fs.readFileSync(0)).name')
			mkdir -p $folder; tar -xzf $file -C $folder --strip-components 1
		done`), 0, "")
}

// TestLauncher checks that the npm launcher passes arguments, input, signals and exit codes through. The test runs each
// case without the launcher too, so that the program itself confirms the exit code.
//
// A signal gives the exit code 128 plus its number. The program script provides a terminal, in which \x03 is Ctrl-C.
//
// Each case gets its signal and input once it has printed "started". An interrupted release keeps its version taken despite --reuse,
// and says "Other releases will skip it". The program prompt reads a line from the terminal, and prints it after "got".
func TestLauncher(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	testenv.Need(t, "node", "openssl", "script", "zip")
	r := newRunner(t)
	r.installLauncher()
	r.program("upload", `echo started; exec sleep 600`)
	const launcher = "node_modules/@tesd/cli/tesd.js"
	for _, tesd := range []string{"tesd", launcher} {
		release := tesd + " release patch @harbor/ui --reuse -- "
		r.checkSignals([]signalCase{
			{
				command: release + `sh -c 'echo started; read line; printf "[%s]" "$line" "$@"; exit 5' sh 'a b' '' --help`,
				input:   "input\n",
				code:    5,
				want:    "[input][a b][][--help]",
			},
			{command: release + "upload", signal: syscall.SIGTERM, code: 143, want: "Other releases will skip it"},
			{command: release + "upload", signal: syscall.SIGINT, code: 130, want: "Other releases will skip it"},
			{command: release + "upload", signal: syscall.SIGHUP, code: 129, want: "Other releases will skip it"},
			{command: `script -qec "exec ` + release + `prompt" /dev/null`, input: "123456\n", want: "got 123456"},
			{
				command: `script -qec "exec ` + release + `upload" /dev/null`,
				input:   "\x03",
				code:    130,
				want:    "Other releases will skip it",
			},
			// The command kills tesd itself. bash prints "Killed" only if its own child died of that signal.
			{command: `bash -c "` + release + `sh -c 'echo started; kill -KILL \$PPID'; exit"`, code: 137, want: "Killed"},
		})
	}

	// Without the program for this platform, the launcher says what is wrong.
	r.want(r.shell("rm -r node_modules/@tesd/linux-*; "+launcher+" version"), 1, "Install again without --omit=optional")
	r.want(r.shell("sed -i s/linux-/other-/ node_modules/@tesd/cli/package.json; "+launcher+" version"), 1, "has no program for linux")
}

// TestLauncherWaitsForPlatforms checks that the launcher is uploaded only once the packages that it needs can be
// installed. The test uploads to an index that hides a package for a while, as the public one does during its scan.
func TestLauncherWaitsForPlatforms(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	testenv.Need(t, "npm", "openssl", "zip")
	scripts, err := filepath.Abs("../../scripts")
	if err != nil {
		t.Fatal(err)
	}
	index := indextest.NPM(t)
	var isScanned atomic.Bool
	index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodGet || r.URL.Path != "/@tesd/linux-x64" || isScanned.Load() {
			return false
		}
		http.NotFound(w, r)
		return true
	})
	p := newProject(t, index)
	p.env = append(p.env, "SCRIPTS="+scripts, "WAIT_SECONDS=0")
	p.sh(`mkdir -p programs/linux_amd64; touch programs/linux_amd64/tesd programs/linux_amd64/LICENSES-OF-LIBRARIES
		"$SCRIPTS/wrap" 1.0.0 programs dist`)

	const stoppedUpload = `! "$SCRIPTS/upload" npm dist && ! npm view @tesd/cli`
	p.sh(stoppedUpload, "+ @tesd/linux-x64@1.0.0", "the launcher is not uploaded")
	p.sh(stoppedUpload, "already has @tesd/linux-x64@1.0.0", "the launcher is not uploaded")
	isScanned.Store(true)
	p.sh(`"$SCRIPTS/upload" npm dist; npm view @tesd/cli bin`, "tesd: 'tesd.js'")
}

// TestPackages checks that each package manager can install and start tesd from the packages of a release. It uploads them to a
// local index as release.yml does, and checks that an interrupted upload can be repeated.
//
// Each command must start the three nodes of "tesd dev" without Go, and they must accept a bump. With npm, the manual's workflow must
// also release a project that has tesd as a development dependency, and uploading an older release must not move the tag latest.
func TestPackages(t *testing.T) {
	if *packagesDir == "" {
		t.Skip("-packages is not set")
	}
	for _, c := range []struct {
		kind     string
		start    func(testing.TB) *indextest.Index
		commands []string
	}{
		{"npm", indextest.NPM, []string{"npx --yes @tesd/cli", "pnpm dlx @tesd/cli", "yarn dlx @tesd/cli", "bun x @tesd/cli"}},
		{"pypi", indextest.Python, []string{"uvx tesd"}},
	} {
		t.Run(c.kind, func(t *testing.T) {
			index := c.start(t)
			uploadPackages(t, index, c.kind)
			for _, command := range c.commands {
				t.Run(command, func(t *testing.T) { startFromIndex(t, index, command) })
			}
			if c.kind == "npm" {
				t.Run("development dependency", func(t *testing.T) { releaseWithDevDependency(t, index) })
				t.Run("older release", func(t *testing.T) { uploadOlderRelease(t, index) })
			}
		})
	}
}

// uploadPackages lets the index refuse the last file, and then repeats the upload twice.
func uploadPackages(t *testing.T, index *indextest.Index, kind string) {
	files, _ := filepath.Glob(filepath.Join(*packagesDir, kind, "*"))
	var uploads atomic.Int64
	index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet || uploads.Add(1) != int64(len(files)) {
			return false
		}
		if kind == "npm" && r.URL.Path != "/@tesd/cli" {
			t.Errorf("the last upload is %s; want the launcher", r.URL.Path)
		}
		io.Copy(io.Discard, r.Body)
		http.Error(w, "not now", http.StatusForbidden)
		return true
	})
	for _, want := range []struct{ code, skipped int }{
		{code: 1, skipped: 0},
		{code: 0, skipped: len(files) - 1},
		{code: 0, skipped: len(files)},
	} {
		cmd := exec.Command("../../scripts/upload", kind, *packagesDir)
		cmd.Env = index.Environ
		output, err := cmd.CombinedOutput()
		result := fmt.Sprintf("exit code %d, %d of %d files skipped", want.code, want.skipped, len(files))
		if cmd.ProcessState.ExitCode() != want.code || strings.Count(string(output), "the index already has") != want.skipped {
			t.Fatalf("got %v; want %s:\n%s", err, result, output)
		}
		t.Log("upload:", result)
	}
}

// uploadOlderRelease is a rerun of release.yml after a later release.
func uploadOlderRelease(t *testing.T, index *indextest.Index) {
	scripts, err := filepath.Abs("../../scripts")
	if err != nil {
		t.Fatal(err)
	}
	p := newProject(t, index)
	p.env = append(p.env, "SCRIPTS="+scripts)
	p.sh(`mkdir -p programs/linux_amd64; touch programs/linux_amd64/tesd programs/linux_amd64/LICENSES-OF-LIBRARIES
		"$SCRIPTS/wrap" 0.0.1 programs dist; "$SCRIPTS/upload" npm dist
		test "$(npm view @tesd/cli version)" != 0.0.1; npm dist-tag ls @tesd/cli`, "previous: 0.0.1")
}

// startFromIndex installs tesd and starts three nodes with one command, on a PATH without Go. Then it bumps a version.
func startFromIndex(t *testing.T, index *indextest.Index, command string) {
	testenv.Need(t, strings.Fields(command)[0])
	noGo := t.TempDir() // Go may share its directory with the shell, so it is hidden and not removed from the PATH
	if err := os.WriteFile(filepath.Join(noGo, "go"), []byte("#!/bin/sh\nexit 127\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	out := newTranscript()
	cmd := exec.Command("sh", "-c", command+" dev --port-base 0")
	cmd.Dir, cmd.Stdout, cmd.Stderr = t.TempDir(), out, out
	cmd.Env = append(slices.Clone(index.LoggedOut), "PATH="+noGo+":"+os.Getenv("PATH"), "TMPDIR="+t.TempDir())
	cmd.Env = append(cmd.Env, "YARN_NPM_MINIMAL_AGE_GATE=0") // or Yarn refuses a version that is this new
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	started := time.Now()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	nodes := strings.Fields(out.awaitWithin(t, `three nodes is ready:\n(.*)\n`, 2*time.Minute)[1])
	version := tesd(t, []string{"TESD_ENDPOINTS=" + strings.Join(nodes, ",")}, "bump", "patch", "@harbor/ui", "-o", "version")
	if len(nodes) != 3 || version != "5.0.3\n" { // the example registry has 5.0.2
		t.Fatalf("the nodes %v have given the version %q", nodes, version)
	}
	t.Logf("%s dev: first bump after %.1f s", command, time.Since(started).Seconds())
}

// releaseWithDevDependency runs the scripts of the manual's workflow for a team that has tesd in its lock file.
func releaseWithDevDependency(t *testing.T, index *indextest.Index) {
	testenv.Need(t, "actionlint")
	page, err := os.ReadFile("../../docs/releasing/custom-pipelines.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## tesd as a development dependency")
	text := codeBlocks(section, "yaml")[0]
	workflow := parseYAML[struct {
		Jobs map[string]struct{ Steps []step }
	}](t, text)

	p := newProject(t, index)
	p.env = append(p.env, "WORKFLOW="+text, "GITHUB_BASE_REF=main", "GITHUB_SERVER_URL=https://forge.example", "GITHUB_OUTPUT="+p.dir+"/output")
	p.sh(`printf %s "$WORKFLOW" | actionlint -
		git init -q --bare -b main origin; git init -qb main repo; cd repo; git remote add origin ../origin
		echo node_modules > .gitignore; echo '{"name": "kelp", "version": "1.0.0"}' > package.json
		npm install --save-dev @tesd/cli; git add -A; git commit -qm start; git tag v1.0.0
		npm exec --no -- tesd init --upload --push --offline; git add -A; git commit -qm 'chore: set up tesd'; git push -qu --tags origin main
		echo 1 > index.js; git add -A; git commit -qm 'feat: add the code'`)
	for _, job := range []string{"check", "release"} {
		for _, s := range workflow.Jobs[job].Steps {
			p.sh("cd repo\n" + s.Run)
		}
		p.sh("cd repo; rm -r node_modules; git push -q")
	}
	p.sh("cat output; git -C origin tag; npm view kelp@1.1.0 name", "released=true", "v1.1.0\nkelp")
}
