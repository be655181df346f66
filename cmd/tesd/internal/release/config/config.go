// Package config reads, checks and extends tesd.yaml, the settings in the root of a checkout.
//
// The type [Config] is the only description of the file. The reader, the JSON Schema and the reference in the manual are
// all derived from these tags of its fields:
//
//	key    the name in the file
//	doc    one or two sentences for users
//	enum   the allowed values, separated by spaces
//	check  the name of a test for each string in the value; see checkString
//	names  the name of such a test for each key of a map
//	or     "false" if a string can be switched off
//	empty  if a list must have items, what to write instead of an empty one
package config

import (
	"fmt"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/textfile"
)

// FileName is the name of the settings file.
const FileName = "tesd.yaml"

// Off is the value of a text setting, such as tag or upload, that is set to false.
const Off = "false"

// The values of the settings that are a choice.
const (
	FromChangesets  = "changesets"   // intents
	FromChangesets3 = "changesets-3" // intents
	Never           = "never"        // dependents
	Always          = "always"       // dependents
	Keep            = "keep"         // ranges
	Move            = "move"         // go-requirements
	AllTags         = "all"          // count-tags
	Draft           = "draft"        // forge-releases
)

// Config is the content of tesd.yaml. The zero value stands for a checkout without that file.
type Config struct {
	Path     string    // of the file
	Misnamed *Misnamed // what stands in the place of the file if there is none, or nil

	Infer      *bool    `key:"infer" doc:"With false, this file is complete, and tesd learns nothing from the history."`
	Endpoints  []string `key:"endpoints" doc:"The URLs of the cluster's nodes."`
	Registry   string   `key:"registry" check:"registry" doc:"The registry of this repository."`
	Repository string   `key:"repository" check:"url" doc:"The web address of the repository."`

	DefaultBranch string   `key:"default-branch" doc:"The branch that releases the highest versions. The default is the one that GitLab CI or origin/HEAD names, or else main, master or trunk."`
	Branches      []string `key:"branches" check:"refs" empty:"name a branch, or remove the key to allow any branch" doc:"Patterns of the branches that may publish final versions. The default is any branch."`

	Exclude []string   `key:"exclude" check:"glob" doc:"Patterns of folders and files that tesd neither reads nor edits."`
	Groups  [][]string `key:"groups" doc:"Lists of packages that share one version. A name can be a pattern, and a leading ! removes packages from the list."`

	Intents    string   `key:"intents" enum:"commits changesets changesets-3" doc:"What decides the versions if no argument does. The default is changesets if there is a .changeset folder. With changesets-3, private packages get versions only if privatePackages asks for them, as in Changesets 3."`
	Commits    Commits  `key:"commits" doc:"What conventional commits mean."`
	PatchTypes []string `key:"patch-types" doc:"More commit types that give a patch."`
	Paths      []string `key:"paths" check:"files" doc:"Patterns of files that count as a change of every package or, with a leading !, of none. The last pattern that matches decides."`

	Dependents     string `key:"dependents" enum:"out-of-range never always" doc:"When a release also releases its dependents. With always, they move whatever their range, and so do development dependents; peers still move only when their range is left."`
	Ranges         string `key:"ranges" enum:"raise keep" doc:"Whether a released package raises a lower bound that still accepts the new version of a dependency. With keep, a Go module that is not released also keeps its requirements."`
	GoRequirements string `key:"go-requirements" enum:"keep move" doc:"Whether a requirement on a local Go module moves although go.sum has its checksum and nothing replaces it. If you write keep, tesd does not compile a module against the siblings that it requires."`
	VersionFrom    string `key:"version-from" enum:"files tags" doc:"With tags, the manifests keep a placeholder such as 0.0.0. They have the real versions only during the uploads, uncommitted."`

	Tag        TagFormat   `key:"tag" or:"false" doc:"The format of release tags, or false for none. It does not apply to Go modules."`
	OldTags    []TagFormat `key:"old-tags" doc:"Earlier formats, whose tags still count as releases."`
	IgnoreTags []string    `key:"ignore-tags" check:"refs" doc:"Patterns of tags that are not releases. The full name of a tag withdraws that version, once the manifest no longer has it."`
	CountTags  string      `key:"count-tags" enum:"branch all" doc:"With all, the default branch also counts from release tags on other branches."`

	Changelog     Changelog `key:"changelog" doc:"Where the notes go: a path, false for nowhere, or the keys below."`
	CommitMessage string    `key:"commit-message" check:"message" doc:"The message of the release commit: a subject, and optionally a body, such as a Signed-off-by trailer. {versions} stands for the packages with their versions, or for their number in a long subject. {version} is the version alone if all have the same."`
	Prepare       string    `key:"prepare" or:"false" doc:"A shell command that runs after the versions are written, or false for none. What it changes is committed."`

	Forge         string `key:"forge" enum:"github gitlab gitea" doc:"The kind of forge that hosts the remote origin, if neither the CI system nor the address tells."`
	ForgeReleases string `key:"forge-releases" or:"false" enum:"true false draft" doc:"With false, --push and --pull-request create no releases on the forge. With draft, they leave the releases on GitHub and Gitea as drafts, so that a later job can attach files."`

	Publish Publish `key:"publish" doc:"The defaults of the flags of \"tesd publish\", so that it does the same on a laptop and in CI."`

	Packages map[string]Package `key:"packages" names:"entity" doc:"Settings for single packages, by name. An entry adds to the package with that name, renames the one in dir, or describes one that tesd cannot find."`

	text   []byte
	format textfile.Format // in which the file stores text
	habits []Habit
	lines  map[string]int // of each key and list item, by its joined path
	order  map[string]int // the number of each key in the order of the file, by its joined path
}

