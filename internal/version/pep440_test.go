package version_test

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"os/exec"
	"slices"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
	"github.com/tesd/tesd/internal/version"
)

// ranks prints each version's position in sorted order and whether it is a pre-release, or null if it is invalid.
const ranks = `
import json, sys
from packaging.version import InvalidVersion, Version
def parse(text):
    try:
        return Version(text)
    except InvalidVersion:
        return None
versions = [parse(text) for text in json.load(sys.stdin)]
rank = {v: i for i, v in enumerate(sorted(set(versions) - {None}))}
json.dump([v and {"Rank": rank[v], "Pre": v.is_prerelease} for v in versions], sys.stdout)
`

// TestPEP440AgreesWithPython checks that tesd and Python agree on which of 20,000 random versions are valid, which are
// pre-releases, and how they sort.
func TestPEP440AgreesWithPython(t *testing.T) {
	testenv.SkipUnlessWide(t)
	random := rand.New(rand.NewPCG(440, 0))
	var texts, keys []string
	for range 20_000 {
		text := randomPEP440(random)
		texts = append(texts, text)
		if v, err := (version.PEP440{}).Parse(text); err == nil {
			keys = append(keys, v.Key())
		}
	}
	valid := len(keys)
	slices.Sort(keys)
	keys = slices.Compact(keys)

	// Python returns each text's rank among the distinct versions, or null if it is invalid.
	command := exec.Command(python(t), "-c", ranks)
	command.Stdin = bytes.NewReader(must(json.Marshal(texts)))
	var want []*struct {
		Rank int
		Pre  bool
	}
	if err := json.Unmarshal(must(command.Output()), &want); err != nil {
		t.Fatal(err)
	}
	for i, text := range texts {
		v, err := version.PEP440{}.Parse(text)
		if (err == nil) != (want[i] != nil) {
			t.Fatalf("%q: error %v, but Python says %+v", text, err, want[i])
		} else if err != nil {
			continue
		}
		if rank, _ := slices.BinarySearch(keys, v.Key()); rank != want[i].Rank || v.IsPrerelease() != want[i].Pre {
			t.Fatalf("%q: rank %d, pre-release %t, but Python says %+v", text, rank, v.IsPrerelease(), want[i])
		}

		// Every bump that applies gives a higher version.
		for scope := version.Major; scope <= version.Next; scope++ {
			if next, err := v.Increment(version.Step{Scope: scope}); err != version.ErrNotPrerelease && next.Compare(v) <= 0 {
				t.Fatalf("%v of %q = %v, %v", scope, text, next, err)
			}
		}
	}
	t.Logf("%d versions: %d valid, %d distinct", len(texts), valid, len(keys))
}

func python(t *testing.T) string {
	for _, name := range []string{"/usr/bin/python3", "python3"} {
		if exec.Command(name, "-c", "import packaging.version").Run() == nil {
			return name
		}
	}
	if testenv.Long() {
		t.Fatal("Python with the packaging module is required")
	}
	t.Skip("Python with the packaging module is not installed")
	return ""
}

func randomPEP440(random *rand.Rand) string {
	pick := func(options ...string) string { return options[random.IntN(len(options))] }
	number := func() string { return pick("0", "0", "1", "1", "01", "2", "10", "240", "20260101") }
	segment := func(labels ...string) string {
		return pick("", "", pick("", ".", "-", "_")+pick(labels...)+pick("", "", ".", "-", "_")+pick("", number(), number()))
	}
	text := pick("", "", "", "v", " V") + pick("", "", "", "", "0!", "1!") + number()
	for range random.IntN(4) {
		text += "." + number()
	}
	text += segment("a", "Alpha", "b", "beta", "c", "RC", "pre", "preview") + segment("post", "rev", "r", "") + segment("dev", "DEV")
	text += pick("", "", "", "\n", "+"+pick("a", "AB", "1a", number())+pick("", ".a", "-"+number(), "_b"))
	if i := random.IntN(len(text)); random.IntN(5) == 0 {
		text = text[:i] + pick("", ".", "-", "+", "!", " ", "x", "é") + text[i+random.IntN(2):]
	}
	return text
}
