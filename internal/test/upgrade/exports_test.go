package upgrade_test

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
	"golang.org/x/tools/go/types/typeutil"
)

// TestExportedNamesAreListed makes each new export a decision, because a released name must be kept forever. For that reason, no
// flag updates the list.
func TestExportedNamesAreListed(t *testing.T) {
	testenv.DependOnSources(t)
	const file = "testdata/exported.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.Fields(string(text))

	var exported []string
	for _, dir := range public {
		exported = append(exported, exportedNames(importCompiled(t, modulePath+"/"+dir))...)
	}

	for _, name := range exported {
		if !slices.Contains(listed, name) {
			t.Errorf("%s is a new export. Unexport it, or add it to %s if tesd can keep it forever.", name, file)
		}
	}
	for _, name := range listed {
		if !slices.Contains(exported, name) {
			t.Errorf("%s is no longer exported. Bring it back, or remove it from %s if it was never released.", name, file)
		}
	}
}

// importCompiled returns the types of a package. Unlike [load], it uses the importer of the standard library, which can read
// what any future compiler writes.
func importCompiled(t *testing.T, path string) *types.Package {
	t.Helper()
	open := func(path string) (io.ReadCloser, error) {
		file, err := output(".", "go", "list", "-export", "-f", "{{.Export}}", path)
		if err != nil {
			return nil, err
		}
		return os.Open(file)
	}
	p, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// exportedNames returns the names that other programs can use, such as "fsm.View" and "fsm.View.Index".
func exportedNames(p *types.Package) (names []string) {
	for _, name := range p.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		qualified := p.Name() + "." + name
		names = append(names, qualified)
		declared, isType := p.Scope().Lookup(name).(*types.TypeName)
		if !isType {
			continue
		}
		members := fieldNames(declared.Type())
		for _, method := range typeutil.IntuitiveMethodSet(declared.Type(), nil) {
			members = append(members, method.Obj().Name())
		}
		for _, member := range members {
			if token.IsExported(member) {
				names = append(names, qualified+"."+member)
			}
		}
	}
	return names
}

// fieldNames returns the fields of a struct or of a pointer to one, including those of embedded structs.
func fieldNames(t types.Type) (names []string) {
	switch t := t.Underlying().(type) {
	case *types.Pointer:
		return fieldNames(t.Elem())
	case *types.Struct:
		for field := range t.Fields() {
			names = append(names, field.Name())
			if field.Embedded() {
				names = append(names, fieldNames(field.Type())...)
			}
		}
	}
	return names
}
