package upload

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
)

// [Batch.Check] predicts the registry of an npm package, and announces it. After packing, tesd
// gets a second opinion, the "answer", from the package manager or from the packed manifest. If
// the two differ, tesd reports the answer or refuses. It never redirects the upload.

// A nodeManager is npm, pnpm, Yarn or Bun.
type nodeManager interface{ node() nodePackage }

func (p nodePackage) node() nodePackage { return p }

// An answer is the registry to which an upload would go.
type answer struct {
	index
	isByScopeSetting bool // npm's setting "scope" has selected it
}

// findAnswer returns where the upload of an archive would go, given the manifest that the upload
// reads. Without better knowledge, that is the predicted registry.
func (a *artifact) findAnswer(ctx context.Context, predicted index, packed nodePackage, file string) (answer, error) {
	if d := dryRunnerOf(a.manager); d != nil {
		address, err := d.ask(ctx, packed, file)
		switch {
		case err != nil, predicted.isAt(address):
			return answer{index: predicted}, err
		case address != "":
			return answer{index: packed.indexAt(ctx, address)}, nil
		}
	}
	x := predicted
	if a.obeysPacked(predicted) && !packed.hasRegistriesOf(a.manager.(nodeManager).node()) {
		x, _ = packed.manager(packed.Artifact).index(ctx) // [Batch.Check] has judged the settings
	}
	if address := a.registryOfScopeSetting(ctx, x, packed); address != "" {
		return answer{index: packed.indexAt(ctx, address), isByScopeSetting: true}, nil
	}
	return answer{index: x}, nil
}

// obeysPacked reports whether the upload takes its registry from the manifest after packing.
func (a *artifact) obeysPacked(predicted index) bool {
	switch a.manager.(type) {
	case bun: // it gets the registry of the source as a flag
		return false
	case stagingBun: // npm uploads, and gets any other registry than the default as a flag
		return predicted.address == ""
	}
	return true
}

func (p nodePackage) hasRegistriesOf(other nodePackage) bool {
	return p.ownRegistry() == other.ownRegistry() && p.ownScopeRegistry() == other.ownScopeRegistry()
}

// registryOfScopeSetting returns the registry that npm's setting "scope" selects instead of x, or
// "". With "scope=@acme", npm sends a package to "@acme:registry" unless its own scope has a
// registry.
func (a *artifact) registryOfScopeSetting(ctx context.Context, x index, packed nodePackage) string {
	ask := func(key string) string { return packed.askSetting(ctx, "npm", packed.settingsDir(), key) }
	if p, ok := a.manager.(pnpm); ok {
		ask = func(key string) string { return p.askNPM(ctx, key) }
	}
	setting := func(key string) string {
		if own := packed.Manifest.Str("publishConfig", key); own != "" {
			return own
		}
		return ask(key)
	}
	// The package's own scope beats the setting. When npm stages for Bun, a flag gives it a registry.
	_, getsFlags := a.manager.(stagingBun)
	hasOwn := x.isOfScope || getsFlags && x.address != "" && packed.scope() != ""
	if hasOwn || !a.uploadsWithNPM(ctx) {
		return ""
	}
	scope := strings.TrimPrefix(setting("scope"), "@")
	if scope == "" {
		return ""
	}
	return setting("@" + scope + ":registry")
}

func (a *artifact) uploadsWithNPM(ctx context.Context) bool {
	switch m := a.manager.(type) {
	case npm, stagingBun:
		return true
	case pnpm:
		return m.isKnownToUseNPM(ctx)
	}
	return false
}

// packedPackage returns the package with the manifest that its upload reads, or false if that
// manifest is invalid. Yarn packs again, so it reads the one that the hooks have left behind.
func (a *artifact) packedPackage(source nodePackage, contents *archive.Archive) (packed nodePackage, ok bool) {
	packed = source
	if _, isYarn := a.manager.(yarn); isYarn {
		packed.Manifest = source.PackageJSON(a.Dir)
		return packed, packed.Manifest != nil
	}
	file, err := manifest.Decode("package.json", contents.Manifest())
	if err != nil || file.Parse() != nil {
		return packed, false // [archive.Archive.Inspect] refuses it
	}
	packed.Manifest = file.Root
	return packed, true
}

// confirmDestination sets a.destination to the registry to which an archive would go. If that is
// not the announced one, it may add a warning or a refusal to f.
func (b *Batch) confirmDestination(ctx context.Context, a *artifact, file string, contents *archive.Archive, f *archive.Findings) {
	m, isNode := a.manager.(nodeManager)
	if !isNode || a.pkg.SkipsUpload || a.isUploaded || a.hidden != nil {
		return
	}
	d := mismatch{artifact: a, source: m.node(), announced: a.destination}
	var isValid bool
	if d.packed, isValid = a.packedPackage(d.source, contents); !isValid {
		return
	}
	var err error
	if d.actual, err = a.findAnswer(ctx, d.announced, d.packed, file); err != nil {
		f.Refusals = append(f.Refusals, err.Error())
		return
	}
	switch {
	case d.actual.isSameAs(d.announced):
		return
	case d.announced.isGuess():
		a.destination = d.actual.index
		return
	}
	if a.isUploaded, _ = a.exists(ctx); a.isUploaded { // after an error, the upload may still be needed
		return
	}
	a.destination = d.actual.index
	switch {
	case !d.isDangerous():
		f.Warnings = append(f.Warnings, d.describe())
	case b.IsSpent:
		f.Refusals = append(f.Refusals, d.describe()+".\n"+d.adviseRerun(ctx))
	default:
		f.Refusals = append(f.Refusals, d.describe())
	}
}

