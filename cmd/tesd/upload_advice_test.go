package main

import (
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// startWithFix commits the current folder as the release 1.0.0, and then a fix of the file $CODE.
const startWithFix = `git init -qb main; git add -A; git commit -qm 'chore: start'; git tag v1.0.0
	echo >> $CODE; git commit -qam 'fix: one'
`

// TestIndexOfUV checks, with the real uv, that a package reaches the private index of its settings
// or is refused. After a refusal, each way out must send the package to the intended index.
func TestIndexOfUV(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	testenv.Need(t, "uv")
	t.Parallel()
	// The user's default stands for the public index. The function entry prints the private one.
	const setUp = `unset UV_PUBLISH_URL; mkdir -p ~/.config/uv repo/packages/oak/src/oak; cd repo; touch $CODE
		echo "publish-url = '$INDEX/public/'" > ~/.config/uv/uv.toml
		own=packages/oak/pyproject.toml
		printf '%s\n' '[project]' 'name = "oak"' 'version = "1.0.0"' '[build-system]' 'requires = ["uv_build"]' 'build-backend = "uv_build"' > $own
		entry() { printf '%s\n' '[[tool.uv.index]]' 'name = "house"' "url = '$INDEX/simple/'" "publish-url = '$INDEX/upload/'"; }
	`
	const (
		private, public = "/upload/", "/public/"
		atTop           = `printf '%s\n' '[tool.uv]' "publish-url = '$INDEX/upload/'"`
		inMember        = `printf '%s\n' '[tool.uv.workspace]' 'members = ["packages/*"]' > pyproject.toml; ` + atTop + " >> $own"
		inParent        = `entry | sed s/tool.uv.// > uv.toml; echo "publish: {indexes: {'$INDEX/upload/': [oak]}}" > tesd.yaml`
		ofMember        = "but packages/oak/pyproject.toml names"
		ofParent        = "but tesd.yaml names"
		commit          = "; git commit -qam 'chore: follow the advice'"
	)
	for name, c := range map[string]struct {
		settings        string
		refusal, advice string // empty if tesd must upload at once
		want            string // the path that receives the package
	}{
		"an entry without a name": {settings: "entry | grep -v ^name >> $own", want: private},
		"a table with an unknown key": {
			settings: `printf '%s\n' '[tool.uv]' "publish-url = '$INDEX/upload/'" 'typo = true' >> $own`, want: private,
		},
		"UV_CONFIG_FILE beats an entry without a name": {
			settings: "entry | grep -v ^name >> $own; export UV_CONFIG_FILE=~/.config/uv/uv.toml", want: public,
		},
		"a member's index is meant for all": {settings: inMember, refusal: ofMember, advice: atTop + " >> pyproject.toml" + commit, want: private},
		"a member's index is not meant": {
			settings: inMember, refusal: ofMember, advice: "grep -v publish-url $own > ../rest; cp ../rest $own" + commit, want: public,
		},
		"a member's index is meant only for it": {
			settings: inMember, refusal: ofMember, want: private,
			advice: `echo "packages: {oak: {upload: uv build --clear -o dist && uv publish --publish-url $INDEX/upload/}}" > tesd.yaml
				git add tesd.yaml` + commit,
		},
		"a member's index by its address": {settings: inMember, refusal: ofMember, advice: "export UV_PUBLISH_URL=$INDEX/upload/", want: private},
		"a parent's index by its name":    {settings: inParent, refusal: ofParent, advice: "export UV_PUBLISH_INDEX=house", want: private},
		"a parent's index by its address": {settings: inParent, refusal: ofParent, advice: "export UV_PUBLISH_URL=$INDEX/upload/", want: private},
		"an entry for trials is not listed": {
			settings: `entry >> $own; echo "publish: {indexes: {'$INDEX/public/': [oak]}}" > tesd.yaml`, want: public,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			index := indextest.Python(t)
			var reachedRight, reachedWrong atomic.Bool
			index.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
				if r.Method == http.MethodPost && r.URL.Path == c.want {
					reachedRight.Store(true)
				} else if r.Method == http.MethodPost {
					reachedWrong.Store(true)
				}
				if r.URL.Path == public {
					io.Copy(io.Discard, r.Body)
				}
				return r.URL.Path == public
			})
			p := newProject(t, index)
			p.env = append(p.env, "INDEX="+index.URL, "CODE=packages/oak/src/oak/__init__.py")
			script := setUp + c.settings + "\n" + startWithFix
			if c.refusal != "" {
				script += "if tesd publish --upload; then exit 1; fi\n" + c.advice + "\n"
			}

			p.sh(script+"tesd publish --upload", c.refusal, "uploaded oak@1.0.1")

			if !reachedRight.Load() || reachedWrong.Load() {
				t.Errorf("%s got an upload: %t; another path got one: %t", c.want, reachedRight.Load(), reachedWrong.Load())
			}
		})
	}
}

// TestAdviceForBuiltFiles checks, with the real Cargo, that a file which the build adds to a crate
// stops the release, and that each way out in the message then uploads the same version.
func TestAdviceForBuiltFiles(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	const setUp = `mkdir -p repo/src; cd repo; echo > $CODE; echo target > .gitignore
		printf '%s\n' '[package]' 'name = "wren"' 'version = "1.0.0"' 'edition = "2021"' > Cargo.toml
		echo 'publish: {build: touch NOTICE}' > tesd.yaml; cargo generate-lockfile
	`
	for name, c := range map[string]struct{ settings, want string }{
		"remove it in the build": {settings: "publish: {build: touch NOTICE; rm NOTICE}", want: "lacks NOTICE"},
		"let prepare write it":   {settings: "prepare: touch NOTICE", want: "has NOTICE"},
		"name it":                {settings: "publish: {build: touch NOTICE, generated: [NOTICE]}", want: "has NOTICE"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newProject(t, indextest.Cargo(t))
			p.env = append(p.env, "CODE=src/lib.rs", "SETTINGS="+c.settings)
			p.sh(setUp + startWithFix)

			p.sh("cd repo; ! tesd publish --upload", `generated: ["NOTICE"]`)

			p.sh(`cd repo; echo "$SETTINGS" > tesd.yaml; git commit -qam 'chore: follow the advice'
				tesd publish --upload --dry-run; tesd publish --upload`, "uploaded wren@1.0.1")
			p.sh(`cargo info wren@1.0.1 --registry local; crate=$(ls ~/.cargo/registry/cache/*/wren-1.0.1.crate)
				if tar -tzf "$crate" | grep -q NOTICE; then echo has NOTICE; else echo lacks NOTICE; fi`, c.want)
		})
	}
}
