package yamlfile

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// TestParseRejectsCheaply checks that invalid YAML is refused with at most 1 MiB of memory, even if its aliases form a
// loop or expand exponentially.
func TestParseRejectsCheaply(t *testing.T) {
	// nested returns twelve levels of anchors, each of which refers nine times to the one before.
	nested := func(first, next string) string {
		text := "a0: &a0 " + first + "\n"
		for i := range 12 {
			text += fmt.Sprintf("a%d: &a%[1]d "+next+"\n", i+1, strings.Repeat(fmt.Sprintf("*a%d,", i), 9))
		}
		return text
	}
	for text, want := range map[string]string{
		nested("[]", "[%s]"):           "aliases make it too long",
		nested("{}", "{<<: [%s]}"):     "aliases make it too long",
		"- id: a\n  <<: &m [*m, *m]\n": "line 2, column 7: the file is nested too deeply",
		"a: 1\n---\n&a {<<: *a}":       "nested too deeply",
		"<<: [{a: 1}, b]":              "line 1, column 14: the file uses << with",
		"? [a]\n: 1":                   "line 1, column 3: the file has a key that",
		"a: 1\nb: \xff":                "line 2, column 4: the file has a character that is not UTF-8",
		"a: @b":                        "line 1, column 4: the file is not valid YAML",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Parse([]byte(text))
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; err == nil || !strings.Contains(err.Error(), want) || used > 1<<20 {
			t.Errorf("Parse(%q) allocated %d bytes and returned %v, want %q", text, used, err, want)
		}
	}
}

// TestParseNamesInvisibleCharacters checks that a syntax error caused by a character that looks like a space names that
// character and its position.
func TestParseNamesInvisibleCharacters(t *testing.T) {
	const invisible = "the file is not valid YAML: the line has an invisible character, "
	for text, want := range map[string]string{
		"id:\u00a0a\nb: 1":                   "line 1, column 4: " + invisible + "U+00A0",
		"\ufeffid:\u3000a\nb: 1":             "line 1, column 4: " + invisible + "U+3000",
		"id:\u200ba\n\n\nb: 1":               "line 1, column 4: " + invisible + "U+200B",
		"a: 1\nb:\u00a0\n  - x\n  - y\nc: 1": "line 2, column 3: " + invisible + "U+00A0",
		"- a: 1\n-\u00a0b: 1":                "line 2, column 2: " + invisible + "U+00A0",
		"a: \"1\"\u202f\nb: 1":               "line 1, column 7: " + invisible + "U+202F",
		// Inside quotes, the character is harmless, so it is not blamed for the mistake in line 3.
		"a: \"Note\u00a0: x\"\nb: 1\nc: d: e": "line 3, column 5: the file is not valid YAML: unexpected colon",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("Parse(%q) returned %v, want %q", text, err, want)
		}
	}
}

// TestParseDoesNotBlameHarmlessCharacters checks that a no-break space inside quotes is not named as the cause of an
// unrelated error.
func TestParseDoesNotBlameHarmlessCharacters(t *testing.T) {
	for _, directive := range []string{"", "%YAML 1.2\n---\n"} {
		text := directive + "a: \"Note\u00a0: x\"\nc: d: e"
		_, err := Parse([]byte(text))
		if err == nil || !strings.Contains(err.Error(), "unexpected colon") {
			t.Errorf("Parse(%q) returned %v, want an error about the colon", text, err)
		}
	}
}

// TestMergePrecedence checks that a mapping's own keys win over merged ones, and earlier merged mappings over later
// ones. Each value names the mapping that it comes from.
func TestMergePrecedence(t *testing.T) {
	documents, err := Parse([]byte("- &x {a: x, b: x, <<: {c: inner}}\n- {<<: [*x, {b: y, c: y, d: y}], a: own}"))
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for key, value := range Members(documents[0].Content[0].Content[1]) {
		got += key.Value + "=" + value.Value + " "
	}
	if want := "a=own b=x c=inner d=y "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
