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
	testenv.SkipUnlessMatrices(t)
	// pnpm only exchanges a token that is meant for the registry.
	idToken := "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"aud": "npm:127.0.0.1"}`)) + ".x"
	for _, c := range []struct {
		program string
		stages  bool
	}{
		{program: "pnpm7"},
		{program: "pnpm8"},
		{program: "pnpm10"},
		{program: "pnpm11.0"},
		{program: "pnpm11.22"},
		{program: "pnpm11"},
		{program: "pnpm11", stages: true},
		{program: "pnpm12.0"},
		{program: "pnpm"},
		{program: "pnpm", stages: true},
		{program: "bun1.2"},
		{program: "bun1.3"},
		{program: "bun"},
	} {
		t.Run(fmt.Sprintf("%s, staging %t", c.program, c.stages), func(t *testing.T) {
			r := newRegistries(t, c.program, "@co/a", "@co:registry=URL/house/\n")
			r.index.Environ = append(r.index.Environ, // both forges offer an ID token
				"GITHUB_ACTIONS=true", "ACTIONS_ID_TOKEN_REQUEST_URL="+r.index.URL+"/id", "ACTIONS_ID_TOKEN_REQUEST_TOKEN=t",
				"GITLAB_CI=true", "NPM_ID_TOKEN="+idToken)

			r.wantHarmlessQuestion(c.stages)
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
			r := newRegistries(t, c.tool, "@co/a", "@co:registry=URL/house/\n")
			link, _ := exec.LookPath(c.tool)
			program, _ := filepath.EvalSymlinks(link)
			bin := t.TempDir()
			r.sh(".", fmt.Sprintf("mkdir tool; cd tool; PROGRAM=%q BIN=%q\n%s", program, bin, c.install))
			t.Setenv("PATH", bin+":"+os.Getenv("PATH"))

			r.wantHarmlessQuestion(false)

			r.sh(".", "test ! -e ~/uploaded")
		})
	}
}

// wantHarmlessQuestion packs a package with every hook, whose settings ask for silence, JSON and
// colors. Only the user's .npmrc names the registry, so tesd accepts it only after an answer.
func (r *registries) wantHarmlessQuestion(stages bool) {
	var scripts []string
	for _, hook := range []string{"prepublishOnly", "prepack", "prepare", "postpack", "publish", "postpublish"} {
		scripts = append(scripts, field(hook, "echo "+hook+" >> ../../hooks"))
	}
	r.write(files{
		"package.json":   `{"private": true, "workspaces": ["a"]}`,
		"a/package.json": `{"name": "NAME", "version": "1.0.0", "scripts": {` + strings.Join(scripts, ", ") + `}}`,
	})
	r.sh("repo", r.setUp)
	b := r.batchForHouse()
	b.checkout.Stages = stages
	b.openUnlocated(b.Packages)
	r.write(files{".npmrc": "loglevel=silent\njson=true\ncolor=always\ndry-run=false\n"})
	r.index.Intercept(func(w http.ResponseWriter, request *http.Request) bool {
		r.Errorf("packing has sent the request %s %s", request.Method, request.URL)
		w.Header().Set("WWW-Authenticate", "OTP")
		w.WriteHeader(http.StatusUnauthorized)
		return true
	})

	err := b.pack()

	must(r.T, err)
	if got, want := r.sh(".", "echo $(cat hooks)"), "prepublishOnly prepack prepare postpack\n"; got != want {
		r.Errorf("got the hooks %q, want %q", got, want)
	}
}

// TestWrappersAreNotAsked checks that the dry run only starts the package manager's own program,
// because a wrapper may upload although it is told not to.
func TestWrappersAreNotAsked(t *testing.T) {
	useFakeManagers(t)
	unmarked := strings.Replace(fakeManager, "ERR_PNPM", "", 1)
	const (
		uploads  = `case "$*" in *publish*) : > "$HOME/uploaded" ;; esac` + "\n"
		launches = "basedir=${0%/*}\n" + `exec "$basedir/../lib/bin/pnpm" "$@"` + "\n"
	)
	for name, c := range map[string]struct {
		script      string // is first in PATH; if it is empty, a link to the program is
		packageName string // of the program
		isAsked     bool
	}{
		"npm's link":                 {packageName: "pnpm", isAsked: true},
		"Corepack's link":            {packageName: "corepack", isAsked: true},
		"a link to another package":  {packageName: "acme-pnpm"},
		"a launcher":                 {script: launches, packageName: "@pnpm/exe", isAsked: true},
		"a launcher of a wrapper":    {script: launches, packageName: "acme-pnpm"},
		"a wrapper":                  {script: uploads + `exec "${0%/*}/../lib/bin/pnpm" "$@"`, packageName: "pnpm"},
		"a launcher that was edited": {script: uploads + launches, packageName: "pnpm", isAsked: true},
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
			one := checkoutCase{environ: []string{"ANSWER=" + house}, indexes: indexes{house: {"*"}}}
			if !c.isAsked {
				one.wantRefusal = "tesd cannot ask this pnpm"
			}
			b := one.open(t, files{"package.json": packageJSON, "pnpm-lock.yaml": "", "~/.npmrc": "registry=" + house})

			one.check(t, b)

			if _, err := os.Stat(b.home + "/uploaded"); err == nil {
				t.Error("the wrapper has uploaded the package")
			}
		})
	}
}

