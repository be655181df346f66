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
	page := r.page("docs/registry/go-client.md")
	r.savePrograms(page)
	r.follow(page)
}

// TestWatcherOfGuide checks that the guide's watcher prints each new version once, whatever else
// happens in the registry, and that its function for a gap finds a hotfix and a valid position.
func TestWatcherOfGuide(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	r := newRunner(t)
	page := r.page("docs/registry/go-client.md")
	r.savePrograms(strings.Replace(page, "break // remove this line to keep watching",
		"if event.Reason == `the end` { break }", 1))

	// The example data is revision 1, and each command adds one. @harbor/ui starts at 5.0.2.
	steps := []struct{ command, prints string }{
		{command: "bump minor @harbor/ui", prints: "2 @harbor/ui 5.1.0\n2 @harbor/ui/charts 5.1.0\n"},
		{command: "create api 1.0.0"},
		{command: "bump minor api", prints: "4 api 1.1.0\n"},
		{command: "label api owner=payments"},
		{command: "bump minor api", prints: "6 api 1.2.0\n"},
		{command: "revert api@1.2.0"},
		{command: "bump patch api --from 1.0.x", prints: "8 api 1.0.1\n"},
		{command: "reserve patch api --from 1.0.x"},
		{command: "commit 9", prints: "10 api 1.0.2\n"},
		{command: "reserve minor api"},
		{command: "bump major api", prints: "12 api 2.0.0\n"},
		{command: "commit 11", prints: "13 api 1.3.0\n"}, // 2.0.0 has overtaken it
		{command: "reserve patch api"},
		{command: "abandon 14"},
		{command: "record api 0.9.0"},
		{command: "rename api gateway"},
		{command: "create web 3.0.0"},
		{command: "bump gateway=minor web=patch", prints: "19 gateway 2.1.0\n19 web 3.0.1\n"},
		{command: "delete web"},
		{command: "bump patch gateway --reason 'the end'", prints: "21 gateway 2.1.1\n"},
	}
	var want string
	for _, step := range steps {
		if out, err := r.shell("tesd " + step.command).CombinedOutput(); err != nil {
			t.Fatalf("tesd %s: %v\n%s", step.command, err, out)
		}
		want += step.prints
	}

	if got := r.want(r.shell("go run ./watch"), 0, ""); got != want {
		t.Errorf("the watcher printed\n%swant\n%s", got, want)
	}

	// The cluster's id is only checked by a watch, so go back by one revision and get an event.
	r.write("watch/main.go", `package main
		import ("context"; "fmt"; "log"; "github.com/tesd/tesd/client")
		func main() {
			c, err := client.NewFromEnv()
			if err != nil { log.Fatal(err) }
			ctx := context.Background()
			position, err := catchUp(ctx, c, func(id, version string) { fmt.Println(id, version) })
			if err != nil { log.Fatal(err) }
			position.Since--
			for _, err := range c.Watch(ctx, position) {
				fmt.Println("has id:", position.ClusterID != "", "error:", err)
				break
			}
		}`)
	out := r.want(r.shell("go run ./watch"), 0, "has id: true error: <nil>\n")
	if !strings.Contains(out, "api 1.0.1\n") || strings.Contains(out, "api 1.2.0\n") {
		t.Errorf("catchUp found\n%swant the hotfix api 1.0.1, but not the reverted api 1.2.0", out)
	}
}

// savePrograms saves each block of Go in a new module, in the file that its first line names.
func (r *runner) savePrograms(page string) {
	r.createModule()
	for _, code := range codeBlocks(page, "go") {
		r.write(regexp.MustCompile(`^// (\S+)\n`).FindStringSubmatch(code)[1], code)
	}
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
