package convert

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// convertExtraFiles converts the other files in which release-please writes the version of a
// package.
//
//	"extra-files": ["README.md", {"type": "json", "path": "app.json", "jsonpath": "$.version"}]
func (f *releasePleaseFile) convertExtraFiles(i int) {
	extra, versionFile := f.option(i, "extra-files"), f.option(i, "version-file")
	if !extra.exists() && !versionFile.exists() {
		return
	}
	id := f.ids[i]
	covered := config.CoveredPlaces(f.project.Workspace, f.config.Packages[id].Copies)
	if versionFile.exists() {
		f.addCopy(versionFile, id, config.Copy{Path: f.resolve(i, versionFile.Text), Pattern: workspace.VersionPlaceholder}, covered)
	}
	for _, o := range extra.children() {
		name := o.Str("path")
		if o.Kind == manifest.Scalar {
			name = o.Text
		}
		file := f.project.Workspace.Read(f.resolve(i, name))
		switch {
		case o.get("glob").is("true"):
			f.reject(o, "a copy names one file, and not a pattern")
		case file == nil:
			f.reject(o, f.resolve(i, name)+" cannot be read")
		default:
			for _, rule := range f.copiesIn(o, file) {
				f.addCopy(o, id, rule, covered)
			}
		}
	}
}

// addCopy adds a rule, unless tesd already writes all the places that the rule finds.
func (f *releasePleaseFile) addCopy(o toolOption, id string, rule config.Copy, covered workspace.SpanSet) {
	rule.All = rule.Key == ""
	places, err := f.project.Workspace.Places(workspace.CopyRule(rule))
	if err != nil {
		f.reject(o, err.Error())
		return
	}
	if !slices.ContainsFunc(places, func(at manifest.Span) bool { return !covered.Overlaps(at) }) {
		return
	}
	for _, at := range places {
		if rule.Format == "" && (strings.Count(at.Text, ".") < 2 || !version.Plausible(at.Text)) {
			f.reject(o, at.Position()+" has something other than a whole version")
			return
		}
		covered.Add(at)
	}
	rule.All = len(places) > 1
	f.add(o, o.item(rule, "packages", id, "copies"))
}

// copiesIn returns the rules for an element of extra-files. The JSONPath "$.apps[0].version"
// becomes the key apps.0.version, and the XPath "/project/version" becomes project.version.
func (f *releasePleaseFile) copiesIn(o toolOption, file *manifest.File) (rules []config.Copy) {
	switch o.Str("type") {
	case "json", "toml", "yaml":
		return f.copyAtKey(o, file, jsonPathStep.ReplaceAllString(strings.TrimPrefix(o.Str("jsonpath"), "$"), ".$1$2"))
	case "xml":
		return f.copyAtKey(o, file, strings.ReplaceAll(o.Str("xpath"), "/", "."))
	case "pom":
		return f.copyAtKey(o, file, "project.version")
	case "": // a path alone also stands for the key "version" of a structured file
		if slices.Contains([]string{".json", ".toml", ".yaml", ".yml"}, path.Ext(file.Path)) {
			if _, err := file.Lookup("version"); err == nil {
				rules = f.copyAtKey(o, file, "version")
			}
		}
	}
	if rules = append(rules, f.markedCopies(o, file)...); rules == nil {
		f.reject(o, file.Path+" has no marked version")
	}
	return rules
}

// jsonPathStep matches an index or a quoted name in a JSONPath.
var jsonPathStep = lazyregexp.New(`\.?\[(?:(\d+)|['"]([^'"]+)['"])\]`)

func (f *releasePleaseFile) copyAtKey(o toolOption, file *manifest.File, key string) []config.Copy {
	if key = strings.TrimLeft(key, "."); key == "" || strings.ContainsAny(key, "[*(") || strings.Contains(key, "..") {
		f.reject(o, "a key cannot have filters or wildcards")
		return nil
	}
	return []config.Copy{{Path: file.Path, Key: key}}
}

var (
	versionMarker = lazyregexp.New(`x-release-please-[a-z-]*[a-z]`)
	markedVersion = lazyregexp.New(`\d+\.\d+\.\d+(-[\w.]+)?`)
)

// markedCopies returns the rules for the lines that have a marker such as x-release-please-version, and for the versions
// between x-release-please-start-version and x-release-please-end.
func (f *releasePleaseFile) markedCopies(o toolOption, file *manifest.File) (rules []config.Copy) {
	inBlock, inBlocks := false, make(map[string]int) // the number of lines that each pattern is for
	var patterns []string
	for line := range strings.SplitSeq(file.Text, "\n") {
		marker := versionMarker.FindString(line)
		switch scope := strings.TrimPrefix(marker, "x-release-please-"); scope {
		case "":
			if at := markedVersion.FindStringIndex(line); inBlock && at != nil {
				pattern := "(?m)^" + regexp.QuoteMeta(line[:at[0]]) + workspace.VersionPlaceholder + regexp.QuoteMeta(line[at[1]:]) + "$"
				if inBlocks[pattern]++; inBlocks[pattern] == 1 {
					patterns = append(patterns, pattern)
				}
			}
		case "start-version", "end":
			inBlock = scope != "end"
		case "version":
			rules = append(rules, config.Copy{Path: file.Path, Pattern: "{version}.*" + marker})
		case "major", "minor", "patch":
			rules = append(rules, config.Copy{Path: file.Path, Pattern: `\b{version}\b.*` + marker, Format: workspace.Format("{" + scope + "}")})
		default:
			f.reject(o, "tesd has nothing like the marker "+marker)
		}
	}
	for _, pattern := range patterns {
		rule := config.Copy{Path: file.Path, Pattern: pattern, All: true}
		if places, _ := f.project.Workspace.Places(workspace.CopyRule(rule)); len(places) != inBlocks[pattern] {
			f.reject(o, "no pattern finds only the versions in the marked blocks of "+file.Path)
		} else {
			rules = append(rules, rule)
		}
	}
	return rules
}
