// Package pipeline writes the CI pipeline of a repository: a check for pull requests, and the release.
package pipeline

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"text/template"

	"github.com/tesd/tesd/cmd/tesd/internal/forge"
	"github.com/tesd/tesd/cmd/tesd/internal/plan"
)

//go:embed *.tmpl
var templates embed.FS

// gitlabMainFile is the only file that GitLab reads by itself.
const gitlabMainFile = ".gitlab-ci.yml"

// Options describe a pipeline.
type Options struct {
	Kind        string // of the forge that runs it
	Version     string // of tesd
	PullRequest bool   // release through a pull request instead of pushing
	Offline     bool   // release without a cluster
}

// A Pipeline is a generated file.
type Pipeline struct {
	Path    string // from the root of the checkout
	Text    []byte
	Secrets []Secret
	Advice  []string // what else a person has to do
}

// A Secret is a variable that the CI system must provide.
type Secret struct{ Name, Purpose string }

// New returns the pipeline of a project.
func New(pr *plan.Project, o Options) (*Pipeline, error) {
	s := newSetup(pr)
	// With a pull request, tesd may release an earlier commit than that of the job, so tesd has to run the builds.
	if !o.PullRequest {
		s.Commands, s.Builds = append(s.Commands, s.Builds...), nil
	}
	p, name := new(Pipeline), "actions.tmpl"
	switch o.Kind {
	case forge.GitHub:
		p.Path = ".github/workflows/tesd.yml"
		if o.PullRequest {
			p.Advice = append(p.Advice, "In the repository's settings for Actions, allow GitHub Actions to create pull requests.")
		}
	case forge.Gitea:
		p.Path = ".gitea/workflows/tesd.yml"
	case forge.GitLab:
		name = "gitlab.tmpl"
		p.placeOnGitLab(pr.Workspace.Root())
		p.Secrets = []Secret{{forge.TokenVariable, "a project access token with the scopes api and write_repository"}}
		if len(s.Images) > 1 {
			p.Advice = append(p.Advice, fmt.Sprintf("In %s, choose an image that has the tools of %s.", p.Path, strings.Join(s.Images, " and ")))
		}
	default:
		return nil, fmt.Errorf("there is no pipeline for %q; want github, gitlab or gitea", o.Kind)
	}
	if !o.Offline {
		p.Secrets = append(p.Secrets, Secret{"TESD_ENDPOINTS", "the addresses of the cluster"}, Secret{"TESD_TOKEN", "a token that may read, write and bump"})
	}
	p.Secrets = append(p.Secrets, s.Secrets...)

	// The syntax of GitHub's expressions collides with the usual delimiters.
	t, err := template.New(name).Delims("<%", "%>").Funcs(template.FuncMap{"quote": strconv.Quote, "shellQuote": shellQuote, "branchRule": branchRule}).ParseFS(templates, name)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = t.Execute(&text, struct {
		Options
		*setup
		Branches []string
	}{o, s, branches(pr)})
	p.Text = text.Bytes()
	return p, err
}

// Write creates the file in a checkout. It reports false if the file exists with another text, which it leaves alone.
func (p *Pipeline) Write(root string) (bool, error) {
	checkout, err := os.OpenRoot(root) // follows no link out of the checkout
	if err != nil {
		return false, err
	}
	defer checkout.Close()
	if old, err := checkout.ReadFile(p.Path); !errors.Is(err, fs.ErrNotExist) {
		return bytes.Equal(old, p.Text), err
	}
	if err := checkout.MkdirAll(path.Dir(p.Path), 0o777); err != nil {
		return false, err
	}
	return true, checkout.WriteFile(p.Path, p.Text, 0o666)
}

// branches returns the patterns of the branches that release.
func branches(pr *plan.Project) []string {
	if pr.Config.Branches != nil {
		return pr.Config.Branches
	}
	return []string{cmp.Or(pr.Config.DefaultBranch, pr.Branch.Default, "main")}
}

// placeOnGitLab chooses the main file, unless the repository has one that tesd did not write.
func (p *Pipeline) placeOnGitLab(root string) {
	main, err := os.ReadFile(filepath.Join(root, gitlabMainFile))
	if p.Path = gitlabMainFile; err != nil || bytes.Contains(main, []byte("tesd init --ci")) {
		return
	}
	if p.Path = path.Join(".gitlab", "tesd.yml"); !bytes.Contains(main, []byte(p.Path)) {
		p.Advice = append(p.Advice, fmt.Sprintf(`Add "include: [{local: %s}]" to %s.`, p.Path, gitlabMainFile))
	}
}

// branchRule returns GitLab's condition for the branches that match the patterns.
func branchRule(patterns []string) string {
	var alternatives []string
	for _, pattern := range patterns {
		alternatives = append(alternatives, strings.NewReplacer(`\*`, ".*", "/", `\/`).Replace(regexp.QuoteMeta(pattern)))
	}
	return "$CI_COMMIT_BRANCH =~ /^(" + strings.Join(alternatives, "|") + ")$/"
}
