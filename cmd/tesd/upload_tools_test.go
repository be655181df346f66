package main

import (
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A project is a folder in which scripts run with tesd, a node of their own, and package managers that reach only one index.
// TESD_INDEX allows that one.
type project struct {
	tb  testing.TB
	dir string
	env []string
}

func newProject(tb testing.TB, index *indextest.Index) *project {
	testenv.Need(tb, "git", "sh")
	own := []string{"TESD_ENDPOINTS=" + clienttest.New(tb).URL, "TESD_INDEX=127.0.0.1"}
	return &project{tb, tb.TempDir(), slices.Concat(index.Environ, gitEnviron(), own)}
}

// sh runs a script that must succeed, and checks that its output contains the texts.
func (p *project) sh(script string, texts ...string) {
	p.tb.Helper()
	cmd := exec.Command("sh", "-ec", "tesd() { "+commandName+` "$@"; }`+"\n"+script)
	cmd.Dir, cmd.Env = p.dir, p.env
	output, err := cmd.CombinedOutput()
	if lacks := func(text string) bool { return !strings.Contains(string(output), text) }; err != nil || slices.ContainsFunc(texts, lacks) {
		p.tb.Fatalf("%s: %v; want %q in\n%s", script, err, texts, output)
	}
}

// unpack writes the workspace of a package manager to repo, and a project that uses its packages to user. It returns the
// script that prepares the workspace.
func (p *project) unpack(tool string) (prepare string) {
	testenv.Need(p.tb, tool)
	archive, err := txtar.ParseFile("internal/release/publish/upload/testdata/" + tool + ".txtar")
	if err == nil {
		err = txtar.Write(archive, p.dir)
	}
	if err != nil {
		p.tb.Fatal(err)
	}
	return "cd repo\n" + string(archive.Comment) + `printf '%s\n' node_modules .yarn target > .gitignore
		git init -qb main; git add -A; git commit -qm 'feat!: start' -m 'Release-As: 2.0.0'
	`
}

// nodeMistakes gives the workspace of npm, pnpm, Yarn or Bun every mistake that only such a package can have.
const nodeMistakes = `mkdir outside; echo '{"name": "outside", "version": "1.0.0"}' > outside/package.json
	edit p/reef/package.json 's|"dependencies": {|"main": "dist/reef.js", &"outside": "file:../../outside", "linked": "link:../../outside", |'
	git mv p/reef/index.js p/reef/reef.js
	echo 'sed s/2.0.0/1.9.0/ package.json > edited; mv edited package.json' > p/kelp/downgrade.sh; hook='"sh downgrade.sh"'
	edit p/kelp/package.json "s|}|, \"scripts\": {\"prepublishOnly\": $hook, \"prepublish\": $hook}}|"
`

// lfsAndSubmoduleMistakes puts a pointer of Git LFS and a submodule that is not checked out into the folder $CODE.
const lfsAndSubmoduleMistakes = `printf 'version https://git-lfs.github.com/spec/v1\noid sha256:%064d\nsize 9\n' 0 > $CODE/model.bin
	mkdir $CODE/vendor; git update-index --add --cacheinfo 160000,$(git rev-parse HEAD),$CODE/vendor
	git config -f .gitmodules submodule.vendor.path $CODE/vendor
`

// TestUploadWithRealTools checks, with each real package manager, that tesd refuses broken archives before it pushes or
// uploads anything. Once they are repaired, it releases the same versions, whose lock files it has edited, and a user
// can install them.
//
// Each workspace has a breaking change after 1.0.0, so it releases 2.0.0. judge.sh installs and runs the package reef, which
// prints "reef with kelp".
func TestUploadWithRealTools(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	npmIndex := indextest.NPM(t) // it is slow to start, and each workspace has its own names
	sharedIndex := func(testing.TB) *indextest.Index { return npmIndex }
	nodeRefusals := []string{
		`the version "1.9.0"`, // a hook of kelp lowers its version
		"has no code",         // the main file of reef does not exist
		`"link:../../outside", which only the workspace`, // reef has a link: dependency
		`outside", which is outside the archive`,         // and a file: dependency
	}
	pythonRefusals := []string{"needs outside from"}
	for tool, c := range map[string]struct {
		index    func(testing.TB) *indextest.Index
		code     string // a folder whose files are packed
		mistakes string
		refusals []string
	}{
		"npm":   {index: sharedIndex, code: "p/reef", mistakes: nodeMistakes, refusals: nodeRefusals},
		"pnpm":  {index: sharedIndex, code: "p/reef", mistakes: nodeMistakes, refusals: nodeRefusals},
		"bun":   {index: sharedIndex, code: "p/reef", mistakes: nodeMistakes, refusals: nodeRefusals},
		"yarn":  {index: sharedIndex, code: "p/reef", mistakes: nodeMistakes + "yarn install --no-immutable\n", refusals: nodeRefusals},
		"cargo": {index: indextest.Cargo, code: "p/reef"},
		"uv": {
			index:    indextest.Python,
			code:     "p/reef/src/deep_reef",
			mistakes: `edit p/reef/pyproject.toml 's|^dependencies = \[|&"outside @ file:///outside", |'` + "\n",
			refusals: pythonRefusals,
		},
		"poetry": {
			index:    indextest.Python,
			code:     "deep_reef",
			mistakes: `printf '[tool.poetry.dependencies]\noutside = {path = "../user"}\n' >> pyproject.toml` + "\n",
			refusals: pythonRefusals,
		},
	} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			p := newProject(t, c.index(t))
			p.env = append(p.env, "CODE="+c.code)
			prepare := p.unpack(tool)
			if tool == "cargo" {
				prepare += "cargo generate-lockfile; git add -A; git commit -q --amend --no-edit; sed -i.old 's/\"1\"/\"2\"/' ../user/Cargo.toml\n"
			}

			// Commit the mistakes. The release names each of them, and leaves the remote as it was.
			p.sh(prepare + `edit() { text=$(sed "$2" "$1"); printf '%s\n' "$text" > "$1"; }
				` + c.mistakes + lfsAndSubmoduleMistakes + `git add -A; git commit -qm 'chore: make mistakes'
				git init -q --bare ../origin; git remote add origin ../origin; git push -q origin main`)
			refusals := append([]string{"pointers of Git LFS", "the submodule " + c.code + "/vendor"}, c.refusals...)
			p.sh(`cd repo; before=$(git ls-remote origin)
				if tesd publish --upload --push; then exit 1; fi
				test "$before" = "$(git ls-remote origin)"; git diff --exit-code origin/main`, refusals...)

			// The first run would have taken these versions if it had uploaded anything.
			p.sh("cd repo; git revert -n HEAD; git commit -qm 'chore: repair'; git push -q origin main")
			if slices.Contains([]string{"pnpm", "yarn", "bun"}, tool) {
				p.sh("cd repo; tesd publish --snapshot try; git diff --exit-code")
				p.sh("npm view @"+tool+"/reef@try dependencies | grep -F $(npm view "+tool+"-kelp@try version)", "-kelp': '0.0.0-try-")
			}
			p.sh("cd repo; tesd publish --upload --push", "@2.0.0 with "+tool)
			p.sh("cd user; . ./judge.sh", "reef with kelp")
		})
	}
}

