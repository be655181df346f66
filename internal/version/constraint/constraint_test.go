package constraint

import (
	"cmp"
	"slices"
	"strings"
	"testing"
)

// TestConstraints checks which of a list of versions each constraint accepts. The results are those of npm's
// semver.satisfies.
//
// A partial version such as 1.4 stands for all of 1.4.x. ~ keeps the minor version if one is given, and ^ keeps the first part that is
// not 0. A pre-release matches only if the constraint names a pre-release of the same version.
func TestConstraints(t *testing.T) {
	versions := strings.Fields("0.0.0 0.0.1 0.1.0 0.9.2 1.0.0 1.4.0-rc.1 1.4.0 1.4.9 1.5.0-0 1.5.0 2.0.0-beta.1 2.0.0 10.0.0")
	for _, c := range []struct{ constraint, want string }{
		{"~0.0.0", "0.0.0 0.0.1"},
		{"~0", "0.0.0 0.0.1 0.1.0 0.9.2"},
		{"^0.0.0", "0.0.0"},
		{"^0.0", "0.0.0 0.0.1"},
		{"^0", "0.0.0 0.0.1 0.1.0 0.9.2"},
		{"^0.1.0", "0.1.0"},
		{"*", "0.0.0 0.0.1 0.1.0 0.9.2 1.0.0 1.4.0 1.4.9 1.5.0 2.0.0 10.0.0"},
		{"1.4", "1.4.0 1.4.9"},
		{"1.X", "1.0.0 1.4.0 1.4.9 1.5.0"},
		{"=1.4.0", "1.4.0"},
		{"v1.4.0", "1.4.0"},
		{"~1.4.2", "1.4.9"},
		{"~>1", "1.0.0 1.4.0 1.4.9 1.5.0"},
		{"^1.4", "1.4.0 1.4.9 1.5.0"},
		{"^1.4.0-0", "1.4.0-rc.1 1.4.0 1.4.9 1.5.0"},
		{">=1.4.0-0", "1.4.0-rc.1 1.4.0 1.4.9 1.5.0 2.0.0 10.0.0"},
		{">1.4.0-rc.1", "1.4.0 1.4.9 1.5.0 2.0.0 10.0.0"},
		{"<2.0.0-rc", "0.0.0 0.0.1 0.1.0 0.9.2 1.0.0 1.4.0 1.4.9 1.5.0 2.0.0-beta.1"},
		{">1.4", "1.5.0 2.0.0 10.0.0"},
		{"<=1.4", "0.0.0 0.0.1 0.1.0 0.9.2 1.0.0 1.4.0 1.4.9"},
		{">= 1.4.0 < 2", "1.4.0 1.4.9 1.5.0"},
		{"1.2 - 1.4", "1.4.0 1.4.9"},
		{"^1.4 || ^2", "1.4.0 1.4.9 1.5.0 2.0.0"},
		{"0.9.2||>=10", "0.9.2 10.0.0"},

		// Only tesd accepts commas and !=.
		{">=1.4, <2", "1.4.0 1.4.9 1.5.0"},
		{">=1.4 != 1.4.9 <2 || !=1.4.0 1.4", "1.4.0 1.4.9 1.5.0"},
		{"^1 !=1.4", "1.0.0 1.5.0"},
	} {
		wanted, err := Parse(c.constraint, "")
		if err != nil {
			t.Errorf("%s: %v", c.constraint, err)
			continue
		}
		var met []string
		for _, v := range versions {
			if wanted(v) {
				met = append(met, v)
			}
		}
		if got := strings.Join(met, " "); got != c.want {
			t.Errorf("%s accepts %s, want %s", c.constraint, got, c.want)
		}
	}

	// Malformed constraints are refused.
	for _, constraint := range []string{"", " ", "1 ||", "latest", "1.x.y", ">=", "!=", "^1 !=latest", "2 - 1"} {
		if _, err := Parse(constraint, ""); err == nil {
			t.Errorf("%q is accepted", constraint)
		}
	}
}

