package main

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A stagingProject has a workspace with publish.stage, and an index on which its token may only stage. The package reef
// depends on kelp. Both have a scope and a breaking change after 1.0.0, and judge.sh prints "reef with kelp".
type stagingProject struct {
	*project
	index      *indextest.Index
	stages     *indextest.Stages
	kelp, reef string // their names
}

func newStagingProject(t *testing.T, tool string, index *indextest.Index) stagingProject {
	p := stagingProject{newProject(t, index), index, new(indextest.Stages), "@" + tool + "/kelp", "@" + tool + "/reef"}
	index.Intercept(p.stages.Serve)
	prepare := p.unpack(tool)
	p.sh(`perl -pi -e 's|` + tool + `-kelp|\` + p.kelp + `|' repo/p/*/*
		echo 'publish: {upload: true, stage: true}' > repo/tesd.yaml
		` + prepare + `git init -q --bare -b main ../origin; git remote add origin ../origin; git push -q origin main`)
	return p
}

// refuse makes the index answer the requests for some paths with a status. It replaces the earlier refusals.
func (p stagingProject) refuse(statuses map[string]int) {
	p.index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		status, ok := statuses[r.URL.Path]
		if !ok {
			return p.stages.Serve(w, r)
		}
		indextest.Refuse(w, r, status, "refused by the test")
		return true
	})
}

func (p stagingProject) wantPending(want ...string) {
	p.tb.Helper()
	if got := p.stages.Pending(); !slices.Equal(got, want) {
		p.tb.Fatalf("the staged versions are %q, want %q", got, want)
	}
}

// approvalOrder returns the last lines of a job that has staged some versions.
func approvalOrder(specs ...string) string {
	return "in this order:\n  " + strings.Join(specs, "\n  ") + "\n"
}

// TestStagedReleases checks, with each real package manager, that releases are staged once and in order, and that a user
// can install them only after the approval.
func TestStagedReleases(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	gitea, newIndex := forgetest.StartGitea(t), indextest.SharedNPM(t)
	for _, tool := range []string{"npm", "pnpm", "yarn", "bun"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			p := newStagingProject(t, tool, newIndex(t))
			first := []string{p.kelp + "@2.0.0", p.reef + "@2.0.0"}
			second := []string{p.kelp + "@2.1.0", p.reef + "@2.1.0"}

			// The first release fails at reef. Without a cluster, only the index can tell the rerun that kelp is staged.
			p.refuse(map[string]int{"/-/stage/package/" + p.reef: http.StatusBadRequest})
			p.sh("cd repo; ! tesd publish --offline --push", "(staged for approval)", "refused by the test")
			p.refuse(nil)
			p.sh("cd repo; tesd publish --offline --push", approvalOrder(first...))
			p.wantPending(first...)

			// The second release has a cluster and a pull request, and does not wait for the approval of the first.
			p.env = append(p.env, "TESD_FORGE_TOKEN="+gitea.Token)
			p.sh(`cd repo; git remote set-url origin `+gitea.CreateRepository(t, tool)+`; echo 'forge: gitea' >> tesd.yaml
				touch p/kelp/more.js p/reef/more.js; git add -A; git commit -qm 'feat: more'; git push -q --tags origin main
				tesd publish --pull-request`, "/pulls/1")
			p.wantPending(first...)
			gitea.Merge(t, tool, 1, "squash")
			p.sh("cd repo; git pull -q --ff-only origin main; tesd publish --pull-request; git ls-remote origin",
				approvalOrder(second...), "refs/tags/"+p.reef+"@2.1.0")
			p.wantPending(slices.Concat(first, second)...)

			p.sh("cd user; ! npm install --prefix . "+p.reef, "E404")
			p.stages.Approve(t, first...)
			p.sh("cd user; . ./judge.sh; npm ls --all", "reef with kelp", first[0], first[1])
			p.stages.Approve(t, second...)
			p.sh("cd user; npm install --prefer-online "+p.reef+"@latest; npm ls --all", second...)
		})
	}
}

// TestStagingWithoutList checks that a job stops before its push if the index cannot stage. A job that merely may not list
// the stages goes on, and never takes a refusal for its own upload.
func TestStagingWithoutList(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	for _, tool := range []string{"npm", "pnpm", "yarn"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			p := newStagingProject(t, tool, indextest.EmptyNPM(t))
			p.refuse(map[string]int{"/-/stage": http.StatusNotFound})
			p.sh("cd repo; ! tesd publish --offline --push", "cannot list the staged versions")
			p.sh("git -C origin log -1 --format=%s", "feat!: start")

			// The first run stages only kelp, and the rerun cannot see that. Both 403 and 401 mean that a job may not list.
			p.refuse(map[string]int{"/-/stage": http.StatusForbidden, "/-/stage/package/" + p.reef: http.StatusForbidden})
			p.sh("cd repo; ! tesd publish --offline --push", "has denied the upload", "not finished. A later commit")
			p.refuse(map[string]int{"/-/stage": http.StatusUnauthorized})
			p.sh("cd repo; ! tesd publish --offline --push", "reject it, or approve it")

			p.stages.Reject(t, p.kelp+"@2.0.0")
			p.sh("cd repo; tesd publish --offline --push")
			p.wantPending(p.kelp+"@2.0.0", p.reef+"@2.0.0")
		})
	}
}

// TestStagingInAnotherIndex checks that the stages are listed where they are created, if that is not the general registry.
// The judge is a second repository that wants the same versions.
func TestStagingInAnotherIndex(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	const inManifests = `for p in p/*; do (cd $p; npm pkg set --prefix . publishConfig.registry=$OWN/); done`
	for _, c := range []struct{ name, tool, settings string }{
		{name: "scope of npm", tool: "npm", settings: `echo @npm:registry=$OWN/ > .npmrc`},
		{name: "scope of pnpm", tool: "pnpm", settings: `echo @pnpm:registry=$OWN/ > .npmrc`},
		{name: "manifest of pnpm", tool: "pnpm", settings: inManifests + `; echo @pnpm:registry=$npm_config_registry > .npmrc`},
		{name: "manifest of Yarn", tool: "yarn", settings: inManifests + "; yarn install"},
		{name: "bunfig and devEngines", tool: "bun", settings: `printf '[install.scopes]\nbun = "%s/"\n' $OWN > bunfig.toml
			npm pkg set devEngines.packageManager.name=bun`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			p := newStagingProject(t, c.tool, indextest.EmptyNPM(t))
			own := indextest.EmptyNPM(t)
			own.Intercept(p.stages.Serve)
			p.index.Intercept(nil)
			p.env = append(p.env, "OWN="+own.URL)
			p.sh("echo ${OWN#http:}/:_authToken=own >> ~/.npmrc; cd repo\n" + c.settings + `
				git add -A; git commit -qm 'chore: choose the index'; cp -R . ../other`)

			p.sh("cd repo; tesd publish --offline")
			p.wantPending(p.kelp+"@2.0.0", p.reef+"@2.0.0")
			p.sh("cd other; tesd publish --offline || echo exit code $?", "exit code 4", "you can also reject it")
		})
	}
}

// TestStagingNeedsBunsRegistry checks that npm stages nothing if Bun's registry is unusable or
// unstated.
func TestStagingNeedsBunsRegistry(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	p := newStagingProject(t, "bun", indextest.EmptyNPM(t))
	p.sh(`echo 'install.scopes.bun = "$OWN"' > ~/.bunfig.toml; cd repo; ! tesd publish --offline`, "Name it by a plain URL")
	p.sh(`echo 'install.scopes.bun = "https://other.example/"' > ~/.bunfig.toml; cd repo; ! tesd publish --offline`, "no committed file names the index")
	p.wantPending()

	p.sh("rm ~/.bunfig.toml; cd repo; tesd publish --offline")
	p.wantPending(p.kelp+"@2.0.0", p.reef+"@2.0.0")
}
