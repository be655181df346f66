package wire

import (
	stdjson "encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// TestDecodeFaults checks that each mistake in the body of a batch is reported with its path. A body is readable if the
// decoder could go on to its end.
func TestDecodeFaults(t *testing.T) {
	const unknown = "is not a known field; the fields are requests, dryRun"
	for _, c := range []struct {
		name, body string
		readable   bool
		want       []fsm.Problem
	}{
		{name: "valid", body: `{"requests":[{"scope":"patch"}]}`, readable: true, want: nil},
		{name: "null within a text", body: `{"requests":[{"scope":"patch","reason":"null"}]}`, readable: true, want: nil},
		{name: "byte-order mark", body: "\uFEFF" + `{"requests":[{"scope":"patch"}]}`, readable: true, want: nil},
		{name: "empty", body: "", readable: false, want: []fsm.Problem{{Path: "", Message: "is empty"}}},
		{
			name:     "array",
			body:     "[1]",
			readable: false,
			want:     []fsm.Problem{{Path: "", Message: "must be an object, not an array; put the array into the field requests"}},
		},
		{
			name:     "cut off within",
			body:     `{"requests":[{"scope":"pa`,
			readable: false,
			want:     []fsm.Problem{{Path: "requests[0].scope", Message: "is not valid JSON: the text ends too early (line 1, column 26)"}},
		},
		{
			name:     "trailing",
			body:     `{} {}`,
			readable: false,
			want:     []fsm.Problem{{Path: "", Message: "is not valid JSON: another value begins here; put all into one array (line 1, column 4)"}},
		},
		{
			name:     "syntax hides the rest",
			body:     `{"x":1,"requests":[}`,
			readable: false,
			want:     []fsm.Problem{{Path: "requests", Message: "is not valid JSON: invalid character '}' at start of value (line 1, column 20)"}},
		},
		{
			name:     "values of the wrong type",
			body:     `{"requests":[1,"a",true,[],{"scope":{},"reason":[],"cascade":"x","entityId":false}]}`,
			readable: true,
			want: []fsm.Problem{
				{Path: "requests[0]", Message: `must be an object, not a number; write {"scope": ...}`},
				{Path: "requests[1]", Message: `must be an object, not a string; write {"scope": ...}`},
				{Path: "requests[2]", Message: `must be an object, not true or false; write {"scope": ...}`},
				{Path: "requests[3]", Message: `must be an object, not an array; write {"scope": ...}`},
				{Path: "requests[4].scope", Message: "must be a string, not an object"},
				{Path: "requests[4].reason", Message: "must be a string, not an array"},
				{Path: "requests[4].cascade", Message: "must be true or false, not a string"},
				{Path: "requests[4].entityId", Message: "must be a string, not true or false; put it in quotes"},
			},
		},
		{
			name:     "nulls",
			body:     `{"requests":[null,{"scope":null}],"dryRun":null}`,
			readable: true,
			want: []fsm.Problem{
				{Path: "requests[0]", Message: "must not be null"},
				{Path: "requests[1].scope", Message: "must not be null"},
				{Path: "dryRun", Message: "must not be null"},
			},
		},
		{
			name:     "unknown and repeated names",
			body:     `{"a.b":1,"":2,"dryRun":true,"dryRun":false,"\u00e4":{"x":[1,{}]},"DryRun":0}`,
			readable: true,
			want: []fsm.Problem{
				{Path: `["a.b"]`, Message: unknown},
				{Path: `[""]`, Message: unknown},
				{Path: "dryRun", Message: "is given more than once"},
				{Path: `["ä"]`, Message: unknown},
				{Path: "DryRun", Message: "is not a known field; did you mean dryRun?"},
				{Path: "requests", Message: "is required"},
			},
		},
		{
			name:     "a long name is cut to 64 characters",
			body:     `{"` + strings.Repeat(".", 1<<20) + `":1}`,
			readable: true,
			want:     []fsm.Problem{{Path: `["` + strings.Repeat(".", 64) + `…"]`, Message: unknown}, {Path: "requests", Message: "is required"}},
		},
		{
			name:     "more than 256 requests",
			body:     `{"requests":[` + strings.Repeat(`{"scope":"patch"},`, 256) + `1,"x",{"a":[]}],"a":1}`,
			readable: false,
			want: []fsm.Problem{
				{Path: "requests", Message: "has more than 256 elements"},
			},
		},
		{
			name:     "at the depth limit of 32, counting the outer object",
			body:     `{"x":` + strings.Repeat("[", 31) + strings.Repeat("]", 31) + `}`,
			readable: true,
			want:     []fsm.Problem{{Path: "x", Message: unknown}, {Path: "requests", Message: "is required"}},
		},
		{
			name:     "one level beyond that limit",
			body:     `{"x":` + strings.Repeat("[", 32) + strings.Repeat("]", 32) + `}`,
			readable: true,
			want:     []fsm.Problem{{Path: "x", Message: "is nested deeper than 32"}, {Path: "requests", Message: "is required"}},
		},
		{
			name:     "beyond the JSON parser's own limit of 10,000 levels",
			body:     `{"requests":` + strings.Repeat(`[`, 100000),
			readable: false,
			want:     []fsm.Problem{{Path: "requests[0]", Message: "is not valid JSON: exceeded max depth (line 1, column 10012)"}},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			var b BatchInput
			var f Faults
			if readable := decode([]byte(c.body), "", &b, &f); readable != c.readable {
				t.Errorf("readable is %v", readable)
			}
			if diff := cmp.Diff(c.want, f.List(), cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("faults (-want +got):\n%s", diff)
			}
		})
	}
}

