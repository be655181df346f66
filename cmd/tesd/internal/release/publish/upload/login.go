package upload

import (
	"context"
	"os"
	"path"
	"regexp"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A Login says what a CI job needs in order to reach the index of an artifact.
type Login struct {
	// TokenVariable is the variable for the token that uploads.
	TokenVariable string

	// ReadVariables are for the user names and passwords of Python indexes that need a login for
	// reading.
	ReadVariables []string

	// NamesIndex is set if the checkout names an index, which is then usually a private one.
	NamesIndex bool

	// Registry is the address of an npm registry, which can refer to variables. It is empty if npm's
	// general setting decides, which the job's machine can override.
	Registry string

	// NPMHost is the host of the registry to which npm, pnpm or Bun uploads, if the checkout names
	// it.
	NPMHost string

	// UsesNPM is set if npm itself may upload the package, as it does for pnpm up to version 10.
	UsesNPM bool

	// NPMRC is the path of the project's .npmrc in which the upload looks for a login, or empty.
	NPMRC string
}

// JobLogin finds the index of an artifact as its upload will, but from the files of the checkout
// alone, because a job lacks the variables and the settings of this user. It runs no package
// manager. indexes is the setting publish.indexes.
func JobLogin(ctx context.Context, root string, indexes map[string][]string, a workspace.Artifact) Login {
	c := Open(root, []string{"CI=true", "HOME=" + os.DevNull})
	c.isForJob = true
	c.Indexes = indexes
	m := c.manager(a)
	x, _ := m.index(ctx)                          // the job reports an error
	if isInIgnoredFile(ctx, root, a, x.address) { // the job lacks that file, and the address may hold a token
		x = index{}
	}
	l := m.login(x)
	l.NamesIndex = !x.public
	l.UsesNPM = m.tool() == "npm"
	if p, ok := m.(pnpm); ok {
		l.UsesNPM, _ = p.usesNPM(ctx) // only a query can fail
		l.NPMRC = path.Join(a.Root, ".npmrc")
	}
	// A job prints its commands, so https://user:password@host becomes https://host.
	l.Registry = regexp.MustCompile(`://[^/]*@`).ReplaceAllString(l.Registry, "://")
	return l
}

// isInIgnoredFile reports whether an address comes from a settings file of npm, Yarn or Bun that
// git ignores.
func isInIgnoredFile(ctx context.Context, root string, a workspace.Artifact, address string) bool {
	c := Open(root, os.Environ())
	for _, dir := range []string{a.Dir, a.Root} {
		for _, base := range []string{".npmrc", ".yarnrc.yml", "bunfig.toml"} {
			if address == "" || !strings.Contains(strings.Join(c.lines(dir, base), "\n"), address) {
				continue
			}
			if _, err := c.query(ctx, command{dir: dir, args: []string{"git", "check-ignore", base}}); err == nil {
				return true
			}
		}
	}
	return false
}

func (p nodePackage) login(x index) Login {
	l := Login{TokenVariable: "NPM_TOKEN"}
	l.NPMHost, _, _ = strings.Cut(regexp.MustCompile(`^.*//([^/]*@)?`).ReplaceAllString(x.address, ""), "/")
	if dir := p.settingsDir(); dir == p.Root || p.has(dir, ".npmrc") {
		l.NPMRC = path.Join(dir, ".npmrc")
	}
	if !x.isGeneral || x.address != p.npmrcValue(p.path(path.Join(p.Root, ".npmrc")), "registry") {
		l.Registry = x.address
	}
	return l
}

// login leaves out Yarn's own address of the public registry, because that registry expects npm's
// address as the audience of an ID token.
func (yarn) login(x index) Login {
	l := Login{TokenVariable: "YARN_NPM_AUTH_TOKEN"}
	if !strings.Contains(x.address, ".yarnpkg.") {
		l.Registry = x.address
	}
	return l
}

func (c cargo) login(index) Login { return Login{TokenVariable: c.tokenVariable()} }

func (u uv) login(index) Login {
	l := Login{TokenVariable: u.tokenVariable()}
	for _, entry := range uvSettingsIn(u.path(u.Root)).All("index") {
		if name := entry.Str("name"); name != "" {
			l.ReadVariables = append(l.ReadVariables, loginVariables("UV_INDEX_", name)...)
		}
	}
	return l
}

// login leaves out the sources of a public package, which its look-up does not ask.
func (p poetry) login(x index) Login {
	l := Login{TokenVariable: poetryTokenVariable(x.name)}
	for _, source := range p.Manifest.All("tool", "poetry", "source") {
		if !x.public && source.Str("url") != "" {
			l.ReadVariables = append(l.ReadVariables, loginVariables("POETRY_HTTP_BASIC_", source.Str("name"))...)
		}
	}
	return l
}

// loginVariables returns the variables for the user name and the password of an index.
func loginVariables(prefix, name string) []string {
	prefix += inVariable(regexp.MustCompile(`\W`).ReplaceAllString(name, "_"))
	return []string{prefix + "_USERNAME", prefix + "_PASSWORD"}
}
