package fsm_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// storedEdits is the part of a transaction's request that lists the edits.
type storedEdits struct {
	Edits     json.RawMessage
	MoreEdits bool
}

// machineWith returns a machine at a feature level that has app, and the entities lib and kit.
func machineWith(t *testing.T, level uint64, app fsm.Entity) *fsm.Machine {
	t.Helper()
	m := smallMachine(setup{historyKeep: keepAll})
	create := fsm.Apply{Entities: []fsm.Entity{app, entityAtVersion("lib", "1.0.0"), entityAtVersion("kit", "1.0.0")}}
	if refusal := m.Apply(systemEntry(m, fsm.Upgrade{Level: level}, create))[1].Refusal; refusal != nil {
		t.Fatal(refusal)
	}
	return m
}

// redefine applies a definition, and returns the edits that its transaction has stored.
func redefine(t *testing.T, m *fsm.Machine, app fsm.Entity) (stored storedEdits) {
	t.Helper()
	result := m.Apply(systemEntry(m, fsm.Apply{Entities: []fsm.Entity{app}}))[0]
	if result.Transaction == nil {
		t.Fatalf("the apply has made no transaction: %v", result.Refusal)
	}
	if err := json.Unmarshal(result.Transaction.Request, &stored); err != nil {
		t.Fatal(err)
	}
	return stored
}

// lines returns each edit as "FIELD: OLD → NEW", with "-" for no value and "?" for an omitted one.
func (s storedEdits) lines(t *testing.T) (lines []string) {
	t.Helper()
	var edits []struct {
		Field, Old, New string
		OldOmitted      bool
	}
	if err := json.Unmarshal(s.Edits, &edits); err != nil {
		t.Fatal(err)
	}
	for _, e := range edits {
		if e.OldOmitted {
			e.Old += "?"
		}
		lines = append(lines, fmt.Sprintf("%s: %s → %s", e.Field, cmp.Or(e.Old, "-"), cmp.Or(e.New, "-")))
	}
	return lines
}

// TestEveryFieldHasEdits checks that the history names each field that an edit changes, and keeps
// the old value only if that cannot be free text. A new field fails until it has a case here.
func TestEveryFieldHasEdits(t *testing.T) {
	type e = fsm.Entity
	before := func() e {
		return e{
			ID: "app", Type: fsm.TypeComponent, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, ParentVersionID: "lib",
			DisplayName: "a", Description: "a", APIEndpointPrefix: "a", CLICommandName: "a",
			Scheme: "pep440", Group: new("a"), Labels: map[string]string{"hook": "a"},
			DependsOn: []fsm.Dependency{{ID: "lib", From: "patch"}},
			Files: []fsm.File{{
				Path: "a", Pattern: "a", Replacement: "a", Description: "a", DefaultVersion: "1.0.0", Required: true, From: "minor",
			}},
		}
	}
	cases := map[string]struct {
		change func(*e)
		want   string
	}{
		"Entity.Type":              {func(e *e) { e.Type = fsm.TypeCLITool }, "type: component → cli-tool"},
		"Entity.UpdateStrategy":    {func(e *e) { e.UpdateStrategy = fsm.LinkedToParent }, "updateStrategy: independent → linked-to-parent"},
		"Entity.ParentVersionID":   {func(e *e) { e.ParentVersionID = "kit" }, "parentVersionId: lib → kit"},
		"Entity.Files":             {func(e *e) { e.Files = nil }, "files[0]: ? → -"},
		"Entity.DisplayInUI":       {func(e *e) { e.DisplayInUI = true }, "displayInUi: false → true"},
		"Entity.DisplayName":       {func(e *e) { e.DisplayName = "b" }, "displayName: ? → b"},
		"Entity.Description":       {func(e *e) { e.Description = "" }, "description: ? → -"},
		"Entity.APIEndpointPrefix": {func(e *e) { e.APIEndpointPrefix = "b" }, "apiEndpointPrefix: ? → b"},
		"Entity.CLICommandName":    {func(e *e) { e.CLICommandName = "b" }, "cliCommandName: ? → b"},
		"Entity.DependsOn":         {func(e *e) { e.DependsOn = nil }, "dependsOn.lib: patch → -"},
		"Entity.Scheme":            {func(e *e) { e.Scheme = "numeric" }, "scheme: pep440 → numeric"},
		"Entity.Group":             {func(e *e) { e.Group = new("b") }, "group: ? → b"},
		"Entity.Labels":            {func(e *e) { e.Labels = map[string]string{"from": "b"} }, "labels.from: - → b, labels.hook: ? → -"},
		"Entity.Formerly":          {func(e *e) { e.Formerly = new("old") }, "formerly: - → old"},
		"File.Path":                {func(e *e) { e.Files[0].Path = "b" }, "files[0].path: ? → b"},
		"File.Pattern":             {func(e *e) { e.Files[0].Pattern = "b" }, "files[0].pattern: ? → b"},
		"File.Replacement":         {func(e *e) { e.Files[0].Replacement = "b" }, "files[0].replacement: ? → b"},
		"File.Description":         {func(e *e) { e.Files[0].Description = "b" }, "files[0].description: ? → b"},
		"File.DefaultVersion":      {func(e *e) { e.Files[0].DefaultVersion = "2.0.0" }, "files[0].defaultVersion: ? → 2.0.0"},
		"File.Required":            {func(e *e) { e.Files[0].Required = false }, "files[0].required: true → -"},
		"File.From":                {func(e *e) { e.Files[0].From = "major" }, "files[0].from: minor → major"},
		"Dependency.ID":            {func(e *e) { e.DependsOn[0].ID = "kit" }, "dependsOn.kit: - → patch, dependsOn.lib: patch → -"},
		"Dependency.From":          {func(e *e) { e.DependsOn[0].From = "major" }, "dependsOn.lib: patch → major"},
	}
	notEditable := []string{"Entity.ID", "Entity.CurrentVersion"}
	for _, structure := range []reflect.Type{reflect.TypeFor[e](), reflect.TypeFor[fsm.File](), reflect.TypeFor[fsm.Dependency]()} {
		for field := range structure.Fields() {
			name := structure.Name() + "." + field.Name
			if slices.Contains(notEditable, name) {
				continue
			}
			t.Run(name, func(t *testing.T) {
				c, ok := cases[name]
				if !ok {
					t.Fatal("this field has no case: add it to flatten in op_put_edits.go, and then to this test")
				}
				m := machineWith(t, fsm.MaxLevel, before())
				after := before()
				c.change(&after)

				got := strings.Join(redefine(t, m, after).lines(t), ", ")

				if got != c.want {
					t.Errorf("the edits are %q, want %q", got, c.want)
				}
			})
		}
	}
}