// Commits says what conventional commits mean.
type Commits struct {
	Types    map[string]string `key:"types" names:"type" enum:"none patch minor major" doc:"The scope of each commit type. The type * stands for every other commit, conventional or not."`
	BelowOne map[string]string `key:"below-1.0" names:"type" enum:"none patch minor major" doc:"The scope of each type while a package is below 1.0. The type breaking stands for breaking changes, which are minor by default."`
	Prefix   string            `key:"prefix" check:"regexp" doc:"A regular expression for text before the commit type, which is skipped."`
	Sections map[string]string `key:"sections" names:"type" check:"line" doc:"The heading in the changelog for each type, including breaking and *. A type with a heading is listed even if it starts no release, unless its scope in types is none."`
}

// A Package adds to what tesd finds about a package, or describes one that it cannot find.
type Package struct {
	Dir                   string      `key:"dir" check:"path" doc:"Its folder."`
	Release               *bool       `key:"release" doc:"With false, it is released only with a group whose version it inherits. Its ranges still move."`
	Private               *bool       `key:"private" doc:"With true, it gets versions but is not uploaded."`
	Upload                string      `key:"upload" or:"false" doc:"For --upload: a shell command that runs in its folder instead of the package manager, also if it is private; or false for no upload."`
	UncheckedDependencies []string    `key:"unchecked-dependencies" doc:"Requirements that its users can install, although tesd finds no fitting release of them in an index, or that have the module of a Python entry point."`
	Scheme                string      `key:"scheme" check:"scheme" doc:"A version scheme other than that of its ecosystem."`
	VersionFrom           string      `key:"version-from" enum:"files tags" doc:"As at the top level, for this package."`
	Files                 []File      `key:"files" doc:"More places that define its version. A new package without files has its version only in tags."`
	Tag                   TagFormat   `key:"tag" or:"false" doc:"As at the top level, for this package, even if it is a Go module."`
	OldTags               []TagFormat `key:"old-tags" doc:"More earlier formats of its tags."`
	Baseline              Baseline    `key:"baseline" doc:"A release that has no tag. It has no effect once a later release is known."`
	Paths                 []string    `key:"paths" check:"files" doc:"Patterns of files that count or, with a leading !, do not count as a change of this package. They start at the root of the checkout, and follow the patterns at the top level."`
	Changelog             Changelog   `key:"changelog" doc:"As at the top level. It also applies to members of its group that have no CHANGELOG.md."`
	Copies                []Copy      `key:"copies" doc:"Places that repeat its version. tesd writes them, but never reads the version from them."`
}

// A File is a place that defines the version of a package.
type File struct {
	Path    string           `key:"path" check:"path" doc:"The file."`
	Key     string           `key:"key" doc:"A key such as project.version, in JSON, YAML, TOML, XML or properties."`
	Pattern string           `key:"pattern" doc:"Instead of a key, a regular expression that matches once. Its first group is the version."`
	Format  workspace.Format `key:"format" doc:"How the numbers are written if they are separate, such as \"{major}, {minor}, {patch}\"."`
}

