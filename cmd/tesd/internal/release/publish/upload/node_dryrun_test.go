package upload_test

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestDryRunIsHarmless checks, for the oldest and the newest version of each tool that tesd asks,
// that the question sends no request, runs no hook and needs no input, and that tesd understands
// the answer. It also checks that tesd leaves the older versions of pnpm alone.
func TestDryRunIsHarmless(t *testing.T) {
	testenv.SkipUnlessLong(t)
	// pnpm only exchanges a token that is meant for the registry.
	idToken := "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"aud": "npm:127.0.0.1"}`)) + ".x"
	for _, c := range []struct {
		program string
		stages  bool
		answers bool // tesd asks it
	}{
		{program: "pnpm7"},
		{program: "pnpm8"},
		{program: "pnpm10"},
		{program: "pnpm11.0", answers: true},
		{program: "pnpm11.22", answers: true},
		{program: "pnpm11", answers: true},
		{program: "pnpm11", stages: true, answers: true},
		{program: "pnpm12.0", answers: true},
		{program: "pnpm", answers: true},
		{program: "pnpm", stages: true, answers: true},
		{program: "bun1.2", answers: true},
		{program: "bun1.3", answers: true},
		{program: "bun", answers: true},
	} {
		t.Run(fmt.Sprintf("%s, staging %t", c.program, c.stages), func(t *testing.T) {
			r := newRegistries(t, c.program, "@co/a", "")
			r.index.Environ = append(r.index.Environ, // both forges offer an ID token
				"GITHUB_ACTIONS=true", "ACTIONS_ID_TOKEN_REQUEST_URL="+r.index.URL+"/id", "ACTIONS_ID_TOKEN_REQUEST_TOKEN=t",
				"GITLAB_CI=true", "NPM_ID_TOKEN="+idToken)

			r.wantHarmlessQuestion(c.stages, c.answers)
		})
	}
}

// TestInstallations checks that tesd recognizes the real tools outside their npm packages.
func TestInstallations(t *testing.T) {
	testenv.SkipUnlessLong(t)
	const standalone = `cp "$PROGRAM" "$BIN"`
	for _, c := range []struct{ situation, tool, install string }{
		{situation: "a standalone pnpm", tool: "pnpm", install: standalone},
		{situation: "a standalone Bun", tool: "bun", install: standalone},
		{
			situation: "a compiled wrapper, which must act as Bun", tool: "bun",
			install: `echo 'const args = process.argv.slice(2)
				if (args[0] === "publish") require("fs").appendFileSync(process.env.HOME + "/uploaded", "x")
				process.exit(Bun.spawnSync(["'"$PROGRAM"'", ...args], {stdio: [0, 1, 2]}).exitCode)' > wrapper.js
				bun build --compile wrapper.js --outfile "$BIN/bun"`,
		},
		{
			situation: "a launcher that pnpm has written", tool: "pnpm",
			install: `echo "{\"dependencies\": {\"pnpm\": \"link:${PROGRAM%/*}\"}}" > package.json
				pnpm install --offline --config.prefer-symlinked-executables=false
				test ! -L node_modules/.bin/pnpm; ln -s "$PWD/node_modules/.bin/pnpm" "$BIN"`,
		},
	} {
		t.Run(c.situation, func(t *testing.T) {
			r := newRegistries(t, c.tool, "@co/a", "")
			link, _ := exec.LookPath(c.tool)
			program, _ := filepath.EvalSymlinks(link)
			bin := t.TempDir()
			r.sh(".", fmt.Sprintf("mkdir tool; cd tool; PROGRAM=%q BIN=%q\n%s", program, bin, c.install))
			t.Setenv("PATH", bin+":"+os.Getenv("PATH"))

			r.wantHarmlessQuestion(false, true)

			r.sh(".", "test ! -e ~/uploaded")
		})
	}
}

// wantHarmlessQuestion packs a package with every hook, whose settings ask for silence, JSON and
// colors. It makes no prediction, so tesd knows the registry only if the package manager answers.
func (r *registries) wantHarmlessQuestion(stages, wantAnswer bool) {
	var scripts []string
	for _, hook := range []string{"prepublishOnly", "prepack", "prepare", "postpack", "publish", "postpublish"} {
		scripts = append(scripts, field(hook, "echo "+hook+" >> ../../hooks"))
	}
	r.write(files{
		"package.json":   `{"private": true, "workspaces": ["a"]}`,
		"a/package.json": `{"name": "NAME", "version": "1.0.0", "scripts": {` + strings.Join(scripts, ", ") + `}}`,
	})
	r.sh("repo", r.setUp)
	b := r.batch(r.index.Environ)
	b.checkout.Stages = stages
	b.open(packagesOf(artifactsOf(r.T, r.dir+"/repo")))
	r.write(files{".npmrc": "@co:registry=URL/house/\nloglevel=silent\njson=true\ncolor=always\ndry-run=false\n"})
	r.index.Intercept(func(w http.ResponseWriter, request *http.Request) bool {
		r.Errorf("packing has sent the request %s %s", request.Method, request.URL)
		w.Header().Set("WWW-Authenticate", "OTP")
		w.WriteHeader(http.StatusUnauthorized)
		return true
	})

	err := b.pack()

	if route := b.Packages[0].Route(); err != nil || strings.Contains(route, r.index.URL+"/house") != wantAnswer {
		r.Errorf("got the route %q and the error %v; want an answer: %t", route, err, wantAnswer)
	}
	if got, want := r.sh(".", "echo $(cat hooks)"), "prepublishOnly prepack prepare postpack\n"; got != want {
		r.Errorf("got the hooks %q, want %q", got, want)
	}
}

