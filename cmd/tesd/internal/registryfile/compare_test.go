package registryfile

import (
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
)

// TestEveryFieldIsCompared checks that a diff lists each field in which two entities differ, by its name in JSON. One entity has
// a value in every field, and the other has only an id.
func TestEveryFieldIsCompared(t *testing.T) {
	full := client.Entity{
		ID: "a", Type: "t", CurrentVersion: "v", UpdateStrategy: "u", ParentVersionID: "p",
		Files:       []client.File{{Path: "p", Pattern: "t", Replacement: "r", Description: "d", DefaultVersion: "v", Required: true, From: "minor"}},
		DisplayInUI: true, DisplayName: "n", Description: "d", APIEndpointPrefix: "x", CLICommandName: "c",
		DependsOn: []client.Dependency{{ID: "b", From: "major"}},
		Scheme:    "counter", Group: new("g"), Labels: map[string]string{"owner": "o"}, Formerly: new("z"),
	}
	for field, value := range reflect.ValueOf(full).Fields() {
		if value.IsZero() {
			t.Fatalf("the test must give %s a value", field.Name)
		}
	}
	var fields []string
	for _, f := range Compare([]client.Entity{full}, []client.Entity{{ID: "a"}}).Changed[0].Fields {
		fields = append(fields, f.Field)
	}
	want := []string{
		"type", "currentVersion", "updateStrategy", "parentVersionId",
		"files[0].path", "files[0].pattern", "files[0].replacement", "files[0].description", "files[0].defaultVersion", "files[0].required", "files[0].from",
		"displayInUi", "displayName", "description", "apiEndpointPrefix", "cliCommandName",
		"dependsOn[0].id", "dependsOn[0].from", "scheme", "group", "labels.owner", "formerly",
	}
	if diff := cmp.Diff(want, fields); diff != "" {
		t.Errorf("the fields that differ (-want +got):\n%s", diff)
	}
}
