package registryfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/textfile"
)

// TestFilesAsEditorsSaveThem checks that a registry file in JSON or YAML is read in UTF-8 and UTF-16, with a byte order
// mark, and with CRLF. Each example is a short text in one such format.
func TestFilesAsEditorsSaveThem(t *testing.T) {
	for _, example := range []string{
		"",                     // UTF-8
		"\ufeff",               // UTF-8 with a byte order mark
		"\r\n",                 // UTF-8 with CRLF
		"\xff\xfe\r\x00\n\x00", // UTF-16LE with CRLF
		"\xfe\xff",             // UTF-16BE
	} {
		_, format, _ := textfile.Decode([]byte(example))
		for _, text := range []string{
			"[\n{\"id\": \"app\", \"currentVersion\": \"1.0.0\"}]",
			"- id: app\n  currentVersion: 1.0.0",
			"[{id: app, currentVersion: 1.0.0}]\n",
			`[{"id": "app", currentVersion: 1.0.0}]`,
		} {
			raw := format.Encode([]byte(text))
			entities, report := registryfile.Read(raw)
			if err := report.Err(); err != nil || len(entities) != 1 || entities[0].CurrentVersion != "1.0.0" {
				t.Errorf("%q: got %v, %v", raw, entities, err)
			}
		}
	}
}

// TestFilesAsPeopleWriteThem checks that empty fields, document markers and a counter without quotes are accepted, and
// that ambiguous YAML gets an error.
func TestFilesAsPeopleWriteThem(t *testing.T) {
	const counter = "- id: app\n  scheme: counter\n  currentVersion: 41\n"
	for text, wantError := range map[string]string{
		"---\n" + counter + "---\n# generated\n":                         "",
		counter + "  description:\n  files:\n  labels: ~\n  formerly:\n": "",
		`[{"id": "app", "scheme": "counter", "currentVersion": 41}]`:     "",
		counter + "---\n" + counter:                                      "second YAML document",
		counter + "  labels:\n    group:\n":                              "labels.group: has no value",
		// Inside braces, a comma ends the description, so "small" becomes a key.
		"- {id: app, currentVersion: 41, description: fast, small}": "small: is not a known field",
		// As a number, 1.10 is the same as 1.1.
		"- {id: app, currentVersion: 1.10}": "put it in quotes",
		"- {id: app, currentVersion: }":     "currentVersion: is required",
	} {
		entities, report := registryfile.Read([]byte(text))
		err := report.Err()
		if wantError == "" && (err != nil || entities[0].CurrentVersion != "41") || !strings.Contains(fmt.Sprint(err), wantError) {
			t.Errorf("%q: got %v and the error %v, want the error %q", text, entities, err, wantError)
		}
	}
}

// TestMergeFillsEmptyFields checks that Merge fills keys that have no value, and writes 1.10 so that it is not read as
// a number.
func TestMergeFillsEmptyFields(t *testing.T) {
	found := fsm.Entity{ID: "app", CurrentVersion: "1.10", Group: new("g"), Files: []fsm.File{{Path: "VERSION", Pattern: "(.+)"}}}
	const text = "- id: app\n  currentVersion: 1\n  group:\n  files:\n---\n"
	merged, _, err := registryfile.Merge([]byte(text), []fsm.Entity{found}, func(string, fsm.File) bool { return true })
	got, report := registryfile.Read(merged)
	if err != nil || report.Err() != nil || got[0].CurrentVersion != "1.10" || got[0].Group == nil || len(got[0].Files) != 1 {
		t.Errorf("the merge gave %v, %v:\n%s", err, report.Err(), merged)
	}
}
