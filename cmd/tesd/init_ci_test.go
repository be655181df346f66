package main

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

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

// TestLoginOfGeneratedJob checks that the real npm finds the token that a generated job has stored,
// however the registry's address is spelled, and that the job stores no more logins than npm needs.
func TestLoginOfGeneratedJob(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	testenv.Need(t, "npm")
	t.Parallel()
	for _, c := range []struct{ name, file, path, wantLogins string }{
		{name: "only a host", file: ".npmrc", wantLogins: "1"},
		{name: "a final slash", file: ".npmrc", path: "/npm/house/", wantLogins: "1"},
		{name: "no final slash", file: ".npmrc", path: "/npm/house", wantLogins: "2"},
		{name: "a UUID", file: ".npmrc", path: "/0a1b2c3d-1111-4222-8333-444455556666/", wantLogins: "1"},
		{name: "a UUID from the machine", file: "~/.npmrc", path: "/0a1b2c3d-1111-4222-8333-444455556666", wantLogins: "2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			index := indextest.EmptyNPM(t)
			index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				io.WriteString(w, `{"username": "`+r.Header.Get("Authorization")+`"}`)
				return true
			})
			p := newProject(t, index)
			p.env = slices.DeleteFunc(p.env, func(pair string) bool { return strings.HasPrefix(pair, "npm_config_registry=") })
			p.sh(`echo update-notifier=false > ~/.npmrc; echo registry=` + index.URL + c.path + ` >> ` + c.file + `
				echo '{"name": "kelp", "version": "1.0.0"}' > package.json
				git init -qb main; git add -A; git commit -qm start`)

			p.sh("tesd init --ci gitlab; grep _authToken .gitlab-ci.yml > login; sh -e login")

			p.sh("NPM_TOKEN=secret npm whoami", "Bearer secret")
			p.sh("grep -c _authToken ~/.npmrc", c.wantLogins)
		})
	}
}
