package workspace

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// An Artifact is what one package manager uploads for one version of a package.
type Artifact struct {
	Ecosystem string
	Name      string
	Version   string // as the ecosystem spells it
	Dir       string
	Root      string // the directory of its workspace
	Manifest  *manifest.Value

	// PrivateDirs has the directories of the private members, if the artifact is the root of a
	// workspace. Tests and examples are left out.
	PrivateDirs []string

	// Unpackaged is set for a member of a uv workspace that shows no sign of being meant for a build.
	Unpackaged bool
}

// Key identifies an artifact among those of all ecosystems, as in "cargo/core".
func (a Artifact) Key() string { return a.Ecosystem + "/" + a.Name }

// IsDistributed reports whether users can download the package, as far as its manifest tells.
func (p *Package) IsDistributed() bool { return !p.Private && !p.Virtual }

// Artifacts returns the public artifacts of a version, one for each ecosystem of the package. A Go module has none,
// because its tag publishes it.
func (p *Package) Artifacts(version string) (artifacts []Artifact) {
	if p.Private {
		return nil
	}
	for _, m := range p.members {
		if !m.hasPackageManager() || m.private || m.virtual {
			continue
		}
		spelled, err := m.spell(version)
		if err != nil {
			continue // [Workspace.Edit] refuses the version
		}
		artifacts = append(artifacts, m.artifact(spelled))
	}
	return artifacts
}

// Manifests is like [Package.Artifacts], but includes what is private, and leaves the versions empty. It tells which package
// managers build the package.
func (p *Package) Manifests() (artifacts []Artifact) {
	for _, m := range p.members {
		if m.hasPackageManager() {
			artifacts = append(artifacts, m.artifact(""))
		}
	}
	return artifacts
}

func (m *member) hasPackageManager() bool { return m.ecosystem != nil && m.ecosystem != (golang{}) }

func (m *member) artifact(version string) Artifact {
	return Artifact{
		Ecosystem: m.ecosystem.String(), Name: m.name, Version: version, Dir: m.dir, Root: m.root,
		Manifest: m.at.File.Root, PrivateDirs: m.privateDirs, Unpackaged: m.unpackaged,
	}
}

// KeepsPlaceholder reports whether a manifest of the package has a version that tesd never changes.
func (p *Package) KeepsPlaceholder() bool {
	return slices.ContainsFunc(p.members, func(m *member) bool { return m.placeholder })
}

// Placeholder returns the version that the manifest keeps if only the tags count, or "".
func (p *Package) Placeholder() string { return p.members[0].written }

// FillPlaceholders computes the files in which the packages that keep a placeholder have the given versions, by ID. They
// are meant for an upload, and not for a commit.
func (w *Workspace) FillPlaceholders(versions map[string]string) ([]FileEdit, error) {
	options := w.options
	options.editsPlaceholders = true
	now, err := Load(w.Root(), options)
	if err != nil {
		return nil, err
	}
	edits, err := now.Edit(versions, EditOptions{})
	if err != nil {
		return nil, err
	}
	return edits.Files, nil
}

// Pin computes the npm manifests in which the packages have the given versions, by ID, and every member that uses one
// of them requires exactly that version. Unlike [Workspace.Edit], it is meant for files that are not committed.
func (w *Workspace) Pin(versions map[string]string) ([]FileEdit, error) {
	replacements := make(map[*manifest.File][]manifest.Replacement)
	replace := func(at manifest.Span, text string) {
		replacements[at.File] = append(replacements[at.File], manifest.Replacement{Span: at, New: text})
	}
	for _, m := range w.members {
		if m.ecosystem != (npm{}) || m.outside {
			continue
		}
		if m.pkg != nil && versions[m.pkg.ID] != "" {
			at := m.at.File.Root.Get("version")
			if at == nil {
				return nil, m.at.Errorf("%s has no version to replace", m.name)
			}
			replace(at.Span, versions[m.pkg.ID])
		}
		for _, d := range m.requires {
			at := m.at.File.Root.Get(d.field, d.key)
			if at == nil || d.field == overridesField {
				continue
			}
			if text := d.pinned(versions); text != "" {
				replace(at.Span, text)
			}
		}
	}
	var edits []FileEdit
	for _, f := range sortedFiles(replacements) {
		edited, err := f.Apply(replacements[f])
		if err != nil {
			return nil, err
		}
		edits = append(edits, FileEdit{Path: f.Path, Old: f.Raw, New: edited.Raw})
	}
	return edits, nil
}

// pinned returns the npm requirement for exactly the given version of the dependency's package. It
// returns "" if the package has no such version, or if the dependent does not follow the package.
// The requirement is "1.2.0", or "npm:core@1.2.0" if the dependent uses core under an alias.
func (d *Dependency) pinned(versions map[string]string) string {
	v := versions[d.On.ID]
	if v == "" || !cmp.Or(d.catalog, d).Tied() {
		return ""
	}
	if d.key != d.to.name {
		return "npm:" + d.to.name + "@" + v
	}
	return v
}

// An Offer is what an index has of an [Artifact], in any version.
type Offer struct {
	// Versions are spelled as in the index, and lack those that are yanked or await approval.
	Versions []string

	// Latest is what a plain install gets: npm's dist-tag "latest", or else the highest final
	// version. It can be empty.
	Latest string

	// IsPartial is set if Versions may lack some, but the index offers no final version above Latest.
	// For example, uv and Cargo only name the latest.
	IsPartial bool

	// Repository is the field of that name in the latest version of an npm package, or "".
	Repository string

	// Index identifies the index that has answered, if that is known. It may have a secret.
	Index string
}

// IsAbsent reports whether the index has no such package.
func (o Offer) IsAbsent() bool { return o.Versions == nil && !o.IsPartial }

// IsFromRepositoryOf reports whether the offer names the same repository as an npm artifact. It
// does not if the artifact names none, or is of another ecosystem.
func (o Offer) IsFromRepositoryOf(a Artifact) bool {
	own := cmp.Or(a.Manifest.Str("repository", "url"), a.Manifest.Str("repository"))
	if a.Ecosystem != NPM || own == "" {
		return false
	}
	ours, theirs := repositoryPath(own), repositoryPath(o.Repository)
	return strings.HasSuffix(ours, theirs) || strings.HasSuffix(theirs, ours) // a short form has no host
}

// repositoryPath returns "/forge.example/acme/ui" for "git+ssh://git@forge.example/acme/ui.git" and
// for "https://forge.example/acme/ui/tree/main/lib". For "github:acme/ui", it returns "/acme/ui".
func repositoryPath(address string) string {
	around := regexp.MustCompile(`^[\w+]+:(//)?|[^/]*@|:\d+\b|(\.git|/(-/)?tree/.*)?/*(#.*)?$`)
	return "/" + strings.ReplaceAll(around.ReplaceAllString(strings.ToLower(address), ""), ":", "/")
}
