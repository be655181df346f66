package fsm_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// validRoot returns a global entity at 1.0.0 without findings.
func validRoot(id string) fsm.Entity { return valid(id, "") }

// valid returns an entity at 1.0.0 without findings of its own. It is linked to its parent, if it has one.
func valid(id, parent string) fsm.Entity {
	e := fsm.Entity{ID: id, Type: fsm.TypeGlobal, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, DisplayName: id,
		Files: []fsm.File{{Path: "package.json", Pattern: `"version": "(.*)"`}}}
	if parent != "" {
		e.Type, e.UpdateStrategy, e.ParentVersionID = fsm.TypeComponent, fsm.LinkedToParent, parent
	}
	return e
}

func withFile(path, pattern string) fsm.Entity {
	e := validRoot("a")
	e.Files = append(e.Files, fsm.File{Path: path, Pattern: pattern})
	return e
}

func with(e fsm.Entity, change func(e *fsm.Entity)) fsm.Entity {
	change(&e)
	return e
}

// findings lists the findings of a report with their class, code and entity.
func findings(r fsm.Report) string {
	var lines []string
	for class, all := range map[string][]fsm.Finding{"error": r.Errors, "warning": r.Warnings, "info": r.Info} {
		for _, f := range all {
			lines = append(lines, fmt.Sprintf("%s %s %s", class, f.Code, f.EntityID))
		}
	}
	return strings.Join(lines, ", ")
}

