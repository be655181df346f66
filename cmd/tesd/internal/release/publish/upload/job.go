package upload

import (
	"context"
	"os"
	"regexp"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// An Installation says how a CI job gets ready to build an artifact. Each field can be empty.
type Installation struct {
	Tool         string   // the command that installs the package manager
	Dependencies string   // the one that installs those of the workspace, without changing its files
	Advice       []string // what a person should change in the repository
}

// Installation returns how a generated job installs the package manager of an artifact.
func (c *Checkout) Installation(a workspace.Artifact) (Installation, error) {
	m, err := c.manager(a)
	if err != nil {
		return Installation{}, err
	}
	return m.installation(), nil
}

// A Login says what a CI job needs in order to reach the index of an artifact.
type Login struct {
	// TokenVariable is the variable for the token that uploads.
	TokenVariable string

	// ReadVariables are for the user names and passwords of Python indexes that need a login for
	// reading.
	ReadVariables []string

	// NamesIndex is set if the checkout names an index, which is then usually a private one.
	NamesIndex bool

	// TrustedOnGitHub and TrustedOnGitLab are set if the ID token of a job there can replace the
	// token.
	TrustedOnGitHub, TrustedOnGitLab bool

	// SpendsIDToken is set if the index exchanges an ID token for only one package.
	SpendsIDToken bool

	// Advice says what a person should change in the repository.
	Advice []string

	NodeLogin
}

// JobLogin finds the index of an artifact as its upload will, but from the files of the checkout
// alone, because a job lacks the variables and the settings of this user. It runs no package
// manager. indexes is the setting publish.indexes.
func JobLogin(ctx context.Context, root string, indexes map[string][]string, a workspace.Artifact) (Login, error) {
	c := Open(root, []string{"CI=true", "HOME=" + os.DevNull})
	c.isForJob = true
	c.Indexes = indexes
	m, err := c.manager(a)
	if err != nil {
		return Login{}, err
	}
	x, _ := m.index(ctx) // the job reports an error
	l := m.login(ctx, x)
	l.NamesIndex = !x.public
	// A job prints its commands, so https://user:password@host becomes https://host.
	l.Registry = regexp.MustCompile(`://[^/]*@`).ReplaceAllString(l.Registry, "://")
	return l, nil
}
