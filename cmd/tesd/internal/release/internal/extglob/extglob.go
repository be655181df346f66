// Package extglob matches names against the extended glob patterns of JavaScript tools.
package extglob

import (
	"path"
	"strings"
)

// Selects reports whether a list of patterns selects a package name. A pattern that starts with !
// removes names that an earlier one selected. So ["@acme/*", "!@acme/docs"] selects @acme/ui, but
// not @acme/docs.
func Selects(patterns []string, name string) (selected bool) {
	for _, pattern := range patterns {
		if rest, negated := strings.CutPrefix(pattern, "!"); negated && !strings.HasPrefix(rest, "(") {
			selected = selected && !match(rest, name)
		} else {
			selected = selected || match(pattern, name)
		}
	}
	return selected
}

// match reports whether a name matches a pattern in the syntax of Changesets: *, **, ?, [a-z], {a,b}, and the extended
// globs @(a|b), ?(a), *(a), +(a) and !(a). Neither path.Match nor doublestar has the latter.
func match(pattern, name string) bool {
	literal := strings.IndexAny(pattern, "*?[{(")
	if literal < 0 {
		return pattern == name
	}
	return strings.HasPrefix(name, pattern[:max(0, literal-1)]) && matcher{}.match(pattern, name)
}

// A matcher remembers its results by pattern and name, which keeps backtracking polynomial.
type matcher map[[2]string]bool

func (m matcher) match(pattern, name string) bool {
	if pattern == "" {
		return name == ""
	}
	key := [2]string{pattern, name}
	matched, known := m[key]
	if known {
		return matched
	}
	accepts, rest := m.element(pattern)
	for i := 0; i <= len(name) && !matched; i++ {
		matched = accepts(name[:i]) && m.match(rest, name[i:])
	}
	m[key] = matched
	return matched
}

// element returns a test for the first element of a pattern, and the rest of the pattern. The
// elements of "**/@(a|b)-*" are "**/", "@(a|b)", "-" and "*".
func (m matcher) element(pattern string) (accepts func(string) bool, rest string) {
	operator, group := byte('@'), pattern
	if len(pattern) > 1 && pattern[1] == '(' && strings.IndexByte("@?*+!", pattern[0]) >= 0 {
		operator, group = pattern[0], pattern[1:]
	}
	if choices, rest := alternatives(group); choices != nil {
		group = strings.TrimSuffix(group, rest)
		return func(s string) bool { return m.group(operator, group, choices, s) }, rest
	}
	if rest, ok := strings.CutPrefix(pattern, "**/"); ok {
		return func(s string) bool { return s == "" || strings.HasSuffix(s, "/") }, rest
	}
	if rest, ok := strings.CutPrefix(pattern, "**"); ok {
		return func(string) bool { return true }, rest
	}
	end := 1
	if pattern[0] == '[' {
		end = max(1, strings.IndexByte(pattern, ']')+1)
	}
	return func(s string) bool {
		matched, _ := path.Match(pattern[:end], s) // a malformed class matches nothing
		return matched
	}, pattern[end:]
}

// group reports whether s matches an extended glob. For "+(a|b)", operator is '+', group is
// "(a|b)", and the choices are a and b.
func (m matcher) group(operator byte, group string, choices []string, s string) bool {
	for _, choice := range choices {
		if m.match(choice, s) {
			return operator != '!'
		}
		for i := 1; i < len(s) && (operator == '*' || operator == '+'); i++ {
			if m.match(choice, s[:i]) && m.match("+"+group, s[i:]) {
				return true
			}
		}
	}
	if operator == '!' { // like *, it crosses a slash only if it names one
		return strings.Contains(group, "/") || !strings.Contains(s, "/")
	}
	return s == "" && (operator == '?' || operator == '*')
}

// alternatives splits the (a|b) or {a,b} at the start of a pattern. It returns nil if there is none.
func alternatives(pattern string) (choices []string, rest string) {
	depth, start := 0, 1
	for i, c := range pattern {
		switch {
		case c == '(' || c == '{':
			depth++
		case depth == 0:
			return nil, ""
		case c == ')' || c == '}':
			if depth--; depth == 0 {
				return append(choices, pattern[start:i]), pattern[i+1:]
			}
		case depth == 1 && (c == '|' || c == ','):
			choices, start = append(choices, pattern[start:i]), i+1
		}
	}
	return nil, ""
}
