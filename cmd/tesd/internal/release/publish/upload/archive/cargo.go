package archive

import "github.com/pelletier/go-toml/v2"

// inspectCrate does not look at the dependencies, because Cargo refuses to pack one that has only a path.
func inspectCrate(a *Archive, name, version string) (f Findings) {
	var manifest struct {
		Package struct{ Name, Version string }
	}
	if err := toml.Unmarshal(a.manifest, &manifest); err != nil {
		f.refuse("the Cargo.toml in the archive is not valid: %v", err)
	} else if crate := manifest.Package; crate.Name != name || crate.Version != version {
		f.refuseIdentity(crate.Name, crate.Version, name, version, generatedManifestAdvice)
	}
	return f
}
