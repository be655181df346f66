package ranges

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// Move returns a range of the same shape and width that starts at v instead of old, and whether it accepts v. A list
// of alternatives gets one more.
func (s Syntax) Move(text, old, v string) (string, bool) {
	switch {
	case s == Go:
		return "v" + v, true
	case s.Parse(v).IsZero():
		return text, false
	}
	alternatives := strings.Split(text, "||")
	i := slices.IndexFunc(alternatives, func(a string) bool { return s.Accepts(a, old) })
	if i < 0 {
		i = len(alternatives) - 1
	}
	moved := s.moveComparators(alternatives[i], v)
	switch {
	case len(alternatives) == 1 || s.NamesPrereleaseOf(alternatives[i], v):
		alternatives[i] = moved
		text = strings.Join(alternatives, "||")
	case strings.Contains(text, " ||"):
		text += " || " + strings.TrimSpace(moved)
	default:
		text += "||" + strings.TrimSpace(moved)
	}
	return text, s.Accepts(text, v)
}

func (s Syntax) moveComparators(text, v string) string {
	all, rest := comparators(text)
	var moved string
	for _, c := range all {
		switch {
		case c.op == "!=":
		case c.isUpperBound():
			c.version = s.upperBound(c, s.Parse(v).Final())
		case len(all) == 2 && all[1].op == "-":
			c.version = v
		default:
			c = s.lowerBound(c, v)
		}
		moved += c.String()
	}
	if len(all) == 1 && !s.Accepts(moved, v) { // an upper bound alone admits no pre-release
		if s != NPM {
			v += ","
		}
		moved = ">=" + v + " " + moved
	}
	return moved + rest
}

func (c comparator) isUpperBound() bool { return slices.Contains([]string{"<", "<=", "-"}, c.op) }

// upperBound returns the next bound of the same kind that admits v: <2 becomes <3, and <0.3 becomes <0.4.
func (s Syntax) upperBound(c comparator, v version.Version) string {
	if s.Accepts(strings.Replace(c.op, "-", "<=", 1)+c.version, v.String()) {
		return c.version
	}
	n, wildcards := precision(c.version)
	bound := s.Parse(strings.TrimSuffix(c.version, wildcards))
	if c.op != "<" || bound.IsZero() {
		if short := numbers(v, n, -1) + wildcards; s.Accepts("<="+short, v.String()) {
			return short
		}
		return v.String()
	}
	next := n - 1
	for next > 0 && bound.Part(next) == 0 {
		next--
	}
	if leavesZero := bound.Part(0) == 0 && v.Part(0) > 0; leavesZero && next == 1 { // from 1.0 on, only a major version is incompatible
		next = 0
	}
	return numbers(v, n, next) + suffix(c.version)
}

// suffix returns what follows the numbers of a version.
func suffix(v string) string {
	n := len(v) - len(strings.TrimLeft(v, "0123456789.!"))
	return v[len(strings.TrimSuffix(v[:n], ".")):]
}

// lowerBound moves a comparator to v. It keeps the precision where it can, because that often determines the width.
func (s Syntax) lowerBound(c comparator, v string) comparator {
	if c.op == ">" {
		c.op = ">="
	}
	v, _, _ = strings.Cut(v, "+")
	n, wildcards := precision(c.version)
	short := numbers(s.Parse(v), n, -1)
	if incomplete := n < 3 || wildcards != ""; incomplete || c.op == "~=" {
		candidates := []string{short + wildcards}
		if s == Python {
			candidates = append(candidates, short+suffix(v))
		}
		for _, c.version = range candidates {
			if s.Accepts(c.op+c.version, v) {
				return c
			}
		}
	}
	// The full version would narrow a partial one, so the operator takes over the width.
	if n < 3 && s.precisionSetsWidth(c.op, wildcards) {
		c.op = []string{">=", "^", "~"}[n]
	}
	c.version = v
	return c
}

// precisionSetsWidth reports whether an operator accepts more versions the fewer numbers it is given, as ~ does in ~1.
func (s Syntax) precisionSetsWidth(op, wildcards string) bool {
	switch {
	case s == Python:
		return false
	case op == "":
		return s == NPM || wildcards != "" // in Cargo, a bare version means ^
	}
	return op == "=" || op == "~"
}

// NamesPrereleaseOf reports whether a range starts at a pre-release of the same final version as v.
func (s Syntax) NamesPrereleaseOf(text, v string) bool {
	all, _ := comparators(strings.ReplaceAll(text, "|", " "))
	return slices.ContainsFunc(all, func(c comparator) bool {
		if strings.ContainsAny(c.op, "<!") {
			return false
		}
		bound := s.Parse(c.version)
		return bound.IsPrerelease() && bound.Final().Compare(s.Parse(v).Final()) == 0
	})
}
