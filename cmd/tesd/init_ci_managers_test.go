package main

import (
	"cmp"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A managerCase is the pipeline of one package manager. Its file in testdata/pipelines has setup.sh,
// which adapts the workspace, and frozen.sh, which installs it without changing the lock file.
type managerCase struct {
	name         string
	system       string // for --ci
	workspace    string // for [project.unpack]; by default, the name
	index        func(testing.TB) *indextest.Index
	hasReadLogin bool // the job also gets the secrets that the checklist offers for reading
}

// TestGeneratedPipelinesOfEachManager checks that a generated job releases twice to an index that
// needs a login for reading. The job has only the programs of its image and the secrets of its
// checklist. After each release, a frozen install works on the tagged commit, and a user gets the
// new code from the index.
func TestGeneratedPipelinesOfEachManager(t *testing.T) {
	needPipelineTools(t, "bun", "cargo", "pnpm", "poetry", "python3", "uv", "yarn", "yarn1")
	gitea := forgetest.StartGitea(t)
	for _, c := range []managerCase{
		{name: "npm", system: "gitlab", index: indextest.NPM},
		{name: "pnpm", system: "github", index: indextest.NPM},
		{name: "yarn1", system: "gitea", index: indextest.NPM, workspace: "npm"},
		{name: "yarn", system: "gitlab", index: indextest.NPM},
		{name: "bun", system: "gitea", index: indextest.NPM},
		{name: "cargo", system: "github", index: indextest.Cargo},
		{name: "uv", system: "gitea", index: indextest.Python},
		{name: "poetry", system: "gitlab", index: indextest.Python, hasReadLogin: true},
	} {
		t.Run(c.name+"-on-"+c.system, func(t *testing.T) {
			index := c.index(t)
			maintainer, runner := c.newProjects(t, gitea, index)
			secrets := c.followChecklist(maintainer, gitea.Token, index.Token)

			for _, text := range []string{"kelp-1", "kelp-2"} {
				maintainer.sh(`cd repo; sed -i 's/"kelp.*"/"` + text + `"/' $(git ls-files '*/kelp/*.js' '*/kelp/*.rs' '*/kelp/*.py')
					git add -A; git commit -qm 'feat!: rename the kelp'; git push -q $REMOTE main`)
				runner.sh(c.jobScript(secrets), "created the release")
				maintainer.sh(`git -C repo pull -q $REMOTE main; cd $(mktemp -d -p .); git clone -q $REMOTE .
					git describe --exact-match; . ../frozen.sh; git diff --exit-code`)
				maintainer.sh("cd $(mktemp -d -p .); cp -r ../user/. .; . ./judge.sh", "reef with "+text)
			}
		})
	}
}

// newProjects returns one folder with two environments. The maintainer has every tool and a login.
// The runner knows only a default npm registry, which must get no token.
func (c managerCase) newProjects(t *testing.T, gitea *forgetest.Gitea, index *indextest.Index) (maintainer, runner *project) {
	index.RequireLogin()
	public := indextest.EmptyNPM(t)
	public.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("Authorization") != "" {
			t.Errorf("the default registry has got a token with %s %s", r.Method, r.URL)
		}
		return false
	})
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	maintainer = newProject(t, index)
	server := pipelineCase{system: c.system}.serveForge(t, gitea.URL, gitea.Token)
	common := []string{
		"URL=" + server, "PROJECT=" + server + "/ada/" + c.name, "INDEX=" + index.URL, "DOWNLOADS=" + serveDownloads(t),
		"ROOT=" + root, "WORK=" + maintainer.dir, "ALL_TOOLS=" + os.Getenv("PATH"),
	}
	maintainer.env = slices.Concat(maintainer.env, common, []string{"REMOTE=" + gitea.CreateRepository(t, c.name), "UV_NO_CACHE=1"})
	runner = &project{t, maintainer.dir, append(testenv.Confine(t, ""), append(common, "pnpm_config_update_notifier=false")...)}
	(&project{t, maintainer.dir, public.LoggedOut}).sh("cp -r ~ new-home")

	scripts, err := txtar.ParseFile("testdata/pipelines/" + c.name + ".txtar")
	if err == nil {
		err = txtar.Write(scripts, maintainer.dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	flags := "--offline --ci " + c.system
	if c.system != "gitlab" {
		flags += " --action acme/tesd@main"
	}
	maintainer.sh(maintainer.unpack(cmp.Or(c.workspace, c.name)) + `echo machine 127.0.0.1 login ada password ` + index.Token + ` > ../netrc
		(. ../setup.sh); echo 'forge: gitea' > tesd.yaml; git add -A; git commit -q --amend --no-edit
		git remote add origin $PROJECT.git; tesd init ` + flags + ` > ../checklist` + nameIndex)
	maintainer.env = append(maintainer.env, "NETRC="+maintainer.dir+"/netrc") // for uv, which installs the Python packages
	return maintainer, runner
}

// followChecklist adds the setting that the checklist asks for, and returns its secrets as NAME=VALUE.
func (c managerCase) followChecklist(p *project, forgeToken, indexToken string) (secrets []string) {
	p.sh(`sed -n 's/^ *prepare: /prepare: /p' checklist >> repo/tesd.yaml`)
	checklist := p.read("checklist")
	if strings.Contains(checklist, "] Add the secret TESD_FORGE_TOKEN") {
		secrets = append(secrets, "TESD_FORGE_TOKEN="+forgeToken)
	}
	demand := `add it as the secret (\w+)`
	if c.hasReadLogin {
		demand += `|(\w+_USERNAME|\w+_PASSWORD)`
	}
	for _, match := range regexp.MustCompile(demand).FindAllStringSubmatch(checklist, -1) {
		secrets = append(secrets, cmp.Or(match[1:]...)+"="+indexToken)
	}
	return secrets
}

// jobScript returns the script that runs the pipeline in a new clone, with a new home folder. The
// job gets its programs from testdata/pipelines/provide, for the image or the actions that it names.
func (c managerCase) jobScript(secrets []string) string {
	return `export HOME=$(mktemp -d -p $WORK); cp -r new-home/. ~; cd; git clone -q $PROJECT.git repo
		provide=$ROOT/cmd/tesd/testdata/pipelines/provide; $provide base; $provide act
		printf '#!/bin/sh\nexec %s %s "$@"' $(command -v node) $(command -v gitlab-ci-local) > bin/gitlab-ci-local; chmod +x bin/gitlab-ci-local
		for name in $(git -C repo grep -hE '^ *(image|- uses):' | grep -oE 'node|python|rust'); do $provide $name; done
		PATH=~/bin
	` + pipelineCase{system: c.system}.jobScript(secrets)
}
