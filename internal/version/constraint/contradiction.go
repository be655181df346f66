package constraint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// Contradiction returns an error if the terms of one alternative plainly exclude each other, as in "1.7.2,1.7.3". It compares only
// their bounds, so it accepts ">1.7.2 <1.7.3". It leaves errors of syntax to [Parse].
func Contradiction(text, schemeName string) error {
	return findContradiction(text, schemeName, excludeEachOther)
}

// WindowContradiction is like [Contradiction], but accepts a lower and an upper bound that meet, as in ">4.1.0 <=4.1.0". A job
// that asks for the versions since its last run makes such a window whenever nothing is new.
func WindowContradiction(text, schemeName string) error {
	return findContradiction(text, schemeName, func(terms []term) bool { return !boundsMeet(terms) && excludeEachOther(terms) })
}

// boundsMeet reports whether terms are a lower and an upper bound at the same version. It ignores excluded versions.
func boundsMeet(terms []term) bool {
	terms = slices.DeleteFunc(slices.Clone(terms), func(t term) bool { return t.operator == "!=" })
	if len(terms) != 2 {
		return false
	}
	isLower := func(t term) bool { return t.operator == ">" || t.operator == ">=" }
	isUpper := func(t term) bool { return t.operator == "<" || t.operator == "<=" }
	first, _ := terms[0].keys()
	second, _ := terms[1].keys()
	return slices.ContainsFunc(terms, isLower) && slices.ContainsFunc(terms, isUpper) && first == second
}

func findContradiction(text, schemeName string, contradict func([]term) bool) error {
	scheme, err := version.ParseScheme(schemeName)
	if err != nil {
		return nil
	}
	for alternative := range strings.SplitSeq(text, "||") {
		terms, _ := parseTerms(strings.NewReplacer(",", " ", "~>", "~").Replace(alternative), scheme)
		if contradict(terms) {
			return fmt.Errorf("no version can satisfy all parts of %q; to accept any of them, separate them with ||", strings.TrimSpace(alternative))
		}
	}
	return nil
}

func excludeEachOther(terms []term) bool {
	if slices.ContainsFunc(terms, func(t term) bool { return t.hasPrereleases || t.bound.IsPrerelease() }) {
		for i, t := range terms { // pre-releases can match now, and excluding a line may leave those in it
			terms[i].isPrefix = t.isPrefix && t.operator != "!=" && t.operator != ">"
		}
	}
	from, to := "", "\xff" // the terms allow the keys from the first up to, but not including, the second
	for _, t := range terms {
		switch start, end := t.keys(); t.operator {
		case "!=":
		case "<":
			to = min(to, start)
		case "<=":
			to = min(to, end)
		case ">":
			from = max(from, end)
		case ">=":
			from = max(from, start)
		default:
			from, to = max(from, start), min(to, end)
		}
	}
	return from >= to || slices.ContainsFunc(terms, func(t term) bool {
		start, end := t.keys()
		return t.operator == "!=" && start <= from && to <= end
	})
}

// keys returns the key of the lowest version that a term names, and a string just above the key of the highest.
func (t term) keys() (start, end string) {
	start = t.bound.Key()
	end = start + "\x00"
	if t.hasPrereleases {
		start, _ = t.line().Bounds()
	}
	if t.isPrefix || t.operator == "~" || t.operator == "^" {
		_, end = t.line().Bounds()
	}
	return start, end
}
