package upload

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A rerun or a late upload sets untracked files aside, so that no archive has them. One of them may
// choose the index, as an .npmrc can. A file's name does not show that, so tesd finds each index
// twice: with the files, and without them.

// Leftovers are the untracked files that are out of the way from the build until the last upload.
type Leftovers struct {
	Files             []string // from the root of the checkout
	SetAside, PutBack func() error
}

// hiddenSettings are leftovers without which an artifact would go to another index.
type hiddenSettings struct {
	files         []string
	with, without index

	// What the index that the files choose has of the version:
	hasVersion bool
	archives   []string // nil if the package manager cannot list them
}

// SetAside sets the leftovers aside, and notes which uploads depend on them. [Batch.Pack] refuses
// those, unless the build writes the files again. A package with a script only gets a warning.
func (b *Batch) SetAside(ctx context.Context, l Leftovers) error {
	watched := b.watchedArtifacts(l.Files)
	with, err := b.locateAll(ctx, watched)
	if err != nil {
		return err
	}
	if err := b.move(l.SetAside); err != nil {
		return err
	}
	without, err := b.locateAll(ctx, watched)
	if err != nil {
		return err
	}
	var affected []*artifact
	for i, a := range watched {
		if isOneIndex(with[i], without[i]) {
			continue
		}
		h := &hiddenSettings{files: l.Files, with: with[i], without: without[i]}
		if likely := settingsAmong(l.Files); likely != nil {
			h.files = likely
		}
		if a.pkg.Script != "" {
			b.warnf("%s: %s. That does no harm if the build or the upload command writes them again. "+
				"Otherwise, add them to .git/info/exclude, so that they stay in place. "+
				"An excluded file can still be packed, so keep secrets outside the checkout", a.pkg, h)
			continue
		}
		a.hidden = h
		affected = append(affected, a)
	}
	if affected == nil {
		return nil
	}

	// Only with the files does a look-up ask the right index.
	if err := b.move(l.PutBack); err != nil {
		return err
	}
	for _, a := range affected {
		a.hidden.hasVersion, _ = a.exists(ctx) // after an error, the upload may still be needed
		if lister, ok := a.manager.(fileLister); ok && a.hidden.hasVersion {
			a.hidden.archives, _ = lister.listedFiles(ctx)
		}
	}
	return b.move(l.SetAside)
}

// SetAside is like [Batch.SetAside] for packages that the caller uploads with a command.
func (c *Checkout) SetAside(ctx context.Context, packages []*Package, l Leftovers, warnf func(format string, args ...any)) error {
	b := &Batch{Packages: packages, checkout: c, warnf: warnf}
	return b.SetAside(ctx, l)
}

// move calls a function that moves files which the package managers may have read.
func (b *Batch) move(do func() error) error {
	defer b.checkout.forgetAnswers()
	return do()
}

// settingsFile matches the usual names of the files that can choose an index.
var settingsFile = lazyregexp.New(`npmrc|yarnrc|(^|/)(\.env[^/]*|(bunfig|uv|poetry)\.toml|pnpm-workspace\.yaml|\.cargo/.*)$`)

func settingsAmong(files []string) (settings []string) {
	for _, file := range files {
		if settingsFile.MatchString(file) {
			settings = append(settings, file)
		}
	}
	return settings
}

// NameMissingSettings adds the leftovers that look like settings to the error of an upload, if any.
// It does not advise excluding them, because the next archive could then contain a secret.
func NameMissingSettings(err error, leftovers []string) error {
	settings := settingsAmong(leftovers)
	if err == nil || settings == nil || errors.Is(err, ErrTaken) {
		return err
	}
	return fmt.Errorf("%w\nThese untracked settings were set aside during the upload: %s. "+
		"If it needs a login from them, put that login outside the checkout, in your home folder or in a variable", err, phrase.List(settings))
}

// watchedArtifacts returns the artifacts that are still to be uploaded. A script may not use the
// package manager at all, so tesd starts that program only if a leftover looks like its settings.
func (b *Batch) watchedArtifacts(leftovers []string) (watched []*artifact) {
	for _, p := range b.Packages {
		if p.SkipsUpload {
			continue
		}
		watched = append(watched, p.artifacts...)
		if settingsAmong(leftovers) != nil {
			for _, a := range p.ScriptArtifacts {
				watched = append(watched, &artifact{Artifact: a, pkg: p})
			}
		}
	}
	return watched
}