// TestOtherSchemes checks which versions a constraint accepts in the schemes other than SemVer.
//
// A partial version such as 2026-02 stands for all that start with it, but == is exact. In these rows, ~ keeps the first two parts, and
// ^ the first. A pre-release such as 1.0rc1 matches only if the constraint names a pre-release.
func TestOtherSchemes(t *testing.T) {
	versions := map[string]string{
		"counter":              "9 41 100",
		"numeric":              "1.4.0.9 1.4.0.27 1.5.0.0 2.0.0.0",
		"pep440":               "0.9 1.0rc1 1.0 1.0.post1 1.0.5 1.1 2.0",
		"calver:YYYY.0M.MICRO": "2025.12.3 2026.02.0 2026.02.1 2026.10.0",
		"calver:YYYY-0M-0D":    "2026-01-15 2026-02-10 2026-02-28 2026-03-01",
	}
	for _, c := range []struct{ scheme, constraint, want string }{
		{"counter", ">9", "41 100"},
		{"counter", "9 - 41", "9 41"},
		{"counter", "!= 41", "9 100"},
		{"numeric", ">=1.4.0.27, <2", "1.4.0.27 1.5.0.0"},
		{"numeric", "1.4.x || 2", "1.4.0.9 1.4.0.27 2.0.0.0"},
		{"numeric", "~1.4.0.10", "1.4.0.27"},
		{"numeric", "^1.4.0.10", "1.4.0.27 1.5.0.0"},
		{"pep440", "==1.0.0", "1.0"},
		{"pep440", "==1.0.*", "1.0 1.0.post1 1.0.5"},
		{"pep440", ">=1.0a1 <1.0.post1", "1.0rc1 1.0"},
		{"pep440", "*", "0.9 1.0 1.0.post1 1.0.5 1.1 2.0"},
		{"calver:YYYY.0M.MICRO", "2026.02", "2026.02.0 2026.02.1"},
		{"calver:YYYY.0M.MICRO", ">2026.02.0", "2026.02.1 2026.10.0"},
		{"calver:YYYY-0M-0D", "2026-02-10", "2026-02-10"},
		{"calver:YYYY-0M-0D", "2026-02", "2026-02-10 2026-02-28"},
		{"calver:YYYY-0M-0D", "2026-02-x", "2026-02-10 2026-02-28"},
		{"calver:YYYY-0M-0D", "<2026-02", "2026-01-15"},
		{"calver:YYYY-0M-0D", "~2026-02-11", "2026-02-28"},
		{"calver:YYYY-0M-0D", "2026-02-11 - 2026-03", "2026-02-28 2026-03-01"},
	} {
		matches, err := Parse(c.constraint, c.scheme)
		if err != nil {
			t.Fatalf("%s: %v", c.constraint, err)
		}
		met := slices.DeleteFunc(strings.Fields(versions[c.scheme]), func(v string) bool { return !matches(v) })
		if got := strings.Join(met, " "); got != c.want {
			t.Errorf("in %s, %s accepts %s, want %s", c.scheme, c.constraint, got, c.want)
		}
	}

	// Malformed constraints are refused.
	for _, text := range []string{"latest", ">=", "1.x.y", "~=1.4", "=>1", "1 -"} {
		if _, err := Parse(text, "pep440"); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

// TestDashZero checks that >=V-0 admits V and its pre-releases, and that <V-0 excludes them. With
// other operators, and in calendar versions, -0 is a part of an ordinary version.
func TestDashZero(t *testing.T) {
	const python = "1.4rc1 1.4 1.5.dev0 1.5.0rc1 1.5.0 1.5.post0 1.5.1rc1 1.6rc1 1.6"
	const daily = "2025.2.9-0 2025.2.10-0 2025.2.10-1"
	for _, c := range []struct{ scheme, versions, constraint, want string }{
		{"pep440", python, ">=1.5.0-0", "1.5.dev0 1.5.0rc1 1.5.0 1.5.post0 1.6"},
		{"pep440", python, ">= 1.5-0, <1.6", "1.5.dev0 1.5.0rc1 1.5.0 1.5.post0"},
		{"pep440", python, ">=1.5.0-0 <1.5.0", "1.5.dev0 1.5.0rc1"},
		{"pep440", python, "<1.5.0-0", "1.4"},
		{"pep440", python, ">=1.4a1 <1.5.0-0", "1.4rc1 1.4"},
		{"pep440", python, ">=1.5.0.post0", "1.5.post0 1.6"},
		{"pep440", python, "=1.5.0-0", "1.5.post0"},
		{"pep440", python, ">1.5.0-0", "1.6"},
		{"pep440", python, "<=1.5.0-0", "1.4 1.5.0 1.5.post0"},
		{"pep440", "1.0rc1 1.0rc1.post0", ">=1.0rc1-0", "1.0rc1.post0"},
		{"pep440", "2.0 1!1.0rc1 1!1.0", ">=1!1.0-0", "1!1.0rc1 1!1.0"},
		{"numeric", "1.4.9.9 1.5.0.0 1.5.0.7", ">=1.5.0-0", "1.5.0.0 1.5.0.7"},
		{"numeric", "1.4.9.9 1.5.0.0 1.5.0.7", "<1.5.0-0", "1.4.9.9"},
		{"numeric", "1.5.0.0 1.5.0.7 1.5.0.8", ">=1.5.0.7-0", "1.5.0.7 1.5.0.8"},
		{"counter", "40 41 42", ">=41-0", "41 42"},
		{"counter", "40 41 42", "<41-0", "40"},
		{"calver:YYYY.MM.DD-MICRO", daily, ">=2025.2.10-0", "2025.2.10-0 2025.2.10-1"},
		{"calver:YYYY.MM.DD-MICRO", daily, ">2025.2.10-0", "2025.2.10-1"},
	} {
		matches, err := Parse(c.constraint, c.scheme)
		if err = cmp.Or(err, Contradiction(c.constraint, c.scheme)); err != nil {
			t.Fatalf("%s: %v", c.constraint, err)
		}
		met := slices.DeleteFunc(strings.Fields(c.versions), func(v string) bool { return !matches(v) })
		if got := strings.Join(met, " "); got != c.want {
			t.Errorf("in %s, %s accepts %s, want %s", c.scheme, c.constraint, got, c.want)
		}
	}

	if WindowContradiction(">=1.5.0 <1.5.0-0", "pep440") == nil {
		t.Error("a window that ends below its start is accepted")
	}
}

// FuzzParse parses any range of a query. An alternative that is repeated must not change what matches.
func FuzzParse(f *testing.F) {
	f.Add("^1.2 || >=3.0.0-rc.1, !=3.1.0", "semver", "3.1.0")
	f.Add("1.0 - 2.x", "numeric", "1.5.0.1")
	f.Add("~1.4, != 1.4.2rc1", "pep440", "1.4.3")
	f.Add("^0.0 *", "counter", "7")
	f.Add(">=2026.3", "calver:YYYY.0M.MICRO", "2026.04.0")
	f.Fuzz(func(t *testing.T, text, scheme, v string) {
		matches, err := Parse(text, scheme)
		if err != nil {
			return
		}
		matchesTwice, err := Parse(text+" ||"+text, scheme)
		if err == nil && matches(v) != matchesTwice(v) {
			t.Errorf("repeating %q changes whether %q matches", text, v)
		}
	})
}

// TestParseLoose checks that a loose constraint also includes the pre-releases in its range, and those of the versions
// that it accepts.
//
// Either reading is enough. By order, 1.7.4-rc.1 is below 1.7.4, so <1.7.4 includes it. As a variant of its final version,
// 15.5.1-debian-12-r3 counts as 15.5.1, so =15.5.1 includes it.
func TestParseLoose(t *testing.T) {
	for _, c := range []struct{ scheme, constraint, included, excluded string }{
		{constraint: "1.2.x", included: "1.2.0-rc.0 1.2.5-debian-12", excluded: "1.1.9-rc.0 1.3.0-rc.0 3.0.0-rc.0"},
		{constraint: "^1.2", included: "1.2.0-rc.0 1.9.0-rc.0", excluded: "2.0.0-rc.0"},
		{constraint: "<1.7.4", included: "0.0.0-0 0.1.0-rc.0 1.7.4-rc.1", excluded: "1.7.5-rc.0"},
		{constraint: "<2", included: "1.9.0-rc.0 2.0.0-rc.0", excluded: "2.0.1-rc.0"},
		{constraint: "<=1.7.4", included: "1.7.4-rc.1", excluded: "1.7.5-rc.0"},
		{constraint: ">1.7.4", included: "1.7.5-rc.0", excluded: "1.7.4-rc.1"},
		{constraint: "=15.5.1", included: "15.5.1-debian-12-r3", excluded: "15.5.2-debian-12-r3"},
		{constraint: "1.x !=1.4.0", included: "1.4.0-rc.1 1.5.0-rc.1", excluded: "2.1.0-rc.1"},
		{constraint: "1.2.x || 3.x", included: "3.0.0-rc.0", excluded: "2.0.0-rc.0"},
		{constraint: "*", included: "3.0.0-rc.0"},
		{scheme: "pep440", constraint: "1.2", included: "1.2rc1 1.2.5.dev1", excluded: "1.3rc1 3.0a1"},
		{scheme: "pep440", constraint: "<1.3", included: "1.2rc1 1.3rc1", excluded: "1.4rc1"},
	} {
		mayMatch, err := ParseLoose(c.constraint, c.scheme)
		if err != nil {
			t.Fatal(err)
		}
		for want, versions := range map[bool]string{true: c.included, false: c.excluded} {
			for v := range strings.FieldsSeq(versions) {
				if mayMatch(v) != want {
					t.Errorf("%s may include %s: got %t, want %t", c.constraint, v, !want, want)
				}
			}
		}
	}
}
