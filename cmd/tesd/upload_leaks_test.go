package main

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// recordRequests notes the requests to an index. The result returns them so far, one on each line,
// as "METHOD PATH AUTHORIZATION".
func recordRequests(index *indextest.Index) func() string {
	var mu sync.Mutex
	var log strings.Builder
	index.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		log.WriteString(r.Method + " " + r.URL.Path + " " + r.Header.Get("Authorization") + "\n")
		return false
	})
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return log.String()
	}
}

// A realManager is a package manager with a project oak at 1.0.0, whose code is in the file $CODE.
type realManager struct {
	index    func(testing.TB) *indextest.Index
	code     string
	project  string // a script that writes it
	packsAll string // a script after which the package manager packs the ignored files beside $CODE
}

func realManagers() map[string]realManager {
	const (
		node   = `echo '{"name": "oak", "version": "1.0.0"}' > package.json; `
		python = `printf '%s\n' '[project]' 'name = "oak"' 'version = "1.0.0"' '[build-system]' 'requires = ["uv_build"]' 'build-backend = "uv_build"' > pyproject.toml`
		poetry = `printf '%s\n' '[tool.poetry]' 'name = "oak"' 'version = "1.0.0"' > pyproject.toml
			poetry source add --priority=explicit local "$UV_DEFAULT_INDEX"`
		crate = `printf '%s\n' '[package]' 'name = "oak"' 'version = "1.0.0"' 'edition = "2021"' > Cargo.toml; cargo generate-lockfile`
	)
	forNode := func(install string) realManager {
		return realManager{index: indextest.EmptyNPM, code: "lib/index.js", project: node + install, packsAll: "echo test > .npmignore"}
	}
	return map[string]realManager{
		"npm":    forNode(""),
		"pnpm":   forNode(`echo "lockfileVersion: '9.0'" > pnpm-lock.yaml`),
		"yarn":   forNode("touch yarn.lock; yarn install --no-immutable"),
		"bun":    forNode(`echo '{"lockfileVersion": 1, "workspaces": {"": {}}, "packages": {}}' > bun.lock`),
		"cargo":  {index: indextest.Cargo, code: "src/lib.rs", project: crate},
		"uv":     {index: indextest.Python, code: "src/oak/__init__.py", project: python, packsAll: "true"},
		"poetry": {index: indextest.Python, code: "oak/__init__.py", project: poetry},
	}
}

// start returns a project in the folder repo that has a fix to release, and names no index.
func (m realManager) start(t *testing.T, tool string, index *indextest.Index) *project {
	testenv.Need(t, tool)
	p := newProject(t, index)
	p.env = append(p.env, "TESD_INDEX=", "CODE="+m.code, "INDEX="+index.URL)
	p.sh(`mkdir -p repo/${CODE%/*}; cd repo; touch $CODE; printf '%s\n' .yarn node_modules target 'ignored*' > .gitignore
		printf '%s\n' 'infer: false' 'publish:' '  upload: true' > tesd.yaml
		` + m.project + "\n" + m.packsAll + "\n" + startWithFix)
	return p
}

// inRepo enters the checkout, and defines refuse. That function runs a release that must fail, and
// keeps its message in the file "said".
const inRepo = `refuse() { if tesd publish "$@" 2> ../said; then exit 1; fi; cat ../said; }; cd repo` + "\n"

// TestIndexMustBeStated checks, with each real package manager, that an index gets no request until
// somebody has named it, and that each advice works as a shell reads it.
func TestIndexMustBeStated(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	for tool, m := range realManagers() {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			index := m.index(t)
			requests := recordRequests(index)
			p := m.start(t, tool, index)

			// Neither a missing statement nor one for another index lets a request out.
			p.sh(inRepo+"refuse --dry-run; refuse --index public; refuse", "no committed file names the index")
			p.sh(inRepo+`cp ../said ../advice; tesd init --index https://house.example/; git commit -qam 'chore: name another index'
				refuse; git reset -q --hard HEAD^`, "but tesd.yaml names https://house.example/ for it")
			if got := requests(); got != "" {
				t.Errorf("the index has got requests before it was named:\n%s", got)
			}

			// A late upload takes the advised flag.
			p.sh(inRepo+`tesd publish --upload=false; refuse --upload
				eval "tesd publish --upload $(sed -n 's/.*, add \(--index .*\) to the command.*/\1/p' ../said)"`, "uploaded oak@1.0.1 with "+tool)

			// The next release takes the advised command.
			p.sh(`cd repo; eval "$(sed -n 's/.*, run "\(tesd init --index .*\)", and commit.*/\1/p' ../advice)"
				echo >> $CODE; git commit -qam 'fix: two'; tesd publish`, "uploaded oak@1.0.2 with "+tool)
		})
	}
}

