// Package checkout reads a checkout for package plan, and writes a plan into its files.
//
// There is one way to read: [Checkout.ReadProject], and then [Checkout.MakePlan]. There is also one way to write.
// [Checkout.Edits] computes the new files, and whoever applies them gets the same three steps (write.go): the files are
// written, "prepare" runs, and the versions in the manifests are checked. An [UndoLog] can undo these steps after a kill.
//
// The package knows nothing of reservations or uploads. It sees the cluster only as a [Registry].
package checkout

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/progress"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/text/textfile"
)

// Options say which checkout to open.
type Options struct {
	Dir     string                           // any directory of the checkout
	Environ []string                         // for git
	Remote  string                           // the name of a remote of git; empty for origin
	Logf    func(format string, args ...any) // must be safe for concurrent use

	Progress *progress.Meter // can be nil
}

// A Checkout is a work tree with its settings.
type Checkout struct {
	Root   string
	Repo   *git.Repo      // nil outside a repository
	Config *config.Config // as written, without inferred settings
	Logf   func(format string, args ...any)

	Progress *progress.Meter // can be nil
}

// Open finds the root of a checkout and reads its settings.
func Open(ctx context.Context, o Options) (*Checkout, error) {
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	if dir, err = filepath.EvalSymlinks(dir); err != nil { // as git does
		return nil, err
	}
	c := &Checkout{Root: dir, Logf: o.Logf, Progress: o.Progress}
	if c.Config, err = config.Find(dir); err != nil {
		return nil, err
	} else if c.Config.Path != "" {
		c.Root = filepath.Dir(c.Config.Path)
	}
	switch c.Repo, err = git.Open(ctx, dir, o.Environ); {
	case errors.Is(err, git.ErrNoRepository):
	case err != nil:
		return nil, err
	case c.Config.Path != "" && !isSameFolder(c.Root, c.Repo.Root):
		return nil, fmt.Errorf("%s: the file belongs in the root of the checkout, %s", c.Config.Path, c.Repo.Root)
	default:
		c.Root = c.Repo.Root
		if o.Progress.OnTerminal() {
			c.Repo.Terminal = o.Progress
		}
	}
	if misnamed := config.MisnamedIn(c.Root); misnamed != nil && c.Config.Path == "" {
		return nil, misnamed
	}
	if o.Remote != "" {
		return c, c.chooseRemote(ctx, o.Remote)
	}
	return c, nil
}

// isSameFolder reports whether two paths lead to one folder. On macOS and Windows, they can differ in case.
func isSameFolder(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

func (c *Checkout) chooseRemote(ctx context.Context, name string) error {
	if c.Repo == nil {
		return fmt.Errorf("%s: %w", c.Root, git.ErrNoRepository)
	}
	c.Repo = c.Repo.WithRemote(name)
	remote, err := c.Repo.Origin(ctx)
	if err == nil && (remote.URL == "" || strings.HasPrefix(name, "-")) {
		return plan.Usagef(`--remote: this clone has no remote %q; "git remote" lists their names`, name)
	}
	return err
}

// Branch returns the branch of HEAD.
func (c *Checkout) Branch(ctx context.Context) (git.Branch, error) {
	head, err := c.Repo.Resolve(ctx, "HEAD")
	if err != nil {
		return git.Branch{}, err
	}
	return c.Repo.Branch(ctx, head, c.Config.DefaultBranch)
}

// OpenRepository is [Open] for the commands that need git.
func OpenRepository(ctx context.Context, o Options) (*Checkout, error) {
	c, err := Open(ctx, o)
	if err == nil && c.Repo == nil {
		return nil, fmt.Errorf("%s: %w", c.Root, git.ErrNoRepository)
	}
	return c, err
}

// RequireClean returns an error if the work tree has an uncommitted change.
func (c *Checkout) RequireClean(ctx context.Context) error {
	_, err := c.RequireCleanExcept(ctx, func(git.Change) bool { return false })
	return err
}

// RequireCleanExcept is like [Checkout.RequireClean], but accepts some changes, and returns their paths.
func (c *Checkout) RequireCleanExcept(ctx context.Context, accepts func(git.Change) bool) (accepted []string, err error) {
	changes, err := c.Repo.Status(ctx)
	if err != nil {
		return nil, err
	}
	var dirty []string
	var caution string
	for _, change := range changes {
		if accepts(change) {
			accepted = append(accepted, change.Path)
			continue
		}
		dirty = append(dirty, change.Path)
		if change.Untracked {
			caution = "\nAn ignored file can still be packed, so keep secrets outside the checkout."
		}
	}
	if dirty != nil {
		return nil, fmt.Errorf("the work tree is not clean; commit, ignore or remove these uncommitted changes: %s%s", phrase.List(dirty), caution)
	}
	return accepted, nil
}

// readFile returns the stored bytes of a text file, or nil if it does not exist. It follows no link out of the checkout,
// because the content ends up in changelogs and pull requests.
func (c *Checkout) readFile(name string) ([]byte, error) {
	root, err := os.OpenRoot(c.Root)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if info, err := root.Stat(name); err == nil && info.Mode()&fs.ModeNamedPipe != 0 { // reading it could block forever
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	text, err := root.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if _, _, err := textfile.Decode(text); err != nil {
		return nil, fmt.Errorf("%s %w", name, err)
	}
	return text, nil
}

// readDir returns the entries of a folder, or none if it does not exist.
func (c *Checkout) readDir(name string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(filepath.Join(c.Root, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}

// Warnf tells the user that the result may be wrong or incomplete. Other news goes to Logf instead.
func (c *Checkout) Warnf(format string, args ...any) {
	c.Logf("warning: "+format, args...)
}

// Warn prints each message as a warning.
func (c *Checkout) Warn(messages []string) {
	for _, message := range messages {
		c.Warnf("%s", message)
	}
}