// TestDecodeKeepsTheRest checks that the valid parts of a batch are still decoded after mistakes, here the unknown field x and the
// 7 in place of a request.
func TestDecodeKeepsTheRest(t *testing.T) {
	var b BatchInput
	var f Faults
	decode([]byte(`{"requests":[{"scope":"patch","x":1},7,{"scope":"minor","cascade":false}],"dryRun":true}`), "", &b, &f)
	if len(b.Requests) != 3 || b.Requests[0].Scope != "patch" || b.Requests[2].Scope != "minor" || *b.Requests[2].Cascade || !b.DryRun {
		t.Errorf("read %+v", b)
	}
}

// TestDecodeStopsEarly checks that the decoder gives up once it has found too many errors or elements. The test uses
// texts that are cut off. A decoder that read them to the end would report the syntax error.
func TestDecodeStopsEarly(t *testing.T) {
	const more = "has more errors than are listed"
	const entity = `{"id":"a","currentVersion":"1"`
	for _, c := range []struct{ start, element, want string }{
		{`{"entities":[`, `{},`, more},
		{`{"entities":[`, `1,`, more},
		{`{`, `"x":1,`, more},
		{`{"entities":[` + entity + `,"files":[`, `{},`, more},
		{`{"entities":[` + entity + `,"dependsOn":[`, `{"id":"b"},`, fmt.Sprintf("has more than %d elements", fsm.MaxDependencies)},
	} {
		var m MigrateInput
		var f Faults
		readable := decode([]byte(c.start+strings.Repeat(c.element, 20_000)), "", &m, &f)
		f.Add("source", "follows from the missing rest") // must not be listed after the decoder has stopped
		if list := f.List(); readable || list[len(list)-1].Message != c.want {
			t.Errorf("%s%s: readable is %t, and the last error is %v", c.start, c.element, readable, list[len(list)-1])
		}
	}
}

// FuzzDecode reads any body. It must not panic, and what it accepts must have the meaning that
// encoding/json gives it.
func FuzzDecode(f *testing.F) {
	for _, seed := range []string{
		`{"scope":"patch","entityId":"a","cascade":false,"dryRun":true,"expectedVersion":"1","reason":"null"}`,
		`{"requests":[{"scope":"major"},{"scope":null}],"dryRun":false}`,
		`{"source":"s","entities":[{"id":"a","files":[{"path":"p","required":true}],"displayInUi":true}]}`,
		`{"scope":"a","scope":"b"}`, "{\"scope\":\"\xff\"}", `{"reason":"\ud800"}`, `{"reason":"\ud83d\ude00"}`, `{"x":[[[[]]]]} `, `nul`, `{"scope":1e9}`,
		`{"type":"ping","timestamp":-1}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		checkDecode[client.BumpRequest](t, body)
		checkDecode[BatchInput](t, body)
		checkDecode[MigrateInput](t, body)
		checkDecode[plainMessage](t, body)
		var f Faults
		if op, _, ok := ReadBatchFile(body, &f); ok == (op == nil) || !ok && len(f.List()) == 0 {
			t.Fatalf("%q: read as %v, %v with %d errors", body, op, ok, len(f.List()))
		}
	})
}

func checkDecode[T any](t *testing.T, text []byte) {
	var v, standard T
	var f Faults
	if readable := decode(text, "", &v, &f); !readable && len(f.list) == 0 {
		t.Fatalf("%q is not readable, and has no fault", text)
	}
	if len(f.list) > 0 {
		return
	}
	if err := stdjson.Unmarshal(text, &standard); err != nil {
		t.Fatalf("%q: encoding/json refuses it: %v", text, err)
	}
	if diff := cmp.Diff(standard, v, cmpopts.EquateEmpty(), cmp.AllowUnexported(v)); diff != "" {
		t.Fatalf("%q (-encoding/json +decode):\n%s", text, diff)
	}
}

// BenchmarkDecode reads the body of a bump.
func BenchmarkDecode(b *testing.B) {
	raw := []byte(`{"scope":"patch","entityId":"component:checkout","expectedVersion":"1.2.3"}`)
	var r Reader
	b.ReportAllocs()
	for b.Loop() {
		var v client.BumpRequest
		var f Faults
		r.Read(raw, &v, &f)
	}
}

// TestEntityHasOneJSON checks that package client has all fields of an entity: without one, it would be lost
// in the conversion.
func TestEntityHasOneJSON(t *testing.T) {
	names := func(v any) (names []string) {
		for _, field := range reflect.VisibleFields(reflect.TypeOf(v)) {
			names = append(names, strings.TrimSuffix(field.Tag.Get("json"), ",omitzero"))
		}
		return names
	}
	for _, pair := range [][2]any{{fsm.Entity{}, client.Entity{}}, {fsm.File{}, client.File{}}} {
		if diff := cmp.Diff(names(pair[0]), names(pair[1])); diff != "" {
			t.Errorf("%T (-fsm +client):\n%s", pair[0], diff)
		}
	}
}
