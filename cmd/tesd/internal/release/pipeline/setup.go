package pipeline

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/text/textfile"
)

// updateNPM gives the job an npm that can stage, which some releases of Node 24 lack. It does not depend on publish.stage,
// because people turn that on after they have generated the pipeline.
const updateNPM = "npm stage --help > /dev/null || npm install --global npm@11 # for publish.stage"

// A setup is what a job needs before it can build and upload the packages of a checkout.
type setup struct {
	Ecosystems map[string]bool
	Images     []string // one container image for each ecosystem
	Commands   []string // log in, and install the package managers and the dependencies

	root     string
	checkout *upload.Checkout
	logins   []login
	firstNPM workspace.Artifact // the first npm package that tesd uploads
	unpinned []string           // the folders of pnpm workspaces that name no version of pnpm
	scripted []string           // the IDs of the packages that have an upload command
}

func newSetup(pr *plan.Project) *setup {
	root := pr.Workspace.Root()
	s := &setup{Ecosystems: make(map[string]bool), root: root, checkout: upload.Open(root, nil)}
	var npmLogins []string
	for _, p := range pr.Packages {
		if isUploadOff(pr, p) {
			continue
		}
		if p.Ecosystem == workspace.Go {
			s.use(workspace.Go, "golang:1")
		}
		for _, a := range uploadedManifests(pr, p) {
			s.install(a)
		}
		if hasUploadCommand(pr, p) { // only its author knows which credentials it reads
			s.scripted = append(s.scripted, p.ID)
			continue
		}
		for _, a := range p.Artifacts(p.Version) {
			s.addLogin(a)
			if a.Ecosystem == workspace.NPM && s.checkout.Tool(a) != "yarn" {
				npmLogins = appendNew(npmLogins, s.npmLogin(a))
			}
			if tool := s.checkout.Tool(a); pr.Config.Publish.Upload && (tool == "npm" || tool == "bun") {
				s.run(".", updateNPM)
			}
		}
	}
	hasBuild := pr.Config.Publish.Build != "" && pr.Config.Publish.Build != config.Off
	if hasBuild || pr.Config.Prepares() {
		s.installRoot(pr)
	}
	s.Commands = append(npmLogins, s.Commands...)
	return s
}

func isUploadOff(pr *plan.Project, p *plan.Package) bool {
	return p.Excluded || pr.Config.Packages[p.ID].Upload == config.Off
}

func hasUploadCommand(pr *plan.Project, p *plan.Package) bool {
	return !isUploadOff(pr, p) && pr.Config.Packages[p.ID].Upload != ""
}

// uploadedManifests returns what tesd or a command uploads for a package. A command also runs for a private package.
func uploadedManifests(pr *plan.Project, p *plan.Package) []workspace.Artifact {
	switch {
	case isUploadOff(pr, p):
		return nil
	case hasUploadCommand(pr, p):
		return p.Manifests()
	}
	return p.Artifacts(p.Version)
}

// BuildScript returns the shell command that runs the build scripts of the npm workspaces with uploads, or "" if they have none.
func BuildScript(pr *plan.Project) string {
	checkout := upload.Open(pr.Workspace.Root(), nil)
	var builds []string
	for _, p := range pr.Packages {
		for _, a := range uploadedManifests(pr, p) {
			if a.Ecosystem == workspace.NPM && checkout.PackageJSON(a.Root).Str("scripts", "build") != "" {
				builds = appendNew(builds, inFolder(a.Root, checkout.Tool(a)+" run build"))
			}
		}
	}
	return strings.Join(builds, " && ")
}

