package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// openRecipe makes the folder of an ecosystem in testdata/recipes.txtar a repository with one commit. Its tesd.yaml is the recipe
// below the heading of that ecosystem in the manual, with the address of the index.
func openRecipe(t *testing.T, ecosystem string, index *indextest.Index) *project {
	page, err := os.ReadFile("../../docs/releasing/build-recipes.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## "+ecosystem+"\n")
	_, block, _ := strings.Cut(section, "```yaml\n")
	recipe, _, found := strings.Cut(block, "```")
	if !found {
		t.Fatalf("the manual has no recipe for %s", ecosystem)
	}
	recipe = strings.NewReplacer("https://npm.acme.example", index.URL, "https://python.acme.example", index.URL).Replace(recipe)
	files, err := txtar.ParseFile("testdata/recipes.txtar")
	if err != nil {
		t.Fatal(err)
	}
	files.Files = append(files.Files, txtar.File{Name: ecosystem + "/tesd.yaml", Data: []byte(recipe)})
	p := newProject(t, index)
	if err := txtar.Write(files, p.dir); err != nil {
		t.Fatal(err)
	}
	p.dir = filepath.Join(p.dir, ecosystem)
	p.sh("git init -qb main; git add -A; git commit -qm 'chore: start'")
	return p
}

// refusesMistake commits a mistake of testdata/recipes.txtar, and checks that the recipe fails with
// a message and leaves no trace.
func (p *project) refusesMistake(mistake, message string) {
	p.tb.Helper()
	p.sh(`sh -e ../`+mistake+`.sh; git add -A; git commit -qm 'feat: make a mistake'; before=$(git show-ref)
		if tesd publish --upload; then exit 1; fi
		test "$before" = "$(git show-ref)"; git diff --exit-code HEAD`, message, " script (--", ") failed")
}

// TestBuildRecipes checks that the manual's recipe for each ecosystem stops a broken package, with
// the real tools. Once the package is repaired, the same version is released. That is 1.1.0,
// because each mistake is committed as a feature. A later release of one package must get its
// sibling from the index.
func TestBuildRecipes(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	for ecosystem, c := range map[string]struct {
		index    func(testing.TB) *indextest.Index
		tools    []string
		prepare  string
		mistakes map[string]string // a part of the error, by the script in testdata/recipes.txtar that breaks the package
		tag      string
		later    string // the folder of a package that needs a sibling
		approval string // what a tool prints for the good packages
	}{
		"npm": {
			index: indextest.NPM, tools: []string{"npm", "publint"},
			prepare: `git tag kelp@1.0.0; git tag reef@1.0.0
			mkdir -p node_modules/.bin; ln -s "$(command -v publint)" node_modules/.bin`,
			mistakes: map[string]string{"wrong-format": "is written in ESM", "unpacked-module": "Cannot find module"},
			tag:      "kelp@1.1.0", approval: "Running publint", later: "packages/reef",
		},
		"Python": {
			index: indextest.Python, tools: []string{"uv", "twine"},
			prepare:  "git tag kelp@1.0.0; git tag deep-reef@1.0.0",
			mistakes: map[string]string{"no-modules": "no code in kelp-1.1.0"}, tag: "kelp@1.1.0", approval: "PASSED",
			later: "packages/reef",
		},
		"Cargo": {
			index: indextest.Cargo, tools: []string{"cargo"}, prepare: "git tag v1.0.0",
			mistakes: map[string]string{"broken-feature": "`missing`"}, tag: "v1.1.0", approval: "Documenting kelp",
		},
	} {
		t.Run(ecosystem, func(t *testing.T) {
			t.Parallel()
			testenv.Need(t, c.tools...)
			p := openRecipe(t, ecosystem, c.index(t))
			p.sh(c.prepare)
			for mistake, message := range c.mistakes {
				p.refusesMistake(mistake, message)
				p.sh("git revert -n HEAD; git commit -qm 'chore: repair'")
			}
			p.sh("tesd publish --upload; git rev-parse "+c.tag, c.approval)
			if c.later != "" {
				p.sh("touch "+c.later+"/notes.txt; git add -A; git commit -qm 'fix: notes'; tesd publish --upload", "released 1 package", c.approval)
			}
		})
	}
}

