package publish

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/tesd/tesd/internal/release/adopt"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/plan/intent"
	"golang.org/x/sync/errgroup"
)

// readProject reads the checkout and the cluster, and applies the settings. Unless these say "infer: false", it first
// completes them from the history.
func (c *checkout) readProject(ctx context.Context) (*plan.Project, error) {
	s, err := c.readSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	settings := c.config
	if settings.Infers() {
		inferred, err := c.infer(ctx, s, settings)
		if err != nil {
			return nil, err
		}
		settings = settings.With(inferred...)
	}
	if err := c.reportWorkspace(s.Workspace); err != nil {
		return nil, err
	}
	pr, err := plan.Configure(settings, s)
	if err != nil {
		return nil, err
	}
	if err := pr.CheckTagFormats(); err != nil {
		return nil, err
	}
	c.warn(pr.Warnings)
	return pr, c.addSources(ctx, pr)
}

// infer returns what the history adds to the given settings. If it finds more packages, it adds them to the snapshot.
func (c *checkout) infer(ctx context.Context, s *plan.Snapshot, given *config.Config) ([]config.Setting, error) {
	packages := given.Lacks(adopt.Packages(s))
	settings := given.With(packages...)
	if packages != nil {
		if err := c.readPackages(ctx, s, settings); err != nil {
			return nil, err
		}
	}
	if len(s.Workspace.Packages) == 0 {
		return nil, nil
	}
	conventions, err := adopt.Conventions(ctx, c.repo, settings, s, c.Args)
	return append(packages, conventions...), err
}

// readSnapshot reads the packages, git and the cluster.
func (c *checkout) readSnapshot(ctx context.Context) (*plan.Snapshot, error) {
	if err := c.checkSparse(ctx); err != nil {
		return nil, err
	}
	var (
		s = new(plan.Snapshot)
		g errgroup.Group
	)
	g.Go(func() (err error) {
		if s.Entities, err = c.readEntities(ctx); err != nil {
			return err
		}
		return c.readPackages(ctx, s, c.config)
	})
	if c.repo != nil {
		g.Go(func() error { return c.readTags(ctx, s) })
		g.Go(func() error { return c.readHistory(ctx, s) })
	}
	return s, g.Wait()
}

// readPackages reads the packages that the settings describe, and their ledgers.
func (c *checkout) readPackages(ctx context.Context, s *plan.Snapshot, settings *config.Config) (err error) {
	if s.Workspace, err = c.readWorkspace(settings, s.Entities); err != nil {
		return err
	}
	if s.ChangesetFolder, err = s.Workspace.ChangesetFolder(); err != nil {
		return err
	}
	s.Ledgers, err = c.readLedgers(ctx, s)
	return err
}

func (c *checkout) readWorkspace(settings *config.Config, entities map[string]plan.Entity) (*workspace.Workspace, error) {
	options := settings.Workspace()
	options.KnownIDs = make(map[string]bool)
	for id := range entities {
		options.KnownIDs[id] = true
	}
	return workspace.Load(c.root, options)
}

// readTags reads the tags, and whether the clone may lack some that matter.
func (c *checkout) readTags(ctx context.Context, s *plan.Snapshot) error {
	found, err := c.repo.Tags(ctx)
	if err != nil {
		return err
	}
	tags := make(map[string]plan.Tag, len(found))
	for name, tag := range found {
		tags[name] = plan.Tag(tag)
	}
	if s.Tags = plan.NewTagIndex(tags); len(tags) > 0 && c.config.CountTags != config.AllTags {
		return nil
	}
	origin, err := c.repo.Origin(ctx)
	s.Clone = plan.Clone{SingleBranch: origin.SingleBranch, NoTags: origin.NoTags}
	return err
}

// readHistory reads the commits that HEAD contains, and its branch.
func (c *checkout) readHistory(ctx context.Context, s *plan.Snapshot) error {
	h, rules := &s.History, intent.NewCommitRules(c.config)
	err := c.repo.Log(ctx, "HEAD", -1, func(g git.Commit) {
		reservation, wrote := parseCommitMessage(g.Message)
		commit := &plan.Commit{ID: g.ID, Parents: g.Parents, Time: g.Time.Unix(), Reservation: reservation}
		if reservation == 0 || !isOnlyRelease(g.Message) {
			commit.Intent = rules.Parse(g.Message, len(g.Parents))
		}
		h.Add(commit, wrote...)
	})
	if err != nil {
		return err
	}
	boundary, err := c.repo.Shallow()
	if err != nil {
		return err
	}
	for _, id := range boundary {
		if commit := h.Get(id); commit != nil {
			commit.Truncated, h.Shallow = true, true
		}
	}
	if err := c.readImports(ctx, h.FindImports()); err != nil {
		return err
	}
	b, err := c.repo.Branch(ctx, h.Head(), c.config.DefaultBranch)
	if err != nil {
		return err
	}
	s.Branch = plan.Branch{Name: b.Name, Default: b.Default, IsDefault: b.IsDefault, ContainsDefault: b.IsDefault || slices.ContainsFunc(b.DefaultTips, h.Contains)}
	return c.checkDefaultBranch(ctx, h.Head(), b)
}

// checkDefaultBranch returns an error if the clone lacks the branch that "default-branch" names, but has the branch that
// would be the default without that setting. A clone with neither, as for a pull request, shows no mistake.
func (c *checkout) checkDefaultBranch(ctx context.Context, head string, configured git.Branch) error {
	hasDefault := func(b git.Branch) bool { return b.IsDefault || b.DefaultTips != nil }
	if c.config.DefaultBranch == "" || hasDefault(configured) {
		return nil
	}
	usual, err := c.repo.Branch(ctx, head, "")
	if err != nil || !hasDefault(usual) {
		return err
	}
	return fmt.Errorf("%s: this clone has no branch %s; did you mean %s? If not, fetch that branch",
		c.config.Position("default-branch"), c.config.DefaultBranch, usual.Default)
}

// reportWorkspace reports the members that were left out by mistake, and returns an error if no package remains.
func (c *checkout) reportWorkspace(w *workspace.Workspace) error {
	if len(w.Packages) == 0 {
		c.warn(w.Notes)
	} else {
		c.warn(w.Warnings)
	}
	for _, err := range w.Errors {
		c.Logf("%v", err)
	}
	if len(w.Packages) == 0 {
		return fmt.Errorf("found no package with a version in %s. To release by tags alone, add this line to %s:\n  packages: {%q: {dir: .}}",
			c.root, config.FileName, filepath.Base(c.root))
	}
	return nil
}

func (c *checkout) warn(messages []string) {
	for _, message := range messages {
		c.Logf("%s", message)
	}
}
