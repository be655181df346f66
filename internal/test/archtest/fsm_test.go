package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// fsmLayers lists the prefixes of the files of package fsm. Its doc.go says what each layer does.
var fsmLayers = []string{"command", "op", "machine", "plan", "result", "entity", "registry", "ledger", "view", "snapshot"}

// fsmTestPrefixes lists the additional prefixes for tests of the whole package.
var fsmTestPrefixes = []string{"model", "script", "fuzz", "bench", "export"}

// TestStateMachineFilesNameTheirLayer checks that the name of each file in fsm starts with that of a layer.
func TestStateMachineFilesNameTheirLayer(t *testing.T) {
	names, err := filepath.Glob(filepath.Join(root, "fsm", "*.go"))
	if err != nil || len(names) == 0 {
		t.Fatalf("no files of the state machine were found: %v", err)
	}
	for _, name := range names {
		if !hasLayer(name) {
			t.Errorf("the name of %s must start with one of %q", name, fsmLayers)
		}
	}
}

// TestFilesWithoutLayerAreFound checks the rule behind TestStateMachineFilesNameTheirLayer: the whole first word of a file's name must
// be a layer, such as plan, op or view. doc.go is exempt, and tests may use a few more words, such as model.
func TestFilesWithoutLayerAreFound(t *testing.T) {
	for name, want := range map[string]bool{
		"doc.go": true, "plan.go": true, "op_bump.go": true, "view_test.go": true, "model_bump_test.go": true,
		"bump.go": false, "options.go": false, "model.go": false, "keys_test.go": false,
	} {
		if got := hasLayer(name); got != want {
			t.Errorf("hasLayer(%q) = %t", name, got)
		}
	}
}

// TestStateMachineKeepsItsLayers checks that no file of fsm reaches into another layer. TestLayerViolationsAreFound has
// examples.
func TestStateMachineKeepsItsLayers(t *testing.T) {
	fset, files := sources(t)
	for _, found := range layerViolations(fset, files["fsm"]) {
		t.Error(found)
	}
}

// TestLayerViolationsAreFound checks the detector behind TestStateMachineKeepsItsLayers. Operations and views must not
// use the ledger's internals, and plans and views must not use the machine or its draft.
//
// The first word of a file's name is its layer. The internals are the ledger's tables, its records, and the methods that take the key
// of a record, such as set but not put. Only the layers ledger and snapshot may use them.
func TestLayerViolationsAreFound(t *testing.T) {
	declarations := map[string]string{
		"machine.go": "type Machine struct{}; type draft struct{}; func (*draft) set() {}",
		"ledger.go": `const tableRefs = "r"; type ledger struct{ records []byte }; var l *ledger
			func (*ledger) set() {}; func (*ledger) put() {}`,
	}
	for _, c := range []struct {
		file, source string
		want         int // the number of violations
	}{
		{file: "op_a.go", source: "var _ = tableRefs", want: 1},
		{file: "view_a.go", source: "var _ = l.records", want: 1},
		{file: "op_a.go", source: "func f() { l.set() }", want: 1},
		{file: "op_a.go", source: "func f(d *draft) { d.set(); l.put() }", want: 0},
		{file: "ledger_a.go", source: "var _, _ = tableRefs, l.records", want: 0},
		{file: "snapshot.go", source: "var _ = l.records", want: 0},
		{file: "plan_a.go", source: "func (d *draft) f() {}", want: 1},
		{file: "view.go", source: "func f(m *Machine) {}", want: 1},
		{file: "plan.go", source: "func f(draft int) int { return draft }", want: 0}, // a variable, not the type
	} {
		fset := token.NewFileSet()
		var files []*ast.File
		add := func(name, source string) {
			file, err := parser.ParseFile(fset, name, "package fsm\n"+source, 0)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
		for name, source := range declarations {
			add(name, source)
		}
		add(c.file, c.source)
		if found := layerViolations(fset, files); len(found) != c.want {
			t.Errorf("%s in %s: %q, want %d", c.source, c.file, found, c.want)
		}
	}
}

// layerOf returns the first word of a file's name.
func layerOf(name string) string {
	layer, _, _ := strings.Cut(strings.TrimSuffix(filepath.Base(name), ".go"), "_")
	return layer
}

func hasLayer(name string) bool {
	if strings.HasSuffix(name, "_test.go") && slices.Contains(fsmTestPrefixes, layerOf(name)) {
		return true
	}
	return filepath.Base(name) == "doc.go" || slices.Contains(fsmLayers, layerOf(name))
}

// layerViolations returns the places in package fsm that use something that their layer must not know.
func layerViolations(fset *token.FileSet, files []*ast.File) (found []string) {
	info := types.Info{Uses: make(map[*ast.Ident]types.Object)}
	config := types.Config{Importer: emptyPackages{}, Error: func(error) {}} // see impurities
	_, _ = config.Check("fsm", fset, files, &info)
	for use, object := range info.Uses {
		position := fset.Position(use.Pos())
		layer := layerOf(position.Filename)
		storesLedger := layer == "ledger" || layer == "snapshot"
		onlyReads := layer == "plan" || layer == "view"
		if isRawLedger(object) && !storesLedger {
			found = append(found, fmt.Sprintf("%v: call a method of the ledger instead of using %s", position, use.Name))
		}
		if changesState(object) && onlyReads {
			found = append(found, fmt.Sprintf("%v: planning and reading must not know %s", position, use.Name))
		}
	}
	slices.Sort(found)
	return found
}

// isRawLedger reports whether an object is a table of the ledger, its records, or a method that takes the key of a record.
func isRawLedger(object types.Object) bool {
	switch object := object.(type) {
	case *types.Const:
		return strings.HasPrefix(object.Name(), "table")
	case *types.Var:
		return object.IsField() && object.Name() == "records"
	case *types.Func:
		method, ofLedger := strings.CutPrefix(object.FullName(), "(*fsm.ledger).")
		return ofLedger && slices.Contains([]string{"set", "number", "setNumber", "uses"}, method)
	}
	return false
}

// changesState reports whether an object is one of the types through which commands change the state.
func changesState(object types.Object) bool {
	_, isType := object.(*types.TypeName)
	return isType && (object.Name() == "Machine" || object.Name() == "draft")
}