// TestValidate checks what Validate finds in a set of entities. A finding is written as "SEVERITY CODE ENTITY", and only an error
// makes the set invalid. withFile returns the entity a, with a file that has the given path and pattern.
//
// The rules behind the less obvious cases are:
//   - A cycle is reported once, at its smallest id.
//   - A path must be relative and never leave its directory, on Unix and on Windows.
//   - A chain of parents should end at an entity of the type global, which root has.
//   - An API scope should have an endpoint prefix, and a CLI tool a command name.
func TestValidate(t *testing.T) {
	root, a, b := validRoot("root"), valid("a", "root"), valid("b", "a") // each with its id and its parent
	apiScope := func(e *fsm.Entity) { e.Type = fsm.TypeAPIScope }
	cliTool := func(e *fsm.Entity) { e.Type = fsm.TypeCLITool }
	for name, row := range map[string]struct {
		entities []fsm.Entity
		want     string
	}{
		"nothing to say":        {[]fsm.Entity{b, a, root}, ""},
		"no entities":           {nil, "error NO_ENTITIES "},
		"twice":                 {[]fsm.Entity{root, a, a}, "error DUPLICATE_ID a"},
		"no such parent":        {[]fsm.Entity{root, b}, "error MISSING_PARENT b"},
		"own parent":            {[]fsm.Entity{valid("a", "a")}, "error CYCLE a"},
		"a cycle":               {[]fsm.Entity{root, valid("x", "z"), valid("y", "x"), valid("z", "y"), valid("below", "y")}, "error CYCLE x"},
		"a cycle, independent":  {[]fsm.Entity{with(valid("x", "y"), func(e *fsm.Entity) { e.UpdateStrategy = fsm.Independent }), valid("y", "x")}, "error CYCLE x"},
		"two cycles":            {[]fsm.Entity{valid("d", "c"), valid("c", "d"), valid("a", "b"), valid("b", "a")}, "error CYCLE c, error CYCLE a"},
		"linked to nothing":     {[]fsm.Entity{with(root, func(e *fsm.Entity) { e.UpdateStrategy = fsm.LinkedToParent })}, "error NO_PARENT root"},
		"no version":            {[]fsm.Entity{with(root, func(e *fsm.Entity) { e.CurrentVersion = "" })}, "error BAD_VERSION root"},
		"a bad version":         {[]fsm.Entity{with(root, func(e *fsm.Entity) { e.CurrentVersion = "1.2.x" })}, "error BAD_VERSION root"},
		"a bad default version": {[]fsm.Entity{with(root, func(e *fsm.Entity) { e.Files = []fsm.File{{Path: "a", Pattern: "(a)", DefaultVersion: "x"}} })}, "error BAD_VERSION root"},
		"a lenient version":     {[]fsm.Entity{with(root, func(e *fsm.Entity) { e.CurrentVersion = "v1.0" })}, "info NOT_STRICT_SEMVER root"},
		"a bad pattern":         {[]fsm.Entity{withFile("a", "(")}, "error BAD_PATTERN a"},
		"not RE2":               {[]fsm.Entity{withFile("a", `(?=look)(ahead)`)}, "error BAD_PATTERN a"},
		"a pattern, no group":   {[]fsm.Entity{withFile("a", `\d+`)}, "info NO_GROUP a"},
		"a group not capturing": {[]fsm.Entity{withFile("a", `(?:\d+)`)}, "info NO_GROUP a"},
		"absolute":              {[]fsm.Entity{withFile("/etc/passwd", "(a)")}, "error BAD_PATH a"},
		"absolute on Windows":   {[]fsm.Entity{withFile(`C:\a`, "(a)")}, "error BAD_PATH a"},
		"relative to a drive":   {[]fsm.Entity{withFile(`c:a`, "(a)")}, "error BAD_PATH a"},
		"a network share":       {[]fsm.Entity{withFile(`\\host\a`, "(a)")}, "error BAD_PATH a"},
		"out of the root":       {[]fsm.Entity{withFile("../a", "(a)")}, "error BAD_PATH a"},
		"out and in again":      {[]fsm.Entity{withFile("a/../../root/b", "(a)")}, "error BAD_PATH a"},
		"out, with backslashes": {[]fsm.Entity{withFile(`a\..\..\b`, "(a)")}, "error BAD_PATH a"},
		"a path with a NUL":     {[]fsm.Entity{withFile("a\x00b", "(a)")}, "error BAD_PATH a"},
		"dots that stay inside": {[]fsm.Entity{withFile("./a/../b/...", "(a)")}, ""},
		"a chain to no global":  {[]fsm.Entity{with(root, func(e *fsm.Entity) { e.Type = fsm.TypeDocumentation }), a}, "warning NO_GLOBAL_ANCESTOR a"},
		"no parent, no chain":   {[]fsm.Entity{with(root, func(e *fsm.Entity) { e.Type = fsm.TypeComponent })}, ""},
		"no prefix":             {[]fsm.Entity{root, with(a, apiScope)}, "warning NO_ENDPOINT_PREFIX a"},
		"a prefix":              {[]fsm.Entity{root, with(a, func(e *fsm.Entity) { apiScope(e); e.APIEndpointPrefix = "/api" })}, ""},
		"no command":            {[]fsm.Entity{root, with(a, cliTool)}, "warning NO_COMMAND_NAME a"},
		"a command":             {[]fsm.Entity{root, with(a, func(e *fsm.Entity) { cliTool(e); e.CLICommandName = "a" })}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := fsm.Validate(row.entities)
			if got := findings(r); got != row.want || r.Valid() != !strings.Contains(row.want, "error") {
				t.Errorf("%q, want %q", got, row.want)
			}
		})
	}
}

// TestValidateEntityLooksAtOneOnly checks that ValidateEntity makes the checks that the machine does not make, and leaves those
// that need other entities to the machine. The key of a case is the expected finding, so a missing parent gives none. A trailing
// space only keeps two keys apart.
func TestValidateEntityLooksAtOneOnly(t *testing.T) {
	for want, e := range map[string]fsm.Entity{
		"":                     valid("a", "nobody"),
		"error BAD_VERSION a":  with(validRoot("a"), func(e *fsm.Entity) { e.CurrentVersion = "x" }),
		"error BAD_PATTERN a":  withFile("a", "("),
		"error BAD_PATH a":     withFile("..", "(a)"),
		"info NO_GROUP a":      withFile("a", "a"),
		"error BAD_VERSION a ": with(withFile("a", "(a)"), func(e *fsm.Entity) { e.Files[1].DefaultVersion = "latest" }),
	} {
		r := fsm.ValidateEntity(&e)
		if got := findings(r); got != strings.TrimSuffix(want, " ") {
			t.Errorf("%q, want %q", got, want)
		}
	}
	absent := with(validRoot("a"), func(e *fsm.Entity) { e.CurrentVersion = "" })
	if r := fsm.ValidateEntity(&absent); !r.Valid() {
		t.Error("a put may leave the version out:", r.Errors)
	}
}

