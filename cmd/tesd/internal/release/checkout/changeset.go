package checkout

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/durable"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A ChangesetWriter adds changesets to a checkout.
type ChangesetWriter struct {
	Project *plan.Project

	checkout *Checkout
}

// OpenChangesets reads a checkout without a cluster. It returns an error if the checkout does not
// use changesets, because the first file would change how every package is released.
func OpenChangesets(ctx context.Context, o Options) (*ChangesetWriter, error) {
	c, err := Open(ctx, o)
	if err != nil {
		return nil, err
	}
	pr, err := c.ReadProject(ctx, NoRegistry{}, nil)
	if err != nil {
		return nil, err
	}
	if pr.Changesets == nil {
		return nil, fmt.Errorf("this repository does not use changesets, so describe the change in the title of its commit, as in \"fix: ...\".\n"+
			"To let changesets decide the versions instead, set \"intents: changesets\" in %s", config.FileName)
	}
	return &ChangesetWriter{Project: pr, checkout: c}, nil
}

// Undescribed returns the packages that [CheckCoverage] would name in a pull request to the default
// branch, once everything is committed.
func (w *ChangesetWriter) Undescribed(ctx context.Context) ([]string, error) {
	c := w.checkout
	if c.Repo == nil {
		return nil, errors.New("this is not a git repository")
	}
	branch, err := c.Branch(ctx)
	if err != nil {
		return nil, err
	}
	if len(branch.DefaultTips) == 0 {
		return nil, errors.New("this clone lacks the default branch")
	}
	tip, err := c.Repo.Resolve(ctx, "refs/remotes/"+c.Repo.RemoteName()+"/"+branch.Default)
	if err != nil {
		return nil, err
	}
	bases, err := c.mergeBases(ctx, cmp.Or(tip, branch.DefaultTips[0]))
	if err != nil {
		return nil, err
	}
	uncommitted, err := c.Repo.Status(ctx)
	if err != nil {
		return nil, err
	}
	coverage, err := c.coverage(ctx, w.Project, bases, uncommitted)
	if err != nil {
		return nil, err
	}
	return coverage.Undescribed, nil
}

// ParseArguments returns the lines for arguments such as ui=minor, with the full name of each
// package. If a package is named twice, the higher level wins, as it does in a release.
func (w *ChangesetWriter) ParseArguments(args []string) ([]intent.ChangesetLine, error) {
	levels := make(map[*plan.Package]intent.Level)
	for _, arg := range args {
		// A group shares its version, but the summary belongs in the changelog of one member.
		if group := w.Project.Whole(); len(group) > 1 && !strings.Contains(arg, "=") {
			return nil, plan.Usagef("%q is not PACKAGE=SCOPE, such as %s=minor; the checkout has %s", arg, group[0], phrase.List(w.Project.Packages))
		}
		named, scope, err := w.Project.SplitArgument(arg)
		if err != nil {
			return nil, err
		}
		level, ok := intent.ParseLevel(scope)
		if !ok {
			return nil, plan.Usagef("%q is not a scope; use major, minor, patch or none, as in %s", scope, phrase.ShellQuote(named.ID+"=patch"))
		}
		levels[named] = max(levels[named], level)
	}
	var (
		lines    []intent.ChangesetLine
		excluded []string
	)
	for _, p := range w.Project.Packages {
		if level, ok := levels[p]; ok {
			lines = append(lines, intent.ChangesetLine{Package: w.Project.Workspace.NameInChangesets(p.Package), Level: level})
			if p.Excluded {
				excluded = append(excluded, p.ID)
			}
		}
	}
	if excluded == nil {
		return lines, nil
	}
	if len(excluded) < len(lines) { // Changesets refuses such a file too
		return nil, plan.Usagef("the settings exclude %s from releases, and a changeset cannot mix excluded and released packages. "+
			"Name only the released ones, or write two changesets", phrase.AllOf(excluded))
	}
	w.checkout.Warnf("the settings exclude %s from releases, so the changeset stays until that changes", phrase.AllOf(excluded))
	return lines, nil
}

// Write writes a new changeset, and returns the absolute path of its file.
func (w *ChangesetWriter) Write(lines []intent.ChangesetLine, summary string) (string, error) {
	if !utf8.ValidString(summary) {
		return "", errors.New("the summary is not UTF-8")
	}
	name := path.Join(w.Project.Changesets.Dir, changesetName(summary))
	file := filepath.Join(w.checkout.Root, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
		return "", err
	}
	if err := durable.WriteFile(file, []byte(intent.FormatChangeset(lines, summary)), 0o644); err != nil {
		return "", err
	}
	if w.Project.Workspace.WouldIgnore(name) {
		w.checkout.Warnf(`git ignores %s, so add it with "git add --force"`, name)
	}
	return file, nil
}

// changesetName returns a name such as add-a-dark-theme-k3xq7b2mfw.md. Its 50 random bits keep the
// files of two branches apart, even if they have the same summary.
func changesetName(summary string) string {
	words := strings.FieldsFunc(strings.ToLower(summary), func(r rune) bool { return r < 'a' || r > 'z' })
	start := strings.Join(words[:min(len(words), 4)], "-")
	return fmt.Sprintf("%.40s-%.10s.md", cmp.Or(start, "change"), strings.ToLower(rand.Text()))
}
