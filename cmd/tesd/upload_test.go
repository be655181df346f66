package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/rogpeppe/go-internal/txtar"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// fakeNPM keeps its index in the folder $INDEX, with a copy of the manifest for each version, and
// logs each upload in $UPLOADS. Uploads of the package $FAIL fail, and the script $DURING runs
// before each. The version $UNPUBLISHED is refused, but not listed. The script $HOOK stands for
// each hook that tesd runs. "npm stage list" prints $STAGES, and fails if that is an error code.
// The dist-tag "latest" is the highest final version, or the text of the file $INDEX/NAME.latest.
// It serves the archives that were uploaded to it.
const fakeNPM = `#!/bin/sh
field() { sed -n "s/.*\"$1\": *\"\([^\"]*\)\".*/\1/p" "$manifest"; }
if [ "$1" = stage ]; then shift; staged=staged; fi
case $1 in
  --version) echo "${NPM_VERSION:-11.15.0}" ;;
  list) echo "${STAGES:-[]}"; case $STAGES in E*) exit 1 ;; esac ;;
  whoami) [ -z "$LOGGED_OUT" ] || { echo ENEEDAUTH; exit 1; } ;;
  view)
    [ -z "$INDEX_DOWN" ] || { echo E503; exit 1; }
    name=${4%@*}
    versions=$(for file in "$INDEX/$name"@*; do [ ! -e "$file" ] || echo "${file##*@}"; done | sort -t. -k1,1n -k2,2n -k3,3n)
    [ -n "$versions" ] || { echo E404; exit 1; }
    latest=$(cat "$INDEX/$name.latest" 2> /dev/null || echo "$versions" | grep -v -- - | tail -n 1)
    echo "{\"versions\": [$(printf '"%s"\n' $versions | paste -sd, -)], \"dist-tags\": {\"latest\": \"$latest\"}, \"repository\": \"$REPOSITORY\"}" ;;
  pack)
    [ "$3" != --ignore-scripts ] || exec cp "$INDEX/archives/$2" ./package.tgz
    [ $# = 2 ] || exit 1 # tesd then packs each workspace alone
    cp package.json "${2#*=}"
    tar -czf "${2#*=}/package.tgz" --exclude .git -C .. "${PWD##*/}" ;;
  run) sh -c "$HOOK" ;;
  publish)
    manifest=${2%/*}/package.json
    name=$(field name); spec=$name@$(field version)
    sh -c "$DURING" || exit
    [ "$name" != "$FAIL" ] || { echo "over quota"; exit 42; }
    [ ! -e "$INDEX/$spec" ] && [ "$spec" != "$UNPUBLISHED" ] || { echo EPUBLISHCONFLICT; exit 1; }
    cp "$manifest" "$INDEX/$spec"
    mkdir -p "$(dirname "$INDEX/archives/$spec")"
    cp "$2" "$INDEX/archives/$spec"
    echo $spec $staged $3 $TESD_FORGE_TOKEN >> "$UPLOADS" ;;
esac
`

// TestUpload runs the scripts in testdata/upload with a fake npm. They have the commands of [TestPublish], and these:
//
//	forge KIND             starts a stand-in for github or gitlab that hosts the origin
//	forge-fails METHOD N   makes it answer such requests with the status N; 0 ends that. A third argument is the end of their path
//	forge-quirks JSON      sets its [forgetest.Quirks]
//	forge-draft TAG NOTES  adds a draft to it
//	forge-close N          closes a pull request
//	forge-state            prints its releases and pull requests
//	merge N ARGS…          merges a pull request in a new clone with "git merge ARGS…", and pushes
//	uploaded LINE…         checks the uploads since the last check, in any order
func TestUpload(t *testing.T) {
	testenv.Need(t, "git", "sh")
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "npm"), []byte(fakeNPM), 0o777); err != nil {
		t.Fatal(err)
	}
	commands := make(map[string]func(*testscript.TestScript, bool, []string))
	for name, command := range map[string]func(uploadScript, ...string){
		"tesd": uploadScript.tesd, "exits": uploadScript.exits, "plans": uploadScript.plans, "git": uploadScript.git,
		"init": uploadScript.init, "clone": uploadScript.clone, "commit": uploadScript.commit, "changeset": uploadScript.changeset,
		"forge": uploadScript.forge, "forge-fails": uploadScript.forgeFails, "forge-state": uploadScript.forgeState,
		"forge-draft": uploadScript.forgeDraft, "merge": uploadScript.merge, "uploaded": uploadScript.uploaded,
		"forge-close": uploadScript.forgeClose, "forge-quirks": uploadScript.forgeQuirks,
	} {
		commands[name] = func(ts *testscript.TestScript, negated bool, args []string) {
			if negated {
				ts.Fatalf("%s cannot be negated", name)
			}
			command(uploadScript{checkoutScript{ts}, ts.Value("state").(*uploadState)}, args...)
		}
	}
	runScripts(t, testscript.Params{Dir: "testdata/upload", Cmds: commands, Setup: func(e *testscript.Env) error {
		tb := e.T().(testing.TB)
		skipUnlessInSample(tb)
		e.Values["state"] = &uploadState{tb: tb}
		e.Vars = append(append(e.Vars, testenv.Confine(tb, e.WorkDir)...), gitEnviron()...)
		e.Vars = append(e.Vars, "PATH="+bin+":"+os.Getenv("PATH"), "TESD="+commandName, "GORACE=atexit_sleep_ms=0",
			"TESD_ENDPOINTS="+clienttest.New(tb).URL, "INDEX="+tb.TempDir(), "UPLOADS="+filepath.Join(e.WorkDir, "uploads"),
			"TESD_INDEX=public,127.0.0.1") // the scripts about indexes clear it
		return txtar.Write(txtar.Parse([]byte(npmCheckout)), e.WorkDir)
	}})
}

