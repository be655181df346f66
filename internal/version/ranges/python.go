package ranges

import (
	"cmp"
	"slices"
	"strings"
)

// pythonAccepts evaluates a PEP 440 or Poetry range for a local package. Unlike on an index, its pre-releases count.
func pythonAccepts(text, candidate string) bool {
	return slices.ContainsFunc(strings.Split(text, "|"), func(alternative string) bool {
		all, _ := comparators(alternative)
		return len(all) > 0 && !slices.ContainsFunc(all, func(c comparator) bool { return !c.acceptsPython(candidate) })
	})
}

func (c comparator) acceptsPython(candidate string) bool {
	if c.version == "*" || c.op == "===" {
		return c.version == "*" || c.version == candidate
	}
	if !strings.Contains(c.version, "+") {
		candidate, _, _ = strings.Cut(candidate, "+")
	}
	n, wildcards := precision(c.version)
	v, bound := Python.Parse(candidate), Python.Parse(strings.TrimSuffix(c.version, wildcards))
	if v.IsZero() || bound.IsZero() {
		return false
	}
	order := v.Compare(bound)
	samePrefix := func(n int) bool { return numbers(v, n, -1) == numbers(bound, n, -1) }
	equal := order == 0 || wildcards != "" && samePrefix(n)
	switch cmp.Or(c.op, "=") {
	case "=", "==":
		return equal
	case "!=":
		return !equal
	case ">=":
		return order >= 0
	case "<=":
		return order <= 0
	case "<": // excludes the pre-releases of the bound
		return order < 0 && (bound.IsPrerelease() || v.Final().Compare(bound) != 0)
	case ">": // excludes the post-releases of the bound
		base, _, _ := strings.Cut(candidate, ".post")
		return order > 0 && Python.Parse(base).Compare(bound) != 0
	case "~=":
		return order >= 0 && n > 1 && samePrefix(n-1)
	case "~":
		return order >= 0 && samePrefix(min(n, 2))
	case "^":
		fixed := 1
		for fixed < n && bound.Part(fixed-1) == 0 {
			fixed++
		}
		return order >= 0 && samePrefix(fixed)
	}
	return false
}
