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
	Commands   []string // log in, and install the package managers and the dependencies
	Builds     []string // tesd runs them, so that they see the commit that is released and its versions

	root     string
	logins   []login
	firstNPM workspace.Artifact // the first npm package
	unpinned []string           // the folders of pnpm workspaces that name no version of pnpm
}

func newSetup(pr *plan.Project) *setup {
	s := &setup{Ecosystems: make(map[string]bool), root: pr.Workspace.Root()}
	checkout := upload.Open(s.root, nil)
	var npmLogins []string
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
				npmLogins = appendNew(npmLogins, s.npmLogin(a))
			}
		}
	}
	s.Commands = append(npmLogins, s.Commands...)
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

// Secrets returns the variables that have the tokens for uploads.
func (s *setup) Secrets() (names []string) {
	for _, l := range s.logins {
		names = appendNew(names, l.secret)
	}
	return names
}

// InstallVariables returns those of the secrets that the installation of private dependencies reads too. During that
// step, they have a token that may only read.
func (s *setup) InstallVariables() (names []string) {
	for _, l := range s.logins {
		if l.ecosystem == workspace.NPM {
			names = appendNew(names, l.secret)
		}
	}
	return names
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
	case "uv", "poetry":
		s.use(a.Ecosystem, "python:3")
		s.run(".", "pip install "+tool)
	default:
		s.use(a.Ecosystem, "node:24")
		s.addNode(a.Root, tool)
		if s.firstNPM.Name == "" {
			s.firstNPM = a
		}
		tokenVariable = "NPM_TOKEN"
		if tool == "yarn" {
			tokenVariable = "YARN_NPM_AUTH_TOKEN"
		}
	}
	s.logins = appendNew(s.logins, login{tool, a.Ecosystem, tokenVariable})
}

// addNode installs the dependencies of a workspace without changing its files, and notes its build script.
func (s *setup) addNode(root, tool string) {
	switch {
	case tool == "yarn":
		s.run(".", "corepack enable")
		s.run(root, "yarn install --immutable")
	case tool != "npm":
		s.run(".", "npm install --global "+tool+s.versionSuffix(root, tool))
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
}

// versionSuffix returns "@MAJOR" for a pnpm that writes the format of a workspace's lock file, because the latest
// pnpm refuses some dependencies that earlier ones accept. It returns "" if the field packageManager exists, since pnpm
// then switches to that version by itself.
func (s *setup) versionSuffix(root, tool string) string {
	if tool != "pnpm" || strings.Contains(s.read(root, "package.json"), `"packageManager"`) {
		return ""
	}
	s.unpinned = appendNew(s.unpinned, root)
	format := regexp.MustCompile(`(?m)^lockfileVersion: '?(\d+)`).FindStringSubmatch(s.read(root, "pnpm-lock.yaml"))
	if format == nil {
		return ""
	}
	return map[string]string{"5": "@7", "6": "@8", "9": "@10"}[format[1]]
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