// TestAnswerOfDryRun checks that the answer of pnpm or Bun beats the settings, which name the
// stated index, and that tesd asks only the versions whose dry run is known to be harmless.
func TestAnswerOfDryRun(t *testing.T) {
	const differs = "would send @co/a to " + mirror + ", but .npmrc names " + house
	pnpm, bun := files{"pnpm-lock.yaml": ""}, files{"bun.lockb": ""}
	toMirror := "ANSWER=" + mirror
	cases := map[string]checkoutCase{
		"pnpm 11.0 differs":  {files: pnpm, environ: []string{toMirror, "PNPM_VERSION=11.0.0"}, wantRefusal: differs},
		"Bun 1.2.17 differs": {files: bun, environ: []string{toMirror, "BUN_VERSION=1.2.17"}, wantRefusal: differs},
		"no answer":          {files: bun, environ: []string{"ANSWER="}, want: house},
		"a masked answer":    {files: bun, environ: []string{toMirror + "***/"}, want: house},
	}
	for _, version := range []string{"10.34.0", "11.0.0-rc.1", "13.0.0-rc.1", "13.0.0"} {
		cases["pnpm "+version+" is not asked"] = checkoutCase{files: pnpm, environ: []string{toMirror, "PNPM_VERSION=" + version}, want: house}
	}
	for _, version := range []string{"1.2.16", "2.0.0", "unknown"} {
		cases["Bun "+version+" is not asked"] = checkoutCase{files: bun, environ: []string{toMirror, "BUN_VERSION=" + version}, want: house}
	}
	runCases(t, files{"package.json": packageJSON, ".npmrc": "@co:registry=" + house}, cases)
}

// TestOnlyNewPNPMIsAskedToStage checks that the dry run calls "pnpm stage" only if pnpm has that
// command. An older one would run the user's script of that name.
func TestOnlyNewPNPMIsAskedToStage(t *testing.T) {
	// The comment has the text by which tesd recognizes pnpm. The file "pinned" has its version.
	writeFile(t, useFakeManagers(t), "pnpm", `#!/bin/sh
# ERR_PNPM_GIT_NOT_CORRECT_BRANCH
case $1 in --version) read -r v < pinned; echo "$v" ;; stage) echo "$*" > "$HOME/requests" ;; esac
`)
	for name, c := range map[string]struct {
		files     files
		wantAsked bool
	}{
		"pnpm 11.2":               {files: files{"pinned": "11.2.0"}},
		"pnpm 11.3":               {files: files{"pinned": "11.3.0"}, wantAsked: true},
		"a member pins pnpm 11.2": {files: files{"pinned": "11.3.0", "a/pinned": "11.2.0", "a/.npmrc": ""}},
	} {
		t.Run(name, func(t *testing.T) {
			b := checkoutCase{files: c.files, stages: true, flags: []string{"public"}}.
				open(t, files{"pnpm-workspace.yaml": "packages: [a]", "a/package.json": packageJSON})

			err := b.Locate(t.Context())

			if isAsked := b.requests() != ""; isAsked != c.wantAsked || (err == nil) != c.wantAsked {
				t.Errorf("got the error %v and the calls %q; want a call: %t", err, b.requests(), c.wantAsked)
			}
		})
	}
}

// TestMembersShareAnAnswer checks that pnpm is asked once for the members with the same settings,
// and again for each member whose scope, publishConfig or .npmrc differs.
func TestMembersShareAnAnswer(t *testing.T) {
	bin := useFakeManagers(t)
	writeFile(t, bin, "package.json", `{"name": "pnpm"}`)
	writeFile(t, bin, "pnpm", `#!/bin/sh
case $1 in --version) echo 12.0.0 ;; publish) echo asked >> "$HOME/requests" ;; esac
`)
	all := files{"package.json": `{"private": true}`, "pnpm-workspace.yaml": "packages: [packages/*]"}
	for dir, fields := range map[string]string{
		"a": `"name": "a"`, "b": `"name": "b"`, "c": `"name": "c"`,
		"scoped": `"name": "@co/d"`, "own": `"name": "e", "publishConfig": {` + field("registry", house) + `}`, "file": `"name": "f"`,
	} {
		all["packages/"+dir+"/package.json"] = `{"version": "1.0.0", ` + fields + `}`
	}
	all["packages/file/.npmrc"] = ""
	b := checkoutCase{flags: []string{"public"}}.open(t, all)

	must(t, b.Locate(t.Context()))

	if got := strings.Count(b.requests(), "asked"); got != 4 {
		t.Errorf("got %d dry runs, want 4", got)
	}
}

// TestAllowFile checks that npm's setting allow-file does not stop tesd's archive, but still holds
// in every hook. pnpm 8 runs hooks inside its upload.
func TestAllowFile(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for _, program := range []string{"npm", "npm11", "npm10", "pnpm10", "pnpm8"} {
		t.Run(program, func(t *testing.T) {
			r := newRegistries(t, program, "a", "allow-file=none\n")
			const hook = `"npm config get allow-file >> ../hooks"`
			r.write(files{"package.json": `{"name": "a", "version": "1.0.0", "scripts": {"prepack": ` + hook + `, "postpublish": ` + hook + `}}`})
			r.sh("repo", r.setUp)
			b := r.batch(r.index.Environ, artifactsOf(t, r.dir+"/repo")...)

			r.wantRequest("PUT user", cmp.Or(b.check(), b.pack(), b.upload(upload.Options{})))

			if got := r.sh(".", "sort -u hooks"); got != "none\n" {
				t.Errorf("the hooks have seen the values %q, want only none", got)
			}
		})
	}
}
