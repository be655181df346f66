package release

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/config"
	"github.com/tesd/tesd/cmd/tesd/internal/extglob"
	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
	"golang.org/x/sync/errgroup"
)

// Options say which checkout to release, and how.
type Options struct {
	Dir     string         // any directory of the checkout
	Environ []string       // for git
	Client  *client.Client // nil plans without the cluster
	Now     time.Time      // for calendar versions and changelogs
	Logf    func(format string, args ...any)

	Args     []string // each is PACKAGE=SCOPE or PACKAGE=VERSION; "PACKAGE=" is optional for a single package
	Preid    string   // makes every version a pre-release
	NextFree bool     // skips the versions of other commits instead of failing
}

// A checkout is what one plan is made from.
type checkout struct {
	Options
	root       string
	repo       *git.Repo // nil outside a repository
	config     *config.Config
	workspace  *workspace.Workspace
	changesets *changesetFolder // nil without one
	packages   []*pkg           // sorted by id
	byID       map[string]*pkg
	documents  map[string][]string // see [checkout.findDocuments]

	history       history
	tags          map[string]git.Tag
	plainPrefixes []string        // of the tags that name no package, such as "v"
	plainTags     []versionTag    // those of this branch, highest first
	ownReleases   map[string]bool // the commits with a tag that tesd created
	defaultBranch bool
	mainLine      bool                      // HEAD contains the default branch, as that of a pull request does
	entities      map[string]*client.Entity // nil if the registry does not exist
	commands      map[uint64]string         // caches commandOf
}

// A pkg is a package with what git and the cluster know about it.
type pkg struct {
	*workspace.Package
	scheme  version.Scheme
	ignored bool // by the settings of Changesets, or because it is held back
	group   *group

	tagPrefix string
	untagged  bool         // its releases get no tags
	tags      []versionTag // on all branches, lowest first

	changelogPath    string     // can have the [pageVariable]; empty for none
	summaryPath      string     // of the changelog of its whole group, if it has another one
	towncrier        *towncrier // nil unless its changelog is made from news fragments
	namedInChangelog bool       // the file also has the versions of other packages

	entity *client.Entity               // nil if the registry lacks it
	ledger map[string]*allocatedVersion // by the key of the version

	base
}

func (p *pkg) String() string { return p.ID }

// findCheckout finds the root of the checkout and reads its settings.
func findCheckout(ctx context.Context, o Options) (c *checkout, err error) {
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return nil, err
	}
	if o.Dir, err = filepath.EvalSymlinks(o.Dir); err != nil { // as git does
		return nil, err
	}
	c = &checkout{Options: o, root: o.Dir}
	if c.config, err = config.Find(o.Dir); err != nil {
		return nil, err
	} else if c.config.Path != "" {
		c.root = filepath.Dir(c.config.Path)
	}
	switch c.repo, err = git.Open(ctx, o.Dir, o.Environ); {
	case errors.Is(err, git.ErrNoRepository):
	case err != nil:
		return nil, err
	case c.config.Path != "" && c.root != c.repo.Root:
		return nil, fmt.Errorf("%s: the file belongs in the root of the checkout, %s", c.config.Path, c.repo.Root)
	default:
		c.root = c.repo.Root
	}
	if _, err := os.Stat(filepath.Join(c.root, "tesd.yml")); err == nil && c.config.Path == "" {
		return nil, fmt.Errorf("tesd.yml: rename the file to %s", config.FileName)
	}
	return c, nil
}

// findRepository is findCheckout for the commands that need git.
func findRepository(ctx context.Context, o Options) (*checkout, error) {
	c, err := findCheckout(ctx, o)
	if err == nil && c.repo == nil {
		return nil, fmt.Errorf("%s: %w", c.root, git.ErrNoRepository)
	}
	return c, err
}

