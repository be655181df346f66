package checkout

import (
	"context"
	"path"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

var (
	crateRequirement = lazyregexp.New(`^\W*([\w-]+) *= *(?:\{.*?\bversion *= *)?"\^?(\d+(?:\.\d+){0,2})"`)
	historicalFile   = lazyregexp.New(`(?i)(^|[^a-z])(migrat|upgrad|change|history|release|blog|posts?/|news|v\d+/)|\d\.\d`)
)

// findInstallLines returns the requirements in the documentation of crates that accept the last
// version but not the next. Readers who copied them would get the old crate. For the release 2.0.0
// of ui, `ui = "1.2"` and `ui = { version = "1.2" }` both get "2.0".
func (p editor) findInstallLines(ctx context.Context, next map[*plan.Package]version.Version) (copies []workspace.Copy, err error) {
	crates := make(map[string]*plan.Base)
	for pkg, v := range next {
		b := p.Bases.Of(pkg)
		breaks := !b.LastFinal().IsZero() && !compatible(b.LastFinal(), v)
		if pkg.Ecosystem == workspace.Cargo && !v.IsPrerelease() && breaks {
			crates[pkg.Name] = b
		}
	}
	if len(crates) == 0 || p.checkout.Repo == nil {
		return nil, nil
	}
	err = p.checkout.Repo.Grep(ctx, `= *"\^?[0-9]`, []string{"*.md", "*.rs"}, func(name string, number int, line string) {
		line = strings.TrimPrefix(line, "\ufeff")
		at := crateRequirement.FindStringSubmatchIndex(line)
		if at == nil || !isCurrentDocumentation(name, line) {
			return
		}
		b, old := crates[line[at[2]:at[3]]], line[at[4]:at[5]]
		dots, f := strings.Count(old, "."), p.project.Workspace.Read(name)
		if b == nil || f == nil || !compatible(version.ParseAny(old+strings.Repeat(".0", 2-dots)), b.LastFinal()) {
			return
		}
		if place, ok := f.Find(number, at[4], old); ok {
			parts := strings.Split(workspace.Format("").Spell(next[b.Package]), ".")
			copies = append(copies, workspace.Copy{Of: b.Package.Package, At: place, New: strings.Join(parts[:min(dots+1, len(parts))], ".")})
		}
	})
	return copies, err
}

// isCurrentDocumentation reports whether a line of Markdown or Rust describes the current version to users.
func isCurrentDocumentation(name, line string) bool {
	if historicalFile.MatchString(name) || workspace.IsGenerated(name) {
		return false
	}
	return path.Ext(name) != ".rs" || strings.HasPrefix(strings.TrimSpace(line), "//")
}

// compatible reports whether Cargo would replace one version with the other. They must agree up to the first number that
// is not zero.
func compatible(a, b version.Version) bool {
	for i := range 3 {
		if a.Part(i) != b.Part(i) {
			return false
		} else if a.Part(i) > 0 {
			break
		}
	}
	return true
}
