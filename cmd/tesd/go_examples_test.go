package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestGuideToGoClient checks that the programs in the guide compile, and print what it shows. It saves them in a module of their
// own, and runs the commands of the guide against "tesd dev".
func TestGuideToGoClient(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	r := newRunner(t)
	r.createModule()
	page := r.page("docs/registry/go-client.md")
	for _, code := range codeBlocks(page, "go") {
		r.write(regexp.MustCompile(`^// (\S+)\n`).FindStringSubmatch(code)[1], code)
	}
	r.follow(page)
}

// TestGuideToProducts checks that the commands of the guide and its lines of Go print what it shows.
func TestGuideToProducts(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	testenv.Need(t, "curl", "jq")
	r := newRunner(t)
	r.env = append(r.env, "TESD_FORCE_TTY=100")
	page := r.page("docs/registry/products.md")
	r.write("shop.yaml", codeBlocks(page, "yaml")[0])
	r.follow(page)

	// "tesd dev" also brings an example product, whose versions 4.1.0 and 4.2.0 differ in three components.
	r.want(r.shell("tesd diff shop@4.1.0 shop@4.2.0 --registry example-shop"), 0, "3 entities differ in the recorded contents")
	r.checkGoExample(page)
}

// checkGoExample runs the lines of Go in a page. A comment in them has the output.
func (r *runner) checkGoExample(readme string) {
	code := codeBlocks(readme, "go")[0]
	r.createModule()
	r.write("main.go", `package main
		import ("context"; "fmt"; "log"; "github.com/tesd/tesd/client")
		func main() { ctx := context.Background()`+"\n"+code+"}")
	want := regexp.MustCompile(` // (.*)\n`).FindStringSubmatch(code)[1]
	r.want(r.shell("go run ."), 0, strings.ReplaceAll(want, ", ", "\n"))
}

// createModule makes the runner's directory a module that uses this checkout. It has the dependencies of the checkout, so
// that nothing needs to be downloaded.
func (r *runner) createModule() {
	root, err := filepath.Abs("../..")
	if err != nil {
		r.t.Fatal(err)
	}
	r.env = append(r.env, "TMPDIR="+r.t.TempDir()) // the go command ignores a go.mod in TMPDIR
	r.write("go.mod", r.source("go.mod"))
	r.write("go.sum", r.source("go.sum"))
	const tesd = "github.com/tesd/tesd"
	r.want(r.shell("go mod edit -module example.com/shop -require "+tesd+"@v0.0.0 -replace '"+tesd+"="+root+"'"), 0, "")
}

func (r *runner) write(name, text string) {
	path := filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		r.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}
