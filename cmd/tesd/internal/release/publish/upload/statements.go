package upload

import (
	"maps"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// Permissions say what may leave the checkout, and where it may go.
type Permissions struct {
	Indexes      map[string][]string // the setting publish.indexes: names and patterns, by index
	OtherIndexes []string            // of --index
	Generated    []string            // patterns of the untracked files that an archive may have
}

// A statement is a place in a committed file that names the index of an artifact.
type statement struct {
	index string // as it is written, with its variables
	file  string
	field string // in that file
	rank  int    // how specific it is; a pattern has its length

	isName  bool // index is a name in the package manager's settings, even if it is "public"
	isUTF16 bool // the file is in that encoding, which the package manager cannot read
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

// statementsOf returns the statements about an artifact. isCommitted says which files of the work
// tree count.
func (c *Checkout) statementsOf(a *artifact, isCommitted func(file string) bool) []statement {
	return mostSpecific(append(a.ownStatements(isCommitted), c.listedStatements(a.Artifact)...))
}

// mostSpecific returns the statements that count. So {public: ["*"]} does not cover a package for
// which something else names a private index.
func mostSpecific(all []statement) []statement {
	all = slices.DeleteFunc(all, func(s statement) bool { return s.index == "" })
	best := 0
	for _, s := range all {
		best = max(best, s.rank)
	}
	all = slices.DeleteFunc(all, func(s statement) bool { return s.rank < best })
	private := slices.DeleteFunc(slices.Clone(all), func(s statement) bool { return s.index == PublicIndex })
	if best < rankOfName && len(private) > 0 { // two patterns can tie by accident
		return private
	}
	return all
}

// foldersUp returns a folder of the checkout, and all folders above it.
func foldersUp(dir string) []string {
	if dir == path.Dir(dir) {
		return []string{dir}
	}
	return append([]string{dir}, foldersUp(path.Dir(dir))...)
}

// listedStatements returns the entries of publish.indexes that cover an artifact.
func (c *Checkout) listedStatements(a workspace.Artifact) (all []statement) {
	name := listedName(a, a.Name)
	for _, index := range slices.Sorted(maps.Keys(c.Indexes)) {
		for _, pattern := range c.Indexes[index] {
			if listedName(a, pattern) == name {
				all = append(all, statement{index: index, file: "tesd.yaml", field: "publish.indexes", rank: rankOfName})
			} else if doublestar.MatchUnvalidated(listedName(a, pattern), name) {
				all = append(all, statement{index: index, file: "tesd.yaml", field: "publish.indexes", rank: len(pattern)})
			}
		}
	}
	return all
}

// listedName returns a name or a pattern in the form in which it is compared with an artifact. A
// wildcard also matches the slash after a scope, and Python has several spellings of a name.
func listedName(a workspace.Artifact, name string) string {
	if a.Ecosystem == workspace.Python {
		return regexp.MustCompile(`[-_.]+`).ReplaceAllString(strings.ToLower(name), "-")
	}
	return strings.ReplaceAll(name, "/", " ")
}
