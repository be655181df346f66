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
	"regexp"
	"strconv"
	"strings"
	"text/template"

	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/forge"
)

//go:embed *.tmpl
var templates embed.FS

// gitlabMainFile is the only file that GitLab reads by itself.
const gitlabMainFile = ".gitlab-ci.yml"

// Options describe a pipeline.
type Options struct {
	Kind        string // of the forge that runs it
	Version     string // of tesd
	Action      string // a copy of tesd's repository, as a workflow names an action; empty for the original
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
func New(pr *plan.Project, o Options) (p *Pipeline, err error) {
	p = new(Pipeline)
	v, file := values{o, newSetup(pr), branches(pr)}, "actions.tmpl"
	switch o.Kind {
	case forge.GitHub, forge.Gitea:
		v.Action = cmp.Or(o.Action, "tesd/tesd@v"+o.Version)
		p.forActions(o, v.Action)
	case forge.GitLab:
		file = "gitlab.tmpl"
		p.forGitLab(v.setup)
	default:
		return nil, fmt.Errorf("there is no pipeline for %q; want github, gitlab or gitea", o.Kind)
	}
	if !o.Offline {
		p.Secrets = append(p.Secrets, Secret{"TESD_ENDPOINTS", "the addresses of the cluster"}, Secret{"TESD_TOKEN", "a token that may read, write and bump"})
	}
	p.Secrets = append(p.Secrets, v.Secrets...)
	for _, pattern := range v.Branches {
		if strings.ContainsAny(pattern, `?[{\`) {
			p.advise("In %s, rewrite the branch pattern %s, because only its * means the same there.", p.Path, pattern)
		}
	}
	p.Text, err = v.render(file)
	return p, err
}

// values are what the templates refer to.
type values struct {
	Options
	*setup
	Branches []string
}

func (v values) render(file string) ([]byte, error) {
	functions := template.FuncMap{"quote": strconv.Quote, "shellQuote": shellQuote, "branchRule": branchRule}
	// The syntax of GitHub's expressions collides with the usual delimiters.
	t, err := template.New(file).Delims("<%", "%>").Funcs(functions).ParseFS(templates, file)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = t.Execute(&text, v)
	return text.Bytes(), err
}

func (p *Pipeline) advise(format string, args ...any) {
	p.Advice = append(p.Advice, fmt.Sprintf(format, args...))
}

// forActions sets the path and the advice for GitHub or Gitea.
func (p *Pipeline) forActions(o Options, action string) {
	p.Path = "." + o.Kind + "/workflows/tesd.yml"
	if o.Action == "" {
		p.advise("%s is not public yet. Replace it in both jobs with your copy of tesd's repository, as --action does.", action)
	}
	if o.Kind == forge.GitHub && o.PullRequest {
		p.advise("In the repository's settings for Actions, allow GitHub Actions to create pull requests.")
	}
}

// forGitLab sets the path, the token and the advice for GitLab. It chooses the main file, unless the repository has one that
// tesd did not write.
func (p *Pipeline) forGitLab(s *setup) {
	p.Path = gitlabMainFile
	p.Secrets = []Secret{{forge.TokenVariable, "a project access token with the scopes api and write_repository"}}
	p.advise("Mark the secrets as masked and protected, so that the jobs of merge requests do not get them.")
	p.advise("Set the variable TESD_DOWNLOADS to the URL of your downloads of tesd, or choose an image that has tesd.")
	if main := s.read(".", gitlabMainFile); main != "" && !strings.Contains(main, "tesd init --ci") {
		p.Path = ".gitlab/tesd.yml"
		if !strings.Contains(main, p.Path) {
			p.advise(`Add "include: [{local: %s}]" to %s, which must have the stages test and deploy.`, p.Path, gitlabMainFile)
		}
	}
	if len(s.Images) > 1 {
		p.advise("In %s, choose an image that has the tools of %s.", p.Path, strings.Join(s.Images, " and "))
	}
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

// branchRule returns GitLab's condition for the branches that match the patterns.
func branchRule(patterns []string) string {
	var alternatives []string
	for _, pattern := range patterns {
		alternatives = append(alternatives, strings.NewReplacer(`\*\*`, ".*", `\*`, `[^\/]*`, "/", `\/`).Replace(regexp.QuoteMeta(pattern)))
	}
	return "$CI_COMMIT_BRANCH =~ /^(" + strings.Join(alternatives, "|") + ")$/"
}
