package checkout

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/textfile"
)

// RestoreComments puts back those of tesd's comments that a formatter has moved or removed in the
// edited changelogs, and reports whether that has changed a file.
func (c *Checkout) RestoreComments(e Edits) (changed bool, err error) {
	var repairs []workspace.FileEdit
	for _, f := range e.Files {
		if !changelog.MayLoseComments(string(f.New)) {
			continue
		}
		formatted, err := os.ReadFile(filepath.Join(c.Root, f.Path))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return false, err
		}
		text, format, err := textfile.Decode(formatted)
		if err != nil {
			return false, fmt.Errorf("%s %w", f.Path, err)
		}
		log := changelog.Parse(f.Path, string(text))
		restored, lacksPlanned := log.RestoreComments(changelog.ParseFile(f.Path, f.New), changelogLabels(e.Plan))
		if lacksPlanned {
			c.Warnf("prepare or a hook has removed the planned comment from %s, so the merge may release nothing. "+
				`Add "<!-- version planned by tesd -->" below the heading of the new version`, f.Path)
		}
		if len(formatted) > 0 && restored != log.String() {
			repairs = append(repairs, workspace.FileEdit{Path: f.Path, Old: formatted, New: format.Encode([]byte(restored))})
		}
	}
	if repairs == nil {
		return false, nil
	}
	return true, workspace.Write(c.Root, repairs)
}

// changelogLabels returns the names that precede versions in the changelogs that packages share.
func changelogLabels(p *plan.Plan) (labels []string) {
	for _, pkg := range p.Bases.Packages {
		if pkg.Changelog.Label != "" {
			labels = append(labels, pkg.Changelog.Label)
		}
	}
	return labels
}

// WarnOfLostComments names the versions that the merge of a release pull request has added to the
// changelogs, but that its plan leaves out for lack of the planned comment. A formatter that runs
// on the pull request can remove that comment.
func (c *Checkout) WarnOfLostComments(ctx context.Context, pr *plan.Project, merge string, merged *plan.Plan) error {
	var leftOut []*plan.Package
	for _, p := range pr.Packages {
		isPlanned := slices.ContainsFunc(merged.Releases, func(r *plan.Release) bool { return r.Base.Package == p })
		if !isPlanned && !p.Excluded && pr.MayHavePlannedComment(p) {
			leftOut = append(leftOut, p)
		}
	}
	files, err := c.readPast(ctx, leftOut, merge)
	if err != nil {
		return err
	}
	for _, p := range leftOut {
		v := files.version(p, merge).String()
		before, after := files.changelog(p, parentOf(merge)), files.changelog(p, merge)
		isAdded := after.Has(v) && !before.Has(v)
		if isAdded && after.Planned() == "" && !p.WasReleased(v) {
			c.Warnf("%s@%s is not released, because its section in %s lacks the planned comment. "+
				`Add "<!-- version planned by tesd -->" below its heading on %s, and merge the release pull request that results`,
				p.ID, v, p.Changelog.Path, pr.Branch.Name)
		}
	}
	return nil
}
