package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestLazyExpressionsCompile compiles each literal that is passed to lazyregexp.New. An invalid one would otherwise
// panic only in the rare run that uses it.
func TestLazyExpressionsCompile(t *testing.T) {
	found := 0
	err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			if expression, ok := lazyLiteral(node); ok {
				found++
				if _, err := regexp.Compile(expression); err != nil {
					t.Errorf("%s: %v", path, err)
				}
			}
		}
		return nil
	})
	if err != nil || found == 0 {
		t.Errorf("found %d expressions, and the error %v", found, err)
	}
}

// lazyLiteral returns the argument of a call of lazyregexp.New, if that is a literal.
func lazyLiteral(node ast.Node) (string, bool) {
	call, ok := node.(*ast.CallExpr)
	if !ok || types.ExprString(call.Fun) != "lazyregexp.New" {
		return "", false
	}
	literal, ok := call.Args[0].(*ast.BasicLit)
	if !ok {
		return "", false
	}
	expression, err := strconv.Unquote(literal.Value)
	return expression, err == nil
}
