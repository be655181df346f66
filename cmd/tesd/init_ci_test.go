package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

var runPipelines = flag.Bool("run-pipelines", false, "run the generated pipelines in act and gitlab-ci-local")

func TestGeneratedWorkflowsPassActionlint(t *testing.T) {
	testenv.Need(t, "actionlint")
	p := newProject(t, indextest.Python(t))
	p.sh(`git init -qb main; mkdir js rs py go
		echo '{"name": "@acme/js", "version": "1.0.0", "scripts": {"build": "true"}}' > package.json
		printf '[package]\nname = "rs"\nversion = "1.0.0"\n' > rs/Cargo.toml
		printf '[project]\nname = "py"\nversion = "1.0.0"\n' > py/pyproject.toml
		printf 'module example.com/go\n' > go/go.mod
		git add -A; git commit -qm start`)
	p.sh("tesd init --ci github; actionlint .github/workflows/tesd.yml", "TESD_TOKEN", "NPM_TOKEN", "CARGO_REGISTRY_TOKEN", "UV_PUBLISH_TOKEN")
	p.sh("tesd init --ci gitea --pull-request --offline; actionlint .gitea/workflows/tesd.yml; ! grep TESD_TOKEN .gitea/workflows/tesd.yml")
}

// newPipelineProject returns an npm workspace in repo with a generated pipeline, and an origin at URL/ada/ui.git in Gitea.
// The job gets its tokens only as secrets, and downloads tesd from a server of the test. Each script of npm fails if it can
// get the token of the forge from its environment or from git.
func newPipelineProject(t *testing.T, flags, runner string) *project {
	if !*runPipelines {
		t.Skip("-run-pipelines is not set")
	}
	testenv.Need(t, runner, "curl")
	gitea, p := forgetest.StartGitea(t), newProject(t, indextest.NPM(t))
	installer, err := os.ReadFile("../../packaging/install.sh")
	if err != nil {
		t.Fatal(err)
	}
	name := fmt.Sprintf("tesd_%s_%s_%s.tar.gz", cli.ReadBuild().Version, runtime.GOOS, runtime.GOARCH)
	archive := packed(t, "tesd", "#!/bin/sh\nexec "+commandName+` "$@"`)
	files := map[string][]byte{"install.sh": installer, name: archive, "checksums.txt": fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(archive), name)}
	downloads := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Write(files[filepath.Base(r.URL.Path)]) }))
	t.Cleanup(downloads.Close)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	p.env = append(p.env, "DOWNLOADS="+downloads.URL, "URL="+gitea.URL, "ROOT="+root, "WORK="+p.dir)
	p.sh(`sed -n 's/.*_authToken=//p' ~/.npmrc > npm-token; sed -i /_authToken/d ~/.npmrc; echo ` + gitea.Token + ` > forge-token
		` + p.unpack("npm") + `spy="! { env; echo url=$URL | GIT_TERMINAL_PROMPT=0 git credential fill; } | grep -qFf $WORK/forge-token"
		npm pkg set "scripts.preinstall=$spy"; npm pkg set "scripts.prepublishOnly=$spy" --workspaces
		echo 'forge: gitea' > tesd.yaml; git remote add origin $URL/ada/ui.git
		tesd init ` + flags + `; git add -A; git commit -qm 'ci: release with tesd'
		git push -q ` + gitea.CreateRepository(t, "ui") + ` main; git fetch -q origin; git branch -qu origin/main`)
	return p
}

// TestGeneratedWorkflowInAct replaces the actions that set up tools with an empty one, because the test has the tools.
func TestGeneratedWorkflowInAct(t *testing.T) {
	p := newPipelineProject(t, "--ci github --action acme/tesd@main", "act")
	p.sh(`mkdir -p empty tesd/packaging; cp $ROOT/action.yml tesd; cp $ROOT/packaging/install.sh tesd/packaging
		echo 'runs: {using: composite, steps: [{run: "true", shell: sh}]}' > empty/action.yml
		cd repo; ACT_DISABLE_VERSION_CHECK=1 act push -P ubuntu-latest=-self-hosted --action-offline-mode --no-cache-server --container-daemon-socket - \
			--local-repository acme/tesd@main=$WORK/tesd --local-repository actions/setup-node@v6=$WORK/empty \
			--local-repository actions/setup-go@v6=$WORK/empty --artifact-server-addr 127.0.0.1 --cache-server-addr 127.0.0.1 \
			--env GITHUB_SERVER_URL=$URL --var TESD_DOWNLOADS=$DOWNLOADS \
			-s TESD_ENDPOINTS -s GITHUB_TOKEN=none -s TESD_FORGE_TOKEN=$(cat ../forge-token) -s NPM_TOKEN=$(cat ../npm-token)`, "released=true", "created the release")
	p.sh("git ls-remote $URL/ada/ui.git; cd user; . ./judge.sh", "npm-kelp@2.0.0", "reef with kelp")
}

func TestGeneratedPipelineInGitLabCILocal(t *testing.T) {
	p := newPipelineProject(t, "--ci gitlab", "gitlab-ci-local")
	p.sh(`cd repo; gitlab-ci-local --shell-isolation --force-shell-executor --variable TESD_DOWNLOADS=$DOWNLOADS \
			--variable NPM_TOKEN=$(cat ../npm-token) --variable TESD_FORGE_TOKEN=$(cat ../forge-token) \
			--variable CI_SERVER_URL=$URL --variable CI_PROJECT_URL=$URL/ada/ui --ignore-predefined-vars CI_SERVER_URL,CI_PROJECT_URL`, "created the release")
	p.sh("git ls-remote $URL/ada/ui.git; cd user; . ./judge.sh", "npm-kelp@2.0.0", "reef with kelp")
}