// TestWrappersAreNotAsked checks that the dry run only starts the package manager's own program,
// because a wrapper may upload although it is told not to.
func TestWrappersAreNotAsked(t *testing.T) {
	testenv.SkipUnlessWide(t)
	useChoiceTool(t)
	unmarked := strings.Replace(choiceTool, "ERR_PNPM", "", 1)
	const (
		uploads  = `case "$*" in *publish*) : > "$HOME/uploaded" ;; esac` + "\n"
		launches = "basedir=${0%/*}\n" + `exec "$basedir/../lib/bin/pnpm" "$@"` + "\n"
	)
	for name, c := range map[string]struct {
		script      string // is first in PATH; if it is empty, a link to the program is
		packageName string // of the program
		want        string
	}{
		"npm's link":                 {packageName: "pnpm", want: house},
		"Corepack's link":            {packageName: "corepack", want: house},
		"a link to another package":  {packageName: "acme-pnpm", want: ofUser},
		"a launcher":                 {script: launches, packageName: "@pnpm/exe", want: house},
		"a launcher of a wrapper":    {script: launches, packageName: "acme-pnpm", want: ofUser},
		"a wrapper":                  {script: uploads + `exec "${0%/*}/../lib/bin/pnpm" "$@"`, packageName: "pnpm", want: ofUser},
		"a launcher that was edited": {script: uploads + launches, packageName: "pnpm", want: house},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeFile(t, dir, "lib/package.json", "{"+field("name", c.packageName)+"}")
			writeFile(t, dir, "lib/bin/pnpm", unmarked)
			writeFile(t, dir, "bin/pnpm", "#!/bin/sh\n"+c.script)
			if link := dir + "/bin/pnpm"; c.script == "" {
				if err := cmp.Or(os.Remove(link), os.Symlink("../lib/bin/pnpm", link)); err != nil {
					t.Fatal(err)
				}
			}
			t.Setenv("PATH", dir+"/bin:"+os.Getenv("PATH"))
			b := choiceCase{environ: []string{"PNPM_VERSION=12.0.0", "ANSWER=" + house}}.newBatch(t, pnpmWorkspace())

			err := cmp.Or(b.Check(t.Context()), b.pack())

			if route := b.Packages[0].Route(); err != nil || !strings.HasSuffix(route, c.want) {
				t.Errorf("got the route %q and the error %v; want %s", route, err, c.want)
			}
			if _, err := os.Stat(b.root + "/home/uploaded"); err == nil {
				t.Error("the wrapper has uploaded the package")
			}
		})
	}
}

func pnpmWorkspace() files {
	return files{"package.json": `{"private": true}`, "pnpm-workspace.yaml": "packages: [packages/*]"}
}

// TestMembersShareAnAnswer checks that pnpm is asked once for the members with the same settings,
// and again for each member whose scope, publishConfig or .npmrc differs.
func TestMembersShareAnAnswer(t *testing.T) {
	testenv.SkipUnlessWide(t)
	useChoiceTool(t)
	bin, root := t.TempDir(), t.TempDir()
	writeFile(t, bin, "package.json", `{"name": "pnpm"}`)
	writeFile(t, bin, "pnpm", `#!/bin/sh
case $1 in
  --version) echo 12.0.0 ;;
  pack) tar -czf "${2#*=}/a.tgz" -C .. "${PWD##*/}/package.json" ;;
  publish) echo asked >> "$HOME/calls" ;;
esac
`)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	all := pnpmWorkspace()
	for dir, fields := range map[string]string{
		"a": `"name": "a"`, "b": `"name": "b"`, "c": `"name": "c"`,
		"scoped": `"name": "@co/d"`, "own": `"name": "e", "publishConfig": {` + field("registry", house) + `}`, "file": `"name": "f"`,
	} {
		all["packages/"+dir+"/package.json"] = `{"version": "1.0.0", ` + fields + `}`
	}
	all["packages/file/.npmrc"] = ""
	for name, text := range all {
		writeFile(t, root, name, text)
	}
	b := newBatch(t, root, []string{"HOME=" + root, "PATH=" + os.Getenv("PATH")}, packagesOf(artifactsOf(t, root)))

	err := cmp.Or(b.Check(t.Context()), b.pack())

	if calls, _ := os.ReadFile(root + "/calls"); err != nil || strings.Count(string(calls), "asked") != 4 {
		t.Errorf("got the error %v and the calls\n%swant 4", err, calls)
	}
}

// TestAllowFile checks that npm's setting allow-file does not stop tesd's archive, but still holds
// in every hook. pnpm 8 runs hooks inside its upload.
func TestAllowFile(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for _, program := range []string{"npm", "npm10", "pnpm10", "pnpm8"} {
		t.Run(program, func(t *testing.T) {
			r := newRegistries(t, program, "a", "allow-file=none\n")
			const hook = `"npm config get allow-file >> ../hooks"`
			r.write(files{"package.json": `{"name": "a", "version": "1.0.0", "scripts": {"prepack": ` + hook + `, "postpublish": ` + hook + `}}`})
			r.sh("repo", r.setUp)
			b := r.batch(r.index.Environ, artifactsOf(t, r.dir+"/repo")...)

			r.wantRequest("PUT user", cmp.Or(b.Check(t.Context()), b.pack(), b.upload(upload.Options{})))

			if got := r.sh(".", "sort -u hooks"); got != "none\n" {
				t.Errorf("the hooks have seen the values %q, want only none", got)
			}
		})
	}
}