// A Copy is a place that repeats the version of a package.
type Copy struct {
	Path      string           `key:"path" check:"path" doc:"The file."`
	Key       string           `key:"key" doc:"A key, as in files."`
	Pattern   string           `key:"pattern" doc:"Instead of a key, a regular expression in which {version}, or else the first group, stands for the version."`
	Format    workspace.Format `key:"format" doc:"How the version is written, such as \"{major}.{minor}\". Such a copy stays as it is during a pre-release."`
	All       bool             `key:"all" doc:"With true, the pattern may match more than once."`
	FinalOnly bool             `key:"final-only" doc:"With true, a final version is never replaced by a pre-release."`
}

// CoveredPlaces returns the places that the ecosystems or the rules keep up to date.
func CoveredPlaces(w *workspace.Workspace, rules []Copy) workspace.SpanSet {
	covered := w.Managed()
	for _, rule := range rules {
		places, _ := w.Places(workspace.CopyRule(rule)) // the edit reports any error
		for _, at := range places {
			covered.Add(at)
		}
	}
	return covered
}

// A Baseline is a release that has no tag.
type Baseline struct {
	Version string `key:"version" check:"version" doc:"The version that was published. Without it, the baseline only says where commits start to count."`
	Commit  string `key:"commit" check:"commit" doc:"The last commit that the release contains."`
}

// A Changelog says where the notes of a package go. In the file, a string stands for the path alone.
type Changelog struct {
	Path        string `key:"path" check:"changelog" or:"false" doc:"The file. {dir} stands for the folder of the package, and {version} for the version if each release has a page. The default is {dir}/CHANGELOG.md."`
	Label       *bool  `key:"label" doc:"Whether headings name the package. By default they do if packages with different versions share the file."`
	Summary     string `key:"summary" check:"changelog" or:"false" doc:"A second file that also gets the notes, such as the changelog of a whole group."`
	Heading     string `key:"heading" check:"heading" doc:"The title of a release, with {version}, {tag} and {date}. By default it follows the latest title."`
	MarkersOnly bool   `key:"markers-only" doc:"With true, tesd only reads the file, because another tool writes it."`
}

// Infers reports whether the settings are to be completed from the history.
func (c *Config) Infers() bool { return c.Infer == nil || *c.Infer }

// Prepares reports whether a command runs after the versions are written.
func (c *Config) Prepares() bool { return c.Prepare != "" && c.Prepare != Off }

// Workspace returns the settings that decide which packages the checkout has.
func (c *Config) Workspace() workspace.Options {
	o := workspace.Options{
		Exclude: c.Exclude, VersionFrom: c.VersionFrom, MoveGoRequirements: c.GoRequirements == Move,
		IgnoreReleasePlease: !c.Infers(), Packages: make(map[string]workspace.PackageOptions),
	}
	for id, p := range c.Packages {
		options := workspace.PackageOptions{
			Dir: p.Dir, Scheme: p.Scheme, Private: p.Private, VersionFrom: p.VersionFrom,
			OwnTags: p.Tag != "" && !p.Tag.IsPlain(), Position: c.Position("packages", id),
			OwnUpload: p.Upload != "" && p.Upload != Off,
		}
		for _, f := range p.Files {
			options.Files = append(options.Files, workspace.File(f))
		}
		o.Packages[id] = options
	}
	return o
}

// Line returns the line of a setting, or 0 if the file lacks it. The key of a list item is its index.
func (c *Config) Line(key ...any) int { return c.lines[joinKey(key)] }

// Order returns a number by which keys sort as the file lists them, or 0 if the file lacks the key.
func (c *Config) Order(key ...any) int { return c.order[joinKey(key)] }

// Position returns "tesd.yaml:LINE" for a setting, or for the nearest key above it that the file has.
func (c *Config) Position(key ...any) string {
	for ; len(key) > 0; key = key[:len(key)-1] {
		if line := c.Line(key...); line > 0 {
			return fmt.Sprintf("%s:%d", FileName, line)
		}
	}
	return FileName
}

func joinKey[T any](key []T) string {
	var joined strings.Builder
	for _, part := range key {
		fmt.Fprint(&joined, "\n", part)
	}
	return joined.String()
}
