package upload

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/textfile"
)

// Permissions say what may leave the checkout, and where it may go.
type Permissions struct {
	Indexes      map[string][]string // the setting publish.indexes: names and patterns, by index
	OtherIndexes []string            // of --index
	Generated    []string            // patterns of the ignored files that an archive may have
}

// A statement is a place in a committed file that names the index of an artifact.
type statement struct {
	index string // as it is written, with its variables
	file  string
	rank  int // how specific it is; a pattern has its length

	isName bool // index is a name in the package manager's settings, even if it is "public"
}

// The ranks of the statements that are no patterns.
const (
	rankOfWorkspace = len("*") + 1
	rankOfName      = math.MaxInt - 1
	rankOfManifest  = math.MaxInt
)

// allows reports whether the statement names an index. One with an unset variable names none.
func (s statement) allows(c *Checkout, x index) bool {
	if s.isName {
		return s.index == x.name
	}
	text, isComplete := c.expand(s.index)
	return isComplete && x.is(text)
}

// readStatements sets the statements of each artifact. It must precede the build, which could
// otherwise choose an index and state it too.
//
// Only the most specific statements count. So {public: ["*"]} does not cover a package for which
// something else names a private index.
func (c *Checkout) readStatements(ctx context.Context, artifacts []*artifact) error {
	committed, err := c.committedSettings(ctx, artifacts)
	if err != nil {
		return err
	}
	for _, a := range artifacts {
		all := append(a.ownStatements(committed), c.listedStatements(a.Artifact)...)
		all = slices.DeleteFunc(all, func(s statement) bool { return s.index == "" })
		best := 0
		for _, s := range all {
			best = max(best, s.rank)
		}
		a.statements = slices.DeleteFunc(all, func(s statement) bool { return s.rank < best })
	}
	return nil
}

// committedSettings returns the files of HEAD that can state the index of an artifact, by path.
func (c *Checkout) committedSettings(ctx context.Context, artifacts []*artifact) (map[string][]byte, error) {
	repo, err := git.Open(ctx, c.root, c.environ)
	if errors.Is(err, git.ErrNoRepository) { // "tesd plan" works without git
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var names []string
	for _, a := range artifacts {
		for _, dir := range foldersUp(a.Dir) {
			names = append(names, "HEAD:"+path.Join(dir, ".npmrc"), "HEAD:"+path.Join(dir, "uv.toml"))
		}
	}
	blobs, err := repo.Blobs(ctx, distinct(names))
	files := make(map[string][]byte)
	for name, text := range blobs {
		files[strings.TrimPrefix(name, "HEAD:")] = text
	}
	return files, err
}

// foldersUp returns a folder of the checkout, and all folders above it.
func foldersUp(dir string) []string {
	if dir == path.Dir(dir) {
		return []string{dir}
	}
	return append([]string{dir}, foldersUp(path.Dir(dir))...)
}

// ownStatements returns the statements in the files of the artifact's package manager. A general
// "registry" is none, because it may be a mirror. Nor is an entry of [[tool.uv.index]], which may
// be for trials.
func (a *artifact) ownStatements(committed map[string][]byte) (all []statement) {
	file := a.Manifest.File.Path
	switch m := a.manager.(type) {
	case nodeManager:
		p := m.node()
		own := statement{index: cmp.Or(p.ownScopeRegistry(), p.ownRegistry()), file: file, rank: rankOfManifest}
		return []statement{own, p.scopeStatement(committed)}
	case cargo:
		for _, name := range m.packageField("publish").All() {
			all = append(all, statement{index: name.Text, file: file, rank: rankOfManifest, isName: true})
		}
	case uv:
		return append(m.statementsIn(m.Dir, rankOfManifest, committed), m.statementsIn(m.Root, rankOfWorkspace, committed)...)
	}
	return all
}

// scopeStatement returns the registry of the package's scope in the nearest committed .npmrc that
// has one. It counts as the pattern "@scope/*".
func (p nodePackage) scopeStatement(committed map[string][]byte) statement {
	for _, dir := range foldersUp(p.Dir) {
		file := path.Join(dir, ".npmrc")
		text, _, _ := textfile.Decode(committed[file]) // npm cannot read such a file either
		if address := npmrcSetting(text, p.scopeKey()); address != "" {
			return statement{index: address, file: file, rank: len(p.scope() + "/*")}
		}
	}
	return statement{}
}

// statementsIn returns the top-level publish-url of the files in a folder.
func (u uv) statementsIn(dir string, rank int, committed map[string][]byte) []statement {
	inProject := u.settings(dir, "pyproject.toml").Str("tool", "uv", "publish-url")
	all := []statement{{index: inProject, file: path.Join(dir, "pyproject.toml"), rank: rank}}
	file, err := manifest.Decode("uv.toml", committed[path.Join(dir, "uv.toml")])
	if err != nil || file.Parse() != nil { // uv reports that
		return all
	}
	return append(all, statement{index: file.Root.Str("publish-url"), file: path.Join(dir, "uv.toml"), rank: rank})
}

// listedStatements returns the entries of publish.indexes that cover an artifact.
func (c *Checkout) listedStatements(a workspace.Artifact) (all []statement) {
	// A wildcard also matches the slash after a scope, and Python has several spellings of a name.
	normalize := func(name string) string {
		if a.Ecosystem == workspace.Python {
			return regexp.MustCompile(`[-_.]+`).ReplaceAllString(strings.ToLower(name), "-")
		}
		return strings.ReplaceAll(name, "/", " ")
	}
	name := normalize(a.Name)
	for _, index := range slices.Sorted(maps.Keys(c.Indexes)) {
		for _, pattern := range c.Indexes[index] {
			if normalize(pattern) == name {
				all = append(all, statement{index: index, file: "tesd.yaml", rank: rankOfName})
			} else if doublestar.MatchUnvalidated(normalize(pattern), name) {
				all = append(all, statement{index: index, file: "tesd.yaml", rank: len(pattern)})
			}
		}
	}
	return all
}
