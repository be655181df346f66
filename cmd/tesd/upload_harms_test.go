package main

import (
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestPackageInAnotherFolder checks that sources without an entry point are refused, and that users
// can import the package with the manual's upload command.
func TestPackageInAnotherFolder(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	m := realManagers()["npm"]
	m.code = "projects/oak/src/api.ts"
	m.project = `echo '{"private": true, "workspaces": ["projects/*"]}' > package.json; echo dist >> .gitignore
		echo '{"name": "oak", "version": "1.0.0"}' > projects/oak/package.json
		echo 'mkdir -p dist/oak; cp projects/oak/package.json dist/oak; echo "exports.a = 1" > dist/oak/index.js' > build.sh
		printf '%s\n' '  build: sh build.sh' 'tag: v{version}' >> tesd.yaml`
	p := m.start(t, "npm", indextest.SharedNPM(t)(t))

	p.sh(inRepo+"refuse --index $INDEX", "the archive has TypeScript sources, but no entry point")

	p.sh(inRepo + `echo 'packages: {oak: {upload: "cd ../.. && npm publish ./dist/oak ${npm_config_provenance:+--provenance=$npm_config_provenance}"}}' >> tesd.yaml
		sed -i.ignored 's/}$/, "publishConfig": {"provenance": true}}/' projects/oak/package.json; rm projects/oak/package.json.ignored
		git commit -qam 'chore: upload the build'; npm_config_provenance=false tesd publish
		mkdir ../user; cd ../user; npm install --prefix . oak@1.0.1; test "$(node -p 'require("oak").a')" = 1`)
}

// TestWheelHasItsBuiltFiles checks that a wheel is refused without the ignored files that its
// manifest names, and that users get them after the advised change.
func TestWheelHasItsBuiltFiles(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	testenv.Need(t, "uv")
	t.Parallel()
	m := realManagers()["poetry"]
	m.project += `
		echo '  build: mkdir -p oak/ignored && echo hello > oak/ignored/page.html' >> tesd.yaml
		sed -i.ignored '/^version/a\
include = ["oak/ignored/*"]' pyproject.toml; rm pyproject.toml.ignored`
	p := m.start(t, "poetry", m.index(t))

	p.sh(inRepo+"refuse --index local", "the wheel lacks the built files that the manifest names as oak/ignored/*")

	p.sh(inRepo + `sed -i.ignored 's|"oak/ignored/\*"|{path = &, format = ["sdist", "wheel"]}|' pyproject.toml; rm pyproject.toml.ignored
		git commit -qam 'fix: pack the page'; tesd publish --index local
		cd ..; uv pip install -q --target user oak==1.0.1; test -f user/oak/ignored/page.html`)
}

// TestProvenanceByHand checks that a release which cannot be signed stops before it uses a version,
// and that the advised variable lets each package manager upload it.
func TestProvenanceByHand(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	for _, tool := range []string{"npm", "pnpm", "yarn"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			m := realManagers()[tool]
			m.project += "\nnpm pkg set --json publishConfig.provenance=true"
			p := m.start(t, tool, m.index(t))
			const refusal = "the settings of oak ask for provenance, which cannot be signed here"

			p.sh(inRepo+"tesd publish --index $INDEX --dry-run", "a real run would stop here: "+refusal)
			p.sh(inRepo+"refuse --index $INDEX; grep -q 1.0.0 package.json", refusal, "npm_config_provenance=false")
			p.sh(inRepo+"npm_config_provenance=false tesd publish --index $INDEX", "uploaded oak@1.0.1 with "+tool)
		})
	}
}

// TestBunAndProvenance checks that even a dry run refuses what Bun would reject at the upload, and
// that the advised variable lets Bun upload.
func TestBunAndProvenance(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	m := realManagers()["bun"]
	m.project += "\nnpm pkg set --json publishConfig.provenance=true"
	p := m.start(t, "bun", m.index(t))

	p.sh(inRepo+"refuse --index $INDEX --dry-run", "which Bun cannot generate", "npm_config_provenance=false")
	p.sh(inRepo+"npm_config_provenance=false tesd publish --index $INDEX", "uploaded oak@1.0.1 with bun")
}

// TestGoModuleWithLargeNestedModule checks that tesd refuses a module whose folder Go could not
// pack, but not one whose data compresses well. The nested module itself is too large either way.
func TestGoModuleWithLargeNestedModule(t *testing.T) {
	testenv.SkipUnlessFull(t)
	t.Parallel()
	for source, command := range map[string]string{
		"/dev/urandom": "refuse --offline --dry-run example.test/oak=patch; grep 'nested modules count too' ../said",
		"/dev/zero":    "tesd publish --offline --dry-run example.test/oak=patch",
	} {
		newProject(t, indextest.EmptyNPM(t)).sh(`mkdir -p repo/data; cd repo
			echo 'module example.test/oak' > go.mod; echo 'package oak' > oak.go; echo 'module example.test/data' > data/go.mod
			git init -qb main; git add -A; git commit -qm 'chore: start'; git tag v1.0.0
			head -c 50000000 ` + source + ` > data/0; for i in 1 2 3 4 5 6 7 8 9 10; do ln data/0 data/$i; done
			echo >> oak.go; git -c core.compression=0 add -A; git commit -qm 'fix: oak'; cd ..
			` + inRepo + command)
	}
}

