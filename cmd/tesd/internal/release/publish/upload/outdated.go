package upload

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Without publish.build, the ignored files of an archive may be left from older sources. They count
// as built only if a run of tesd has written one of them. That a hook has run proves nothing,
// because it may only set up git, as husky does.
//
// An incremental build writes nothing the second time, so a dry run would pass and its real run
// would fail. A run that has written the files therefore leaves a "stamp" in the folder of git. It
// counts for the same version, the same starting commit and the same contents.

// unbuiltFiles returns the ignored files of the archives, unless a run of tesd has built them.
func (b *Batch) unbuiltFiles(i *inspection, dir string, o PackOptions) []string {
	output := i.ignoredFiles(dir)
	names := slices.Sorted(maps.Keys(output))
	isWritten := func(name string) bool {
		file := path.Join(dir, name)
		return topmostIn(b.ignoredBefore, file) == "" || !writtenAt(i.tree.path(file)).Before(o.Started)
	}
	file := filepath.Join(i.tree.repos[0].GitDir, "tesd", "built", url.QueryEscape(i.artifact.Key()))
	contents := sha256.Sum256(fmt.Append(nil, output)) // a map is printed in the order of its keys
	stamp := fmt.Sprintf("%s %s %x", i.artifact.Version, o.Source, contents)
	if slices.ContainsFunc(names, isWritten) { // without a stamp, the next run is only stricter
		os.MkdirAll(filepath.Dir(file), 0o777)
		os.WriteFile(file, []byte(stamp), 0o666)
		return nil
	}
	if earlier, _ := os.ReadFile(file); string(earlier) == stamp {
		return nil
	}
	return names
}

// ignoredFiles returns the packed files that git ignores, and that the work tree has. A copied
// README or license says nothing about the code, so it only counts if there are no other files.
func (i *inspection) ignoredFiles(dir string) map[string]archive.Digest {
	code, documents := make(map[string]archive.Digest), make(map[string]archive.Digest)
	for _, contents := range i.contents {
		for name, digest := range contents.Digests {
			file := path.Join(dir, name)
			switch {
			case topmostIn(i.tree.ignored, file) == "", isAbsent(i.tree.path(file)):
			case workspace.IsFromPackageManager(i.artifact.Ecosystem, name):
			case isProse(name):
				documents[name] = digest
			default:
				code[name] = digest
			}
		}
	}
	if len(code) == 0 {
		return documents
	}
	return code
}

// isProse reports whether a file looks like a text for people, such as README.zh-CN.md or
// COPYING.LIB. That is wider than [document], which lets a file into an archive.
func isProse(name string) bool {
	return document.MatchString(path.Base(name)) || prose.MatchString(path.Base(name))
}

var prose = lazyregexp.New(`(?i:\.(md|markdown|rst|adoc)|^[\w-]*(readme|licen[cs]e|copying|notice|authors|changelog|changes|history).*\.txt)$|` +
	`^[A-Z_-]*(README|LICEN[CS]E|COPYING|NOTICE|AUTHORS)[^.]*(\.[A-Z\d.-]+)?$`)

// unbuiltRefusal is the refusal of files that may be outdated. The output of another job looks just
// like an old one, so only the user can tell them apart.
func (b *Batch) unbuiltRefusal(names []string) string {
	advice := "Set publish.build in tesd.yaml to the script that builds them, or to false if an earlier step does"
	if b.isFixed() {
		advice = `Pass the script that builds them with --build, or "--build true" if an earlier step does. For the next release, set publish.build in tesd.yaml`
	}
	return "the archive has files that git ignores and that this run has not built, so they may be outdated: " + phrase.List(names) + ". " + advice
}

// writtenAt returns when a file was written. That is after its modification time if a copy has kept
// the time of its original. For a missing file, it is long ago.
func writtenAt(name string) time.Time {
	info, err := os.Stat(name)
	if err != nil {
		return time.Time{}
	}
	isExecutable := info.Mode()&0o111 != 0 // hooks often run "chmod +x", which looks like such a copy
	if changed := changedAt(name, info); !isExecutable && changed.After(info.ModTime()) {
		return changed
	}
	return info.ModTime()
}
