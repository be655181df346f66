package publish

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/config"
)

// Options say which checkout to release, and how.
type Options struct {
	Dir     string                           // any directory of the checkout
	Environ []string                         // for git
	Client  *client.Client                   // nil plans without the cluster
	Now     time.Time                        // for calendar versions and changelogs
	Logf    func(format string, args ...any) // must be safe for concurrent use

	Args     []string // each is PACKAGE=SCOPE or PACKAGE=VERSION; "PACKAGE=" is optional for a single package
	Preid    string   // makes every version a pre-release
	NextFree bool     // skips the versions of other commits instead of failing

	Push     bool          // pushes the release commit before the first upload, and the tags after the last
	Wait     time.Duration // for the release of another commit of the branch
	Lease    time.Duration // zero for the default of the client
	TakeOver bool          // publishes or records packages that belong to another repository

	Upload  bool // uploads with the package managers instead of [Runner.Publish]
	Jobs    int  // how many packages they upload at a time; zero for the default
	Offline bool // Client is that of an empty, temporary registry
}

// A checkout is a work tree with its settings.
type checkout struct {
	Options
	root   string
	repo   *git.Repo      // nil outside a repository
	config *config.Config // as written, without inferred settings

	reservations map[uint64]*client.Reservation // those that were read for the latest plan
}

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

// readDir returns the entries of a folder, or none if it does not exist.
func (c *checkout) readDir(name string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(filepath.Join(c.root, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}