// TestTwoIndexes checks, with the real npm, that the advice for one workspace with two indexes
// sends each package to its own, with its own token, and that no message has the token in a path.
func TestTwoIndexes(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	testenv.Need(t, "npm")
	t.Parallel()
	usual, house := indextest.EmptyNPM(t), indextest.EmptyNPM(t)
	atUsual, atHouse := recordRequests(usual), recordRequests(house)
	p := newProject(t, usual)
	p.env = append(p.env, "TESD_INDEX=", "HOUSE="+strings.TrimPrefix(house.URL, "http:"), "USUAL="+strings.TrimPrefix(usual.URL, "http:"))
	p.sh(`mkdir -p repo/sdk repo/core; cd repo; echo '{"private": true, "workspaces": ["sdk", "core"]}' > package.json
		echo '{"name": "sdk", "version": "1.0.0"}' > sdk/package.json; echo '{"name": "@acme/core", "version": "1.0.0"}' > core/package.json
		printf '%s\n' 'infer: false' 'publish:' '  upload: true' > tesd.yaml; git init -qb main; git add -A; git commit -qm 'feat: start'
		git tag sdk@1.0.0; git tag @acme/core@1.0.0 # these indexes list nothing, so no first upload could be confirmed
		printf '%s\n' "@acme:registry=http:$HOUSE/k3y/" "$HOUSE/k3y/:_authToken=\${TOKEN}" "$USUAL/:_authToken=\${TOKEN}" >> ~/.npmrc`)
	const release = inRepo + "export TOKEN=for-usual; set -- sdk=minor @acme/core=minor\n"

	p.sh(release + `refuse "$@"; if grep k3y ../said; then exit 1; fi
		grep '^  indexes: ' ../said >> tesd.yaml; git commit -qam 'chore: follow the advice'`)
	p.sh(release+`refuse "$@"`, "would send the token in TOKEN to both")
	p.sh(release+`env "npm_config_$HOUSE/k3y/:_authToken=for-house" `+commandName+` publish "$@" 2>&1 | tee ../said; ! grep k3y ../said`,
		"uploaded @acme/core@1.1.0 with npm to "+house.URL+"/…")

	if got := atUsual(); !strings.Contains(got, "PUT /sdk Bearer for-usual") || strings.Contains(got, "core") || strings.Contains(got, "for-house") {
		t.Errorf("the usual index has got these requests, but should have only sdk and its own token:\n%s", got)
	}
	if got := atHouse(); !strings.Contains(got, "PUT /k3y/@acme/core Bearer for-house") || strings.Contains(got, "sdk") || strings.Contains(got, "for-usual") {
		t.Errorf("the private index has got these requests, but should have only @acme/core and its own token:\n%s", got)
	}
}

// TestIgnoredFilesNeedNames checks, with the real package managers that pack what git ignores, that
// the advised line admits the file of the build, but not the secret that lay there before.
func TestIgnoredFilesNeedNames(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	for tool, m := range realManagers() {
		if m.packsAll == "" {
			continue
		}
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			index := m.index(t)
			requests := recordRequests(index)
			p := m.start(t, tool, index)
			p.env = append(p.env, "TESD_INDEX=127.0.0.1")
			p.sh(`cd repo; echo "  build: echo built > ${CODE%/*}/ignored.txt" >> tesd.yaml; git commit -qam 'chore: build'
				echo KEY=made-up > ${CODE%/*}/ignored.key`)

			p.sh(inRepo+`refuse --dry-run; grep '^  generated: ' ../said >> tesd.yaml; git commit -qam 'chore: follow the advice'`, "ignored.txt\"]")
			p.sh(inRepo+"refuse; ! grep ignored.txt ../said", "move them out of the package", "ignored.key")
			if got := requests(); strings.Contains(got, "PUT") || strings.Contains(got, "POST") {
				t.Errorf("the index has got an upload with the secret:\n%s", got)
			}

			// The user may mean either that the file belongs in the package, or that it does not.
			p.sh("cd repo; tesd publish --dry-run --generated ${CODE%/*}/ignored.key", "would upload oak@1.0.1")
			p.sh("cd repo; mv ${CODE%/*}/ignored.key ..; tesd publish", "uploaded oak@1.0.1 with "+tool)
		})
	}
}

