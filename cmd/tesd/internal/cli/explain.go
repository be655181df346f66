package cli

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/phrase"
)

// printExplainedPlan prints a plan, followed by what each change means for it.
func (r *remote) printExplainedPlan(p *plan.Plan) error {
	result := struct {
		*plan.Plan
		Changes []plan.Explanation `json:"changes"`
	}{p, p.Explain()}
	return r.Print(r.format, result, func(page *Page) {
		r.writePlan(page, p)
		r.writeExplanations(page, result.Changes)
	})
}

// writeExplanations writes a row for each change. The commits of packages that are never released get one line in all,
// because they pile up forever.
func (r *remote) writeExplanations(page *Page, changes []plan.Explanation) {
	var (
		rows     [][]string
		excluded []string
		omitted  int
	)
	for _, x := range changes {
		if x.IsAboutExcluded() {
			excluded = append(excluded, x.Packages...)
			omitted++
			continue
		}
		name := fmt.Sprintf("%.7s", x.Commit)
		if x.Changeset != "" {
			name = path.Base(x.Changeset)
		}
		rows = append(rows, []string{name, cmp.Or(phrase.List(x.Packages), "-"), cmp.Or(x.Scope, "none: "+x.Reason), x.Title})
	}
	if rows != nil {
		page.out.WriteString("\n")
		r.writeExplanationTable(page, rows)
	}
	if omitted > 0 {
		slices.Sort(excluded)
		fmt.Fprintf(page.out, "\nNot listed: %s to %s, which the settings leave out.\n", count(omitted, "commit", "commits"), printable(phrase.List(slices.Compact(excluded))))
	}
}

func (r *remote) writeExplanationTable(page *Page, rows [][]string) {
	if r.format != formatMarkdown {
		page.Table([]string{"CHANGE", "PACKAGES", "SCOPE", "TITLE"}, rows)
		return
	}
	page.out.WriteString("| Change | Packages | Scope | Title |\n| --- | --- | --- | --- |\n")
	for _, row := range rows {
		for _, cell := range row {
			page.out.WriteString("| " + strings.ReplaceAll(changelog.EscapeLine(printable(cell)), "|", `\|`) + " ")
		}
		page.out.WriteString("|\n")
	}
}

// checkCoverage prints which packages have changed since a ref, and fails unless each change is described.
func (r *remote) checkCoverage(ctx context.Context, o checkout.Options, since string) error {
	coverage, err := checkout.CheckCoverage(ctx, o, since)
	if err != nil {
		return checkoutError(err)
	}
	source, advice := "conventional commit", `Give a commit a title such as "fix: ...", or "chore: ..." if it needs no release.`
	if coverage.ByChangesets {
		source, advice = "changeset", `Run "changeset add", or "changeset add --empty" if no release is needed.`
	}
	err = r.Print(r.format, coverage, func(page *Page) {
		if len(coverage.Changed) == 0 {
			fmt.Fprintf(page.out, "No package has changed since %s.\n", printable(since))
		} else if len(coverage.Undescribed) == 0 {
			fmt.Fprintf(page.out, "Each package that has changed since %s has a %s.\n", printable(since), source)
		}
	})
	if err != nil || len(coverage.Undescribed) == 0 {
		return err
	}
	return fmt.Errorf("these packages have changed since %s without a %s: %s\n%s", since, source, strings.Join(coverage.Undescribed, ", "), advice)
}