func (b *Batch) locateAll(ctx context.Context, artifacts []*artifact) (indexes []index, err error) {
	for _, a := range artifacts {
		if a.pkg.Script != "" { // [Batch.Check] has found no package manager for it
			a.manager = b.checkout.manager(a.Artifact)
		}
		x, err := a.locate(ctx)
		if err != nil {
			return nil, err
		}
		indexes = append(indexes, x)
	}
	return indexes, context.Cause(ctx)
}

// locate returns the index to which the source of the artifact would go, as the files are now.
func (a *artifact) locate(ctx context.Context) (index, error) {
	x, _ := a.index(ctx) // [Batch.Check] has judged the settings
	switch m := a.manager.(type) {
	case cargo: // the upload gets the name as a flag, but reads the address from the settings
		x.address = m.registryAddress()
	case nodeManager:
		dir, err := os.MkdirTemp("", "tesd-")
		if err != nil {
			return index{}, err
		}
		defer os.RemoveAll(dir)
		file := filepath.Join(dir, "empty.tgz")
		if err := m.node().writeEmptyArchive(file); err != nil {
			return index{}, err
		}
		found, _ := a.findAnswer(ctx, x, m.node(), file) // the prediction remains after an error
		x = found.index
	}
	return x, nil
}

// writeEmptyArchive writes an archive that has only the name, the version and the registries of
// the package, so that pnpm or Bun can be asked before the build.
func (p nodePackage) writeEmptyArchive(file string) error {
	registries := make(map[string]string)
	for _, setting := range p.Manifest.All("publishConfig") {
		if strings.HasSuffix(setting.Key.Text, "registry") {
			registries[setting.Key.Text] = setting.Text
		}
	}
	text, err := json.Marshal(map[string]any{"name": p.Name, "version": p.Version, "publishConfig": registries})
	if err != nil {
		return err
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	compressed := gzip.NewWriter(f)
	w := tar.NewWriter(compressed)
	headerErr := w.WriteHeader(&tar.Header{Name: "package/package.json", Mode: 0o644, Size: int64(len(text))})
	_, err = w.Write(text)
	return errors.Join(headerErr, err, w.Close(), compressed.Close(), f.Close())
}

// isOneIndex compares two indexes of any ecosystem. Some have only a name.
func isOneIndex(x, y index) bool {
	return x.isSameAs(y) || x.address == "" && y.address == "" && x.name == y.name
}

// refuseHiddenSettings refuses an artifact that still depends on files which are set aside, unless
// its index already has it. It clears a.hidden if the build has made up for the files.
func (b *Batch) refuseHiddenSettings(ctx context.Context, a *artifact) (f archive.Findings) {
	h := a.hidden
	if h == nil {
		return f
	}
	isMissing := func(file string) bool { return isAbsent(b.checkout.path(file)) }
	now, err := a.locate(ctx)
	switch {
	case err != nil: // in doubt, the settings are still hidden
	case isOneIndex(now, h.with):
		a.hidden = nil
		return f
	case !slices.ContainsFunc(h.files, isMissing): // the build has written other settings
		a.hidden = nil
		if dryRunnerOf(a.manager) == nil { // otherwise [Batch.confirmDestination] decides
			a.destination = now
			f.Warnings = []string{fmt.Sprintf("the package goes to %s instead of %s, because the build has replaced %s. "+
				"If that is right, remove the old settings", now, h.with, phrase.List(h.files))}
		}
		return f
	}
	isNew := func(file string) bool { return h.archives != nil && !slices.Contains(h.archives, filepath.Base(file)) }
	a.isUploaded = h.hasVersion && !slices.ContainsFunc(a.files, isNew)
	switch {
	case !a.isUploaded:
		f.Refusals = []string{fmt.Sprintf("%s. Add each such file to .git/info/exclude, so that it stays in place, or remove it. Then run the command again. "+
			"An excluded file can still be packed, so keep secrets outside the checkout", h)}
	case h.archives == nil && len(a.files) > 1:
		f.Warnings = []string{fmt.Sprintf("%s. The index has this version, so nothing is uploaded. If it lacks a file, upload that one yourself", h)}
	}
	return f
}

func (h *hiddenSettings) String() string {
	return fmt.Sprintf("the package would go to %s instead of %s, because tesd sets these untracked settings aside: %s",
		cmp.Or(h.without.String(), "another index"), h.with, phrase.List(h.files))
}
