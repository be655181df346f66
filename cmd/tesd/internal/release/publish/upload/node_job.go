package upload

import (
	"context"
	"os"
	"path"
	"regexp"
	"strings"
)

// A NodeLogin is the part of a [Login] that only npm packages have.
type NodeLogin struct {
	// Registry is the address of the registry, which can refer to variables. It is empty if npm's
	// general setting decides, which the job's machine can override.
	Registry string

	// ReadsNPMRC is set if the package manager takes its login from .npmrc.
	ReadsNPMRC bool

	// NPMHost is then the host of the registry, if the checkout names it.
	NPMHost string

	// NPMRC is the path of the project's .npmrc in which the upload looks for a login, or empty.
	NPMRC string

	// UsesNPM is set if npm itself may upload the package, as it does for pnpm up to version 10.
	// StagesWithNPM is set if it does so for a staged upload.
	UsesNPM, StagesWithNPM bool
}

// npmrcJobLogin returns the login of a package manager that reads .npmrc.
func (p nodePackage) npmrcJobLogin(ctx context.Context, x index) Login {
	address := p.committedAddress(ctx, x)
	l := Login{TokenVariable: "NPM_TOKEN", TrustedOnGitHub: true, TrustedOnGitLab: true, ReadsNPMRC: true}
	l.NPMHost, _, _ = strings.Cut(regexp.MustCompile(`^.*//([^/]*@)?`).ReplaceAllString(address, ""), "/")
	if dir := p.settingsDir(); dir == p.Root || p.has(dir, ".npmrc") {
		l.NPMRC = path.Join(dir, ".npmrc")
	}
	if !x.isGeneral || address != p.npmrcValue(p.path(path.Join(p.Root, ".npmrc")), "registry") {
		l.Registry = address
	}
	return l
}

// committedAddress returns the address of an index, or "" if it comes from a file that git ignores.
// A job lacks that file, and the address may hold a token.
func (p nodePackage) committedAddress(ctx context.Context, x index) string {
	c := Open(p.root, os.Environ())
	for _, dir := range []string{p.Dir, p.Root} {
		for _, base := range []string{".npmrc", ".yarnrc.yml", "bunfig.toml"} {
			if x.address == "" || !strings.Contains(strings.Join(c.lines(dir, base), "\n"), x.address) {
				continue
			}
			if _, err := c.query(ctx, command{dir: dir, args: []string{"git", "check-ignore", base}}); err == nil {
				return ""
			}
		}
	}
	return x.address
}

// installationFromNPM returns the installation of a package manager that is an npm package. suffix
// is "" or "@VERSION". A script installs the program itself, and npm 12 runs only allowed scripts.
func (p nodePackage) installationFromNPM(suffix string) Installation {
	return Installation{
		Tool:         "npm install --global " + p.tool() + suffix + " --allow-scripts=" + p.tool(),
		Dependencies: p.tool() + " install --frozen-lockfile",
	}
}
