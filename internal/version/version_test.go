package version_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/version"
	"pgregory.net/rapid"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func parse(scheme, text string) version.Version {
	return must(must(version.ParseScheme(scheme)).Parse(text))
}

// TestIncrement checks the next version in each scheme, on 9 February 2026. A request is "SCHEME VERSION SCOPE
// [PREID]".
func TestIncrement(t *testing.T) {
	now := time.Date(2026, 2, 9, 23, 59, 0, 0, time.UTC).UnixMilli()
	for request, want := range map[string]string{
		// In SemVer, next means patch, and build metadata is dropped.
		"semver v1.2 next":                "1.2.1",
		"semver 1.2.0-rc.1+b7 prerelease": "1.2.0-rc.2",

		// A counter grows by one, even for major, up to 2^53-1.
		"counter 41 major":              "42",
		"counter 9007199254740991 next": "error: exceed",
		"counter 41 prerelease":         "error: has no pre-releases",

		// In a numeric version, next raises the last part. So does a scope whose part is missing.
		"numeric 1.4.0.27 next":  "1.4.0.28",
		"numeric 1.4.0.27 patch": "1.4.1.0",
		"numeric 1.4.0.27 major": "2.0.0.0",
		"numeric 1.4 patch":      "1.5",

		// PEP 440 gives normalized versions with at least three parts. A pre-release starts at 0, and its default label is rc.
		"pep440 1.0.0 preminor":         "1.1.0rc0",
		"pep440 1.0 prepatch dev":       "1.0.1.dev0",
		"pep440 1.1-ALPHA_3 prerelease": "1.1.0a4",
		"pep440 1.1a3 prerelease b":     "1.1.0b0",
		"pep440 1.0 release":            "error: not a pre-release",
		"pep440 1.0 preminor beta":      "error: use a, b, rc or dev",

		// A pre-release or development release becomes the version that it leads to, if that satisfies the scope.
		"pep440 1.1rc1.dev2 prerelease rc": "1.1.0rc1",
		"pep440 1.1.dev2 minor":            "1.1.0",
		"pep440 1.0.post1.dev0 release":    "1.0.0.post1",
		"pep440 1.0.0.1rc1 patch":          "1.0.0.1",

		// 1.0.0.1 is not a major version.
		"pep440 1.0.0.1rc1 major": "2.0.0",

		// The epoch 2! stays, but the post-release and the local part go.
		"pep440 2!1.1.post1+x patch": "2!1.1.1",

		// A calendar version moves to the current period, whatever the scope. 91231 is 31 December 2009.
		"calver:YYYY.0M.MICRO 2025.12.7 patch": "2026.02.0",
		"calver:YY.MM 24.1 next":               "26.2",
		"calver:YY0M0D-MICRO 91231-4 next":     "260209-0",

		// If it is already in that period or a later one, only MICRO can grow.
		"calver:YYYY.0M.MICRO 2026.02.0 major": "2026.02.1",
		"calver:YYYY.0M.MICRO 2027.01.0 next":  "2027.01.1",
		"calver:YY.MM 26.2 next":               "error: one version per period",
	} {
		f := append(strings.Fields(request), "")
		got, err := parse(f[0], f[1]).Increment(version.Step{Scope: must(version.ParseScope(f[2])), Preid: f[3], Time: now})
		if message, fails := strings.CutPrefix(want, "error: "); fails && !strings.Contains(fmt.Sprint(err), message) || !fails && got.String() != want {
			t.Errorf("%s = %v, %v; want %s", request, got, err, want)
		}
	}
}

// TestInvalid checks that malformed names of schemes are refused, and so are versions that do not fit their scheme.
func TestInvalid(t *testing.T) {
	for name := range strings.FieldsSeq("SemVer calver calver: calver:YYYY. calver:YYYY.QQ calver:0M.YYYY calver:YYYY.DD calver:MICRO calver:YYYYMM calver:YYYY.MICRO.0M") {
		if _, err := version.ParseScheme(name); err == nil {
			t.Errorf("scheme %s is accepted", name)
		}
	}
	for name, texts := range map[string]string{
		"counter":           "1.0 -1 +1 v1 9007199254740992",
		"numeric":           "1 1.2.3.4.5 1.2-rc 1..2",
		"calver:YYYY.0M.DD": "2026.2.1 2026.02.01 2026.13.1 2026.02.29 26.02.1 2026-02-1 1.2026.02.1 2026.02",
	} {
		for _, text := range append(strings.Fields(texts), "") {
			if _, err := must(version.ParseScheme(name)).Parse(text); err == nil {
				t.Errorf("%s accepts %q", name, text)
			}
		}
	}
}

