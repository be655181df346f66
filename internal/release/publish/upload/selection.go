package upload

import (
	"os"
	"path"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/internal/release/checkout/manifest"
)

// A selection has the patterns by which a package manager chooses the files of an archive. An archive cannot show that it
// lacks a submodule, so tesd asks the patterns instead.
type selection struct {
	dir     string   // that is packed, from the root of the checkout
	include []string // patterns from dir; nil includes everything, and "!" starts an exception
	exclude []string // in the syntax of .gitignore
}

// reaches reports whether files in a folder of the checkout could be selected.
func (s selection) reaches(folder string) bool {
	if s.dir != "." {
		var inside bool
		if folder, inside = strings.CutPrefix(folder, s.dir+"/"); !inside {
			return false
		}
	}
	included := s.include == nil
	for _, line := range s.include {
		if pattern, isException := strings.CutPrefix(line, "!"); isException {
			included = included && !covers(pattern, folder)
		} else {
			included = included || leadsInto(pattern, folder)
		}
	}
	excluded := false
	for _, line := range s.exclude {
		if pattern, isException := strings.CutPrefix(line, "!"); isException {
			excluded = excluded && !leadsInto(pattern, folder)
		} else {
			excluded = excluded || covers(pattern, folder)
		}
	}
	return included && !excluded
}

// leadsInto reports whether a pattern can match a folder, one of its parents, or something in it.
func leadsInto(pattern, folder string) bool {
	parts := strings.Split(path.Join(".", pattern), "/")
	for i, name := range strings.Split(folder, "/") {
		if i == len(parts) || parts[i] == "**" || parts[i] == "." {
			return true
		}
		if ok, _ := doublestar.Match(parts[i], name); !ok {
			return false
		}
	}
	return true
}

// covers reports whether a pattern of .gitignore matches everything in a folder.
func covers(pattern, folder string) bool {
	if !strings.Contains(strings.TrimSuffix(pattern, "/"), "/") {
		pattern = "**/" + pattern
	}
	ok, _ := doublestar.Match(path.Join(".", pattern, "**"), folder+"/any")
	return ok
}

// patternsIn returns the texts of an array, or nil if it is missing.
func patternsIn(array *manifest.Value) (patterns []string) {
	if array != nil {
		patterns = []string{}
	}
	for _, v := range array.All() {
		patterns = append(patterns, v.Text)
	}
	return patterns
}

// lines returns the lines of a file that are neither empty nor comments. A missing file has none.
func (c *Checkout) lines(dir, base string) (lines []string) {
	text, _ := os.ReadFile(c.path(path.Join(dir, base)))
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			lines = append(lines, line)
		}
	}
	return lines
}