// TestUnreadableSubmodule checks that only the committed files of a submodule are uploaded if git
// takes it for another user's.
func TestUnreadableSubmodule(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	m := realManagers()["npm"]
	m.project += `
		git init -q ../vendor; touch ../vendor/index.js; git -C ../vendor add .; git -C ../vendor commit -qm start
		git init -qb main; git -c protocol.file.allow=always submodule -q add ../vendor vendor
		git config -f .gitmodules submodule.vendor.ignore all; npm pkg set 'files[]=vendor'`
	p := m.start(t, "npm", m.index(t))
	p.env = append(p.env, "GIT_TEST_ASSUME_DIFFERENT_OWNER=1", "GIT_CONFIG_GLOBAL="+p.dir+"/trust")
	p.sh(`git config --global safe.directory "$(pwd -P)/repo"; ! git -C repo/vendor status`, "dubious ownership")

	p.sh(inRepo+"echo secret > vendor/key.pem; refuse --index $INDEX", "move them out of the package: vendor/key.pem\n")
	p.sh(inRepo+"rm vendor/key.pem; tesd publish --index $INDEX", "uploaded oak@1.0.1")
}

// TestIgnoredByTheRoot checks that the refusal of a member names the .gitignore by which npm has
// dropped its build, and that users can load the package after the advised change.
func TestIgnoredByTheRoot(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	m := realManagers()["npm"]
	m.code, m.packsAll = "p/oak/oak.js", ""
	m.project = `echo '{"private": true, "workspaces": ["p/*"]}' > package.json; echo dist >> .gitignore
		echo '{"name": "oak", "version": "1.0.0", "exports": "./dist/a.js"}' > p/oak/package.json
		printf '%s\n' '  build: mkdir -p p/oak/dist; echo exports.a=1 > p/oak/dist/a.js' 'tag: v{version}' >> tesd.yaml`
	p := m.start(t, "npm", m.index(t))

	p.sh(inRepo+"refuse --index $INDEX", "the checkout has p/oak/dist/a.js, but npm leaves out what a .gitignore lists")

	p.sh(inRepo+`npm pkg set -w oak 'files[]=dist'; git commit -qam 'fix: pack the build'
		tesd publish --index $INDEX --test 'cd "$TESD_ARCHIVES"; npm install --prefix . ./*.tgz; node -p "require(\"oak\").a + 41"'`, "\n42\n")
}

// TestWheelHasItsPlugin checks that a wheel is refused without the module of its plugin, and that
// Python can load the plugin after the repair.
func TestWheelHasItsPlugin(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	m := realManagers()["uv"]
	m.project += `
		printf '%s\n' '[project.entry-points.trees]' 'oak = "acorn"' >> pyproject.toml`
	p := m.start(t, "uv", m.index(t))

	p.sh(inRepo+"refuse --index 127.0.0.1", "which its programs or plugins import: acorn.")
	p.sh(inRepo+"tesd publish --index 127.0.0.1 --dry-run --unchecked-dependency acorn", "would upload oak@1.0.1")

	p.sh(inRepo + `sed -i.ignored s/acorn/oak/ pyproject.toml; rm pyproject.toml.ignored; git commit -qam 'fix: name the module'
		tesd publish --index 127.0.0.1; cd ..; uv venv -q; uv pip install -q oak==1.0.1
		.venv/bin/python -c 'from importlib.metadata import entry_points; entry_points(group="trees")["oak"].load()'`)
}

// TestPrivateCrateNamesItsRegistry checks that a crate cannot require its private sibling from the
// public index, and that Cargo compiles it against that sibling after the advised change.
func TestPrivateCrateNamesItsRegistry(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	m := realManagers()["cargo"]
	m.project += `
		mkdir -p twig/src; touch twig/src/lib.rs
		printf '%s\n' '[package]' 'name = "twig"' 'version = "1.0.0"' 'edition = "2021"' > twig/Cargo.toml
		printf '%s\n' '[workspace]' '[dependencies]' 'twig = {path = "twig", version = "1"}' >> Cargo.toml; cargo generate-lockfile`
	p := m.start(t, "cargo", m.index(t))
	const release = " --index 127.0.0.1 oak=minor twig=minor"

	p.sh(inRepo+"refuse"+release, "oak@1.1.0 needs twig from the source", `add registry = "NAME"`)

	p.sh(inRepo+`sed -i.ignored 's/version = "1"/&, registry = "local"/' Cargo.toml; rm Cargo.toml.ignored
		git commit -qam 'fix: name the registry'; tesd publish`+release, "uploaded oak@1.1.0")
}