// TestProtectedBranchOnGitea checks that a release works although nobody may push to main. The test releases through a
// pull request with the real Gitea, npm and verdaccio.
//
// The workspace has npm-kelp and @npm/reef at 1.0.0, and a breaking change. judge.sh installs and runs reef, which prints "reef
// with kelp".
func TestProtectedBranchOnGitea(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	gitea, p := forgetest.StartGitea(t), newProject(t, indextest.NPM(t))
	p.env = append(p.env, "TESD_FORGE_TOKEN="+gitea.Token, "ORIGIN="+gitea.CreateRepository(t, "sea"))
	p.sh(p.unpack("npm") + `echo 'forge: gitea' > tesd.yaml; git add -A; git commit -qm 'chore: name the forge'
		git remote add origin $ORIGIN; git push -q origin main`)
	gitea.Call(t, http.MethodPost, "/repos/ada/sea/branch_protections", `{"rule_name": "main"}`)

	// Two runs open one pull request, which is then merged.
	p.sh("cd repo; tesd publish --upload --pull-request; tesd publish --upload --pull-request", "/ada/sea/pulls/1")
	gitea.Merge(t, "sea", 1, "squash")

	// The release fails at a protected tag. Once the protection is gone, a rerun in a fresh clone finishes it.
	gitea.Call(t, http.MethodPost, "/repos/ada/sea/tag_protections", `{"name_pattern": "npm-*", "whitelist_usernames": ["bob"]}`)
	p.sh("git clone -q $ORIGIN merged; cd merged; ! tesd publish --upload --pull-request", "protected")
	gitea.Call(t, http.MethodDelete, "/repos/ada/sea/tag_protections/1", "")
	p.sh("git clone -q $ORIGIN again; cd again; tesd publish --upload --pull-request; git ls-remote origin", "refs/tesd/started/")
	p.sh("cd user; . ./judge.sh", "reef with kelp")
	for _, tag := range []string{"npm-kelp@2.0.0", "@npm/reef@2.0.0"} {
		if releases := gitea.Call(t, http.MethodGet, "/repos/ada/sea/releases", ""); !strings.Contains(releases, tag) {
			t.Errorf("there is no release of %s in %s", tag, releases)
		}
	}
}
