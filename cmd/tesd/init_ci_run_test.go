package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/indextest"
)

var runPipelines = flag.Bool("run-pipelines", false, "run the generated pipelines in act and gitlab-ci-local")

// jobToken stands for the token that a CI system gives to each job.
const jobToken = "secret-of-the-job"

// A pipelineCase is one way to set up a pipeline.
type pipelineCase struct {
	name        string
	system      string // for --ci
	pullRequest bool
	isOffline   bool
	isTrusted   bool // the job is a trusted publisher; otherwise it has a token that may only stage
}

// TestGeneratedPipelines checks that whoever follows the checklist of "tesd init --ci", and does nothing more, gets a
// release that a user can install. Gitea hosts the repository for all three CI systems.
//
// The workspace has npm-kelp and @npm/reef at 1.0.0, and a breaking change. judge.sh installs and runs reef, which prints "reef
// with kelp".
func TestGeneratedPipelines(t *testing.T) {
	needPipelineTools(t)
	gitea := forgetest.StartGitea(t)
	token := gitea.NewToken(t, "write:repository") // the scope that the checklist asks for
	for _, c := range []pipelineCase{
		{name: "github-token", system: "github"},
		{name: "github-trusted-pull-request", system: "github", isTrusted: true, pullRequest: true},
		{name: "gitea-token-offline", system: "gitea", isOffline: true},
		{name: "gitea-token-pull-request", system: "gitea", pullRequest: true},
		{name: "gitlab-trusted", system: "gitlab", isTrusted: true},
		{name: "gitlab-token-pull-request", system: "gitlab", pullRequest: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			stages := new(indextest.Stages)
			p := c.newProject(t, gitea, token, stages)
			job := c.jobScript(c.followChecklist(p))

			if c.pullRequest {
				p.sh(job, "opened the release pull request")
				gitea.Merge(t, c.name, 1, "merge")
				p.sh("cd repo; git pull -q --ff-only")
			}
			if c.system == "gitlab" {
				p.sh(job, "created the release")
			} else {
				p.sh(job, "created the release", "released=true")
			}
			if !c.isTrusted {
				stages.Approve(t, "npm-kelp@2.0.0", "@npm/reef@2.0.0")
			}
			p.sh("git ls-remote $PROJECT.git; cd user; . ./judge.sh", "npm-kelp@2.0.0", "reef with kelp")
		})
	}
}

// needPipelineTools skips the test without -run-pipelines, and fails it if a program is missing.
func needPipelineTools(t *testing.T, more ...string) {
	if !*runPipelines {
		t.Skip("-run-pipelines is not set")
	}
	for _, program := range append(more, "act", "curl", "git", "gitea", "gitlab-ci-local", "npm", "rsync", "verdaccio") {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("-run-pipelines needs %s; \".ci/full pipelines\" installs it", program)
		}
	}
}

// newProject returns an npm workspace in repo with a generated pipeline, whose checklist is in the file checklist. The folder
// secrets has a file for each secret that a person could create. Neither the environment nor the home folder has any.
//
// Each script of npm fails if it can get a token of the forge from its environment or from git. The script of the
// installation also fails if it can get the ID token or the token of the index.
func (c pipelineCase) newProject(t *testing.T, gitea *forgetest.Gitea, token string, stages *indextest.Stages) *project {
	index := indextest.NPM(t)
	p := newProject(t, index)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	server := c.serveForge(t, gitea.URL, token)
	p.env = append(p.env, "DOWNLOADS="+serveDownloads(t), "URL="+server, "PROJECT="+server+"/ada/"+c.name, "ROOT="+root, "WORK="+p.dir, "INDEX="+index.URL)
	p.sh(`mkdir secrets; cd secrets
		sed -n 's/.*_authToken=//p' ~/.npmrc > NPM_TOKEN; sed -i /_authToken/d ~/.npmrc
		echo $TESD_ENDPOINTS > TESD_ENDPOINTS; touch TESD_TOKEN # the node of the test needs no token
		echo ` + token + ` > TESD_FORGE_TOKEN; echo ` + gitea.CreateRepository(t, c.name) + ` > ../maintainer-url`)

	npmToken := p.read("secrets/NPM_TOKEN")
	index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		switch credentials := r.Header.Get("Authorization"); {
		case r.URL.Path == "/id-token" && credentials == "Bearer secret-request":
			fmt.Fprint(w, `{"value": "secret-identity"}`)
		case !c.isTrusted:
			return stages.Serve(w, r)
		case strings.Contains(r.URL.Path, "/oidc/token/exchange/") && credentials == "Bearer secret-identity":
			fmt.Fprintf(w, `{"token": %q}`, npmToken)
		default:
			return false
		}
		return true
	})

	flags := "--ci " + c.system
	if c.system != "gitlab" {
		flags += " --action acme/tesd@main"
	}
	if c.pullRequest {
		flags += " --pull-request"
	}
	if c.isOffline {
		flags += " --offline"
	}
	p.sh(p.unpack("npm") + `{ cat ../secrets/TESD_FORGE_TOKEN; echo ` + jobToken + `; } > ../forge-tokens
		spy="! { env; echo url=$URL | GIT_TERMINAL_PROMPT=0 git credential fill; } | grep -qFf $WORK/forge-tokens"
		npm pkg set "scripts.preinstall=$spy && ! env | grep -v ^npm_ | grep -qF -e secret-request -e secret-identity -f $WORK/secrets/NPM_TOKEN"
		npm pkg set "scripts.prepublishOnly=$spy" --workspaces
		echo 'forge: gitea' > tesd.yaml; git remote add origin $PROJECT.git
		tesd init ` + flags + ` > ../checklist` + nameIndex)
	return p
}

