package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"slices"
	"testing"
)

// TestStateMachineIsPure checks that the state machine starts no goroutine and loops over no map in its random order. Either could
// bring two nodes to different states after the same log. What it imports is checked by [TestImports].
func TestStateMachineIsPure(t *testing.T) {
	fset, files := sources(t)
	for dir := range files {
		if !slices.Contains(pure(), rowOf(dir)) {
			continue
		}
		for _, found := range impurities(fset, files[dir]) {
			t.Error(found)
		}
	}
}

// TestImpuritiesAreFound checks the detector behind TestStateMachineIsPure. It must find goroutines, and loops in the
// random order of a map.
func TestImpuritiesAreFound(t *testing.T) {
	const head = "package fsm\n\nimport (\"maps\"; \"slices\")\n\nvar m map[int]int\n\nfunc f() {\n"
	for source, want := range map[string]int{
		"go f()":                    1,
		"for range m {}":            1,
		"for range maps.Keys(m) {}": 1,
		"for range slices.Sorted(maps.Keys(m)) {}": 0,
		"for range []int{1} {}":                    0,
	} {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "a.go", head+source+"\n}\n", 0)
		if found := impurities(fset, []*ast.File{file}); err != nil || len(found) != want {
			t.Errorf("%s: %q, want %d", source, found, want)
		}
	}
}

// impurities returns the goroutines that the files of a package start, and the loops over maps.
func impurities(fset *token.FileSet, files []*ast.File) (found []string) {
	const unordered = "the order of a map differs from node to node; sort the keys first"
	// Imported packages are taken to be empty. Types that come from them stay unknown, which is an error that is
	// ignored; the package's own maps are found, and that is enough.
	info := types.Info{Types: make(map[ast.Expr]types.TypeAndValue)}
	config := types.Config{Importer: emptyPackages{}, Error: func(error) {}}
	_, _ = config.Check("fsm", fset, files, &info)
	for _, file := range files {
		sorted := make(map[ast.Node]bool) // arguments of slices.Sorted and the like
		report := func(n ast.Node, text string) { found = append(found, fset.Position(n.Pos()).String()+": "+text) }
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GoStmt:
				report(n, "the state machine must not start goroutines")
			case *ast.RangeStmt:
				if typ := info.Types[n.X].Type; typ != nil {
					if _, ok := typ.Underlying().(*types.Map); ok {
						report(n, unordered)
					}
				}
			case *ast.CallExpr:
				switch name := types.ExprString(n.Fun); name {
				case "slices.Sorted", "slices.SortedFunc":
					sorted[n.Args[0]] = true
				case "maps.All", "maps.Keys", "maps.Values":
					if !sorted[n] {
						report(n, unordered)
					}
				}
			}
			return true
		})
	}
	return found
}

// emptyPackages is an importer to which every package is empty.
type emptyPackages struct{}

func (emptyPackages) Import(name string) (*types.Package, error) {
	pkg := types.NewPackage(name, path.Base(name))
	pkg.MarkComplete()
	return pkg, nil
}
