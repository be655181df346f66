package shell

import "strings"

// On Windows, a process gets one command line, and splits it by itself. Package exec quotes arguments for programs in C,
// but cmd and the sh of Git for Windows have other rules.

// shLine returns the command line that gives a script to sh.
func shLine(options []string, script string) string {
	escape := strings.NewReplacer(`\\`, `\\\\`, `\"`, `\\\"`, `"`, `\"`)
	// The space keeps sh from reading "C:" as the start of a path. The line break keeps a final backslash from escaping
	// the quote. A space there would become part of the last line, which may be the end of a here-document.
	return "sh " + strings.Join(options, " ") + ` -c " ` + escape.Replace(script) + "\n\""
}

// batchLine returns the line with which cmd runs a batch file.
func batchLine(path string, args []string) string {
	words := []string{`"` + path + `"`}
	for _, arg := range args {
		words = append(words, quoteForCmd(arg))
	}
	return strings.Join(words, " ")
}

// quoteForCmd quotes an argument so that it passes through cmd to a program in C.
func quoteForCmd(arg string) string {
	if arg != "" && !strings.ContainsAny(arg, " \t\"&|<>^()") {
		return arg
	}
	parts := strings.Split(arg, `"`)
	for i, part := range parts {
		backslashes := part[len(strings.TrimRight(part, `\`)):]
		parts[i] = part + backslashes // they would escape the quote that follows
	}
	return `"` + strings.Join(parts, `""`) + `"`
}
