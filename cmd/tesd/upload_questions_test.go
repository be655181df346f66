package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// uiNeedsCore writes a workspace to the folder repo. Both members have a tag for 1.0.0, and ui has a
// fix to release.
const uiNeedsCore = `mkdir -p repo/core repo/ui; cd repo
	echo '{"private": true, "workspaces": ["core", "ui"]}' > package.json
	echo '{"name": "core", "version": "1.0.0"}' > core/package.json
	echo '{"name": "ui", "version": "1.0.0", "dependencies": {"core": "^1.0.0"}}' > ui/package.json
	printf '%s\n' 'infer: false' 'forge: github' > tesd.yaml
	git init -qb main; git add -A; git commit -qm 'chore: start'; git tag core@1.0.0; git tag ui@1.0.0
	touch ui/index.js; git add -A; git commit -qm 'fix: ui'; cd ..
`

// failingNPM is [fakeNPM], except that it prints $ANSWER when it is asked about the package $ASKED.
// It recovers after an upload, which tesd could otherwise not confirm; see TestUploadIsConfirmed.
const failingNPM = `#!/bin/sh
test -e "$UPLOADS" || case "$*" in "view "*" $ASKED@"*) echo "$ANSWER"; case $ANSWER in "npm error"*) exit 1 ;; esac; exit ;; esac
` + fakeNPM

// TestQuestionsInEveryWayToUpload checks that no way to upload takes a failed question for an answer,
// and that each says which check it skips. One question is about ui, which is released, and the other
// about core, which ui needs. TestFailingIndexes has the real package managers.
func TestQuestionsInEveryWayToUpload(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	answers := map[string]string{
		"401":            "npm error code E401",
		"404":            "npm error code E404",
		"503":            "npm error code E503",
		"a sign-in page": "npm error invalid json response body",
		"a timeout":      "npm error network timeout",
		"unknown output": "hello",
	}
	type outcome struct {
		stops bool
		says  string
	}
	var (
		goesOn       = outcome{}
		stopsForUI   = outcome{stops: true, says: "asking the index for ui@1.0.1"}
		stopsForCore = outcome{stops: true, says: "cannot tell whether users can install the members that this release needs"}
		lacksCore    = outcome{stops: true, says: "needs core"}
		skipsLatest  = outcome{says: "skipping the check of the latest version of ui"}
		skipsNeeds   = outcome{says: "skipping the check that the index has core"}
	)
	for _, way := range []struct {
		name, before, command string

		uiFails, coreIsMissing, coreFails outcome
	}{
		{name: "a release", command: "--upload", uiFails: stopsForUI, coreIsMissing: lacksCore, coreFails: stopsForCore},
		{name: "a dry run", command: "--upload --dry-run", uiFails: stopsForUI, coreIsMissing: lacksCore, coreFails: stopsForCore},
		{name: "a proposal", command: "--upload --pull-request", uiFails: skipsLatest, coreIsMissing: goesOn, coreFails: skipsNeeds},
		{name: "a snapshot", command: "--snapshot try", uiFails: goesOn, coreIsMissing: lacksCore, coreFails: stopsForCore},
		{
			name: "a late upload", before: "tesd publish", command: "--upload",
			uiFails: outcome{stops: true, says: "cannot tell what the index lacks"}, coreIsMissing: lacksCore, coreFails: stopsForCore,
		},
		{name: "a release that has begun", before: "! FAIL=ui tesd publish --upload", command: "--upload"},
		{
			name: "one that has begun without a record", before: "! FAIL=ui tesd publish --offline --upload", command: "--offline --upload",
			coreIsMissing: lacksCore, coreFails: skipsNeeds,
		},
	} {
		for fault, answer := range answers {
			wants := map[string]outcome{"ui": way.uiFails, "core": way.coreFails}
			if fault == "404" {
				wants = map[string]outcome{"ui": goesOn, "core": way.coreIsMissing}
			} else if fault == "401" && way.coreFails != goesOn { // another job may have the login for core
				wants["core"] = skipsNeeds
			}
			for asked, want := range wants {
				t.Run(way.name+"/"+fault+" for "+asked, func(t *testing.T) {
					t.Parallel()
					p := projectWithFailingNPM(t)
					p.sh(inRepo + way.before)
					p.env = append(p.env, "ASKED="+asked, "ANSWER="+answer)

					if want.stops {
						p.sh(inRepo+`before=$(git show-ref); refuse `+way.command+`
							test "$before" = "$(git show-ref)"; test ! -e "$UPLOADS"`, want.says)
					} else {
						p.sh(inRepo+"tesd publish "+way.command, want.says)
					}
				})
			}
		}
	}
}