// appWithFiles returns an entity with files that are written as PATH:PATTERN.
func appWithFiles(files ...string) fsm.Entity {
	app := entityAtVersion("app", "1.0.0")
	for _, file := range files {
		path, pattern, _ := strings.Cut(file, ":")
		app.Files = append(app.Files, fsm.File{Path: path, Pattern: pattern})
	}
	return app
}

// TestEditsOfFiles checks that a file has no edits just because another one has moved it.
func TestEditsOfFiles(t *testing.T) {
	for name, c := range map[string]struct{ before, after, want string }{
		"one of two patterns for a path": {before: "a:1 a:2", after: "a:1 a:3", want: "files[1].pattern: ? → 3"},
		"files at both ends": {
			before: "a:1 b:1", after: "x:2 a:1 b:1 y:3",
			want: "files[0].path: - → x, files[0].pattern: - → 2, files[3].path: - → y, files[3].pattern: - → 3",
		},
		"a removal before a change": {before: "a:1 b:1 c:1", after: "b:2 c:1", want: "files[0].pattern: ? → 2, files[0]: ? → -"},
		"one of two equal files":    {before: "a:1 a:1", after: "a:1", want: "files[1]: ? → -"},
		"another order":             {before: "a:1 b:1", after: "b:1 a:1", want: ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := machineWith(t, fsm.MaxLevel, appWithFiles(strings.Fields(c.before)...))

			got := strings.Join(redefine(t, m, appWithFiles(strings.Fields(c.after)...)).lines(t), ", ")

			if got != c.want {
				t.Errorf("the edits are %q, want %q", got, c.want)
			}
		})
	}
}

// appWithPatterns returns an entity with many patterns of about 100 bytes for one path.
func appWithPatterns(count int, prefix string) fsm.Entity {
	var files []string
	for i := range count {
		files = append(files, fmt.Sprintf("values.yaml:%s%0100d", prefix, i))
	}
	return appWithFiles(files...)
}

// TestEditsOfOneEntityAreLimited checks that the limit also ends the list within an entity.
func TestEditsOfOneEntityAreLimited(t *testing.T) {
	m := machineWith(t, fsm.MaxLevel, appWithPatterns(3000, "old"))

	stored := redefine(t, m, appWithPatterns(3000, "new"))

	if size := len(stored.Edits); size < 255<<10 || size > 256<<10 || !stored.MoreEdits {
		t.Errorf("the edits have %d bytes, and moreEdits is %t; want just under 256 KiB, and true", size, stored.MoreEdits)
	}
}

// TestEditsTakeLinearTime checks that an edit of many patterns for one path cannot stall the
// machine. It counts allocated bytes, because those do not depend on the computer's speed.
func TestEditsTakeLinearTime(t *testing.T) {
	for _, level := range []uint64{11, fsm.MaxLevel} {
		m := machineWith(t, level, appWithPatterns(3000, "old"))
		app := appWithPatterns(3000, "new")
		var before, after runtime.MemStats

		runtime.ReadMemStats(&before)
		redefine(t, m, app)
		runtime.ReadMemStats(&after)

		if allocated := (after.TotalAlloc - before.TotalAlloc) >> 20; allocated > 100 {
			t.Errorf("at level %d, an edit of 3,000 patterns allocates %d MiB, want at most 100", level, allocated)
		}
	}
}
