// Package upload publishes packages with the package manager of their workspace.
//
// The package managers do all the work: they choose the index, find the credentials, and say whether the index has a
// version. This package knows their command lines and a few of their messages, and no address of any index.
package upload

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"

	"github.com/tesd/tesd/internal/release/checkout/workspace"
)

var (
	// ErrExists means that an upload failed because the index already has the version.
	ErrExists = errors.New("the index already has this version")

	// ErrNoIndex means that the settings say where to upload a package, but not where to look it up.
	ErrNoIndex = errors.New("no index is configured for look-ups")
)

// An Uploader publishes one artifact.
type Uploader interface {
	// Tool returns the name of the package manager's program.
	Tool() string

	// Check returns an error if the upload is certain to fail, as without credentials.
	Check(ctx context.Context) error

	// Exists reports whether the index has the version. The error can be [ErrNoIndex].
	Exists(ctx context.Context) (bool, error)

	// Upload builds and uploads the version. The error can be [ErrExists].
	Upload(ctx context.Context, o Options) error
}

// Options configure one upload.
type Options struct {
	Rerun    bool   // an earlier run may have uploaded the version, so "already published" is success
	Backport bool   // a higher final version is released
	DistTag  string // overrides the npm dist-tag that follows from the version and from Backport

	Uncommitted bool // the version is written into the manifest, but not committed

	// Run runs a command that builds or uploads. It adds the environment of the release to the variables in cmd.Env.
	Run func(ctx context.Context, cmd *exec.Cmd) error
}

// A Checkout finds the package managers of a work tree. It is safe for concurrent use.
type Checkout struct {
	root    string
	environ []string

	mu      sync.Mutex
	answers map[string]func() (string, error) // of the commands that many packages share
}

// Open returns the checkout at root. Package managers run with the environment environ.
func Open(root string, environ []string) *Checkout {
	return &Checkout{root: root, environ: environ, answers: make(map[string]func() (string, error))}
}

// Uploader returns the uploader of an artifact, or an error if its package manager is not installed.
func (c *Checkout) Uploader(a workspace.Artifact) (Uploader, error) {
	u := c.uploader(a)
	if _, err := exec.LookPath(u.Tool()); err != nil {
		return nil, fmt.Errorf("uploading %s needs %s, which is not in PATH", a.Name, u.Tool())
	}
	return u, nil
}

// Tool returns the name of the program that uploads an artifact, whether or not it is installed.
func (c *Checkout) Tool(a workspace.Artifact) string { return c.uploader(a).Tool() }

// TokenVariable returns the environment variable from which Cargo, uv or Poetry reads the token for an artifact. It runs
// no program. The result is "" for the other package managers.
func (c *Checkout) TokenVariable(a workspace.Artifact) string {
	if u, ok := c.uploader(a).(interface{ tokenVariable() string }); ok {
		return u.tokenVariable()
	}
	return ""
}

func (c *Checkout) uploader(a workspace.Artifact) Uploader {
	t := target{c, a}
	switch a.Ecosystem {
	case workspace.Cargo:
		return cargo{t}
	case workspace.Python:
		return t.pythonUploader()
	}
	return t.nodeUploader()
}
