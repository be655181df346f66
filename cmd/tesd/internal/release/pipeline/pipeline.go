// Package pipeline writes the CI pipeline of a repository: a check for pull requests, and the release.
//
// The release job runs a plain "tesd publish", so that the block "publish" of tesd.yaml decides in CI as on a laptop.
package pipeline

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"text/template"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/durable"
	"github.com/tesd/tesd/internal/text/textfile"
)

//go:embed *.tmpl
var templates embed.FS

// gitlabMainFile is the only file that GitLab reads by itself.
const gitlabMainFile = ".gitlab-ci.yml"

// Options describe a pipeline.
type Options struct {
	Kind    string   // of the forge that runs it
	Version string   // of tesd
	Action  string   // a copy of tesd's repository, as a workflow names an action; empty for the original
	Environ []string // for git, and for npm, which is asked for the address of its registry
}

// A Pipeline is a generated file.
type Pipeline struct {
	Path      string // from the root of the checkout
	Text      []byte
	Checklist []Section // what a person has to set up
}

// New returns the pipeline of a project.
func New(ctx context.Context, pr *plan.Project, o Options) (p *Pipeline, err error) {
	v := values{
		Options: o, setup: newSetup(ctx, pr), Publish: pr.Config.Publish, Branches: releaseBranches(pr),
		Action: chooseAction(o), byCommits: pr.Changesets == nil,
	}
	if !v.Publish.Upload {
		v.logins = nil
	}
	if v.err != nil {
		return nil, v.err
	}
	p = new(Pipeline)
	switch o.Kind {
	case forge.GitHub, forge.Gitea:
		if v.UsesLFS, err = usesLFS(ctx, v.root, o.Environ); err != nil {
			return nil, err
		}
		p.Path = "." + o.Kind + "/workflows/tesd.yml"
		p.Text, err = v.render("actions.tmpl")
	case forge.GitLab:
		v.IDTokens = v.gitlabIDTokens(ctx)
		p.Path = v.gitlabPath()
		p.Text, err = v.render("gitlab.tmpl")
	default:
		return nil, fmt.Errorf("there is no pipeline for %q; want github, gitlab or gitea", o.Kind)
	}
	p.Checklist = v.checklist(p.Path)
	return p, err
}

// usesLFS reports whether a checkout keeps files in Git LFS.
func usesLFS(ctx context.Context, root string, environ []string) (found bool, err error) {
	repo, err := git.Open(ctx, root, environ)
	if err != nil {
		return false, err
	}
	err = repo.Grep(ctx, "^[^#]*filter=lfs", []string{"*.gitattributes"}, func(string, int, string) { found = true })
	return found, err
}

// values are what the templates and the checklist refer to.
type values struct {
	Options
	*setup
	Publish  config.Publish
	Branches branches
	Action   action    // like that of the options, but never empty
	IDTokens []idToken // only for GitLab
	UsesLFS  bool      // only for GitHub and Gitea, whose checkout fails if it is asked for Git LFS and the runner lacks it

	byCommits bool // conventional commits decide the versions
}

// IsGitHub tells GitHub from Gitea, which shares its template.
func (v values) IsGitHub() bool { return v.Kind == forge.GitHub }

// OverridesRemote reports whether tesd.yaml names a remote that the clone of a job lacks.
func (v values) OverridesRemote() bool {
	return v.Publish.Remote != "" && v.Publish.Remote != git.DefaultRemote
}

// gitlabPath returns the main file, unless the repository has one that tesd did not write.
func (v values) gitlabPath() string {
	if main := v.read(".", gitlabMainFile); main != "" && !strings.Contains(main, "tesd init --ci") {
		return ".gitlab/tesd.yml"
	}
	return gitlabMainFile
}

func (v values) render(file string) ([]byte, error) {
	functions := template.FuncMap{"quote": strconv.Quote}
	// The syntax of GitHub's expressions collides with the usual delimiters.
	t, err := template.New(file).Delims("<%", "%>").Funcs(functions).ParseFS(templates, file)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = t.Execute(&text, v)
	return text.Bytes(), err
}

// Write creates the file in a checkout. It reports false if the file exists with another text, which it leaves alone.
func (p *Pipeline) Write(root string) (bool, error) {
	checkout, err := os.OpenRoot(root) // follows no link out of the checkout
	if err != nil {
		return false, err
	}
	defer checkout.Close()
	if info, err := checkout.Stat(p.Path); err == nil && !info.Mode().IsRegular() {
		return false, fmt.Errorf("%s is not a regular file", p.Path) // reading a pipe could block forever
	}
	if old, err := checkout.ReadFile(p.Path); !errors.Is(err, fs.ErrNotExist) {
		text, _, _ := textfile.Decode(old) // Git for Windows converts the line endings of a checkout
		return bytes.Equal(text, p.Text), err
	}
	if err := checkout.MkdirAll(path.Dir(p.Path), 0o777); err != nil {
		return false, err
	}
	if err := workspace.Write(root, []workspace.FileEdit{{Path: p.Path, New: p.Text}}); err != nil {
		return false, err
	}
	return true, durable.SyncName(filepath.Join(root, p.Path)) // its folders may be new
}
