package workspace

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// A Manager is the row of facts about one package manager. How it packs and uploads is in its files
// in package upload.
type Manager struct {
	Name      string // of its program
	Ecosystem string

	LockFiles    []string
	SettingsFile string // its own file that can choose an index; it can be empty

	// InstallRecords are the files that it writes when it installs dependencies, but not in a
	// build.
	InstallRecords []string

	// Relock is the command that updates its lock file, if tesd cannot edit that file.
	Relock string

	// StagesFrom is its oldest version that can stage an upload, if it stages by itself.
	StagesFrom string

	// isUsed reports whether a project asks for it. It is nil for the default of an ecosystem.
	isUsed func(project) bool
}

// Managers returns all package managers. A project gets the first of its ecosystem that it asks
// for, so the default comes last.
func Managers() []Manager {
	return []Manager{
		{
			Name: "pnpm", Ecosystem: NPM, StagesFrom: "11.3",
			LockFiles: []string{"pnpm-lock.yaml"}, SettingsFile: "pnpm-workspace.yaml",
			InstallRecords: []string{"node_modules/.modules.yaml", "node_modules/.pnpm/lock.yaml"},
			isUsed:         func(p project) bool { return p.asksFor("pnpm", "pnpm-workspace.yaml", "pnpm-lock.yaml") },
		},
		{
			Name: "bun", Ecosystem: NPM, LockFiles: []string{"bun.lock", "bun.lockb"},
			isUsed: func(p project) bool { return p.asksFor("bun", "bun.lock", "bun.lockb") },
		},
		{
			Name: "yarn", Ecosystem: NPM, StagesFrom: "4.16",
			LockFiles: []string{"yarn.lock"}, SettingsFile: ".yarnrc.yml",
			InstallRecords: []string{
				"node_modules/.yarn-integrity", "node_modules/.yarn-state.yml", ".pnp.cjs", ".pnp.data.json", ".pnp.js",
			},
			isUsed: project.usesModernYarn,
		},
		{
			Name: "npm", Ecosystem: NPM, StagesFrom: "11.15",
			LockFiles:      []string{"package-lock.json", "npm-shrinkwrap.json"},
			InstallRecords: []string{"node_modules/.package-lock.json"},
		},
		{
			Name: "poetry", Ecosystem: Python, Relock: "poetry lock",
			LockFiles: []string{"poetry.lock"}, SettingsFile: "poetry.toml",
			isUsed: func(p project) bool {
				return !p.has("uv.lock") && (p.has("poetry.lock") || p.manifest.Get("tool", "poetry") != nil)
			},
		},
		// uv builds with any backend.
		{Name: "uv", Ecosystem: Python, LockFiles: []string{"uv.lock"}, SettingsFile: "uv.toml"},
		{Name: "cargo", Ecosystem: Cargo, LockFiles: []string{"Cargo.lock"}},
	}
}

// ManagerOf returns the package manager of an artifact in the checkout at root.
func ManagerOf(root string, a Artifact) (Manager, error) {
	p := project{dir: filepath.Join(root, a.Root), manifest: a.Manifest}
	if a.Ecosystem == NPM {
		p.declared = declaredManager(p.read("package.json"))
	}
	for _, m := range Managers() {
		if m.Ecosystem == a.Ecosystem && (m.isUsed == nil || m.isUsed(p)) {
			return m, nil
		}
	}
	return Manager{}, fmt.Errorf("tesd knows no package manager for %s, whose ecosystem is %q", a.Name, a.Ecosystem)
}

// A project is what shows the package manager of an artifact.
type project struct {
	dir      string          // of its workspace
	manifest *manifest.Value // of the artifact; it can be nil
	declared string          // by the workspace, as in "pnpm@12.1.0"; it can be empty
}

// declaredManager returns the field packageManager of a package.json, or "".
func declaredManager(packageJSON []byte) string {
	f, err := manifest.Decode("package.json", packageJSON)
	if err != nil || f.Parse() != nil {
		return ""
	}
	return f.Root.Str("packageManager")
}

// asksFor reports whether the workspace declares a package manager, or declares none and has one of
// its files.
func (p project) asksFor(name string, files ...string) bool {
	declared, _, _ := strings.Cut(p.declared, "@")
	return declared == name || declared == "" && slices.ContainsFunc(files, p.has)
}

// usesModernYarn reports whether the workspace asks for Yarn 2 or later. Yarn 1 shares its settings
// with npm and cannot publish without editing the manifest, so npm stands in for it.
func (p project) usesModernYarn() bool {
	if p.asksFor("yarn", ".yarnrc.yml") {
		return !strings.HasPrefix(p.declared, "yarn@1.")
	}
	return p.declared == "" && bytes.Contains(p.read("yarn.lock"), []byte("\n__metadata:"))
}

func (p project) has(base string) bool {
	_, err := os.Stat(filepath.Join(p.dir, base))
	return err == nil
}

func (p project) read(base string) []byte {
	text, _ := os.ReadFile(filepath.Join(p.dir, base)) // it may be missing
	return text
}