// isGuess reports whether only the package manager can know the address, because it is an unknown
// default or depends on a variable.
func (x index) isGuess() bool {
	return x.address == "" || x.lacksVariable || strings.Contains(hostAndPath(x.address), "$") // a password may have one too
}

// A mismatch is an answer that differs from the announced registry.
type mismatch struct {
	artifact       *artifact
	source, packed nodePackage
	announced      index
	actual         answer
}

// isDangerous reports whether the package would miss a registry that its repository has chosen, or
// become public.
func (d mismatch) isDangerous() bool {
	switch {
	case d.packed.isInManifest(d.actual.index), d.actual.isNestedWith(d.announced):
		return false
	case d.actual.address == "": // npm has not answered, so its default may be the announced registry
		return false
	}
	return d.artifact.isChosenInCheckout || d.actual.seemsPublic()
}

// describe names the two registries, the cause and the remedy.
func (d mismatch) describe() string {
	change := fmt.Sprintf("the archive would go to %s instead of %s, because ", d.actual, d.announced)
	const byBuild = "a hook or the build has changed its publishConfig. "
	isChanged := !d.packed.hasRegistriesOf(d.source)
	switch {
	case d.actual.isByScopeSetting:
		return change + `npm's setting "scope" selects that registry. In every package that it covers, set publishConfig.registry ` +
			"to the registry that you mean. Then remove that setting, which is usually a line of an .npmrc"
	case isChanged && d.packed.isInManifest(d.actual.index):
		return change + byBuild + "Give " + d.source.Manifest.File.Path + " the same registry settings as the archive, " +
			"so that tesd looks for existing versions in the right registry"
	case isChanged:
		return change + byBuild + "Keep the registry in the publishConfig of the package.json that gets packed"
	}
	key := "registry"
	if d.source.scope() != "" {
		key = d.source.scopeKey()
	}
	tool, dir, others := "pnpm", d.source.Root, "pnpm-workspace.yaml"
	if d.artifact.tool() == "bun" {
		tool, dir, others = "Bun", d.source.settingsDir(), "bunfig.toml, .env"
	}
	return change + fmt.Sprintf("%s reads its settings differently than tesd, or the build has changed them. "+
		"Before you start tesd, set %q in %s to the registry that you mean. "+
		"Remove any other registry for this package from publishConfig, %s and the environment",
		tool, key, path.Join(dir, ".npmrc"), others)
}

// adviseRerun says how to reach either registry without a commit, which would skip the version. The
// user may mean the actual one, because a hook that logs in can choose it.
func (d mismatch) adviseRerun(ctx context.Context) string {
	const again = "run the command again with "
	start := fmt.Sprintf("If you mean %s, log in to it before you start tesd, and not in a hook. "+
		"To keep this version and send it to %s without a commit, ", d.actual, d.announced)
	byHand := fmt.Sprintf(`pack the packages yourself, and upload the archives with npm. Before that, make sure that `+
		`"npm publish --dry-run" names %s. %s. Then run the command with --upload=false`, d.announced, DistTagAdvice)
	var way string
	switch tool := d.artifact.tool(); {
	case d.actual.isByScopeSetting:
		way = again + "npm_config_scope=@none"
	case tool == "yarn":
		way = again + "YARN_NPM_PUBLISH_REGISTRY=" + d.announced.String()
	case d.source.scope() != "" && d.source.isScopeInCheckout(d.actual.index): // that beats the user's file
		return start + byHand
	case d.source.scope() != "":
		file := cmp.Or(d.source.npmVariable("userconfig"), "~/.npmrc")
		way = fmt.Sprintf("put %s=%s and its login into %s, and run the command again", d.source.scopeKey(), d.announced, file)
	case d.artifact.uploadsWithNPM(ctx):
		way = again + "npm_config_registry=" + d.announced.String()
	case tool == "pnpm":
		way = again + "pnpm_config_registry=" + d.announced.String()
	default: // older versions would send the login of the other registry
		way = again + "Bun " + bunWithOwnLogins + " or later and BUN_CONFIG_REGISTRY=" + d.announced.String()
	}
	return start + way + ". That can affect every package, " +
		"so first try it with --dry-run in a clean work tree. If it does not help, " + byHand
}

// isScopeInCheckout reports whether an .npmrc of the checkout gives the package's scope the registry x.
func (p nodePackage) isScopeInCheckout(x index) bool {
	in := func(dir string) string { return p.npmrcValue(p.path(path.Join(dir, ".npmrc")), p.scopeKey()) }
	return x.isAt(in(p.Dir), in(p.Root))
}

// isInCheckout reports whether a file of the checkout names the registry x for the package.
func (p nodePackage) isInCheckout(ctx context.Context, x index) bool {
	if p.isInManifest(x) || x.isAt(pnpm{p}.registriesOfWorkspace(ctx)...) {
		return true
	}
	if l := p.findLerna(); l != nil && x.isAt(l.registry()) {
		return true
	}
	for dir := p.Dir; ; dir = path.Dir(dir) {
		inYarnrc, _ := p.expand(yarn{p}.registryIn(dir))
		if p.isInNPMRC(dir, x) || x.isAt(inYarnrc) || x.isAt(bun{p}.registriesIn(p.settings(dir, "bunfig.toml"))...) {
			return true
		}
		if dir == "." {
			return false
		}
	}
}
