package main

import (
	"bytes"
	"crypto/sha256"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

var runPipelines = flag.Bool("run-pipelines", false, "run the generated pipelines in act and gitlab-ci-local")

// TestGeneratedWorkflowsPassActionlint checks that the workflows for GitHub and Gitea are valid for a repository with
// four ecosystems, and name the secrets that they need.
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
	p.sh(`echo 'publish: {remote: upstream, preid: {"next/*": rc}}' > tesd.yaml`)
	p.sh("tesd init --ci gitea --pull-request --offline; actionlint .gitea/workflows/tesd.yml; ! grep TESD_TOKEN .gitea/workflows/tesd.yml")
}

// TestPipelineBesideDevEngines checks that the generated pipeline finds a scope's registry, and logs in to it. The test
// has a project in which npm refuses its commands, because pnpm is the package manager.
func TestPipelineBesideDevEngines(t *testing.T) {
	t.Parallel()
	testenv.Need(t, "npm")
	p := newProject(t, indextest.Python(t))
	p.sh(`git init -qb main; touch pnpm-lock.yaml; echo '@acme:registry=https://index.example/' > .npmrc
		echo '{"name": "@acme/ui", "version": "1.0.0", "devEngines": {"packageManager": {"name": "pnpm"}}}' > package.json
		git add -A; git commit -qm start`)
	p.sh("tesd init --ci gitlab; cat .gitlab-ci.yml", `{aud: "npm:index.example"}`)
	p.sh("grep ' url=' .gitlab-ci.yml | npm_config_update_notifier=false sh -e; cat ~/.npmrc", "//index.example/:_authToken=${NPM_TOKEN}")
}

// newPipelineProject returns an npm workspace in repo with a generated pipeline, and an origin at URL/ada/ui.git in Gitea.
// The job gets its tokens only as secrets, and downloads tesd from a server of the test. The index exchanges the ID token
// of the job only if isTrusted is set; otherwise the file npm-secret has its token.
//
// Each script of npm fails if it can get the token of the forge from its environment or from git. The script of the
// installation also fails if it can get the ID token or the token of the index.
func newPipelineProject(t *testing.T, flags, runner string, isTrusted bool) *project {
	testenv.Need(t, runner, "curl")
	index := indextest.NPM(t)
	gitea, p := forgetest.StartGitea(t), newProject(t, index)
	index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		switch credentials := r.Header.Get("Authorization"); {
		case r.URL.Path == "/id-token" && credentials == "Bearer secret-request":
			fmt.Fprint(w, `{"value": "secret-identity"}`)
		case strings.Contains(r.URL.Path, "/oidc/token/exchange/") && credentials == "Bearer secret-identity" && isTrusted:
			token, _ := os.ReadFile(filepath.Join(p.dir, "npm-token")) // without it, the upload fails
			fmt.Fprintf(w, `{"token": %q}`, bytes.TrimSpace(token))
		default:
			return false
		}
		return true
	})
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
	p.env = append(p.env, "DOWNLOADS="+downloads.URL, "URL="+gitea.URL, "ROOT="+root, "WORK="+p.dir, "INDEX="+index.URL, fmt.Sprint("TRUSTED=", isTrusted))
	p.sh(`sed -n 's/.*_authToken=//p' ~/.npmrc > npm-token; sed -i /_authToken/d ~/.npmrc; echo ` + gitea.Token + ` > forge-token
		touch npm-secret; $TRUSTED || cp npm-token npm-secret
		` + p.unpack("npm") + `spy="! { env; echo url=$URL | GIT_TERMINAL_PROMPT=0 git credential fill; } | grep -qFf $WORK/forge-token"
		npm pkg set "scripts.preinstall=$spy && ! env | grep -v ^npm_ | grep -qF -e secret-request -e secret-identity -f $WORK/npm-token"
		npm pkg set "scripts.prepublishOnly=$spy" --workspaces
		echo 'forge: gitea' > tesd.yaml; git remote add origin $URL/ada/ui.git
		tesd init ` + flags + `; git add -A; git commit -qm 'ci: release with tesd'
		git push -q ` + gitea.CreateRepository(t, "ui") + ` main; git fetch -q origin; git branch -qu origin/main`)
	return p
}

