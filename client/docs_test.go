package client_test

import (
	"go/ast"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"os"
	"strings"
	"testing"
)

// Each code block of the package's documentation is part of an example, so that it is compiled and run.
func TestOverviewQuotesExamples(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "doc.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	examples, err := os.ReadFile("example_test.go")
	if err != nil {
		t.Fatal(err)
	}
	words := func(code string) string { return strings.Join(strings.Fields(code), " ") }

	blocks := 0
	for _, block := range new(comment.Parser).Parse(file.Doc.Text()).Content {
		code, ok := block.(*comment.Code)
		if !ok {
			continue
		}
		blocks++
		if !strings.Contains(words(string(examples)), words(code.Text)) {
			t.Errorf("example_test.go lacks this code of doc.go:\n%s", code.Text)
		}
	}
	if blocks == 0 {
		t.Error("found no code in doc.go")
	}
}

// TestEveryNameHasComment checks that each exported name has a comment of its own, also in a group.
func TestEveryNameHasComment(t *testing.T) {
	files, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	fset, names := token.NewFileSet(), 0
	check := func(id *ast.Ident, docs ...*ast.CommentGroup) {
		if !id.IsExported() {
			return
		}
		names++
		for _, doc := range docs {
			if doc.Text() != "" {
				return
			}
		}
		t.Errorf("%s: %s has no comment of its own", fset.Position(id.Pos()), id.Name)
	}
	for _, file := range files {
		if name := file.Name(); !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(fset, file.Name(), nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range f.Decls {
			explain(decl, check)
		}
	}
	if names < 100 {
		t.Errorf("only %d exported names were found", names)
	}
}

// explain calls check with each declared name and the comments that belong only to that name.
func explain(decl ast.Decl, check func(id *ast.Ident, docs ...*ast.CommentGroup)) {
	switch d := decl.(type) {
	case *ast.FuncDecl:
		check(d.Name, d.Doc)
	case *ast.GenDecl:
		alone := d.Doc
		if d.Lparen.IsValid() {
			alone = nil
		}
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				check(spec.Name, spec.Doc, spec.Comment, alone)
			case *ast.ValueSpec:
				for _, id := range spec.Names {
					check(id, spec.Doc, spec.Comment, alone)
				}
			}
		}
	}
}
