package pipeline

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/upload"
)

// A setup is what a job needs before it can upload the packages of a checkout.
type setup struct {
	Ecosystems map[string]bool
	Images     []string // one container image for each ecosystem
	Commands   []string // install the package managers and the dependencies, and log in
	Builds     []string // tesd runs them, so that they see the commit that is released and its versions
	Secrets    []Secret

	root string
}

func newSetup(pr *plan.Project) *setup {
	s := &setup{Ecosystems: make(map[string]bool), root: pr.Workspace.Root()}
	checkout := upload.Open(s.root, nil)
	var logins []string
	for _, p := range pr.Packages {
		if p.Excluded || pr.Config.Packages[p.ID].Upload != "" {
			continue
		}
		if p.Ecosystem == workspace.Go {
			s.use(workspace.Go, "golang:1")
		}
		for _, a := range p.Artifacts(p.Version) {
			tool := checkout.Tool(a)
			s.add(a, tool, checkout.TokenVariable(a))
			if a.Ecosystem == workspace.NPM && tool != "yarn" {
				logins = appendNew(logins, s.npmLogin(a))
			}
		}
	}
	s.Commands = append(s.Commands, logins...)
	return s
}

// BuildScript returns the shell command that runs the build scripts of a project, or "" if it has none.
func BuildScript(pr *plan.Project) string { return newSetup(pr).BuildScript() }

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

func (s *setup) use(ecosystem, image string) {
	s.Ecosystems[ecosystem], s.Images = true, appendNew(s.Images, image)
}

func (s *setup) needSecret(name, index string) {
	s.Secrets = appendNew(s.Secrets, Secret{name, "a token for " + index})
}

// run adds a command for a folder.
func (s *setup) run(dir, command string) {
	s.Commands = appendNew(s.Commands, inFolder(dir, command))
}

func inFolder(dir, command string) string {
	if dir == "." {
		return command
	}
	return "(cd " + shellQuote(dir) + " && " + command + ")"
}

// BuildScript returns the builds as one shell command.
func (s *setup) BuildScript() string { return strings.Join(s.Builds, " && ") }

func (s *setup) read(dir, base string) string {
	text, _ := os.ReadFile(filepath.Join(s.root, dir, base))
	return string(text)
}

func (s *setup) add(a workspace.Artifact, tool, tokenVariable string) {
	switch tool {
	case "cargo":
		s.use(a.Ecosystem, "rust:1")
		s.needSecret(tokenVariable, "Cargo's registry")
	case "uv", "poetry":
		s.use(a.Ecosystem, "python:3")
		s.run(".", "pip install "+tool)
		s.needSecret(tokenVariable, "the Python index")
	default:
		s.use(a.Ecosystem, "node:24")
		s.addNode(a.Root, tool)
	}
}

// addNode installs the dependencies of a workspace without changing its files, and notes its build script.
func (s *setup) addNode(root, tool string) {
	secret := "NPM_TOKEN"
	switch {
	case tool == "yarn":
		secret = "YARN_NPM_AUTH_TOKEN"
		s.run(".", "corepack enable")
		s.run(root, "yarn install --immutable")
	case tool != "npm":
		s.run(".", "npm install --global "+tool)
		s.run(root, tool+" install --frozen-lockfile")
	case s.read(root, "package-lock.json") != "":
		s.run(root, "npm ci")
	case s.read(root, "yarn.lock") != "":
		s.run(root, "npx --yes yarn@1 install --frozen-lockfile")
	case regexp.MustCompile(`"(workspaces|\w*[dD]ependencies)"`).MatchString(s.read(root, "package.json")):
		s.run(root, "npm install --no-package-lock")
	}
	if regexp.MustCompile(`"build"\s*:\s*"`).MatchString(s.read(root, "package.json")) {
		s.Builds = appendNew(s.Builds, inFolder(root, tool+" run build"))
	}
	s.needSecret(secret, "the npm registry")
}

// npmLogin returns the command that makes npm, pnpm and Bun send $NPM_TOKEN to the registry of a package. The file gets
// the name of the variable, and not the token.
func (s *setup) npmLogin(a workspace.Artifact) string {
	registry := "$(npm config get registry)"
	if scope, _, ok := strings.Cut(a.Name, "/"); ok && strings.Contains(s.read(a.Root, ".npmrc"), scope+":registry") {
		registry = "$(npm config get " + shellQuote(scope+":registry") + ")"
	} else if own := a.Manifest.Str("publishConfig", "registry"); own != "" {
		registry = shellQuote(own)
	}
	if a.Root != "." {
		registry = strings.Replace(registry, "$(", "$(cd "+shellQuote(a.Root)+" && ", 1)
	}
	return "url=" + registry + `; url=${url#*:}; echo "${url%/}/:_authToken=\${NPM_TOKEN}" >> ~/.npmrc`
}

func shellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
