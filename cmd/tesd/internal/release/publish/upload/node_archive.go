package upload

import (
	"context"
	"fmt"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
)

// obeysArchive reports whether the upload takes its registry from the publishConfig in the archive.
func (a *artifact) obeysArchive() bool {
	switch a.manager.(type) {
	case npm, pnpm:
		return true
	case stagingBun: // npm uploads, and gets any other registry than the default as a flag
		return a.destination.address == ""
	}
	return false
}

// followArchive sets a.destination to the registry that the archive leads to, because a hook or a
// build can rewrite publishConfig. If the destination changes, it adds a finding to f: a warning if
// the archive names its registry, and a refusal if the archive has only lost the announced one.
func (c *Checkout) followArchive(ctx context.Context, a *artifact, contents *archive.Archive, f *archive.Findings) {
	if !a.obeysArchive() || a.pkg.SkipsUpload {
		return
	}
	file, err := manifest.Decode("package.json", contents.Manifest())
	if err != nil || file.Parse() != nil {
		return // [archive.Archive.Inspect] refuses an invalid manifest
	}
	source := nodePackage{target: target{c, a.Artifact}}
	packed := source
	packed.Manifest = file.Root
	if packed.ownRegistry() == source.ownRegistry() && packed.ownScopeRegistry() == source.ownScopeRegistry() {
		return
	}
	// Only the destination matters here. [Batch.Check] has judged the settings.
	announced := a.destination
	actual, _ := c.manager(packed.Artifact).index(ctx)
	if actual.isSameAs(announced) {
		return
	}
	a.destination = actual

	change := fmt.Sprintf("the archive would go to %s instead of %s, because a hook or the build has changed its publishConfig. ", actual, announced)
	const keep = "Keep the registry in the publishConfig of the package.json that gets packed"
	switch {
	case packed.isInManifest(actual):
		f.Warnings = append(f.Warnings, change+"Give "+a.Manifest.File.Path+" the same registry settings as the archive, "+
			"so that tesd looks for existing versions in the right registry")
	case actual.address == "": // npm has not answered, so its default may be the announced registry
		f.Warnings = append(f.Warnings, change+keep)
	default:
		f.Refusals = append(f.Refusals, change+keep)
	}
}