// TestGoModuleThatNeedsItsWorkspace checks that tesd stops a module that compiles only inside its
// workspace: app uses the new lib.New, but still requires lib v1.0.0. After either repair in the
// manual, a user must be able to build app.
//
// The shell function serve copies a tag into the folder that the go command uses as its proxy.
func TestGoModuleThatNeedsItsWorkspace(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	testenv.Need(t, "go")
	t.Parallel()
	const serve = `serve() {
		dir=${GOPROXY#file://}/example.test/r/$1/@v; mkdir -p "$dir"
		git archive --format=zip --prefix=example.test/r/$1@$2/ -o "$dir/$2.zip" $1/$2:$1
		git show $1/$2:$1/go.mod > "$dir/$2.mod"; echo "{\"Version\": \"$2\"}" > "$dir/$2.info"
	}
	`
	for name, repair := range map[string]string{
		"the sibling is released first": `tesd publish lib=minor; serve lib v1.1.0
			go get -C app example.test/r/lib@v1.1.0; git commit -qam 'chore: require the new lib'; tesd publish`,
		"the requirement moves": `echo 'go-requirements: move' > tesd.yaml; git commit -qam 'chore: move requirements'
			tesd publish; serve lib v1.1.0; go mod tidy -C app`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			environ := append(testenv.Confine(t, t.TempDir()), "GOPROXY=file://"+t.TempDir(), "GOSUMDB=off", "GOTOOLCHAIN=local", "GOFLAGS=-modcacherw")
			p := openRecipe(t, "Go", &indextest.Index{Environ: append(environ, "GOTELEMETRY=off")})
			p.sh(serve + `git tag lib/v1.0.0; serve lib v1.0.0
				go mod tidy -C app; git add -A; git commit -qm 'chore: add the checksums'; git tag app/v1.0.0`)
			p.sh(`sh -e ../only-in-workspace.sh; git commit -qam 'feat: use a new constant'; before=$(git show-ref)
				if tesd publish --dry-run || tesd publish; then exit 1; fi
				test "$before" = "$(git show-ref)"; test -z "$(git status --porcelain)"`,
				"example.test/r/app@1.1.0 compiles in go.work, but not", "undefined: lib.New")
			p.sh(serve + repair + `
				serve app v1.1.0; mkdir ../user; cd ../user
				go mod init user; go get example.test/r/app@v1.1.0; go build example.test/r/app`)
		})
	}
}

// TestGoModuleThatDoesNotCompile checks that tesd stops a module that compiles neither with the
// checkout nor for its users. Once prepare writes what it lacks, a user must be able to build the tag.
func TestGoModuleThatDoesNotCompile(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	testenv.Need(t, "go")
	t.Parallel()
	environ := append(testenv.Confine(t, t.TempDir()), "GOPROXY=off", "GOTOOLCHAIN=local", "GOTELEMETRY=off")
	p := openRecipe(t, "Go", &indextest.Index{Environ: environ})
	p.sh(`git tag lib/v1.0.0; git tag app/v1.0.0; touch lib/notes.txt; git add -A; git commit -qm 'docs: notes'
		printf 'package app\nimport _ "embed"\n//go:embed rules.txt\nvar Rules string\nvar _ = generated\n' > app/rules.go
		echo 'prepare: touch app/rules.txt' > tesd.yaml; git add -A; git commit -qm 'feat: built-in rules'
		if tesd publish --dry-run || tesd publish; then exit 1; fi; test -z "$(git status --porcelain)"`,
		"example.test/r/app@1.1.0 compiles neither in go.work nor", "undefined: generated")
	p.sh(`echo 'prepare: touch app/rules.txt; echo "package app; const generated = 1" > app/generated.go' > tesd.yaml
		git commit -qam 'chore: generate the code'; tesd publish
		git clone -q --branch app/v1.1.0 . ../user; cd ../user
		go work edit -replace example.test/r/lib@v1.0.0=./lib; go build ./app`)
}
