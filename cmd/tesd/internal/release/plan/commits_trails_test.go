package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// textsCancel judges the texts of a file before and after an original and its revert. Each letter is a line.
func textsCancel(texts ...string) bool {
	var t trail
	old := make(OldFiles)
	for i, text := range texts {
		t = append(t, fileAt{commit: fmt.Sprint(i)})
		old[t[i].name()] = []byte(strings.Join(strings.Split(text, ""), "\n"))
	}
	return t.cancels(old)
}

// TestTrails checks that a commit and its revert cancel only if every line of the file is back in its place, whatever other
// commits have changed in between. The texts are the file before and after the commit, and then before and after the revert. Each
// letter is a line.
func TestTrails(t *testing.T) {
	many := strings.Repeat("n", maxDistance+1)
	for _, c := range []struct {
		name  string
		texts []string
		want  bool
	}{
		{name: "both neighbors have changed", texts: []string{"abc", "aXc", "mXn", "mbn"}, want: true},
		{name: "a swap is undone", texts: []string{"abc", "bac", "bacn", "abcn"}, want: true},
		{name: "the revert leaves a swap alone", texts: []string{"ab", "ba"}},
		{name: "a swap stays", texts: []string{"abc", "bacX", "bacXn", "bacn"}},
		{name: "a line stays", texts: []string{"ab", "aXYb", "aXYbn", "aXbn"}},
		{name: "a line comes back elsewhere", texts: []string{"abc", "bc", "bcn", "bacn"}},
		{name: "an equal line is removed", texts: []string{"Xab", "XabX", "XanbX", "anbX"}},
		{name: "too much has changed in between", texts: []string{"a", "Xa", "Xa" + many, "a" + many}},
	} {
		if got := textsCancel(c.texts...); got != c.want {
			t.Errorf("%s: the changes cancel: %v, want %v", c.name, got, c.want)
		}
	}
}

// TestRandomTrails checks that only an exact revert cancels a commit. The commit rewrites the first half of a file, other commits
// change the second half, and the revert restores the old lines in a random order. Each character is a line, and lines repeat
// often.
func TestRandomTrails(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	half := func() string {
		text := make([]byte, random.IntN(5))
		for i := range text {
			text[i] = "abc"[random.IntN(3)]
		}
		return string(text)
	}
	for range 5000 {
		before, after := half(), half()
		oldRest, newRest := "01234567"+half(), "01234567"+half()
		reverted := []byte(before)
		random.Shuffle(len(reverted), func(i, j int) { reverted[i], reverted[j] = reverted[j], reverted[i] })

		texts := []string{before + oldRest, after + oldRest, after + newRest, string(reverted) + newRest}
		if got, want := textsCancel(texts...), slices.Equal(reverted, []byte(before)); got != want {
			t.Fatalf("%q: the changes cancel: %v, want %v", texts, got, want)
		}
	}
}
