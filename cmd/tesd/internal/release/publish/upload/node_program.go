package upload

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A company can put a program of its own into PATH under the name of a package manager. Such a
// wrapper reports the version of the real tool, but may upload although it is told not to. So this
// file lists the forms in which pnpm and Bun are installed, and takes all others for wrappers.

// A knownProgram says how to recognize the files of a package manager.
type knownProgram struct {
	packages []string // the npm packages whose programs are the tool, or only start it
	marks    []string // texts of which a standalone executable has one
}

// find returns the file of the package manager that PATH leads to, or "" if that file may be
// a wrapper.
//
// For a launcher that pnpm has written, the result is the launcher's target. The caller runs that
// target, so a wrapper does no harm even if it imitates a launcher.
func (k knownProgram) find(tool string) string {
	file := fileOf(tool)
	if file == "" {
		return ""
	}
	if target := launcherTarget(file); target != "" {
		file = target
	}
	if k.isInPackage(file) || k.hasMark(file) {
		return file
	}
	return ""
}

// fileOf returns the file that PATH leads to, without links, or "".
func fileOf(tool string) string {
	file, err := exec.LookPath(tool)
	if err != nil {
		return ""
	}
	file, _ = filepath.EvalSymlinks(file) // "" after an error
	return file
}

// launcherLine matches the line in which a launcher starts its target. Its forms include:
//
//	exec node  "$basedir/../pnpm/bin/pnpm.mjs" "$@"
//	exec "$basedir_abs"/'../pnpm/pnpm'  "$@"
var launcherLine = lazyregexp.New(`(?m)^\s*exec .*"\$basedir(?:_abs)?"?/'?([^"'$]+)["'] +"\$@"$`)

// launcherTarget returns the program that a launcher of pnpm starts, or "" for any other file.
// pnpm's installer and its setup action put such a shell script into PATH.
func launcherTarget(file string) string {
	const maxSize = 64 << 10
	if info, err := os.Stat(file); err != nil || info.Size() > maxSize {
		return ""
	}
	script, _ := os.ReadFile(file) // an unreadable file matches nothing
	match := launcherLine.FindStringSubmatch(string(script))
	if match == nil {
		return ""
	}
	target, _ := filepath.EvalSymlinks(filepath.Join(filepath.Dir(file), match[1])) // "" if it is missing
	return target
}

// isInPackage reports whether a file is at the top of one of the packages, or one folder below.
func (k knownProgram) isInPackage(file string) bool {
	dir := filepath.Dir(file)
	return slices.ContainsFunc([]string{dir, filepath.Dir(dir)}, func(top string) bool {
		name := readSettings(filepath.Join(top, "package.json"), "package.json").Str("name")
		return slices.Contains(k.packages, name)
	})
}

// hasMark reports whether a file contains one of the marks. An executable can exceed 100 MB, so it
// is read in pieces, which overlap by more than the length of a mark.
func (k knownProgram) hasMark(file string) bool {
	const size, overlap = 1 << 20, 1 << 10
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()
	piece := make([]byte, size+overlap)
	for offset := int64(0); ; offset += size {
		n, err := f.ReadAt(piece, offset)
		for _, mark := range k.marks {
			if bytes.Contains(piece[:n], []byte(mark)) {
				return true
			}
		}
		if err != nil {
			return false
		}
	}
}