// TestGreenDryRunIsBelieved checks, with each real package manager for npm, that the real run
// follows its dry run, although the cache of the hook restores old times, and then does nothing.
func TestGreenDryRunIsBelieved(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	for _, tool := range []string{"npm", "pnpm", "yarn", "bun"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			m := realManagers()[tool]
			m.project += `
				echo dist >> .gitignore
				echo '[ -d dist ] || { mkdir dist; echo built > dist/a.js; touch -t 202001010000 dist/a.js; }' > restore.sh
				npm pkg set main=dist/a.js scripts.prepack='sh restore.sh'`
			p := m.start(t, tool, m.index(t))

			p.sh("cd repo; tesd publish --index 127.0.0.1 --dry-run; tesd publish --index 127.0.0.1", "uploaded oak@1.0.1 with "+tool)
		})
	}
}

// TestSecretsThatLeaveNoTrace checks, with the real npm, that an ignored secret is also refused if
// the package's folder does not have it after packing.
func TestSecretsThatLeaveNoTrace(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	for name, c := range map[string]struct{ setUp, want string }{
		"a hook removes it again": {
			setUp: `echo .env >> .gitignore; npm pkg set scripts.prepack='echo KEY=made-up > .env' scripts.postpack='rm .env'`,
			want:  ": .env\n",
		},
		"a bundled folder has it": {
			setUp: `mkdir -p moss node_modules; ln -s ../moss node_modules/moss
				echo '{"name": "moss", "version": "1.0.0", "private": true}' > moss/package.json; echo KEY=made-up > moss/ignored.key
				npm pkg set dependencies.moss=1.0.0 'bundleDependencies[0]=moss' 'files[0]=lib'`,
			want: ": moss/ignored.key\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := realManagers()["npm"].start(t, "npm", indextest.EmptyNPM(t))

			p.sh(inRepo+c.setUp+"\ngit add -A; git commit -qm 'fix: two'; refuse --index 127.0.0.1", "These may hold secrets", c.want)
		})
	}
}

// TestCheckURLOfAnotherIndex checks, with the real uv, that the index in the user's settings does
// not learn the name of a package that goes elsewhere.
func TestCheckURLOfAnotherIndex(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	usual := indextest.Python(t)
	requests := recordRequests(usual)
	p := realManagers()["uv"].start(t, "uv", indextest.Python(t))
	p.env = append(p.env, "USUAL="+usual.URL)
	p.sh(`mkdir -p ~/.config/uv; printf '%s\n' "publish-url = '$USUAL/upload/'" "check-url = '$USUAL/simple/'" > ~/.config/uv/uv.toml`)

	p.sh("cd repo; tesd publish --index $INDEX/upload/", "uploaded oak@1.0.1")

	if got := requests(); got != "" {
		t.Errorf("the other index has got these requests:\n%s", got)
	}
}

// TestAdviceMovesOneMember checks that the advice for one member of a scope leaves the others where
// they are.
func TestAdviceMovesOneMember(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	m := realManagers()["npm"]
	m.project += `npm pkg set name=@elm/sdk publishConfig.registry=$INDEX; echo @elm:registry=http://127.0.0.1:1/ > .npmrc`
	p := m.start(t, "npm", m.index(t))

	p.sh(inRepo+"refuse --dry-run", `at that index with publishConfig["@elm:registry"]`)
	p.sh(inRepo+`npm pkg set "publishConfig[@elm:registry]=$INDEX"; git commit -qam 'chore: follow the advice'
		tesd publish`, "uploaded @elm/sdk@1.0.1 with npm")
}