// withEachLogin runs a test with a stored token, and with trusted publishing.
func withEachLogin(t *testing.T, test func(t *testing.T, isTrusted bool)) {
	if !*runPipelines {
		t.Skip("-run-pipelines is not set")
	}
	t.Run("token", func(t *testing.T) { test(t, false) })
	t.Run("trusted", func(t *testing.T) { test(t, true) })
}

// TestGeneratedWorkflowInAct checks that the generated GitHub workflow releases packages that a user can install, when
// act runs it. The test replaces the actions that set up tools with an empty one, because the test has the tools.
//
// The workspace has npm-kelp and @npm/reef at 1.0.0, and a breaking change. judge.sh installs and runs reef, which prints "reef
// with kelp".
func TestGeneratedWorkflowInAct(t *testing.T) {
	withEachLogin(t, func(t *testing.T, isTrusted bool) {
		p := newPipelineProject(t, "--ci github --action acme/tesd@main", "act", isTrusted)
		p.sh(`mkdir -p empty tesd/packaging; cp $ROOT/action.yml tesd; cp $ROOT/packaging/install.sh tesd/packaging
			echo 'runs: {using: composite, steps: [{run: "true", shell: sh}]}' > empty/action.yml
			cd repo; ACT_DISABLE_VERSION_CHECK=1 act push -P ubuntu-latest=-self-hosted --action-offline-mode --no-cache-server --container-daemon-socket - \
				--local-repository acme/tesd@main=$WORK/tesd --local-repository actions/setup-node@v6=$WORK/empty \
				--local-repository actions/setup-go@v6=$WORK/empty --artifact-server-addr 127.0.0.1 --cache-server-addr 127.0.0.1 \
				--env GITHUB_SERVER_URL=$URL --var TESD_DOWNLOADS=$DOWNLOADS \
				--env ACTIONS_ID_TOKEN_REQUEST_URL=$INDEX/id-token --env ACTIONS_ID_TOKEN_REQUEST_TOKEN=secret-request \
				-s TESD_ENDPOINTS -s GITHUB_TOKEN=none -s TESD_FORGE_TOKEN=$(cat ../forge-token) -s NPM_TOKEN=$(cat ../npm-secret)`,
			"released=true", "created the release")
		p.sh("git ls-remote $URL/ada/ui.git; cd user; . ./judge.sh", "npm-kelp@2.0.0", "reef with kelp")
	})
}

// TestGeneratedPipelineInGitLabCILocal checks that the generated GitLab pipeline releases packages that a user can
// install. The test passes the ID token as a variable, because gitlab-ci-local issues none.
//
// The workspace has npm-kelp and @npm/reef at 1.0.0, and a breaking change. judge.sh installs and runs reef, which prints "reef
// with kelp".
func TestGeneratedPipelineInGitLabCILocal(t *testing.T) {
	withEachLogin(t, func(t *testing.T, isTrusted bool) {
		p := newPipelineProject(t, "--ci gitlab", "gitlab-ci-local", isTrusted)
		p.sh(`cd repo; $TRUSTED || secret="--variable NPM_TOKEN=$(cat ../npm-secret)"
			gitlab-ci-local --shell-isolation --force-shell-executor --variable TESD_DOWNLOADS=$DOWNLOADS $secret \
				--variable NPM_ID_TOKEN=secret-identity --variable TESD_FORGE_TOKEN=$(cat ../forge-token) \
				--variable GITLAB_CI=true --variable CI_SERVER_URL=$URL --variable CI_PROJECT_URL=$URL/ada/ui \
				--ignore-predefined-vars GITLAB_CI,CI_SERVER_URL,CI_PROJECT_URL`, "created the release")
		p.sh("git ls-remote $URL/ada/ui.git; cd user; . ./judge.sh", "npm-kelp@2.0.0", "reef with kelp")
	})
}