// nameIndex continues a script with the step that "tesd init" has printed, if it has printed one.
const nameIndex = `
	eval "$(sed -n 's/.*, run "\(tesd init --index .*\)", and commit.*/\1/p' ../checklist)"; tesd init --check`

// read returns the text of a file, without the space around it.
func (p *project) read(name string) string {
	p.tb.Helper()
	text, err := os.ReadFile(filepath.Join(p.dir, name))
	if err != nil {
		p.tb.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// followChecklist pushes the pipeline, and returns the secrets that the checklist demands, each as NAME=VALUE. It leaves out
// those that come with a condition.
func (c pipelineCase) followChecklist(p *project) (secrets []string) {
	checklist := p.read("checklist")
	demand := `\[ \] Add`
	if !c.isTrusted {
		demand += `|add it as`
	}
	for _, match := range regexp.MustCompile(`(?:`+demand+`) the secret (\w+)`).FindAllStringSubmatch(checklist, -1) {
		secrets = append(secrets, match[1]+"="+p.read("secrets/"+match[1]))
	}
	if !c.isTrusted && strings.Contains(checklist, "set publish.stage to true") {
		p.sh(`sed -i 's/^publish:$/&\n  stage: true/' repo/tesd.yaml`)
	}
	p.sh(`cd repo; git add -A; git commit -qm 'ci: release with tesd'
		git push -q $(cat ../maintainer-url) main; git fetch -q origin; git branch -qu origin/main`)
	return secrets
}

// jobScript returns the script that runs the pipeline of a push. It passes the ID token itself, because neither runner
// issues one. An empty action replaces those that set up tools, because the test has the tools.
func (c pipelineCase) jobScript(secrets []string) string {
	// A job that does not get this secret must find no cluster.
	const start = "export TESD_ENDPOINTS=$DOWNLOADS\n"
	if c.system == "gitlab" {
		return start + `cd repo; gitlab-ci-local --shell-isolation --force-shell-executor --variable TESD_DOWNLOADS=$DOWNLOADS \
			--variable NPM_ID_TOKEN=secret-identity --variable GITLAB_CI=true --variable CI_SERVER_URL=$URL --variable CI_PROJECT_URL=$PROJECT \
			--ignore-predefined-vars GITLAB_CI,CI_SERVER_URL,CI_PROJECT_URL --variable ` + strings.Join(secrets, " --variable ")
	}
	flags := "--env ACTIONS_ID_TOKEN_REQUEST_URL=$INDEX/id-token --env ACTIONS_ID_TOKEN_REQUEST_TOKEN=secret-request"
	if c.system == "gitea" {
		flags = "--workflows .gitea/workflows --env GITEA_ACTIONS=true"
	}
	return start + `mkdir -p $WORK/empty $WORK/tesd/packaging; cp $ROOT/action.yml $WORK/tesd; cp $ROOT/packaging/install.sh $WORK/tesd/packaging
		echo 'runs: {using: composite, steps: [{run: "true", shell: sh}]}' > $WORK/empty/action.yml
		cd repo; ACT_DISABLE_VERSION_CHECK=1 act push -P ubuntu-latest=-self-hosted --action-offline-mode --no-cache-server --container-daemon-socket - \
			--local-repository acme/tesd@main=$WORK/tesd --local-repository actions/setup-node@v7=$WORK/empty \
			--local-repository actions/setup-python@v7=$WORK/empty --local-repository dtolnay/rust-toolchain@stable=$WORK/empty \
			--local-repository actions/setup-go@v7=$WORK/empty --artifact-server-addr 127.0.0.1 --cache-server-addr 127.0.0.1 \
			--env GITHUB_SERVER_URL=$URL --var TESD_DOWNLOADS=$DOWNLOADS ` + flags + ` -s GITHUB_TOKEN=` + jobToken + " -s " + strings.Join(secrets, " -s ")
}

// serveForge returns the address of a proxy for Gitea that replaces [jobToken] with a real token. As on Gitea 1.25, the job
// of Gitea's own pipeline cannot open a pull request with the job's token.
func (c pipelineCase) serveForge(t *testing.T, address, token string) string {
	backend, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(backend)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		if password == jobToken || r.Header.Get("Authorization") == "token "+jobToken {
			if c.system == "gitea" && r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/pulls") {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			r.SetBasicAuth("ada", token)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// serveDownloads returns the address from which a job installs the tesd of this test.
func serveDownloads(t *testing.T) string {
	installer, err := os.ReadFile("../../packaging/install.sh")
	if err != nil {
		t.Fatal(err)
	}
	name := fmt.Sprintf("tesd_%s_%s_%s.tar.gz", cli.ReadBuild().Version, runtime.GOOS, runtime.GOARCH)
	archive := packed(t, "tesd", "#!/bin/sh\nexec "+commandName+` "$@"`)
	files := map[string][]byte{"install.sh": installer, name: archive, "checksums.txt": fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(archive), name)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Write(files[filepath.Base(r.URL.Path)]) }))
	t.Cleanup(server.Close)
	return server.URL
}
