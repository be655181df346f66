package release

import (
	"context"
	"path"
	"regexp"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
)

var (
	crateRequirement = regexp.MustCompile(`^\W*([\w-]+) *= *(?:\{.*?\bversion *= *)?"\^?(\d+(?:\.\d+){0,2})"`)
	historicalFile   = regexp.MustCompile(`(?i)(^|[^a-z])(migrat|upgrad|change|history|release|blog|posts?/|news|v\d+/)|\d\.\d`)
)

// findInstallLines returns the requirements in the documentation of crates that accept the last version but not the next.
// Readers who copied them would get the old crate.
func (c *checkout) findInstallLines(ctx context.Context, next map[*pkg]version.Version) (copies []workspace.Copy, err error) {
	crates := make(map[string]*pkg)
	for p, v := range next {
		if p.Ecosystem == workspace.Cargo && !v.IsPrerelease() && !p.lastFinal().IsZero() && !compatible(p.lastFinal(), v) {
			crates[p.Name] = p
		}
	}
	if len(crates) == 0 {
		return nil, nil
	}
	err = c.repo.Grep(ctx, `= *"\^?[0-9]`, []string{"*.md", "*.rs"}, func(name string, number int, line string) {
		line = strings.TrimPrefix(line, byteOrderMark)
		at := crateRequirement.FindStringSubmatchIndex(line)
		if at == nil || historicalFile.MatchString(name) || isGenerated(name) || path.Ext(name) == ".rs" && !strings.HasPrefix(strings.TrimSpace(line), "//") {
			return
		}
		p, old := crates[line[at[2]:at[3]]], line[at[4]:at[5]]
		dots := strings.Count(old, ".")
		if p != nil && compatible(parseLoosely(old+strings.Repeat(".0", 2-dots)), p.lastFinal()) {
			text, _, _ := strings.Cut(next[p].String(), "+")
			parts := strings.Split(text, ".")
			copies = append(copies, workspace.Copy{Of: p.Package, Path: name, Line: number, Column: at[4], Old: old, New: strings.Join(parts[:min(dots+1, len(parts))], ".")})
		}
	})
	return copies, err
}

// compatible reports whether Cargo would replace one version with the other.
func compatible(a, b version.Version) bool {
	return a.Part(0) == b.Part(0) && (a.Part(0) > 0 || a.Part(1) == b.Part(1) && (a.Part(1) > 0 || a.Part(2) == b.Part(2)))
}
