package constraint

import (
	"slices"
	"strings"
	"testing"
)

// TestContradiction checks that a range is refused if the terms of one alternative plainly exclude each other. A range
// that is empty for a subtler reason, such as >1.7.2 <1.7.3, is accepted.
//
// A comma or a space means "and", and || separates alternatives. Only the bounds of the terms are compared. A bare version stands for
// all that start with it, so "1.7 1.7.3" and "1.0,1.0.post1" can be satisfied, whereas == is exact.
func TestContradiction(t *testing.T) {
	for _, c := range []struct {
		scheme            string
		refused, accepted []string
	}{
		{
			scheme: "semver",
			refused: []string{
				"1.7.2,1.7.3", "1.7.2 1.7.3", "=1.7.2, =v1.7.3", "1.x,2.x", "^1 ^2", "~>1.2, ~1.3", ">=2 <2", "> 1.4, <= 1.4.9", "1.7.2 !=1.7.2",
				">=1.0.0 <1.4.2, >=2.0.0 <2.3.1", "1.0.0 || 1.7.2,1.7.3", "1.0.0-rc.1,1.0.0-rc.2", "1.0.0-rc.1,1.0.0", "2.4.0 57", "1 - 2, 4 - 5",
				"1.7.2,1.7.3,x",
			},
			accepted: []string{"1.7.2 || 1.7.3", ">=1.7.2, <=1.7.2", "1.7 1.7.3", "*", "1.x !=1.4", "1.2 - 1.2", "2.4.0+57 2.4.0", ">1.7.2 <1.7.3"},
		},
		{scheme: "counter", refused: []string{"41,42", ">41 <41"}, accepted: []string{"41", "9 - 41"}},
		{scheme: "numeric", refused: []string{"1.4.0.9,1.4.0.27"}, accepted: []string{"1.4.0,1.4.0.27"}},
		{scheme: "pep440", refused: []string{"==1.0,==1.0.5", "1.0rc1,1.0rc2"}, accepted: []string{"==1.0,==1.0.0", ">=1.0a1,<1.0", "1.0,1.0.post1"}},
		{scheme: "calver:YYYY-0M-0D", refused: []string{"2026-02-10,2026-02-28"}, accepted: []string{"2026-02 >2026-02-10"}},
	} {
		for _, text := range slices.Concat(c.refused, c.accepted) {
			if err, want := Contradiction(text, c.scheme), slices.Contains(c.refused, text); (err != nil) != want {
				t.Errorf("%s in %s: got %v, want an error: %t", text, c.scheme, err, want)
			}
		}
	}
}

// TestContradictionMatchesNothing tries all pairs of some terms. A range that matches a version must never be refused.
func TestContradictionMatchesNothing(t *testing.T) {
	versions := strings.Fields("0.0.0 0.0.1 0.1.0 1.0.0 1.4.0-rc.0 1.4.0 1.4.2-rc.0 1.4.2-rc.1 1.4.2-rc.2 1.4.2 1.4.3 1.5.0 2.0.0")
	var terms []string
	for _, operator := range []string{"", "<", "<=", ">", ">=", "!=", "~", "^"} {
		for operand := range strings.FieldsSeq("0.0 1.x 1.4 1.4.2-rc.1 1.4.2") {
			terms = append(terms, operator+operand)
		}
	}
	satisfies := func(v, text, scheme string) bool {
		matches, err := Parse(text, scheme)
		return err == nil && matches(v)
	}
	for i, first := range terms {
		for _, second := range terms[i:] {
			text := first + " " + second
			if matches, _ := Parse(text, "pep440"); Contradiction(text, "pep440") != nil && slices.ContainsFunc(versions, matches) {
				t.Errorf("%s is refused in pep440, but matches a version", text)
			}
			// The library for SemVer lets "<1.4 >=1.4" match 1.4.0, so it judges each term alone.
			matchesBoth := func(v string) bool { return satisfies(v, first, "semver") && satisfies(v, second, "semver") }
			if Contradiction(text, "semver") != nil && slices.ContainsFunc(versions, matchesBoth) {
				t.Errorf("%s is refused in semver, but matches a version", text)
			}
		}
	}
}

// TestWindowContradiction checks that only a lower and an upper bound that meet are excused.
func TestWindowContradiction(t *testing.T) {
	accepted := []string{">4.1.0 <=4.1.0", "<4.1.0, >=v4.1.0", ">4.1 <4.1", ">4.1.0 <=4.1.0 !=3.0.0", ">=1.7.0 <1.7.0 || 1.7.2"}
	refused := []string{">4.2.0 <=4.1.0", "1.7.2,1.7.3", "4.1.0 <4.1.0", "1.7.2 !=1.7.2", ">1.0.0 <=1.0.0 || 1.7.2,1.7.3", ">=1 <2, >=2 <3"}
	for _, text := range slices.Concat(accepted, refused) {
		if err, want := WindowContradiction(text, "semver"), slices.Contains(refused, text); (err != nil) != want {
			t.Errorf("%s: got %v, want an error: %t", text, err, want)
		}
	}
}
