package main

import (
	"encoding/json"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// recordDistTags notes the dist-tags of the uploads to an index. The result returns them so far.
func recordDistTags(t *testing.T, index *indextest.Index) func() map[string]string {
	var mu sync.Mutex
	tags := make(map[string]string)
	index.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut {
			return false
		}
		var upload struct {
			Tags map[string]string `json:"dist-tags"`
		}
		if err := json.NewDecoder(r.Body).Decode(&upload); err != nil {
			t.Errorf("reading an upload: %v", err)
		}
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(tags, upload.Tags)
		return false
	})
	return func() map[string]string {
		mu.Lock()
		defer mu.Unlock()
		return maps.Clone(tags)
	}
}

// TestDistTagsOfOwnCommand checks, with the real package managers, that one upload command gives a
// final version, a candidate and a hotfix their dist-tags. A tool that does not take them from the
// environment is refused, and the test types the advice into a shell.
func TestDistTagsOfOwnCommand(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	const (
		setUp = `mkdir repo; cd repo; touch $CODE tesd.yaml; printf '%s\n' .yarn node_modules > .gitignore
			echo '{"name": "oak", "version": "1.0.0", "publishConfig": {'"$PUBLISH_CONFIG"'}}' > package.json
			case $COMMAND in yarn*) touch yarn.lock; yarn install --no-immutable ;; esac
		`
		takeAdvice = `if tesd publish --dry-run --preid rc -- $COMMAND 2> ../said; then exit 1; fi
			COMMAND=$(grep -o "sh -c '.*'" ../said)
		`
		afterDashes = `release() { eval "tesd publish $* -- $COMMAND"; }` + "\n"
		withEach    = `release() { eval "tesd publish $* --each -- $COMMAND"; }` + "\n"
		inSettings  = `printf 'packages:\n  oak:\n    upload: %s\n' "$COMMAND" > tesd.yaml
			git commit -qam 'chore: set the command'
			release() { tesd publish --upload "$@"; }
			release --snapshot pr-7
		`
		releases = `release 2.0.0; release 2.1.0-rc.0
			git switch -qc 1.x v1.0.0; git checkout main -- tesd.yaml
			echo >> $CODE; git commit -qam 'fix: two'; release 1.0.1`
	)
	for _, c := range []struct {
		name, command, publishConfig string
		needsAdvice                  bool
		way                          string // defines the function that releases
	}{
		{name: "npm", command: "npm publish", way: afterDashes},
		{name: "npm against the manifest", command: "npm publish", publishConfig: `"tag": "latest"`, needsAdvice: true, way: afterDashes},
		{name: "pnpm", command: "pnpm publish --no-git-checks", needsAdvice: true, way: afterDashes},
		{name: "pnpm with --each", command: "pnpm publish --no-git-checks", needsAdvice: true, way: withEach},
		{name: "pnpm in the settings", command: "pnpm publish --no-git-checks", needsAdvice: true, way: inSettings},
		{name: "Bun", command: "bun publish", needsAdvice: true, way: afterDashes},
		{name: "Yarn", command: "yarn npm publish", needsAdvice: true, way: afterDashes},
		{name: "Yarn in the settings", command: "yarn npm publish", needsAdvice: true, way: inSettings},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			testenv.Need(t, strings.Fields(c.command)[0])
			index := indextest.EmptyNPM(t)
			distTags := recordDistTags(t, index)
			p := newProject(t, index)
			p.env = append(p.env, "CODE=index.js", "COMMAND="+c.command, "PUBLISH_CONFIG="+c.publishConfig)
			script := setUp + startWithFix
			if c.needsAdvice {
				script += takeAdvice
			}

			p.sh(script + c.way + releases)

			got := distTags()
			if c.way == inSettings && !strings.HasPrefix(got["pr-7"], "0.0.0-pr-7-") {
				t.Errorf("got the dist-tags %v, want pr-7 for the snapshot", got)
			}
			delete(got, "pr-7")
			if want := map[string]string{"latest": "2.0.0", "rc": "2.1.0-rc.0", "backport": "1.0.1"}; !maps.Equal(got, want) {
				t.Errorf("got the dist-tags %v, want %v", got, want)
			}
		})
	}
}
