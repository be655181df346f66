package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestRulesNameTheirFeatures keeps raw feature levels out of the rules of the state machine. A level stands for many
// unrelated changes, so only the name of a feature tells a reader which one a check is about.
func TestRulesNameTheirFeatures(t *testing.T) {
	fset, files := sources(t)
	for _, file := range files["fsm"] {
		for _, found := range rawLevels(fset, file) {
			t.Error(found)
		}
	}
}

// TestRawLevelsAreFound checks the detector behind TestRulesNameTheirFeatures. It must find each use of a raw level,
// except in the files that manage levels: op_upgrade.go and snapshot*.go.
//
// A level is a name that ends in "level" or "Level". Its use is raw if it is compared, switched on, or assigned to a name that hides it.
// has, Since and the second field of a spec need the name of a feature, so a level or a number is raw there too.
func TestRawLevelsAreFound(t *testing.T) {
	for _, c := range []struct {
		file, statement string
		found           bool
	}{
		{file: "op_lease.go", statement: "_ = frozen && d.m.level >= OutcomeLevel", found: true},
		{file: "op_lease.go", statement: "_ = 5 > uint64(level)", found: true},
		{file: "view.go", statement: "_ = v.Level() == 1", found: true},
		{file: "plan.go", statement: "switch p.level {}", found: true},
		{file: "plan.go", statement: "_ = p.has(ReleaseLevel)", found: true},
		{file: "plan.go", statement: "_ = p.has(feature(7))", found: true},
		{file: "entity.go", statement: "e.Since(5, more)", found: true},
		{file: "op_legacy.go", statement: "_ = m.level < 8", found: true},
		{file: "plan.go", statement: "_ = (m.level) >= 6", found: true},
		{file: "plan.go", statement: "_ = int(m.level) >= 6", found: true},
		{file: "plan.go", statement: "_ = m.level-1 >= 5", found: true},
		{file: "plan.go", statement: "_ = feature(m.level) >= bumpsUseLedger", found: true},
		{file: "plan.go", statement: "if n := c.Level(); n > 6 {}", found: true},
		{file: "command_kind.go", statement: `_ = spec{"bump", 9, VerbBump}`, found: true},
		{file: "command_kind.go", statement: `_ = spec{"bump", firstCommands, VerbBump}`, found: false},
		{file: "plan.go", statement: "level := c.Level()", found: false},
		{file: "op_lease.go", statement: "_ = frozen && d.m.has(freezeBlocksReopening)", found: false},
		{file: "entity.go", statement: "e.Since(entitiesHaveManyFiles, len(files) > 64)", found: false},
		{file: "op_put.go", statement: "_ = r.checkPut(d.m.level) != nil", found: false}, // only passes the level on
		{file: "op_upgrade.go", statement: "_ = s.level == MaxLevel", found: false},
		{file: "snapshot_restore.go", statement: "_ = m.level < 2", found: false},
	} {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, c.file, "package fsm\nfunc f() {"+c.statement+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if found := rawLevels(fset, file); (found != nil) != c.found {
			t.Errorf("%s in %s: %q", c.statement, c.file, found)
		}
	}
}

// rawLevels returns the places in a file of package fsm that compare a level, or use a level in place of a feature.
func rawLevels(fset *token.FileSet, file *ast.File) (found []string) {
	name := fset.Position(file.Pos()).Filename
	if filepath.Base(name) == "op_upgrade.go" || layerOf(name) == "snapshot" {
		return nil
	}
	comparisons := []token.Token{token.LSS, token.LEQ, token.GTR, token.GEQ, token.EQL, token.NEQ}
	for node := range ast.Preorder(file) {
		isRaw := false
		switch node := node.(type) {
		case *ast.BinaryExpr:
			isRaw = slices.Contains(comparisons, node.Op) && (isLevel(node.X) || isLevel(node.Y))
		case *ast.SwitchStmt:
			isRaw = isLevel(node.Tag)
		case *ast.CallExpr:
			takesFeature := slices.Contains([]string{"has", "Since"}, nameOf(node.Fun)) && len(node.Args) > 0
			isRaw = takesFeature && !isFeature(node.Args[0])
		case *ast.CompositeLit: // a row of the table of commands
			isRaw = nameOf(node.Type) == "spec" && len(node.Elts) > 1 && !isFeature(node.Elts[1])
		case *ast.AssignStmt: // under another name, a comparison would go unnoticed
			isRaw = slices.ContainsFunc(node.Rhs, isLevel) && !slices.ContainsFunc(node.Lhs, isLevel)
		}
		if isRaw {
			found = append(found, fmt.Sprintf("%v: use a feature from the table in op_upgrade.go instead of a level", fset.Position(node.Pos())))
		}
	}
	return found
}

// isFeature reports whether an expression can be the name of a feature.
func isFeature(e ast.Expr) bool { return nameOf(e) != "" && !isLevel(e) }

// isLevel reports whether a name in an expression says that it is a level, as in m.level, c.Level() and uint64(MaxLevel)-1.
func isLevel(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.ParenExpr:
		return isLevel(e.X)
	case *ast.BinaryExpr:
		return (e.Op == token.ADD || e.Op == token.SUB) && (isLevel(e.X) || isLevel(e.Y))
	case *ast.CallExpr:
		if slices.Contains([]string{"int", "int64", "uint", "uint64", "feature"}, nameOf(e.Fun)) {
			return isLevel(e.Args[0])
		}
		return isLevel(e.Fun)
	}
	name := nameOf(e)
	return strings.HasSuffix(strings.ToLower(name), "level") && !strings.HasPrefix(name, "check")
}

// nameOf returns the name of an identifier or a field, and "" for other expressions.
func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}
