package archtest

import (
	"go/ast"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestManagersStayAtHome checks that the release tool names a package manager only in its home. A
// home is the files of package upload that start with the name of a row in workspace/managers.go.
func TestManagersStayAtHome(t *testing.T) {
	fset, packages := sources(t)
	managers := managersIn(packages[tool+"/workspace"])
	if len(managers) < 7 {
		t.Fatalf("found only the package managers %v", managers)
	}
	for dir, files := range packages {
		// These packages read the formats of files, whichever program has written them.
		if !within(dir, tool) || slices.Contains([]string{"workspace", "manifest", "convert", "archive"}, path.Base(dir)) {
			continue
		}
		for _, file := range files {
			base := strings.TrimSuffix(path.Base(fset.Position(file.Pos()).Filename), ".go")
			for _, decl := range file.Decls {
				ast.Inspect(decl, func(node ast.Node) bool {
					for _, name := range wordsOf(node) {
						if slices.Contains(managers, name) && !mayMention(dir, base, name, node, managers) {
							t.Errorf("%s names %s; move that into its home, behind the interface manager", fset.Position(node.Pos()), name)
						}
					}
					return !isEcosystem(node)
				})
			}
		}
	}
}

// TestStepsStayOutOfHomes checks that no home, and no file that homes share, knows the batch.
// There, a step could name a package manager unnoticed.
func TestStepsStayOutOfHomes(t *testing.T) {
	fset, packages := sources(t)
	owners := append(managersIn(packages[tool+"/workspace"]), "node", "python")
	for _, file := range packages[tool+"/publish/upload"] {
		base := strings.TrimSuffix(path.Base(fset.Position(file.Pos()).Filename), ".go")
		if owner, _, _ := strings.Cut(base, "_"); !slices.Contains(owners, owner) {
			continue
		}
		for node := range ast.Preorder(file) {
			if name, ok := node.(*ast.Ident); ok && name.Name == "Batch" {
				t.Errorf("%s uses the batch; move that step out, and let it ask the manager", fset.Position(node.Pos()))
			}
		}
	}
}

// managersIn returns the names in the rows of workspace.Managers.
func managersIn(files []*ast.File) (names []string) {
	for _, file := range files {
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); !ok || f.Name.Name != "Managers" {
				continue
			}
			for node := range ast.Preorder(decl) {
				if field, ok := node.(*ast.KeyValueExpr); ok && types.ExprString(field.Key) == "Name" {
					names = append(names, strings.Trim(types.ExprString(field.Value), `"`))
				}
			}
		}
	}
	return names
}

// mayMention reports whether a file, given without its extension, may name a package manager.
func mayMention(dir, base, name string, node ast.Node, managers []string) bool {
	isEcosystemToo := name == "npm" || name == "cargo"
	if dir != tool+"/publish/upload" {
		return isEcosystemToo
	}
	_, isText := node.(*ast.BasicLit)
	owner, _, _ := strings.Cut(base, "_")
	switch owner {
	case name:
		return true
	case "manager": // it lists the homes
		return isText || strings.HasSuffix(types.ExprString(node.(ast.Expr)), "Home")
	case "node", "python": // shared patterns and messages, but no branch on a type
		return isText || name == "npm"
	}
	// Several managers let npm do some of their work.
	return name == "npm" && (slices.Contains(managers, owner) || !isText && types.ExprString(node.(ast.Expr)) != name)
}

var wordBoundary = regexp.MustCompile(`([a-z])([A-Z])`)

// wordsOf returns the words of an identifier or a text, in lower case.
func wordsOf(node ast.Node) []string {
	var text string
	switch node := node.(type) {
	case *ast.Ident:
		text = wordBoundary.ReplaceAllString(node.Name, "$1 $2")
	case *ast.BasicLit:
		// These name a format, and not the program that reads it.
		text = strings.NewReplacer("Cargo.toml", "", "uv workspace", "").Replace(node.Value)
	}
	isSeparator := func(r rune) bool { return r < 'a' || r > 'z' }
	return strings.FieldsFunc(strings.ToLower(text), isSeparator)
}

// isEcosystem reports whether a node is a name of package workspace, such as workspace.Cargo.
func isEcosystem(node ast.Node) bool {
	selector, ok := node.(*ast.SelectorExpr)
	return ok && types.ExprString(selector.X) == "workspace"
}
