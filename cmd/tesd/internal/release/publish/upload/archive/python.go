package archive

import (
	"regexp"
	"slices"
	"strings"

	"deps.dev/util/pypi"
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
	if a.declaresPrograms() && !a.hasModules() && fields["requires-dist"] == nil {
		f.defect("the wheel has no code, because it declares programs but has neither modules nor dependencies. " +
			"Correct the settings that tell the build backend which files to include")
	}
	return f
}

// declaresPrograms reports whether installing a wheel creates programs that import a module. A
// finished program in the wheel's data folder needs no module, and does not count. In
// entry_points.txt, a program looks like "[console_scripts]\nui = ui.cli:main".
func (a *Archive) declaresPrograms() bool {
	return regexp.MustCompile(`\[(console|gui)_scripts\]\s+[^\s[]`).Match(a.entryPoints)
}

// hasModules reports whether a wheel has a file that Python can import, or a .pth file that leads to one.
func (a *Archive) hasModules() bool {
	return slices.ContainsFunc(a.Files, regexp.MustCompile(`\.(py|pyc|pyw|pyd|so|pth)$`).MatchString)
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
