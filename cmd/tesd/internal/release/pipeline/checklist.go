package pipeline

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A Section is the part of a checklist that a person does in one place.
type Section struct {
	Place string
	Steps []string // each can have several lines
}

func (s *Section) add(format string, args ...any) {
	s.Steps = appendNew(s.Steps, fmt.Sprintf(format, args...))
}

// checklist returns what a person has to set up before the first run of the pipeline in a file.
func (v values) checklist(file string) []Section {
	last := Section{Place: "Finally"} // the steps for the index can change the settings, and a push starts the first run
	if v.Publish.Upload {
		last.add(`Run "tesd init --check", which fails until a committed file names the index of each package.`)
	}
	last.add("Commit %s and %s.", config.FileName, file)
	sections := []Section{v.repositorySteps(file), v.forgeSteps(), v.indexSteps(file), last}
	return slices.DeleteFunc(sections, func(s Section) bool { return s.Steps == nil })
}

func (v values) repositorySteps(file string) Section {
	s := Section{Place: "In the repository"}
	if v.Kind == forge.GitLab {
		v.addGitLabFileSteps(&s, file)
	} else if v.Action.isPlaceholder() {
		s.add("%s is only a placeholder.\n"+
			"Replace it with your copy of tesd's repository, or delete %s and run this command again with --action.\n"+
			"With tesd as a development dependency, you need no action: see docs/releasing/custom-pipelines.md in tesd's repository.", v.Action, file)
	}
	if v.Kind != forge.GitLab && v.Action.IsRelease() && (v.Options.Action != "" || v.Action.isPlaceholder()) {
		s.add("At a version tag, the action downloads tesd from the release of that tag.\n" +
			"If your copy of tesd's repository is private or has no such release, set the variable TESD_DOWNLOADS to the URL of your downloads.\n" +
			"On Gitea, also set it if --action does not have the whole URL of that copy.")
	}
	for _, pattern := range v.Branches {
		if strings.ContainsAny(pattern, `?+[{\`) {
			s.add("In %s, rewrite the branch pattern %s, because only its * means the same there.", file, pattern)
		}
	}
	for _, advice := range v.advice {
		s.add("%s", advice)
	}
	if v.relocks != nil {
		s.add("A release that moves a range outdates %s, so add this command to %s:\nprepare: %q",
			phrase.AllOf(v.outdated), config.FileName, strings.Join(v.relocks, " && "))
	}
	if v.Publish.Upload && v.scripted != nil {
		s.add("%s has upload commands for %s.\nAdd the secrets and the other tools that they need to %s.", config.FileName, phrase.List(v.scripted), file)
	}
	if v.Publish.Upload {
		s.add("If an older job publishes these packages, remove it, because both would upload each release.")
	}
	if v.Publish.Build == config.Off {
		s.add("%s says that an earlier step builds the packages, so add that step to %s.", config.FileName, file)
	}
	if !v.Publish.Upload {
		s.add("%s turns off upload, so the job only tags the releases.\nIf it should upload them, run this command again with --upload.", config.FileName)
	}
	if !v.Publish.Push && !v.Publish.PullRequest {
		s.add("%s turns off push, so the release commit and the tags would be lost when the job ends.\n"+
			"Run this command again with --push, or add a step that pushes them to %s.", config.FileName, file)
	}
	return s
}

func (v values) addGitLabFileSteps(s *Section, file string) {
	if len(v.Images) > 1 {
		s.add("In %s, choose an image that has the tools of %s.", file, strings.Join(v.Images, " and "))
	}
	if file == gitlabMainFile {
		return
	}
	main := v.read(".", gitlabMainFile)
	if !strings.Contains(main, file) {
		s.add(`Add "include: [{local: %s}]" to %s, which must have the stages test and deploy.`, file, gitlabMainFile)
	}
	s.add("Make sure that your tests run in merge request pipelines, as with \"workflow: rules\" for merge_request_event.\n" +
		"Otherwise such a pipeline has only \"tesd check\", and \"Pipelines must succeed\" no longer sees the tests.")
}

func (v values) forgeSteps() Section {
	s := Section{Place: "On " + map[string]string{forge.GitHub: "GitHub", forge.GitLab: "GitLab", forge.Gitea: "Gitea"}[v.Kind]}
	if !v.Publish.Offline {
		s.add("Add the secret TESD_ENDPOINTS: the addresses of the cluster.")
		s.add("Add the secret TESD_TOKEN: a token of the cluster that may read, write and bump.")
	}
	if v.Kind == forge.GitLab {
		v.addGitLabSteps(&s)
	} else {
		v.addActionsSteps(&s)
	}
	for _, secret := range slices.Sorted(maps.Values(v.InstallVariables())) {
		s.add("If you have private dependencies, add the secret %s: a token that may only read them.", secret)
	}
	if v.read(".", ".gitmodules") != "" {
		s.add("If a submodule is private, give the checkout of the release job access to it.")
	}
	return s
}

func (v values) addActionsSteps(s *Section) {
	if v.Kind == forge.Gitea {
		s.add("Use Gitea 1.26 or later, which queues jobs. An older one cancels a running release at the next push.")
		s.add("Enable Actions, and register a runner with the label ubuntu-latest.")
	}
	if !v.Publish.PullRequest {
		s.add("If the branch is protected, add the secret %s: a token that may push to it.\nOr delete the pipeline, and run this command again with --pull-request.", forge.TokenVariable)
		return
	}
	if v.IsGitHub() {
		s.add("In the repository's settings for Actions, allow GitHub Actions to create pull requests.")
		s.add("The checks of a release pull request start only after somebody has approved them.\n"+
			"To avoid that step, add the secret %s: a token that may push and open pull requests.", forge.TokenVariable)
		return
	}
	s.add("Add the secret %s: a personal token with the scope write:repository.\nGitea may refuse a pull request from the job's own token, and starts no checks for it.", forge.TokenVariable)
}

func (v values) addGitLabSteps(s *Section) {
	role := "Maintainer"
	if v.Publish.PullRequest {
		role = "Developer"
	}
	s.add("Add the secret %s: a token with the scopes api and write_repository, and the role %s.\n"+
		"Use a project access token, or a personal one if your plan has none.", forge.TokenVariable, role)
	s.add("Mark all secrets as masked and protected, so that the jobs of merge requests do not get them.\nProtect each branch that releases, so that its jobs do.")
	if v.Publish.PullRequest && v.Branches.HaveWildcards() {
		s.add("Protect those branches by their exact names.\nA pattern such as *.x also protects tesd/release/1.x, to which the token must push.")
	}
	if v.Action.isPlaceholder() {
		s.add("Set the variable TESD_DOWNLOADS to the URL of your downloads of tesd, or choose an image that has tesd.\nDo not protect it, because the jobs of merge requests need it.")
	}
	if slices.ContainsFunc(v.IDTokens, func(t idToken) bool { return strings.Contains(t.Audience, npmHostVariable) }) {
		s.add("For trusted publishing, set the variable %s to the host that \"npm config get registry\" prints.", npmHostVariable)
	}
	if v.byCommits {
		s.add("If you squash merge requests, add %%{all_commits} to the template for squash commits.\nBy default only the title remains, and a \"fix:\" commit below another title releases nothing.")
	}
}

func (v values) indexSteps(file string) Section {
	s := Section{Place: "On the index"}
	publisher := "the workflow " + path.Base(file)
	if v.Kind == forge.GitLab {
		publisher = "the file " + gitlabMainFile
	}
	for _, l := range v.logins {
		s.add("%s", v.loginStep(l, publisher))
		if l.stagesFrom != "" && l.tool != workspace.NPM { // the npm of Node.js 26 can stage
			s.add("If you stage, name %s %s or later in the field packageManager of package.json.", l.tool, l.stagesFrom)
		}
	}
	for pair := range slices.Chunk(v.readLogins, 2) {
		s.add("If the index in their names needs a login for reading, add the secrets %s and %s.", pair[0], pair[1])
	}
	if v.firstNPM.Name != "" && v.Publish.Upload {
		s.add("If you stage, approve the versions after each release, in the order that its job prints.")
	}
	if v.Trusts(workspace.NPM) {
		s.add("Check that the field repository.url of each package.json names this repository.\n" +
			"npm requires that for provenance, and for trusted publishing from GitHub.")
	}
	if v.Trusts() {
		s.add("The index trusts %s on every branch, so anyone who may push a branch can publish.\n"+
			"To prevent that, create a protected environment, and name it in the release job and in the trusted publisher.", publisher)
	}
	return s
}

// loginStep says how a package manager gets the right to upload.
func (v values) loginStep(l login, publisher string) string {
	index := map[string]string{workspace.NPM: "the npm registry", workspace.Cargo: "Cargo's registry", workspace.Python: "the Python index"}[l.ecosystem]
	index = cmp.Or(l.host, index)
	if !v.canBeTrusted(l) {
		return fmt.Sprintf("On %s, %s", index, v.tokenStep(l))
	}
	lines := []string{fmt.Sprintf("On %s, make this repository and %s a trusted publisher of each package.", index, publisher)}
	if l.ecosystem == workspace.NPM {
		command := "npm publish"
		if v.Publish.Stage {
			command = "npm stage publish"
		}
		lines = append(lines, fmt.Sprintf("Allow that publisher to run %q. npm trusts no self-hosted runner.", command))
	}
	lines = append(lines, "Or "+v.tokenStep(l))
	if l.namesIndex {
		lines = append(lines, "Most private indexes have no trusted publishers, and need that token.")
	}
	if l.ecosystem != workspace.Python {
		lines = append(lines, "Only a package that exists can have a trusted publisher, so upload its first version from a terminal or with that token.")
	}
	return strings.Join(lines, "\n")
}

// tokenStep says which token to store. It continues a sentence.
func (v values) tokenStep(l login) string {
	switch {
	case l.ecosystem != workspace.NPM:
		return fmt.Sprintf("create a token that may publish, and add it as the secret %s.", l.secret)
	case v.Publish.Stage:
		return fmt.Sprintf("create a stage-only token, and add it as the secret %s.", l.secret)
	}
	return fmt.Sprintf("create a token for uploads, and add it as the secret %s.\n"+
		"The public registry is ending direct publishing with tokens. There, choose a stage-only token,\n"+
		"and set publish.stage to true in %s.", l.secret, config.FileName)
}