// read reads the packages, git and the ledger. It can be called again.
func (c *checkout) read(ctx context.Context) error {
	var g errgroup.Group
	g.Go(func() error {
		if err := c.readEntities(ctx); err != nil {
			return err
		}
		return c.readPackages(nil)
	})
	if c.repo != nil {
		g.Go(func() (err error) {
			c.tags, err = c.repo.Tags(ctx)
			return err
		})
		g.Go(func() (err error) {
			c.history, err = readHistory(ctx, c.repo, c.parseCommit)
			if err == nil {
				var tips []string
				c.defaultBranch, tips, err = c.repo.OnDefaultBranch(ctx, c.history.head())
				c.mainLine = c.defaultBranch || slices.ContainsFunc(tips, func(id string) bool { return c.history.byID[id] != nil })
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if dirs := c.taggedOutsiders(); dirs != nil {
		if err := c.readPackages(dirs); err != nil {
			return err
		}
	}
	if err := c.reportWorkspace(); err != nil {
		return err
	}
	if err := c.readLedger(ctx); err != nil {
		return err
	}
	if err := c.assignGroups(); err != nil {
		return err
	}
	if err := c.assignTags(ctx); err != nil {
		return err
	}
	c.groupTwins()
	if err := c.assignChangelogs(); err != nil {
		return err
	}
	return c.followPrecedent(ctx)
}

// readPackages reads the packages, including those in some directories that no workspace declares.
func (c *checkout) readPackages(include []string) (err error) {
	options := c.config.Workspace()
	options.Include, options.KnownIDs = include, make(map[string]bool)
	for id := range c.entities {
		options.KnownIDs[id] = true
	}
	if c.workspace, err = workspace.Load(c.root, options); err != nil {
		return err
	}
	if c.changesets, err = findChangesets(c.root, c.workspace.Packages); err != nil {
		return err
	}
	c.packages, c.byID = nil, make(map[string]*pkg)
	for _, member := range c.workspace.Packages {
		p := &pkg{Package: member, ledger: make(map[string]*allocatedVersion)}
		if p.scheme, err = version.ParseScheme(p.Scheme); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
		if f := c.changesets; f != nil {
			p.ignored = extglob.Selects(f.Ignore, p.ID) || p.Private && !f.Private.Version
			p.untagged = p.Private && !f.Private.Tag && !p.TagsOnly
		}
		c.packages, c.byID[p.ID] = append(c.packages, p), p
	}
	return nil
}

// reportWorkspace reports what was left out, and returns an error if that is everything.
func (c *checkout) reportWorkspace() error {
	for _, note := range c.workspace.Notes {
		c.Logf("%s", note)
	}
	for _, err := range c.workspace.Errors {
		c.Logf("%v", err)
	}
	if len(c.workspace.Packages) == 0 {
		return fmt.Errorf("found no package with a version in %s. To release by tags alone, add this line to %s:\n  packages: {%q: {dir: .}}",
			c.root, config.FileName, filepath.Base(c.root))
	}
	return nil
}

// readFile returns the content of a file, or nil if it does not exist. It follows no link out of the checkout, because
// the content ends up in changelogs and pull requests.
func (c *checkout) readFile(name string) ([]byte, error) {
	root, err := os.OpenRoot(c.root)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	text, err := root.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// single returns the packages that stand for the whole repository: the only one, the only public one, or a group that has
// all public ones. Otherwise it returns nil.
func (c *checkout) single() []*pkg {
	public := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool { return p.Private || p.ignored })
	if len(public) == 0 {
		public = c.packages
	}
	return soleGroup(public)
}

// unknownPackage explains that no package has a name.
func (c *checkout) unknownPackage(name string) string {
	if slices.Contains(c.workspace.Skipped, name) {
		return fmt.Sprintf("package %q is left out, so it cannot be released", name)
	}
	similar := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool { return !strings.Contains(p.ID, path.Base(name)) })
	return fmt.Sprintf("unknown package %q; the checkout has %s", name, cmp.Or(enumerate(similar), enumerate(c.packages)))
}
