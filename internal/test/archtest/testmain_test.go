package archtest

import (
	"go/ast"
	"go/types"
	"testing"
)

// TestPackagesPrepareTheirProcess checks that a package calls testenv.Run if its tests start
// processes or pass on the environment. Otherwise they would inherit the variables of a CI job.
func TestPackagesPrepareTheirProcess(t *testing.T) {
	_, packages := parse(t, isTest)
	for dir, files := range packages {
		calls := calledNames(files)
		for _, name := range []string{"exec.Command", "exec.CommandContext", "os.Environ"} {
			if calls[name] && !calls["testenv.Run"] {
				t.Errorf("the tests of %s call %s, so they need: func TestMain(m *testing.M) { testenv.Run(m) }", dir, name)
			}
		}
	}
}

// calledNames returns the set of the qualified names that some files call, such as "os.Environ".
func calledNames(files []*ast.File) map[string]bool {
	names := make(map[string]bool)
	for _, file := range files {
		for node := range ast.Preorder(file) {
			call, ok := node.(*ast.CallExpr)
			if !ok {
				continue
			}
			if selector, ok := call.Fun.(*ast.SelectorExpr); ok {
				names[types.ExprString(selector)] = true
			}
		}
	}
	return names
}
