package main

import (
	"bytes"
	"encoding/base64"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// recordBodies notes what is sent to an index. The result reports whether that includes a file.
func recordBodies(index *indextest.Index) (hasGot func(file []byte) bool) {
	var mu sync.Mutex
	var all []byte
	index.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		body, _ := io.ReadAll(r.Body) // the index notices an incomplete one
		r.Body = io.NopCloser(bytes.NewReader(body))
		mu.Lock()
		defer mu.Unlock()
		all = append(all, body...)
		return false
	})
	return func(file []byte) bool {
		mu.Lock()
		defer mu.Unlock()
		return bytes.Contains(all, file) || bytes.Contains(all, base64.StdEncoding.AppendEncode(nil, file))
	}
}

// TestScriptSeesTheUpload checks, with each real package manager, that the index gets the bytes
// that publish.test has seen, even if the script then spoils its copies. Yarn and Cargo pack again,
// so they must not get past a test or a hook that leaves a file in the package.
func TestScriptSeesTheUpload(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	node, python := []string{"oak-1.0.1.tgz"}, []string{"oak-1.0.1.tar.gz", "oak-1.0.1-py3-none-any.whl"}
	for tool, c := range map[string]struct {
		archives   []string
		packsAgain bool
	}{
		"npm": {archives: node}, "pnpm": {archives: node}, "bun": {archives: node},
		"uv":     {archives: python},
		"poetry": {archives: []string{"oak-1.0.1.tar.gz", "oak-1.0.1-py2.py3-none-any.whl"}},
		"yarn":   {archives: node, packsAgain: true},
		"cargo":  {archives: []string{"oak-1.0.1.crate"}, packsAgain: true},
	} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			m := realManagers()[tool]
			index := m.index(t)
			hasGot := recordBodies(index)
			p := m.start(t, tool, index)
			p.env = append(p.env, "TESD_INDEX=127.0.0.1")
			if c.packsAgain {
				p.sh(inRepo+"refuse --test 'echo secret > trial.log'; rm -f trial.log",
					"cannot upload oak@1.0.1: the package has gained these files since tesd inspected it: trial.log.")
				p.sh(inRepo+`git init -q --bare ../origin; git remote add origin ../origin; git push -q origin main; mkdir -p .git/hooks
					printf '#!/bin/sh\necho secret > hook.log' > .git/hooks/pre-push; chmod +x .git/hooks/pre-push
					refuse --push; rm -f hook.log .git/hooks/pre-push`, "since tesd inspected it: hook.log.")
			}

			p.sh(inRepo+`tesd publish --test 'cp -R "$TESD_ARCHIVES" ../seen; mkdir -p node_modules/.cache; touch node_modules/.cache/a
				for archive in "$TESD_ARCHIVES"/*; do echo spoiled > "$archive"; done'`, "uploaded oak@1.0.1 with "+tool)

			for _, name := range c.archives {
				seen, err := os.ReadFile(filepath.Join(p.dir, "seen", name))
				if err != nil {
					t.Fatal(err)
				}
				if !c.packsAgain && !hasGot(seen) {
					t.Errorf("the index has not got the %s that the script has seen", name)
				}
			}
		})
	}
}

// TestFileLeftInBuiltFolder checks that Yarn, which packs again, does not upload what a test has
// added to an ignored folder. To find out, it runs its hook, which must get the release's variables.
func TestFileLeftInBuiltFolder(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	m := realManagers()["yarn"]
	m.project += `
		echo 'test -n "$TESD_VERSION" && mkdir -p ignored && touch ignored/a.js' > build.sh
		npm pkg set scripts.prepack='sh build.sh' 'files[]=ignored' 'files[]=ignored-empty'; mkdir ignored-empty`
	p := m.start(t, "yarn", m.index(t))
	p.env = append(p.env, "TESD_INDEX=127.0.0.1")

	p.sh(inRepo+"refuse --test 'echo secret > ignored/.env'; rm ignored/.env", "since tesd inspected it: ignored/.env.")
	p.sh(inRepo+"refuse --test 'touch ignored-empty/a'; rm ignored-empty/a", "since tesd inspected it: ignored-empty/a.")
	p.sh(inRepo+"tesd publish --test 'touch ignored.log'", "uploaded oak@1.0.1 with yarn")
}
