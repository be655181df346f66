package registryfile_test

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/internal/text/textfile"
)

func TestFilesAsEditorsSaveThem(t *testing.T) {
	for _, example := range []string{"", "\ufeff", "\r\n", "\xff\xfe\r\x00\n\x00", "\xfe\xff"} {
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