// TestCalendarAgreesWithPackageTime checks that calendar versions have the same dates and ISO weeks as package time, on
// a sample of days from 1970 to 2409.
func TestCalendarAgreesWithPackageTime(t *testing.T) {
	days, weeks := parse("calver:YYYY.0M.0D", "1969.01.01"), parse("calver:YYYY.WW", "1969.1")
	for day := time.Unix(0, 0).UTC(); day.Year() < 2410; day = day.Add(271 * time.Hour) {
		step := version.Step{Scope: version.Next, Time: day.UnixMilli()}
		year, week := day.ISOWeek()
		got := fmt.Sprint(must(days.Increment(step)), must(weeks.Increment(step)))
		if want := fmt.Sprintf("%s %d.%d", day.Format("2006.01.02"), year, week); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}

// TestKeysSortLikeSemVer checks that the keys of random versions sort as SemVer does, and that no key is a prefix of a
// different one.
func TestKeysSortLikeSemVer(t *testing.T) {
	texts := rapid.StringMatching(`[01]\.(0|239|240|256)\.[01](-(0|9|10|a|ab|-)(\.(0|9|10|a|ab)){0,2})?(\+b)?`)
	var all []string
	for seed := range 300 {
		all = append(all, texts.Example(seed))
	}
	for _, a := range all {
		for _, b := range all {
			v, w := parse("", a), parse("", b)
			want := must(version.ParseSemantic(a)).Compare(must(version.ParseSemantic(b)))
			if v.Compare(w) != want || want != 0 && strings.HasPrefix(v.Key(), w.Key()) {
				t.Fatalf("%s and %s have the keys %q and %q", a, b, v.Key(), w.Key())
			}
		}
	}
}

// TestLines checks which of a list of PEP 440 versions lie in a line such as 1.x. A malformed line contains none.
//
// A line has the versions that start with its numbers, including pre-releases such as 1a1. A missing part counts as 0. The epoch must
// match too, so 1!1 is not in 1.x.
func TestLines(t *testing.T) {
	for text, want := range map[string]string{
		"1.x": "1a1 1 1.0.5 1.1 1.10", "v1.x.x": "1a1 1 1.0.5 1.1 1.10", "1.0.x": "1a1 1 1.0.5", "1.01.x": "1.1", "0.x": "0 0.9", "1!1.x": "1!1",
		"x": "", "1x": "", "1.x.1": "", "1.0.0-x": "",
	} {
		line, ok := version.ParseLine(text)
		low, high := line.Bounds()
		var got []string
		for v := range strings.FieldsSeq("0 0.9 1a1 1 1.0.5 1.1 1.10 2.dev0 1!1") {
			if key := parse("pep440", v).Key(); ok && low < key && key < high {
				got = append(got, v)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s contains %q, want %q", text, got, want)
		}
	}
}

// FuzzSchemes parses any version in any scheme. A version must read the same when it is written and parsed again.
func FuzzSchemes(f *testing.F) {
	f.Add("semver", "v1.2.3-rc.1+b7")
	f.Add("counter", "0041")
	f.Add("numeric", "1.2.3.4")
	f.Add("pep440", "1!2.0.0-RC1.post2.dev3+local.7")
	f.Add("calver:YYYY.0M.MICRO", "2026.03.1")
	f.Add("calver:YY.0W", "26.53")
	f.Fuzz(func(t *testing.T, name, text string) {
		version.ParseLine(text)
		version.ParseAny(text)
		scheme, err := version.ParseScheme(name)
		if err != nil {
			return
		}
		v, err := scheme.Parse(text)
		if err != nil {
			return
		}
		again, err := scheme.Parse(v.String())
		if err != nil || again.String() != v.String() || again.Key() != v.Key() {
			t.Errorf("%q is written as %q, which reads as %q, %v", text, v, again, err)
		}
	})
}
