package registryfile

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// FuzzRead checks that any input is either rejected with positions inside the file, or survives a round trip and a merge.
func FuzzRead(f *testing.F) {
	for _, text := range []string{
		``, `null`, `[]`, `[null]`, `{}`, `{"entities":[]}`, `{"entities":{}}`, `{"entities":[{"id":"a"}]}`, `[{"files":[{}]}]`,
		`{"revision":-1}`, `{"revision":1e9}`, `{"a\u0000b":1}`, `{"entities":[{"id":"\ud800"}]}`, `[[[[`, `{"entities":[],"entities":[]}`,
		"- id: a\n  currentVersion: '1'\n", "a: &x [1]\nb: *x\n<<: {c: 1}", "a: &a [*a]", "- &a {id: a, <<: *a}", "# x", "- 0x1F\n- .inf\n- ~\n- !x y",
		`[{"id":"a","type":"global","currentVersion":"1","updateStrategy":"independent","files":[],"displayInUi":true,"displayName":""}]`,
		"- id: a\n  <<: &m [*m, *m]\n", "<<: {entities: [{id: a, currentVersion: '1'}]}", "- {id: a, displayInUi: !!bool 'true,\"x\":1'}",
		"---\n", "id: a\n", "- scope: patch\n", "\uFEFF[{\"id\":\"a\\/b\",\"currentVersion\":\"1.0.0\"}]",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		ReadEntity([]byte(text)) // must not panic
		ReadBatch([]byte(text))
		entities, report := Read([]byte(text))
		for _, e := range report.Errors {
			if e.Message == "" || e.Line > len(text)+1 || e.Column > len(text)+1 {
				t.Fatalf("bad finding: %#v", e)
			}
		}
		if report.Valid != (report.Err() == nil) {
			t.Fatalf("valid is %t, but the error is %v", report.Valid, report.Err())
		}
		if !report.Valid {
			return
		}
		added := []fsm.Entity{{ID: "added-by-merge", CurrentVersion: "1.0.0"}}
		if merged, _, err := Merge([]byte(text), added, func(string, fsm.File) bool { return false }); err == nil {
			after, report := Read(merged)
			if len(after) != len(entities)+1 || !cmp.Equal(entities, after[:len(entities)]) {
				t.Fatalf("the merge changed other entities (%v):\n%s", report.Err(), merged)
			}
		}
		written, err := json.Marshal(wire.Entities(entities))
		if err != nil {
			t.Fatal(err)
		}
		again, _ := Read(written)
		if diff := cmp.Diff(entities, again); diff != "" {
			t.Fatalf("the second result differs (-first +second):\n%s", diff)
		}
	})
}