// TestLongCycle checks that a cycle of 10,000 parents gives a single error with a short message.
func TestLongCycle(t *testing.T) {
	var entities []fsm.Entity
	for i := range 10_000 {
		entities = append(entities, valid(fmt.Sprint("e", i), fmt.Sprint("e", (i+1)%10_000)))
	}
	r := fsm.Validate(entities)
	if len(r.Errors) != 1 || r.Errors[0].Code != fsm.FindingCycle || len(r.Errors[0].Message) > 400 {
		t.Errorf("%d errors, first %+v", len(r.Errors), r.Errors[0])
	}
}

// TestShape checks that Entity.Check names the one field that a case has made invalid. An empty path means that the
// entity is still valid.
//
// A text must be valid UTF-8, which \xff, \xc3 and \x80 alone are not. Types are in lower case, an id has neither a space nor a
// trailing slash, and every file needs a path.
func TestShape(t *testing.T) {
	long := strings.Repeat("x", fsm.MaxText+1)
	for name, row := range map[string]struct {
		change func(e *fsm.Entity)
		path   string
	}{
		"nothing":           {func(e *fsm.Entity) {}, ""},
		"no version":        {func(e *fsm.Entity) { e.CurrentVersion = "" }, ""},
		"no name":           {func(e *fsm.Entity) { e.DisplayName = "" }, ""},
		"text at its limit": {func(e *fsm.Entity) { e.Description = long[1:] }, ""},
		"id":                {func(e *fsm.Entity) { e.ID = "a b" }, "id"},
		"type":              {func(e *fsm.Entity) { e.Type = "Global" }, "type"},
		"strategy":          {func(e *fsm.Entity) { e.UpdateStrategy = "" }, "updateStrategy"},
		"parent":            {func(e *fsm.Entity) { e.ParentVersionID = "a/" }, "parentVersionId"},
		"version":           {func(e *fsm.Entity) { e.CurrentVersion = long }, "currentVersion"},
		"name":              {func(e *fsm.Entity) { e.DisplayName = "\xff" }, "displayName"},
		"description":       {func(e *fsm.Entity) { e.Description = long }, "description"},
		"prefix":            {func(e *fsm.Entity) { e.APIEndpointPrefix = long }, "apiEndpointPrefix"},
		"command":           {func(e *fsm.Entity) { e.CLICommandName = "\xc3" }, "cliCommandName"},
		"files":             {func(e *fsm.Entity) { e.Files = make([]fsm.File, fsm.MaxPlaces+1) }, "files"},
		"path":              {func(e *fsm.Entity) { e.Files = []fsm.File{{Path: "p"}, {}} }, "files[1].path"},
		"pattern":           {func(e *fsm.Entity) { e.Files = []fsm.File{{Path: "p", Pattern: long[:fsm.MaxPattern+1]}} }, "files[0].pattern"},
		"replacement":       {func(e *fsm.Entity) { e.Files = []fsm.File{{Path: "p", Replacement: long}} }, "files[0].replacement"},
		"file description":  {func(e *fsm.Entity) { e.Files = []fsm.File{{Path: "p", Description: "\x80"}} }, "files[0].description"},
		"default version":   {func(e *fsm.Entity) { e.Files = []fsm.File{{Path: "p", DefaultVersion: long}} }, "files[0].defaultVersion"},
	} {
		t.Run(name, func(t *testing.T) {
			e := with(validRoot("a"), row.change)
			problems := e.Check()
			if row.path == "" && problems != nil || row.path != "" && (len(problems) != 1 || problems[0].Path != row.path || problems[0].Message == "") {
				t.Errorf("%v, want one at %q", problems, row.path)
			}
		})
	}
}

