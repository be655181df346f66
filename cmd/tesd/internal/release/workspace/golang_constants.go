package workspace

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version"
)

// moveGoConstants updates declarations such as `const Version = "1.2.3"`. Both the name and the value must identify the
// version of the module, because that of a protocol can happen to be the same.
//
// The first release under a path such as /v2 is no move, because that path already stands for 2.0.0. Its constant still
// has the last release of the previous path.
func (e *editor) moveGoConstants(m *member) {
	if !e.releases(m) {
		return
	}
	last := cmp.Or(m.pkg.Released, e.opts.Predecessors[m.pkg.ID])
	if last == "" || m.pkg.Released != "" && e.moved[m] == "" {
		return
	}
	for _, f := range e.goSources(m) {
		for _, at := range goVersionLiterals(f) {
			if at = trimV(at); m.isOwnGoVersion(at, last) || e.isLeftBehind(m, at) {
				e.replace(at, m.spellIfValid(e.versions[m.pkg.ID]), m.pkg)
			}
		}
	}
}

// isLeftBehind reports whether a constant has stayed at the last release of the previous path, although there have been
// releases under the new one. A version such as 1.0.0 is too common to mean that.
func (e *editor) isLeftBehind(m *member, at manifest.Span) bool {
	return at.Text != "" && at.Text == e.opts.Predecessors[m.pkg.ID] && !strings.HasSuffix(at.Text, ".0.0")
}

// isOwnGoVersion reports whether the value of a constant is the version of the module m. In one of the [goVersionDirs],
// the value can also be ahead of the last release, as 1.3.0-dev or 1.2.4 is of 1.2.3. A retracted value
// counts as the last release, because the module may have gone back below it.
func (m *member) isOwnGoVersion(at manifest.Span, last string) bool {
	p := m.pkg
	v, released := p.Parse(at.Text), p.Parse(last)
	isLastRelease := strings.TrimSuffix(at.Text, "-dev") == last || p.Retracts(at.Text)
	isDeclared := at.Text == p.Version && at.Text != "0.0.0"
	isSnapshot := strings.HasSuffix(at.Text, "-SNAPSHOT") && v.Part(0) > 0 && v.Part(0) == released.Part(0)
	switch {
	case slices.Contains(goVersionDirs(m), path.Dir(at.File.Path)):
		isAhead := v.Compare(released) > 0 && (v.IsPrerelease() || released.StepTo(v) == version.Patch)
		return isLastRelease || isDeclared || isSnapshot || isAhead
	case IsInitial(at.Text), at.Text == "2.0.0": // too common to mean anything elsewhere
		return false
	case isSnapshot && path.Base(at.File.Path) == "version.go":
		return true
	}
	return isLastRelease || isDeclared
}

// goVersionDirs returns the packages in which modules usually declare their version.
func goVersionDirs(m *member) (dirs []string) {
	for _, dir := range []string{".", "version", "internal", "internal/version", "pkg/version"} {
		dirs = append(dirs, path.Join(m.dir, dir))
	}
	return dirs
}

// goSources returns the files in [goVersionDirs], each version.go, and NAME.go of each package NAME or internal/NAME.
func (w *Workspace) goSources(m *member) (files []*manifest.File) {
	usualDirs := goVersionDirs(m)
	for _, dir := range w.goSourceDirs(m) {
		entries, _ := os.ReadDir(filepath.Join(w.Root(), dir)) // most do not exist
		for _, entry := range entries {
			name := path.Join(dir, entry.Name())
			isCode := path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go")
			isUsual := isCode && slices.Contains(usualDirs, dir)
			isLikely := isUsual || entry.Name() == "version.go" || entry.Name() == path.Base(dir)+".go"
			if !isLikely || w.tree.ignores(name) {
				continue
			}
			if f, err := w.dir.Read(name); err == nil && w.patterns[f] == nil { // tesd.yaml takes precedence
				files = append(files, f)
			}
		}
	}
	return files
}

// goSourceDirs returns the directories of [Workspace.goSources], without those that are excluded or in a nested module.
func (w *Workspace) goSourceDirs(m *member) []string {
	dirs := goVersionDirs(m)
	add := func(dir string) {
		if !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	for _, parent := range []string{m.dir, path.Join(m.dir, "internal")} {
		children, _ := os.ReadDir(filepath.Join(w.Root(), parent)) // internal need not exist
		for _, child := range children {
			if child.IsDir() && !auxiliary(child.Name()) {
				add(path.Join(parent, child.Name()))
			}
		}
	}
	for _, dir := range m.sourceDirs {
		add(dir)
	}
	isNestedModule := func(dir string) bool { return dir != m.dir && w.tree.has(dir, "go.mod") }
	return slices.DeleteFunc(dirs, func(dir string) bool {
		return dir != m.dir && (isNestedModule(dir) || isNestedModule(path.Dir(dir)) || w.tree.excludes(dir))
	})
}

// goVersionLiterals returns the strings of the top-level constants, variables and one-statement
// functions that are named like the version of their package. Examples are
// `const SDKVersion = "1.2.0"` and `func Version() string { return "1.2.0" }`.
func goVersionLiterals(f *manifest.File) (spans []manifest.Span) {
	file, err := parser.ParseFile(token.NewFileSet(), f.Path, f.Text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil
	}
	names := regexp.MustCompile(`(?i)^((sdk|lib|library|client|package|module|app|` + file.Name.Name + `)_?)?(version|release)$`)
	add := func(name *ast.Ident, value ast.Expr) {
		if s, ok := value.(*ast.BasicLit); ok && s.Kind == token.STRING && names.MatchString(name.Name) {
			spans = append(spans, f.Span(int(s.Pos()-file.FileStart)+1, int(s.End()-file.FileStart)-1))
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.ValueSpec:
			for i := range min(len(n.Names), len(n.Values)) {
				add(n.Names[i], n.Values[i])
			}
		case *ast.FuncDecl:
			if n.Recv == nil && n.Body != nil && len(n.Body.List) == 1 {
				if r, ok := n.Body.List[0].(*ast.ReturnStmt); ok && len(r.Results) == 1 {
					add(n.Name, r.Results[0])
				}
			}
		}
		return false
	})
	return spans
}
