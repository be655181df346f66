package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"testing"
)

// TestLazyExpressionsCompile compiles each expression that is passed to lazyregexp.New. An invalid one would otherwise
// panic only in the rare run that uses it.
func TestLazyExpressionsCompile(t *testing.T) {
	fset, packages := sources(t)
	found := 0
	for _, files := range packages {
		values := packageValues(files)
		for _, file := range files {
			for node := range ast.Preorder(file) {
				call, ok := node.(*ast.CallExpr)
				if !ok || !isLazyRegexp(call) {
					continue
				}
				found++
				if expression, ok := evaluate(call, values); !ok {
					t.Errorf("%s: build the expression from literals, constants and other lazy expressions", fset.Position(call.Pos()))
				} else if _, err := regexp.Compile(expression); err != nil {
					t.Errorf("%s: %v", fset.Position(call.Pos()), err)
				}
			}
		}
	}
	if found == 0 {
		t.Error("found no expressions")
	}
}

func isLazyRegexp(call *ast.CallExpr) bool { return types.ExprString(call.Fun) == "lazyregexp.New" }

// packageValues returns the initial values of a package's constants and variables, by name.
func packageValues(files []*ast.File) map[string]ast.Expr {
	values := make(map[string]ast.Expr)
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			if spec, ok := node.(*ast.ValueSpec); ok {
				for i, value := range spec.Values {
					values[spec.Names[i].Name] = value
				}
			}
			_, isFunction := node.(*ast.FuncDecl)
			return !isFunction
		})
	}
	return values
}

// evaluate returns the text of a lazy expression, or of a part of it. It reports false if only a run could tell.
func evaluate(expr ast.Expr, values map[string]ast.Expr) (string, bool) {
	switch expr := expr.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(expr.Value)
		return text, err == nil
	case *ast.Ident:
		return evaluate(values[expr.Name], values)
	case *ast.BinaryExpr:
		left, leftOK := evaluate(expr.X, values)
		right, rightOK := evaluate(expr.Y, values)
		return left + right, leftOK && rightOK && expr.Op == token.ADD
	case *ast.CallExpr:
		if isLazyRegexp(expr) {
			return evaluate(expr.Args[0], values)
		}
		if method, ok := expr.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "String" {
			return evaluate(method.X, values)
		}
	}
	return "", false
}
