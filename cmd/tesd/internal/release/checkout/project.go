package checkout

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/adopt"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"golang.org/x/sync/errgroup"
)

// A Registry is what a plan needs to know of a cluster.
type Registry interface {
	// Entities returns the entities by id. It returns nil if the registry does not exist.
	Entities(ctx context.Context) (map[string]plan.Entity, error)

	// Histories returns the allocated versions of the packages of a workspace, by id.
	Histories(ctx context.Context, s *plan.Facts) (map[string]plan.VersionHistory, error)
}

// NoRegistry is the [Registry] without a cluster.
type NoRegistry struct{}

// Entities implements [Registry].
func (NoRegistry) Entities(context.Context) (map[string]plan.Entity, error) { return nil, nil }

// Histories implements [Registry].
func (NoRegistry) Histories(context.Context, *plan.Facts) (map[string]plan.VersionHistory, error) {
	return nil, nil
}

// ReadProject reads the checkout and the registry, and applies the settings. Unless these say "infer: false", it first
// completes them from the history and from args, the arguments of the command.
func (c *Checkout) ReadProject(ctx context.Context, registry Registry, args []string) (*plan.Project, error) {
	defer c.Progress.Start("reading the repository")()
	s, err := c.readFacts(ctx, registry)
	if err != nil {
		return nil, err
	}
	settings := c.Config
	if settings.Infers() {
		inferred, err := c.infer(ctx, registry, s, settings, args)
		if err != nil {
			return nil, errors.Join(errors.Join(s.Workspace.Errors...), s.Workspace.AdviseRepair(err))
		}
		settings = settings.With(inferred...)
	}
	if err := c.reportWorkspace(s.Workspace); err != nil {
		return nil, s.Workspace.AdviseRepair(err)
	}
	pr, err := plan.Configure(settings, s)
	if err != nil {
		return nil, s.Workspace.AdviseRepair(err)
	}
	if err := pr.CheckTagFormats(); err != nil {
		return nil, s.Workspace.AdviseRepair(err)
	}
	c.Warn(pr.Warnings)
	return pr, nil
}

// infer returns what the history adds to the given settings. If it finds more packages, it adds them to the facts.
func (c *Checkout) infer(ctx context.Context, registry Registry, s *plan.Facts, given *config.Config, args []string) ([]config.Setting, error) {
	packages := given.Lacks(adopt.Packages(s))
	settings := given.With(packages...)
	if packages != nil {
		if err := c.readPackages(ctx, registry, s, settings); err != nil {
			return nil, err
		}
	}
	if len(s.Workspace.Packages) == 0 {
		return nil, nil
	}
	conventions, err := adopt.Conventions(ctx, c.Repo, settings, s, args)
	return append(packages, conventions...), err
}