// TestLookUpOverlapsTheLogin checks that a release looks its package up while it checks the login,
// and does not ask again before the upload.
func TestLookUpOverlapsTheLogin(t *testing.T) {
	testenv.Need(t, "git", "sh", "mkfifo", "timeout")
	t.Parallel()
	const meetingNPM = `#!/bin/sh
		test -e "$UPLOADS" || case "$*" in
		whoami*) timeout 20 cat $BIN/meeting >> $BIN/met ;;
		view*" ui@"*) timeout 20 sh -c 'echo view > $BIN/meeting' || echo alone >> $BIN/met ;;
		esac
	` + fakeNPM
	p := projectWithFailingNPM(t)
	p.env = append(p.env, "NPM="+meetingNPM)
	p.sh(`printf %s "$NPM" > $BIN/npm; mkfifo $BIN/meeting`)

	p.sh("cd repo; tesd publish --upload; cat $UPLOADS", "ui@1.0.1")

	p.sh(`echo "[$(cat $BIN/met)]"`, "[view]")
}

// TestFailedLoginEndsTheLookUp checks that a release without a login does not wait for an index
// that hangs. A look-up that is left to run notes that after 20 seconds.
func TestFailedLoginEndsTheLookUp(t *testing.T) {
	testenv.SkipUnlessWide(t)
	testenv.Need(t, "git", "sh", "mkfifo", "timeout")
	t.Parallel()
	const hangingNPM = `#!/bin/sh
		case $1 in
		whoami) timeout 20 cat $BIN/started; echo ENEEDAUTH; exit 1 ;;
		view) echo > $BIN/started; timeout 20 cat $BIN/never > /dev/null 2>&1; touch $BIN/waited ;;
		esac`
	p := projectWithFailingNPM(t)
	p.env = append(p.env, "NPM="+hangingNPM)
	p.sh(`printf %s "$NPM" > $BIN/npm; mkfifo $BIN/started $BIN/never`)

	p.sh("cd repo; ! tesd publish --upload", "no valid token")

	p.sh("test ! -e $BIN/waited; echo > $BIN/never")
}

// projectWithFailingNPM returns [uiNeedsCore] with a forge, and an index that has both members.
func projectWithFailingNPM(t *testing.T) *project {
	p, bin := newProject(t, indextest.EmptyNPM(t)), t.TempDir()
	p.env = append(p.env, "PATH="+bin+":"+os.Getenv("PATH"), "NPM="+failingNPM, "BIN="+bin, "TESD_INDEX=public,127.0.0.1",
		"INDEX="+t.TempDir(), "UPLOADS="+filepath.Join(p.dir, "uploads"),
		"TESD_FORGE_TOKEN="+forgetest.Token, "ORIGIN="+forgetest.GitHub(t).URL+"/acme/ui.git",
		"GIT_CONFIG_GLOBAL="+filepath.Join(p.dir, "gitconfig"))
	p.sh(`printf %s "$NPM" > $BIN/npm; chmod +x $BIN/npm; touch $INDEX/core@1.0.0 $INDEX/ui@1.0.0
		git init -q --bare origin; git config --global url.$PWD/origin.insteadOf $ORIGIN
		` + uiNeedsCore + `cd repo; git remote add origin $ORIGIN; git push -qu origin main --tags`)
	return p
}

// TestFailingIndexes checks that tesd sees through each real package manager when an index fails, and
// stops at its first question. TestRealPackageManagers in package upload covers the later ones.
func TestFailingIndexes(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	faults := map[string]func(http.ResponseWriter){
		"401": func(w http.ResponseWriter) { http.Error(w, "{}", http.StatusUnauthorized) },
		"503": func(w http.ResponseWriter) { http.Error(w, "{}", http.StatusServiceUnavailable) },
		"a sign-in page": func(w http.ResponseWriter) {
			w.Header().Set("Content-Type", "text/html")
			w.Write([]byte(`<a href="/sign-in?next=/simple/oak/">Sign in</a>`))
		},
		"a refusal in plain text": func(w http.ResponseWriter) {
			w.Header().Set("Content-Type", "text/html")
			w.Write([]byte("Sign in to read /simple/oak/"))
		},
		"a lost connection": func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
	}
	for tool, m := range realManagers() {
		for fault, answer := range faults {
			t.Run(fault+" with "+tool, func(t *testing.T) {
				t.Parallel()
				index := m.index(t)
				p := m.start(t, tool, index)
				p.env = append(p.env, "TESD_INDEX=127.0.0.1", "npm_config_fetch_retries=0", "pnpm_config_fetch_retries=0", "YARN_HTTP_RETRY=0")
				index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
					if r.Method != http.MethodGet || strings.HasSuffix(r.URL.Path, "/whoami") {
						return false
					}
					answer(w)
					return true
				})

				if tool == "poetry" && fault == "401" { // the token for uploads is no login for reading
					p.sh(inRepo+"tesd publish --offline --dry-run", "skipping the check of the latest version of oak")
				} else {
					p.sh(inRepo+"refuse --offline --dry-run", "asking the index for")
				}
			})
		}
	}
}
