package adopt

import (
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// This file suggests commands. Each one is a script or a target that the repository has.

// UsualPublish returns the block "publish" that most repositories want. build is the command that builds the packages, or "".
func UsualPublish(build string) []config.Setting {
	settings := []config.Setting{
		{Key: []string{"publish", "upload"}, Value: true, Evidence: `This block holds the defaults of the flags of "tesd publish", such as --upload, or --offline for no cluster.`},
		{Key: []string{"publish", "push"}, Value: true, Evidence: `A protected branch needs "pull-request: true" instead.`},
	}
	if build != "" {
		settings = append(settings, config.Setting{Key: []string{"publish", "build"}, Value: build, Evidence: `This script builds the packages. Leave it out only if a hook such as prepack rewrites its output each time, and write false if an earlier step builds.`})
	}
	return settings
}

// readJSON returns the content of a file, or nil if it is missing or invalid.
func readJSON(w *workspace.Workspace, name string) *manifest.Value {
	if f := w.Read(name); f != nil && f.Parse() == nil {
		return f.Root
	}
	return nil
}

// script returns the text of a script in the package.json of a folder, or "".
func script(w *workspace.Workspace, dir, name string) string {
	return readJSON(w, path.Join(dir, "package.json")).Str("scripts", name)
}

// scriptCommand returns the command that runs a script in the package.json of a folder, or "" if there is no such script.
func scriptCommand(w *workspace.Workspace, dir, name string) string {
	if script(w, dir, name) == "" {
		return ""
	}
	command := managerIn(w, dir).Name + " run " + name
	if dir == "." {
		return command
	}
	return "(cd " + phrase.ShellQuote(dir) + " && " + command + ")"
}

// managerIn returns the package manager of the package.json in a folder, which need not be a
// package.
func managerIn(w *workspace.Workspace, dir string) workspace.Manager {
	own := workspace.Artifact{Ecosystem: workspace.NPM, Root: dir}
	for _, p := range w.Packages {
		for _, a := range p.Manifests() {
			if a.Ecosystem == workspace.NPM && a.Dir == dir {
				own = a
			}
		}
	}
	m, _ := workspace.ManagerOf(w.Root(), own) // the ecosystem has a default
	return m
}

var (
	// releaseTool matches a script that chooses versions itself, as "changeset version" does. tesd replaces such a script.
	releaseTool    = lazyregexp.New(`\b(changeset|lerna|semantic-release|standard-version|release-it|tesd)\b`)
	generateTarget = lazyregexp.New(`(?m)^generate *:`)
)

// prepareSettings suggests the scripts "version" as prepare. Without those, it suggests a script or
// a target "generate" if earlier releases changed the omitted files, or else the script
// "preversion".
func prepareSettings(pr *plan.Project, omitted []string) []config.Setting {
	w := pr.Workspace
	dirs := []string{"."}
	for _, p := range pr.Packages {
		if p.Ecosystem == workspace.NPM && p.Dir != "." && !p.Excluded {
			dirs = append(dirs, p.Dir)
		}
	}
	var commands []string
	for _, dir := range dirs {
		if text := script(w, dir, "version"); text != "" && !releaseTool.MatchString(text) {
			commands = append(commands, scriptCommand(w, dir, "version"))
		}
	}
	suggest := func(command, evidence string) []config.Setting {
		return []config.Setting{{Key: []string{"prepare"}, Value: command, Evidence: evidence}}
	}
	if commands != nil {
		evidence := `"npm version" and Lerna run the script "version" after they have written a version. tesd runs only this setting.`
		if slices.ContainsFunc(dirs, func(dir string) bool { return script(w, dir, "postversion") != "" }) {
			evidence += ` It can also run "postversion", so first remove any push or upload from that script.`
		}
		return suggest(strings.Join(commands, " && "), evidence)
	}

	command := scriptCommand(w, ".", "generate")
	if makefile := w.Read("Makefile"); command == "" && makefile != nil && generateTarget.MatchString(makefile.Text) {
		command = "make generate"
	}
	if command != "" && omitted != nil {
		return suggest(command, "Earlier releases also changed "+phrase.List(omitted)+". This command would run after the versions are written.")
	}
	if text := script(w, ".", "preversion"); text != "" && !releaseTool.MatchString(text) {
		return suggest(scriptCommand(w, ".", "preversion"), `"npm version" runs the script "preversion". tesd runs only this setting.`)
	}
	return nil
}