// readFacts reads the packages, git and the cluster.
func (c *Checkout) readFacts(ctx context.Context, registry Registry) (*plan.Facts, error) {
	if err := c.checkSparse(ctx); err != nil {
		return nil, err
	}
	proposal, err := c.readProposal()
	if err != nil {
		return nil, err
	}
	var (
		s       = &plan.Facts{Proposal: proposal}
		g       errgroup.Group
		tracked []string
	)
	g.Go(func() (err error) {
		if s.Entities, err = registry.Entities(ctx); err != nil {
			return err
		}
		return c.readPackages(ctx, registry, s, c.Config)
	})
	if c.Repo != nil {
		g.Go(func() error { return c.readTags(ctx, s) })
		g.Go(func() error { return c.readMarks(ctx, s) })
		g.Go(func() error { return c.readAncestry(ctx, s) })
		g.Go(func() (err error) {
			tracked, err = c.Repo.Tracked(ctx)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	s.DirsInGit = c.findOtherCase(s.Workspace, tracked)
	return s, c.readModules(ctx, s)
}

// readPackages reads the packages that the settings describe, and the versions that the cluster has allocated to them.
func (c *Checkout) readPackages(ctx context.Context, registry Registry, s *plan.Facts, settings *config.Config) (err error) {
	if s.Workspace, err = c.readWorkspace(settings, s.Entities); err != nil {
		return err
	}
	if s.ChangesetFolder, err = s.Workspace.ChangesetFolder(); err != nil {
		return err
	}
	s.Histories, err = registry.Histories(ctx, s)
	return err
}

func (c *Checkout) readWorkspace(settings *config.Config, entities map[string]plan.Entity) (*workspace.Workspace, error) {
	options := settings.Workspace()
	options.KnownIDs = make(map[string]bool)
	for id := range entities {
		options.KnownIDs[id] = true
	}
	return workspace.Load(c.Root, options)
}

// readTags reads the tags, and whether the clone may lack some that matter.
func (c *Checkout) readTags(ctx context.Context, s *plan.Facts) error {
	found, err := c.Repo.Tags(ctx)
	if err != nil {
		return err
	}
	tags := make(map[string]plan.Tag, len(found))
	for name, tag := range found {
		tags[name] = plan.Tag(tag)
	}
	if s.Tags = plan.NewTagIndex(tags); len(tags) > 0 && c.Config.CountTags != config.AllTags {
		return nil
	}
	origin, err := c.Repo.Origin(ctx)
	s.Clone = plan.Clone{SingleBranch: origin.SingleBranch, NoTags: origin.NoTags}
	return err
}

// addCommits adds the commits that rev contains to an ancestry.
func (c *Checkout) addCommits(ctx context.Context, h *plan.Ancestry, rev string) error {
	rules := intent.NewCommitRules(c.Config)
	return c.Repo.Log(ctx, rev, -1, func(g git.Commit) {
		trace, isRelease := traceOf(g)
		commit := &plan.Commit{ID: g.ID, Parents: g.Parents, Time: g.Time.Unix(), Reservation: trace.Reservation}
		if !isRelease || !isOnlyRelease(g.Message) {
			commit.Message = rules.Text(g.Message, len(g.Parents))
		}
		h.Add(commit, trace.Versions...)
		if isRelease {
			h.Traces = append(h.Traces, trace)
		}
	})
}

// readAncestry reads the commits that HEAD contains, and its branch.
func (c *Checkout) readAncestry(ctx context.Context, s *plan.Facts) error {
	h := &s.Ancestry
	if err := c.addCommits(ctx, h, "HEAD"); err != nil {
		return err
	}
	boundary, err := c.Repo.Shallow()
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
	b, err := c.Repo.Branch(ctx, h.Head(), c.Config.DefaultBranch)
	if err != nil {
		return err
	}
	s.Branch = plan.Branch{
		Name: b.Name, Detached: b.Detached, Fetched: b.Fetched, Upstream: b.Upstream, Default: b.Default, IsDefault: b.IsDefault,
		DefaultNames:    b.DefaultNames,
		HasDefault:      b.IsDefault || b.DefaultTips != nil,
		ContainsDefault: b.IsDefault || slices.ContainsFunc(b.DefaultTips, h.Contains),
	}
	return c.checkDefaultBranch(ctx, h.Head(), b)
}

// checkDefaultBranch returns an error if the clone lacks the branch that "default-branch" names, but has the branch that
// would be the default without that setting. A clone with neither, as for a pull request, shows no mistake.
func (c *Checkout) checkDefaultBranch(ctx context.Context, head string, configured git.Branch) error {
	hasDefault := func(b git.Branch) bool { return b.IsDefault || b.DefaultTips != nil }
	if c.Config.DefaultBranch == "" || hasDefault(configured) {
		return nil
	}
	usual, err := c.Repo.Branch(ctx, head, "")
	if err != nil || !hasDefault(usual) {
		return err
	}
	return fmt.Errorf("%s: this clone has no branch %s; did you mean %s? If not, fetch that branch",
		c.Config.Position("default-branch"), c.Config.DefaultBranch, usual.Default)
}

// reportWorkspace reports the members that were left out by mistake, and returns an error if no package remains.
func (c *Checkout) reportWorkspace(w *workspace.Workspace) error {
	if len(w.Packages) == 0 {
		c.Warn(w.Notes)
	} else {
		c.Warn(w.Warnings)
	}
	for _, err := range w.Errors {
		c.Warnf("%v", err)
	}
	if len(w.Packages) == 0 {
		return fmt.Errorf("found no package with a version in %s. To release by tags alone, add this line to %s:\n  packages: {%q: {dir: .}}",
			c.Root, config.FileName, filepath.Base(c.Root))
	}
	return nil
}