// TestIDs checks which ids are valid. That of an entity has 1 to 256 ASCII letters, digits and characters of @:._~+-/, and no part
// between slashes is empty, "." or "..". That of a registry has 1 to 64 ASCII letters, digits and characters of ._-, and starts
// with a letter or digit.
func TestIDs(t *testing.T) {
	for id, fine := range map[string]bool{
		"global:main": true, "api:glossary:v2.1": true, "@babel/core": true, "a": true, "a/b/c": true, "...": true, "a/.b": true, "-": true,
		"~+_": true, strings.Repeat("x", 256): true,
		"": false, strings.Repeat("x", 257): false, "/": false, "a/": false, "/a": false, "a//b": false, ".": false, "..": false, "a/.": false,
		"../a": false, "a b": false, "a\x00": false, "é": false, "a%2f": false, "a\\b": false,
	} {
		if err := fsm.CheckEntityID(id); (err == nil) != fine {
			t.Errorf("entity id %q: %v", id, err)
		}
	}
	for id, fine := range map[string]bool{
		"tes-registry-v1": true, "a": true, "9._-": true, strings.Repeat("x", 64): true,
		"": false, strings.Repeat("x", 65): false, "-a": false, ".a": false, "_a": false, "a/b": false, "a:b": false, "é": false, "a ": false,
	} {
		if err := fsm.CheckRegistryID(id); (err == nil) != fine {
			t.Errorf("registry id %q: %v", id, err)
		}
	}
}

// TestValidateLongChain checks that Validate copes with the deepest possible registry, in which each entity is the child of the
// next. The test measures no time, so a quadratic walk shows only as a very slow run.
func TestValidateLongChain(t *testing.T) {
	testenv.SkipUnlessWide(t)
	entities := make([]fsm.Entity, fsm.MaxEntities)
	for i := range entities {
		entities[i] = fsm.Entity{ID: fmt.Sprintf("e%d", i), Type: fsm.TypeComponent, CurrentVersion: "1.0.0",
			UpdateStrategy: fsm.LinkedToParent, ParentVersionID: fmt.Sprintf("e%d", i+1), DisplayName: "E"}
	}
	last := &entities[len(entities)-1]
	last.ParentVersionID, last.UpdateStrategy = "", fsm.Independent

	// The chain ends in a component, so every entity with a parent is warned that it has no global ancestor.
	if r := fsm.Validate(entities); !r.Valid() || len(r.Warnings) != len(entities)-1 {
		t.Errorf("%d errors, %d warnings", len(r.Errors), len(r.Warnings))
	}

	// Add three errors: a missing parent at the end of the chain, and an absolute path and a bad pattern in e0.
	last.ParentVersionID = "nobody" // a chain that does not end gives no warning
	entities[0].Files = []fsm.File{{Path: "/a", Pattern: "("}}
	if r := fsm.Validate(entities); len(r.Errors) != 3 || r.Errors[0].EntityID != "e0" || len(r.Warnings) != 0 {
		t.Errorf("%v, %d warnings", r.Errors, len(r.Warnings))
	}
}

// TestExampleRegistry checks that the registry that tesd dev starts with is valid, and that a bump of everything gives
// each entity a higher version in strict SemVer.
func TestExampleRegistry(t *testing.T) {
	b, err := os.ReadFile("../cmd/tesd/example-registry.json")
	if err != nil {
		t.Fatal(err)
	}
	var example struct{ Entities []fsm.Entity }
	if err := json.Unmarshal(b, &example); err != nil {
		t.Fatal(err)
	}
	if report := fsm.Validate(example.Entities); !report.Valid() {
		t.Fatal(report.Errors)
	}
	results := apply(fsm.New(), genesis(),
		fsm.Command{Registry: defaultRegistry, Op: fsm.Migrate{Source: "test", Entities: example.Entities}}, patchOf(""))
	if len(results[2].Entities) != len(example.Entities) {
		t.Errorf("%d of %d entities are raised", len(results[2].Entities), len(example.Entities))
	}
	for _, c := range results[2].Transaction.Changes {
		old, err := fsm.ParseVersion(c.OldVersion)
		next, _ := fsm.ParseVersion(c.NewVersion)
		if err != nil || !fsm.IsStrict(c.NewVersion) || next.Compare(old) <= 0 {
			t.Errorf("%s is raised from %q to %q", c.EntityID, c.OldVersion, c.NewVersion)
		}
	}
}
