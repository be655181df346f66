package main

import (
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestScaffoldsUploadAsTheirTools checks that tesd uploads the packages that a package manager
// would build or publish, in a workspace that the package manager has created itself. Where
// tesd cannot tell whether an upload is meant, it refuses, and its advice ends that.
//
// Each workspace has the root shore, the library kelp, and the member vault, which is private.
func TestScaffoldsUploadAsTheirTools(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	const (
		uvMembers = `; uv init --lib p/kelp; uv init --bare p/vault
			printf '[tool.uv]\npackage = false\n' >> p/vault/pyproject.toml`
		uvJudge      = `uv build --all-packages -o ../dist; ls ../dist`
		cargoMembers = `; echo '[workspace]' >> Cargo.toml; cargo new --vcs none --lib p/kelp; cargo new --vcs none --lib p/vault
			printf '[package]\nname = "vault"\nversion = "0.1.0"\npublish = false\n' > p/vault/Cargo.toml
			cargo generate-lockfile`
		cargoJudge = `cargo publish --workspace --dry-run --no-verify 2>&1 | grep -o 'Uploading [a-z]*'`
	)
	for _, c := range []struct {
		name, tool string
		index      func(testing.TB) *indextest.Index
		scaffold   string
		judge      string // prints the packages
		refusal    string // if tesd has one for the scaffold
		remedy     string // follows the advice of that refusal
	}{
		{name: "bare root", tool: "uv", index: indextest.Python, scaffold: "uv init --bare" + uvMembers, judge: uvJudge},
		{name: "root with a script", tool: "uv", index: indextest.Python, scaffold: "uv init --no-package" + uvMembers, judge: uvJudge},
		{name: "packaged root", tool: "uv", index: indextest.Python, scaffold: "uv init --package" + uvMembers, judge: uvJudge},
		{
			name: "root that packs its members", tool: "uv", index: indextest.Python,
			scaffold: "uv init --package" + uvMembers + `
				printf '[tool.uv.build-backend]\nsource-include = ["p/**"]\n' >> pyproject.toml`,
			judge:   uvJudge,
			refusal: "p/vault. Exclude those folders", remedy: `echo 'source-exclude = ["p/vault"]' >> pyproject.toml`,
		},
		{name: "virtual root", tool: "cargo", index: indextest.Cargo, scaffold: "touch Cargo.toml" + cargoMembers, judge: cargoJudge},
		{name: "crate in the root", tool: "cargo", index: indextest.Cargo, scaffold: "cargo init --lib" + cargoMembers, judge: cargoJudge},
		{
			name: "projects", tool: "poetry", index: indextest.Python,
			scaffold: `poetry init -n; poetry new packages/kelp; mkdir packages/vault; poetry init -n -C packages/vault
				printf '\n[tool.poetry]\npackage-mode = false\n' | tee -a pyproject.toml >> packages/vault/pyproject.toml`,
			judge: `for dir in . packages/*; do poetry build -q -C $dir -o "$PWD/../dist" || true; done; ls ../dist`,
		},
		{
			name: "workspace", tool: "npm", index: indextest.EmptyNPM,
			scaffold: `npm init -y; npm init -y -w p/kelp -w p/vault; npm pkg set private=true --json -w vault
				touch p/kelp/index.js p/vault/index.js`,
			judge:   `npm publish --workspaces --dry-run | grep '^+'`,
			refusal: "the files of private packages: p/vault", remedy: "npm pkg set private=true --json",
		},
		{
			name: "workspace", tool: "pnpm", index: indextest.EmptyNPM,
			scaffold: `pnpm init --no-init-package-manager; echo 'packages: [p/*]' > pnpm-workspace.yaml
				for dir in p/kelp p/vault; do (mkdir -p $dir; cd $dir; pnpm init --no-init-package-manager; touch index.js); done
				(cd p/vault; npm pkg set private=true --json)`,
			judge:   `pnpm publish --recursive --dry-run --no-git-checks`,
			refusal: "the files of private packages: p/vault", remedy: "npm pkg set 'files[]=index.js'",
		},
	} {
		t.Run(c.tool+"/"+c.name, func(t *testing.T) {
			testenv.Need(t, c.tool)
			t.Parallel()
			p := newProject(t, c.index(t))
			p.sh("git init -qb main shore; cd shore\n" + c.scaffold + `
				printf '%s\n' node_modules target >> .gitignore; git add -A; git commit -qm 'feat: start'`)
			if c.refusal != "" {
				p.sh("cd shore; if tesd publish --upload --dry-run; then exit 1; fi; "+c.remedy+"; git commit -qam 'chore: repair'", c.refusal)
			}

			p.sh(`cd shore; tesd publish --upload --dry-run -o table > ../ours 2> ../log || { cat ../log; exit 1; }
				(` + c.judge + `) > ../theirs; ! grep -E 'private packages|no build system' ../log`)

			p.sh(`names() { grep -Eo 'shore|kelp|vault' | sort -u; }
				cat ours theirs; test "$(sed -n '/ARCHIVE/,$p' ours | names)" = "$(names < theirs)"`, "kelp")
		})
	}
}
