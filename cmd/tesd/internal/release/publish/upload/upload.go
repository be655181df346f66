// Package upload publishes packages with the package manager of their workspace.
//
// An upload cannot be undone, so a [Batch] takes its steps for all packages before it takes the next one: it checks the
// credentials, looks the versions up, packs and inspects the archives, and only then uploads.
//
// The package managers find the credentials, say whether the index has a version, pack and upload. This package knows their
// command lines and a few of their messages, and no address of any index. It works out each index from the settings, in order
// to name it. The result must be the index that the package manager uses, so uv and Poetry are told
// which one it is, and pnpm and Bun are asked after packing.
package upload

import (
	"context"
	"errors"
	"os/exec"
	"sync"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

var (
	// ErrExists means that an upload failed because the index has, or once had, the version.
	ErrExists = errors.New("the index already has this version")

	// ErrTaken means that the index has refused the first upload of a version as a duplicate, so that somebody else has used it.
	ErrTaken = errors.New("somebody else has used a version of this release")

	// ErrNoIndex means that the settings say where to upload a package, but do not let its package manager look it up there.
	ErrNoIndex = errors.New("the settings allow no look-up")

	// ErrCredentials matches the errors of [Batch.Check] that are about missing or invalid credentials.
	ErrCredentials = errors.New("the credentials are missing or invalid")
)

// A RefusalError is the failure of an upload that a rerun alone cannot cure. Its message ends with the way out.
type RefusalError struct {
	cause  error
	remedy string
}

func (e *RefusalError) Error() string { return e.cause.Error() + "\n" + e.remedy }

func (e *RefusalError) Unwrap() error { return e.cause }

// A manager is the package manager of one artifact. It is also a [packer], a [groupPacker], or both.
type manager interface {
	// tool returns the name of its program.
	tool() string

	// index returns the index to which it uploads. The error says why tesd cannot be sure that the user means that index.
	index(ctx context.Context) (index, error)

	// login returns what a CI job needs for that index.
	login(to index) Login

	// check returns an error if the upload is certain to fail, as without credentials. It adds to the index what it learns.
	check(ctx context.Context, to *index) error

	// exists reports whether the index lists the version. The error can be [ErrNoIndex].
	exists(ctx context.Context) (bool, error)

	// selection returns the rules by which the package manager chooses files. Its argument lists the files that were chosen.
	selection(packed []string) selection

	// upload uploads archives that were packed, in one call. The error can be [ErrExists].
	upload(ctx context.Context, files []string, o Options) error
}

// A runFunc runs a command that builds or uploads. It adds the environment of the release to the variables in cmd.Env.
type runFunc = func(ctx context.Context, cmd *exec.Cmd) error

// A Checkout finds the package managers of a work tree. It is safe for concurrent use.
type Checkout struct {
	Stages bool // npm packages wait in their index until a maintainer approves them; set it before the first use

	root    string
	environ []string

	runsNoQueries  bool // every query has an empty answer
	keepsVariables bool // the variables in .npmrc are not replaced
	isForJob       bool // a generated job uploads, with the package managers that it installs

	mu      sync.Mutex
	answers map[string]func() (string, error) // of the commands that many packages share

	terminal sync.Mutex // held by the command that has the terminal
}

// Open returns the checkout at root. Package managers run with the environment environ.
func Open(root string, environ []string) *Checkout {
	return &Checkout{root: root, environ: WithoutEmptySecrets(environ), answers: make(map[string]func() (string, error))}
}

// Tool returns the name of the program that uploads an artifact, whether or not it is installed.
func (c *Checkout) Tool(a workspace.Artifact) string { return c.manager(a).tool() }

func (c *Checkout) manager(a workspace.Artifact) manager {
	t := target{c, a}
	switch a.Ecosystem {
	case workspace.Cargo:
		return newCargo(t)
	case workspace.Python:
		return t.pythonManager()
	}
	m := t.nodeManager()
	if b, ok := m.(bun); ok && c.Stages {
		return stagingBun{b}
	}
	return m
}