type uploadState struct {
	tb      testing.TB
	standIn *forgetest.StandIn
	clones  int
}

type uploadScript struct {
	checkoutScript
	*uploadState
}

// forge gives the origin the address of the stand-in, which git replaces with the folder.
func (s uploadScript) forge(args ...string) {
	s.standIn = map[string]func(testing.TB) *forgetest.StandIn{"github": forgetest.GitHub, "gitlab": forgetest.GitLab}[args[0]](s.tb)
	url := s.standIn.URL + "/acme/ui.git"
	s.Setenv("GIT_CONFIG_GLOBAL", s.inWork("gitconfig"))
	s.git("config", "--global", "url."+s.Getenv("ORIGIN")+".insteadOf", url)
	s.git("remote", "set-url", "origin", url)
	s.Setenv("BARE", s.Getenv("ORIGIN"))
	s.Setenv("ORIGIN", url)
	s.Setenv("TESD_FORGE_TOKEN", forgetest.Token)
	settings, _ := os.ReadFile(s.MkAbs("tesd.yaml")) // most scripts have none
	s.commit("chore: name the forge", "tesd.yaml", string(settings)+"forge: "+args[0])
	s.git("push", "-q")
}

func (s uploadScript) forgeFails(args ...string) {
	status, err := strconv.Atoi(args[1])
	s.Check(err)
	pathEnd := strings.Join(args[2:], "")
	s.standIn.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		fails := status != 0 && r.Method == args[0] && strings.HasSuffix(r.URL.Path, pathEnd)
		if fails {
			http.Error(w, "<html>", status)
		}
		return fails
	})
}

func (s uploadScript) forgeQuirks(args ...string) {
	var quirks forgetest.Quirks
	s.Check(json.Unmarshal([]byte(args[0]), &quirks))
	s.standIn.SetQuirks(quirks)
}

func (s uploadScript) forgeDraft(args ...string) {
	s.standIn.AddRelease(forgetest.Release{Tag: args[0], Notes: args[1], Draft: true})
}

func (s uploadScript) forgeClose(args ...string) {
	number, err := strconv.Atoi(args[0])
	s.Check(err)
	s.standIn.ClosePull(number)
}

func (s uploadScript) forgeState(...string) {
	out := s.Stdout()
	for _, r := range s.standIn.Releases() {
		kind := "release"
		if r.Draft {
			kind = "draft"
		}
		fmt.Fprintf(out, "%s %s prerelease=%v latest=%v %q\n", kind, r.Tag, r.Prerelease, r.Latest, r.Notes)
	}
	for i, p := range s.standIn.Pulls() {
		fmt.Fprintf(out, "pull %d closed=%v %s: %q\n", i+1, p.Closed, p.Title, p.Body)
	}
}

func (s uploadScript) merge(args ...string) {
	number, err := strconv.Atoi(args[0])
	s.Check(err)
	pull := s.standIn.Pulls()[number-1]
	s.clones++
	s.clone(fmt.Sprint("merge", s.clones), "--branch", pull.Base)
	s.git(append([]string{"merge", "-q", "origin/" + pull.Head}, args[1:]...)...)
	if args[1] == "--squash" {
		s.commit(pull.Title)
	}
	s.git("push", "-q")
	s.git("rev-parse", "HEAD")
	s.standIn.MarkMerged(number, strings.TrimSpace(s.ReadFile("stdout")))
}

func (s uploadScript) uploaded(want ...string) {
	log, _ := os.ReadFile(s.Getenv("UPLOADS")) // missing if there was no upload
	s.Check(os.RemoveAll(s.Getenv("UPLOADS")))
	got := strings.FieldsFunc(string(log), func(r rune) bool { return r == '\n' })
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		s.Fatalf("the uploads are %q", got)
	}
}