// Destinations says to which index the package managers upload which packages, in one line for each index.
func Destinations(ctx context.Context, pr *plan.Project, environ []string) (lines []string) {
	names := make(map[string][]string) // by index
	for _, p := range pr.Packages {
		if isUploadOff(pr, p) || hasUploadCommand(pr, p) {
			continue
		}
		for _, a := range p.Artifacts(p.Version) {
			index, doubt, err := upload.DescribeIndex(ctx, pr.Workspace.Root(), environ, a)
			if err != nil {
				lines = append(lines, "refused: "+err.Error())
				continue
			}
			if doubt != "" {
				lines = append(lines, "warning: "+doubt)
			}
			names[index] = append(names[index], a.Name)
		}
	}
	for _, index := range slices.Sorted(maps.Keys(names)) {
		lines = append(lines, fmt.Sprintf("to %s: %s", index, phrase.List(names[index])))
	}
	return lines
}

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

func (s *setup) read(dir, base string) string {
	text, _ := textfile.Read(filepath.Join(s.root, dir, base))
	return string(text)
}

// installRoot installs the workspaces at the root, where the build and prepare run, even if nothing of them is uploaded.
func (s *setup) installRoot(pr *plan.Project) {
	for _, p := range pr.Packages {
		for _, a := range p.Manifests() {
			if a.Root == "." {
				s.install(a)
			}
		}
	}
}

// install adds the package manager of an artifact, and for npm the dependencies of its workspace.
func (s *setup) install(a workspace.Artifact) {
	switch tool := s.checkout.Tool(a); a.Ecosystem {
	case workspace.Cargo:
		s.use(a.Ecosystem, "rust:1")
	case workspace.Python:
		s.use(a.Ecosystem, "python:3")
		s.run(".", "pip install "+tool)
	default:
		s.use(a.Ecosystem, "node:24")
		s.installNode(a.Root, tool)
	}
}

// addLogin notes the secret with which tesd uploads an artifact.
func (s *setup) addLogin(a workspace.Artifact) {
	l := login{tool: s.checkout.Tool(a), ecosystem: a.Ecosystem, secret: s.checkout.TokenVariable(a)}
	if a.Ecosystem == workspace.NPM {
		if s.firstNPM.Name == "" {
			s.firstNPM = a
		}
		l.secret = "NPM_TOKEN"
		if l.tool == "yarn" {
			l.secret = "YARN_NPM_AUTH_TOKEN"
		}
	}
	s.logins = appendNew(s.logins, l)
}

// installNode installs the dependencies of a workspace without changing its files.
func (s *setup) installNode(root, tool string) {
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
	case needsInstallation(s.checkout.PackageJSON(root)):
		s.run(root, "npm install --no-package-lock")
	}
}

func needsInstallation(packageJSON *manifest.Value) bool {
	fields := []string{"workspaces", "dependencies", "devDependencies", "peerDependencies", "optionalDependencies"}
	return slices.ContainsFunc(fields, func(field string) bool { return packageJSON.Get(field) != nil })
}

// versionSuffix returns "@MAJOR" for a pnpm that writes the format of a workspace's lock file, because the latest
// pnpm refuses some dependencies that earlier ones accept. It returns "" if the field packageManager exists, since pnpm
// then switches to that version by itself.
func (s *setup) versionSuffix(root, tool string) string {
	if tool != "pnpm" {
		return ""
	}
	packageJSON := s.checkout.PackageJSON(root)
	if packageJSON.Get("packageManager") != nil || packageJSON.Get("devEngines", "packageManager") != nil {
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
//
// Without --force, npm refuses every command in a project whose field devEngines names another package manager or runtime.
func (s *setup) npmLogin(a workspace.Artifact) string {
	registry := "$(npm config get registry --force --silent)"
	if scope, _, ok := strings.Cut(a.Name, "/"); ok && strings.Contains(s.read(a.Root, ".npmrc"), scope+":registry") {
		registry = "$(npm config get " + shellQuote(scope+":registry") + " --force --silent)"
	} else if own := a.Manifest.Str("publishConfig", "registry"); own != "" {
		registry = shellQuote(own)
	}
	if a.Root != "." {
		registry = strings.Replace(registry, "$(", "$(cd "+shellQuote(a.Root)+" && ", 1)
	}
	return "url=" + registry + `; url=${url#*:}; echo "${url%/}/:_authToken=\${NPM_TOKEN}" >> ~/.npmrc`
}

func shellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
