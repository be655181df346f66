package workspace

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// A PrivateDependency is a dependency of a public package on a member whose manifest says that it is private.
type PrivateDependency struct {
	Member   string // the ID of that member, or its name if it is no package
	Key      string // its name in the manifest
	File     string // the file that names the dependency
	Position string // as "file:line"
	Required bool   // every installation of the package must download the member
	HasHook  bool   // a script of npm runs before the packing, and may remove the dependency

	dependency *Dependency
}

// PrivateDependencies returns the dependencies of a public package that its users cannot download, because they are private.
// That includes members without a version, which are no packages. A Go module cannot be private in this sense.
func (p *Package) PrivateDependencies() (found []PrivateDependency) {
	for _, m := range p.members {
		if p.Private || m.private || m.virtual || !m.hasPackageManager() {
			continue
		}
		for _, d := range m.declared {
			if d.Kind == Dev || d.to == nil || !d.to.private || !cmp.Or(d.catalog, d).meansMember() {
				continue
			}
			member := d.to.name
			if d.On != nil {
				member = d.On.ID
			}
			found = append(found, PrivateDependency{
				Member: member, Key: d.key, File: d.at.File.Path, Position: d.Position(),
				Required: m.mustDownload(d), HasHook: m.hasPackHook(), dependency: d,
			})
		}
	}
	return found
}

// HasBecomePublic reports whether an earlier content of the manifest is private, and today's is
// not. A package that only the settings make public has not changed in that way.
func (p *Package) HasBecomePublic(earlier []byte) bool {
	for _, m := range p.members {
		isUnchanged := m.at.File != nil && m.at.File.Text == string(earlier) // saves the parsing
		if m.private || isUnchanged {
			return false
		}
	}
	return DeclaresPrivate(p.Manifest, earlier)
}

// meansMember reports whether a dependency refers to the member of the checkout, and not to a namesake in an index. If a
// private example at 0.0.0 is called "vite", the range ^5.0.0 still means the public vite.
func (d *Dependency) meansMember() bool {
	if d.linked || d.hasPath() {
		return true
	}
	return !d.remote && !d.to.outside && d.includes(d.Range, cmp.Or(d.to.version, "0.0.0"))
}

// mustDownload reports whether m cannot be installed without downloading a dependency. npm also
// installs peers. A package that is uploaded from another folder has another manifest there, so its
// own manifest proves nothing. Either of these fields makes the download of core unnecessary:
//
//	"bundleDependencies": ["core"]
//	"peerDependenciesMeta": {"core": {"optional": true}}
func (m *member) mustDownload(d *Dependency) bool {
	root := m.at.File.Root
	hasOtherManifest := root.Get("publishConfig", "directory") != nil
	if d.Kind == Optional || d.build || hasOtherManifest {
		return false
	}
	isOptionalPeer := d.Kind == Peer && root.Str("peerDependenciesMeta", d.key, "optional") == "true"
	return !bundles(root, d.key) && !isOptionalPeer
}

// bundles reports whether a package.json puts the named dependency into its own upload.
func bundles(root *manifest.Value, name string) bool {
	bundle := cmp.Or(root.Get("bundleDependencies"), root.Get("bundledDependencies"))
	isListed := slices.ContainsFunc(bundle.All(), func(v *manifest.Value) bool { return v.Text == name })
	return isListed || bundle.Str() == "true"
}

func (m *member) hasPackHook() bool {
	scripts := m.at.File.Root.Get("scripts")
	return cmp.Or(scripts.Get("prepublishOnly"), scripts.Get("prepublish"), scripts.Get("prepack"), scripts.Get("prepare")) != nil
}

// IsIn reports whether an earlier content of [PrivateDependency.File] has the dependency. For Cargo and Python, which have
// many places for a requirement, any mention of the name counts.
func (p PrivateDependency) IsIn(content []byte) bool {
	d := p.dependency
	if d.to.ecosystem == (npm{}) {
		return parseContent(p.File, content).Get(d.field, d.key) != nil
	}
	words := strings.FieldsFunc(string(content), func(r rune) bool { return strings.ContainsRune(notInNames, r) })
	return slices.ContainsFunc(words, func(word string) bool { return d.to.canonical(word) == d.to.canonical(d.name) })
}

// findPrivateDirs tells the root of each workspace where its private members are.
func (l *loader) findPrivateDirs() {
	for _, m := range l.members {
		isPrivate := m.private || m.pkg != nil && m.pkg.Private
		if !isPrivate || m.dir == m.root || auxiliary(m.dir) {
			continue
		}
		if root := l.index[memberKey{ecosystem: m.ecosystem, dir: m.root}]; root != nil {
			root.privateDirs = append(root.privateDirs, m.dir)
		}
	}
}
