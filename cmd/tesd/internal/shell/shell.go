// Package shell starts the scripts that users write, such as "prepare" in tesd.yaml. It also starts batch files, which
// Windows runs in its shell.
//
// Scripts are written for sh, which Windows often lacks. Its own shell, cmd, runs only the first line of a script and
// does not expand $NAME, but still exits with 0. So cmd gets only the scripts that need neither.
package shell

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Command returns the process that runs a script. The options are for sh, such as "-e". If no shell can run the script,
// the field Err says so, and the process cannot be started.
func Command(script string, options ...string) *exec.Cmd {
	if needsCmd(runtime.GOOS, isInPath("sh"), script) {
		cmd := &exec.Cmd{Args: []string{"cmd", "/c", script}}
		runInCmd(cmd, strings.TrimSpace(script))
		return cmd
	}
	cmd := exec.Command(Sh(), slices.Concat(options, []string{"-c", script})...)
	if runtime.GOOS != "windows" {
		return cmd
	}
	if cmd.Err != nil {
		cmd.Err = errors.New(`a script with several lines or with "$" needs sh, which is not in PATH; install Git for Windows, or run tesd in Git Bash`)
	}
	setCommandLine(cmd, shLine(options, script))
	return cmd
}

// needsCmd reports whether a script runs in cmd instead of sh.
func needsCmd(system string, isShInPath bool, script string) bool {
	if system != "windows" || isShInPath {
		return false
	}
	return !strings.ContainsAny(strings.TrimSpace(script), "$\r\n")
}

// Sh returns the name or the path by which sh can be started. It returns "sh" if there is none.
//
// The installer of Git for Windows puts only git into PATH, so its sh is found through git. Unlike usr\bin\sh.exe,
// bin\sh.exe also finds programs such as cp and sed.
func Sh() string {
	if runtime.GOOS != "windows" || isInPath("sh") {
		return "sh"
	}
	programs, err := exec.Command("git", "--exec-path").Output() // such as C:/Program Files/Git/mingw64/libexec/git-core
	path := filepath.Join(strings.TrimSpace(string(programs)), "..", "..", "..", "bin", "sh.exe")
	if err != nil || !isInPath(path) {
		return "sh"
	}
	return path
}

func isInPath(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

// AdaptBatchFile quotes the arguments of a process for cmd if its program is a batch file, as npm is on Windows.
// Without it, the process fails if both its path and an argument have spaces, and "&" in an argument starts a command.
// cmd still expands %NAME%. If an argument cannot be passed, the field Err says so. A second call changes nothing.
func AdaptBatchFile(cmd *exec.Cmd) {
	if runtime.GOOS != "windows" || cmd.Err != nil {
		return
	}
	path := cmd.Path
	if !filepath.IsAbs(path) {
		path, _ = filepath.Abs(filepath.Join(cmd.Dir, path)) // the look-up fails too if this does
	}
	path, err := exec.LookPath(path) // adds the extension
	if err != nil || !slices.Contains([]string{".cmd", ".bat"}, strings.ToLower(filepath.Ext(path))) {
		return
	}
	line := batchLine(filepath.Clean(path), cmd.Args[1:])
	if strings.Contains(line, "\n") {
		cmd.Err = fmt.Errorf("an argument has a line break, at which the batch file %s would lose the rest", path)
		return
	}
	runInCmd(cmd, line)
}

// runInCmd makes a process run one line in cmd. With /s, cmd removes the outer quotes and keeps all others.
func runInCmd(cmd *exec.Cmd, line string) {
	cmd.Path, cmd.Err = exec.LookPath("cmd.exe")
	setCommandLine(cmd, `cmd /d /s /c "`+line+`"`)
}
