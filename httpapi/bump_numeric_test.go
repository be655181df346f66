package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// startNumeric creates the numeric entity agent with some releases, the lowest first. The entities
// left and right get the same releases, and form a group.
func startNumeric(t *testing.T, releases string) productHistory {
	h := productHistory{startEmpty(t, newFakeNode(keepAll))}
	versions := strings.Fields(releases)
	h.write("PUT", "registry", `{"entities": [{"id": "agent", "scheme": "numeric", "currentVersion": %q},
		{"id": "left", "group": "pair", "scheme": "numeric", "currentVersion": %[1]q},
		{"id": "right", "group": "pair", "scheme": "numeric", "currentVersion": %[1]q}]}`, versions[0])
	for _, v := range versions[1:] {
		h.write("POST", "bump", `{"targets": [{"entityId": "agent", "version": %q}, {"entityId": "left", "version": %[1]q}]}`, v)
	}
	return h
}

// wantStep posts a request as a dry run, and then for real. Both must have the status, and a body
// that contains want.
func (h productHistory) wantStep(route, fields string, status int, want string) {
	h.t.Helper()
	for _, body := range []string{`{"dryRun": true, ` + fields + `}`, `{` + fields + `}`} {
		got := h.post("/version/"+route, body)
		if got.status/100 != status/100 || status >= 400 && got.status != status || !strings.Contains(got.body, want) {
			h.t.Errorf("%s %s: got %d %s, want %d with %s", route, body, got.status, got.body, status, want)
		}
	}
}

// TestNumericHotfixStaysInItsLine checks which steps from an older numeric version are refused, in
// each form that a request can have.
func TestNumericHotfixStaysInItsLine(t *testing.T) {
	for _, c := range []struct {
		name, releases, scope, from string
		status                      int
		want                        string // the new version, or a part of the refusal
	}{
		{"patch skips a line", "5.9.0.7 5.9.1.0", "patch", "5.9.0.x", 409, "would be 5.9.2.0, but 5.9.1.0 is released"},
		{"patch from a version skips a line", "5.9.0.7 5.9.1.0 6.0.0.0", "patch", "5.9.0.7", 409, "use next"},
		{"patch enters a line", "5.9.0.7 5.9.1.8", "patch", "5.9.0.x", 409, "would be 5.9.1.0, but 5.9.1.8 is released"},
		{"patch takes a free line", "5.9.0.7 5.9.0.9 5.9.2.0", "patch", "5.9.0.7", 200, `"5.9.1.0"`},
		{"patch follows the last line", "5.9.0.7 5.9.1.0 6.0.0.0", "patch", "5.9.x", 200, `"5.9.2.0"`},
		{"patch of three numbers", "1.4.2 1.4.3 2.0.0", "patch", "1.4.2", 200, `"1.4.4"`},
		{"minor takes a free line", "5.9.0.7 5.9.1.0 6.0.0.0", "minor", "5.9.0.x", 200, `"5.10.0.0"`},
		{"next stays in the line", "5.9.0.7 5.9.1.0", "next", "5.9.0.x", 200, `"5.9.0.8"`},
		{"from begins a release", "2.3.0.5 2.4.0.0", "next", "2.3", 400, "use next from 2.3.x"},
		{"from is a release without its zeros", "2.3.0.0 2.4.0.0", "patch", "2.3.0", 400, "use next from 2.3.0.x"},
		{"from is a short release", "2.3 2.3.0.5 3.0.0.0", "next", "2.3", 200, `"2.4"`},
		{"from begins no release", "2.2.0.5 3.0.0.0", "next", "2.3", 200, `"2.4"`},
	} {
		step := fmt.Sprintf(`"scope": %q, "from": %q`, c.scope, c.from)
		for form, request := range map[string]struct{ route, fields string }{
			"bump":         {"bump", `"entityId": "agent", ` + step},
			"once":         {"bump", `"entityId": "agent", "once": true, "ref": "abc", ` + step},
			"group":        {"bump", `"entityId": "right", ` + step},
			"target":       {"bump", `"targets": [{"entityId": "agent", ` + step + `}]`},
			"default from": {"bump", fmt.Sprintf(`"from": %q, "targets": [{"entityId": "agent", "scope": %q}]`, c.from, c.scope)},
			"reservation":  {"reservations", `"entityId": "agent", ` + step},
			"batch":        {"batch", `"requests": [{"entityId": "left", "scope": "major"}, {"entityId": "agent", ` + step + `}]`},
		} {
			t.Run(c.name+"/"+form, func(t *testing.T) {
				startNumeric(t, c.releases).wantStep(request.route, request.fields, c.status, c.want)
			})
		}
	}
}

// TestNumericStepsTogether checks steps whose result depends on the rest of their request.
func TestNumericStepsTogether(t *testing.T) {
	for _, c := range []struct {
		name, route, fields string
		status              int
		want                string
	}{
		{"an exact version passes", "bump", `"entityId": "agent", "version": "5.9.3.0", "from": "5.9"`, 200, `"5.9.3.0"`},
		{
			"an exact version replaces the steps of its group", "bump",
			`"from": "5.9.0.x", "targets": [{"entityId": "left", "scope": "patch"}, {"entityId": "right", "version": "5.9.3.0"}]`, 200, `"5.9.3.0"`,
		},
		{
			"a group counts from its highest line", "bump",
			`"targets": [{"entityId": "left", "scope": "patch", "from": "5.9.0.x"}, {"entityId": "right", "scope": "patch", "from": "5.9.1.x"}]`, 200, `"5.9.2.0"`,
		},
		{
			"a batch releases the line that it then skips", "batch",
			`"requests": [{"entityId": "agent", "scope": "patch"}, {"entityId": "agent", "scope": "patch", "from": "5.9.1.0"}]`, 409, `"requests[1]"`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			startNumeric(t, "5.9.0.7 5.9.1.0").wantStep(c.route, c.fields, c.status, c.want)
		})
	}
}

