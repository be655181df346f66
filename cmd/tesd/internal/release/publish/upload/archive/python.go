package archive

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"deps.dev/util/pypi"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/text/phrase"
)

func inspectPython(a *Archive, name, version string) (f Findings) {
	fields := metadataFields(string(a.manifest))
	gotName := strings.Join(fields["name"], " ")
	gotVersion := strings.Join(fields["version"], " ")
	if pypi.CanonPackageName(gotName) != pypi.CanonPackageName(name) || pypi.CanonVersion(gotVersion) != pypi.CanonVersion(version) {
		f.refuseIdentity(gotName, gotVersion, name, version,
			"A build cannot take the version from git, as Versioneer does, because the tag follows the upload; put the version into the manifest")
	}
	directReference := regexp.MustCompile(`^([^@;]+?)\s*@\s*(\S+)`) // NAME @ ADDRESS
	for _, requirement := range fields["requires-dist"] {
		if match := directReference.FindStringSubmatch(requirement); match != nil && isLocal(match[2]) {
			f.refuse("the archive needs %s from %q, which is outside the archive. Require a version instead of the path", match[1], match[2])
		} else if match != nil {
			f.URLRequirements = append(f.URLRequirements, match[1])
		}
	}
	isImportable := func(module string) bool { return !a.lacksModule(module, fields["requires-dist"] != nil) }
	if missing := slices.DeleteFunc(a.programModules(), isImportable); len(missing) > 0 {
		f.defect("the wheel lacks these modules, which its programs import: %s. "+
			"Correct the settings that tell the build backend which files to include, or the entries of those programs", phrase.List(missing))
	}
	return f
}

// programModules returns the modules that the programs of a wheel import. In entry_points.txt, a
// program looks like "[console_scripts]\nui = ui.cli:main [extra]".
func (a *Archive) programModules() (modules []string) {
	isProgram := false
	entry := regexp.MustCompile(`^[^#;=][^=]*=\s*([^\s:[]+)`)
	for line := range strings.Lines(string(a.entryPoints)) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "[") {
			isProgram = line == "[console_scripts]" || line == "[gui_scripts]"
		} else if match := entry.FindStringSubmatch(line); isProgram && match != nil && !slices.Contains(modules, match[1]) {
			modules = append(modules, match[1])
		}
	}
	return modules
}

// standardModule matches the modules of Python's own library that can serve as a program.
var standardModule = lazyregexp.New(`^(builtins|code|compileall|cProfile|doctest|http|idlelib|json|os|pdb|platform|pydoc|site|sys|` +
	`tarfile|timeit|unittest|venv|webbrowser|zipapp|zipfile)(\.|$)`)

// lacksModule reports whether the users of a wheel cannot import a module. A dependency may have
// any module, unless the project has that module itself, or the wheel has the package around it.
func (a *Archive) lacksModule(module string, hasDependencies bool) bool {
	name := strings.ReplaceAll(module, ".", "/")
	// An extension module can define the modules below it, and a .pth file can lead anywhere.
	for above := name; above != path.Dir(above); above = path.Dir(above) {
		if a.installsFile(regexp.QuoteMeta(above) + `(/__init__)?(\.[^/]+)?\.(so|pyd)`) {
			return false
		}
	}
	if a.installsFile(regexp.QuoteMeta(name)+`(/__init__)?\.py[cw]?`) || a.installsFile(`[^/]+\.pth`) {
		return false
	}
	if a.installsFile(regexp.QuoteMeta(path.Dir(name)) + `/__init__\.py`) {
		return true
	}
	for _, dir := range []string{".", "src", "lib", "python"} {
		if a.projectHas(path.Join(dir, name+".py")) || a.projectHas(path.Join(dir, name, "__init__.py")) {
			return true
		}
	}
	return !hasDependencies && !standardModule.MatchString(module)
}

// installsFile reports whether a wheel puts a file that matches a pattern on Python's path.
func (a *Archive) installsFile(pattern string) bool {
	return slices.ContainsFunc(a.Files, regexp.MustCompile(`^([^/]+\.data/(pure|plat)lib/)?`+pattern+`$`).MatchString)
}

func (a *Archive) projectHas(name string) bool {
	_, err := fs.Stat(a.Project, name)
	return err == nil
}

func isLocal(address string) bool {
	return !strings.Contains(address, "://") || strings.Contains(address, "file://")
}

// metadataFields returns the first line of each field of Python's core metadata, by its name in
// lower case. The format is that of a mail header, but net/mail refuses some that build backends
// write.
//
//	Name: ui
//	Requires-Dist: core>=1.2
func metadataFields(text string) map[string][]string {
	fields := make(map[string][]string)
	for line := range strings.Lines(text) {
		if strings.TrimRight(line, "\r\n") == "" { // the description follows
			break
		}
		// A line that continues a field starts with a space, so it has the name of no field.
		name, value, _ := strings.Cut(line, ":")
		name = strings.ToLower(name)
		fields[name] = append(fields[name], strings.TrimSpace(value))
	}
	return fields
}