// TestAdviceForRevertedNumericLine checks that a refusal does not advise counting from a line whose
// only release is reverted, because that would fail too.
func TestAdviceForRevertedNumericLine(t *testing.T) {
	h := startNumeric(t, "5.9.0.7 5.10.0.3")
	h.write("POST", "revert", `{"revision": 2}`)

	h.wantStep("bump", `"entityId": "agent", "scope": "next", "from": "5.10"`, 400, "to stay in that line, name the new version")
	h.wantStep("bump", `"entityId": "agent", "version": "5.10.0.4"`, 200, `"5.10.0.4"`)
}

// TestNumericRefusalNeedsRead checks that only a token that may read learns of a release from the
// refusal of a hotfix, and that its advice works.
func TestNumericRefusalNeedsRead(t *testing.T) {
	for _, c := range []struct {
		name, step, advice, repaired string
		status                       int
	}{
		{"short from", `"scope": "next", "from": "5.9"`, "use next from 5.9.x", `"scope": "next", "from": "5.9.x"`, 400},
		{"patch", `"scope": "patch", "from": "5.9.0.x"`, "use next instead of patch", `"scope": "next", "from": "5.9.0.x"`, 409},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := startNumeric(t, "5.9.0.7 5.9.1.1003")
			h.grant("root", "admin")
			h.grant("job", "bump")
			h.change(fsm.RevokeAccess{Name: fsm.Anonymous})
			ask := func(token, step string) *reply {
				return h.post("/version/bump", `{"entityId": "agent", `+step+`}`, bearer(token))
			}

			toReader, toJob, repaired := ask("root", c.step), ask("job", c.step), ask("job", c.repaired)

			if toReader.status != c.status || !strings.Contains(toReader.body, "5.9.1.1003") || !strings.Contains(toReader.body, c.advice) {
				t.Errorf("with read, got %d %s, want %d with 5.9.1.1003 and %q", toReader.status, toReader.body, c.status, c.advice)
			}
			if toJob.status != c.status || strings.Contains(toJob.body, "5.9.1") {
				t.Errorf("without read, got %d %s, want %d with no release", toJob.status, toJob.body, c.status)
			}
			if repaired.status != 200 {
				t.Errorf("after the advice, got %d %s, want 200", repaired.status, repaired.body)
			}
		})
	}
}

// TestNumericPatchPassesNoReservedLine checks that a reserved line counts like a released one, until
// no rerun can release it any more.
func TestNumericPatchPassesNoReservedLine(t *testing.T) {
	const patch = `"entityId": "agent", "scope": "patch", "from": "5.9.0.x"`
	t.Run("reserved", func(t *testing.T) {
		h := startNumeric(t, "5.9.0.7")
		h.write("POST", "reservations", `{"entityId": "agent", "scope": "patch"}`)

		h.wantStep("bump", patch, 409, "would be 5.9.2.0, but 5.9.1.0 is reserved")
		h.wantStep("bump", `"entityId": "agent", "scope": "next", "from": "5.9.0.x"`, 200, `"5.9.0.8"`)
		h.write("POST", "reservations/2/abandon", `{}`)
		h.wantStep("bump", patch, 409, "would be 5.9.2.0, but 5.9.1.0 is abandoned")
		h.write("POST", "reservations/2/abandon", `{"reuse": true}`)
		h.wantStep("bump", patch, 200, `"5.9.1.0"`)
	})
}

// TestRepeatedNumericPatch checks that a repeat gets its earlier result, although a new patch would
// now skip that version.
func TestRepeatedNumericPatch(t *testing.T) {
	const patch = `{"entityId": "agent", "scope": "patch", "from": "5.9.0.x"%s}`
	for name, c := range map[string]struct{ route, more, firstKey, secondKey string }{
		"by key":      {route: "bump", firstKey: "a", secondKey: "a"},
		"with once":   {route: "bump", more: `, "once": true, "ref": "abc"`, firstKey: "a", secondKey: "b"},
		"reservation": {route: "reservations", firstKey: "a", secondKey: "a"},
	} {
		t.Run(name, func(t *testing.T) {
			h := startNumeric(t, "5.9.0.7 6.0.0.0")
			h.post("/version/"+c.route, fmt.Sprintf(patch, c.more), "Idempotency-Key: "+c.firstKey)
			h.write("POST", "bump", `{"entityId": "agent", "version": "5.9.2.0", "from": "5.9.0.x"}`)

			again := h.post("/version/"+c.route, fmt.Sprintf(patch, c.more), "Idempotency-Key: "+c.secondKey)
			other := h.post("/version/"+c.route, fmt.Sprintf(patch, ""), "Idempotency-Key: c")

			if again.status >= 300 || !strings.Contains(again.body, `"5.9.1.0"`) || other.status != 409 {
				t.Errorf("the repeat got %d %s, want 5.9.1.0; a new patch got %d, want 409", again.status, again.body, other.status)
			}
		})
	}
}

// TestBumpsNeedNoRead checks that a bump goes straight to the log, even if it is a numeric hotfix.
func TestBumpsNeedNoRead(t *testing.T) {
	h := startNumeric(t, "5.9.0.7 6.0.0.0")
	h.node.reads = nil

	h.write("POST", "bump", `{"entityId": "agent", "scope": "patch"}`)
	h.write("POST", "bump", `{"entityId": "agent", "scope": "next", "from": "5.9.0.7"}`)

	if len(h.node.reads) > 0 {
		t.Errorf("the bumps have made the reads %v, want none", h.node.reads)
	}
}
