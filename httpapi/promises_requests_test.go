package httpapi_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/tesd/tesd/client"
)

// This file makes the random requests of TestPromises.

const teamPath = "/registries/team/version"

type jsonObject = map[string]any

// A requestMaker makes requests that often succeed, because they name what earlier responses have shown.
type requestMaker struct {
	random       *rand.Rand
	revision     uint64
	entities     []client.Entity
	versions     []client.EntityVersion
	reservations []client.ReserveResponse
}

func anyOf[T any](m *requestMaker, choices ...T) T { return choices[m.random.IntN(len(choices))] }

// sometimes adds a field to a body in one of n calls.
func (m *requestMaker) sometimes(n int, body jsonObject, field string, value any) {
	if m.random.IntN(n) == 0 {
		body[field] = value
	}
}

func (m *requestMaker) anyID() string { return anyOf(m, "a", "b", "c", "d", "e", "f") }

func (m *requestMaker) existingID() string {
	if len(m.entities) == 0 {
		return m.anyID()
	}
	return anyOf(m, m.entities...).ID
}

func (m *requestMaker) knownVersion() client.EntityVersion {
	return anyOf(m, m.versions[max(0, len(m.versions)-8):]...)
}

func (m *requestMaker) knownRelease() string {
	v := m.knownVersion()
	return v.EntityID + "@" + v.Version
}

func (m *requestMaker) reservation() uint64 {
	if len(m.reservations) == 0 {
		return 1
	}
	return anyOf(m, m.reservations[max(0, len(m.reservations)-2):]...).Reservation
}

func (m *requestMaker) commit() string { return strings.Repeat(anyOf(m, "a", "a", "b"), 40) }

func (m *requestMaker) entity(id string) jsonObject {
	e := jsonObject{"id": id, "displayName": anyOf(m, "One", "Two")}
	m.sometimes(2, e, "currentVersion", fmt.Sprint(m.revision, anyOf(m, ".0.0", ".0.0", ".0a1")))
	m.sometimes(5, e, "scheme", anyOf(m, "semver", "pep440"))
	m.sometimes(5, e, "parentVersionId", m.existingID())
	m.sometimes(8, e, "group", anyOf(m, "g", ""))
	m.sometimes(8, e, "formerly", m.anyID())
	return e
}

func (m *requestMaker) bump() jsonObject {
	b := jsonObject{"entityId": m.existingID(), "scope": anyOf(m, "major", "minor", "patch", "patch", "prerelease", "release"), "ref": m.commit()}
	m.sometimes(10, b, "from", "1.0.x")
	m.sometimes(10, b, "expectedVersion", m.knownVersion().Version)
	return b
}

// writeBody returns the body of a write, which is nil if the route takes none. It reports false for an unknown operation.
func (m *requestMaker) writeBody(operation, id string) (body jsonObject, known bool) {
	v, run := m.knownVersion(), anyOf(m, "r1", "r1", "r2")
	contents := []client.EntityVersion{m.knownVersion()}
	body = jsonObject{}
	switch operation {
	case "bump":
		body = m.bump()
		m.sometimes(3, body, "once", true)
		m.sometimes(3, body, "contents", contents)
	case "batch":
		body["requests"] = []any{m.bump(), m.bump()}
	case "reserve":
		body = m.bump()
		source := jsonObject{"repository": "https://git.example/r", "branch": anyOf(m, "main", "next"), "commit": m.commit()}
		m.sometimes(2, body, "claim", jsonObject{"run": run, "leaseMillis": 80_000_000, "basis": m.revision, "source": source})
		m.sometimes(2, body, "contents", contents)
	case "abandon":
		m.sometimes(4, body, "reuse", true)
		m.sometimes(2, body, "run", run)
	case "join":
		body = jsonObject{"run": run, "leaseMillis": 80_000_000}
	case "renew":
		body["run"] = run
	case "progress":
		body = jsonObject{"commit": m.commit(), "tree": m.commit()}
	case "revert":
		body["revision"] = max(1, int(m.revision)-m.random.IntN(3))
		m.sometimes(2, body, anyOf(m, "rest", "reuse"), true)
	case "record":
		body["versions"] = []any{jsonObject{"entityId": id, "version": anyOf(m, v.Version, fmt.Sprint(m.revision, ".1.0"))}}
	case "describe":
		body["versions"] = []any{jsonObject{"entityId": v.EntityID, "version": v.Version, "commit": m.commit(), "notes": "Notes."}}
	case "setContents":
		body = jsonObject{"entityId": v.EntityID, "version": v.Version, "ref": m.commit(), "contents": contents, "reason": "Why."}
		m.sometimes(2, body, "replace", true)
		m.sometimes(4, body, "reservation", m.reservation())
	case "put":
		body = m.entity(id)
	case "apply":
		e, deleted := m.entity(m.anyID()), m.anyID()
		m.sometimes(4, e, "formerly", deleted)
		body["entities"] = []any{e}
		m.sometimes(2, body, "delete", []string{deleted})
	case "migrate":
		body = jsonObject{"source": "test", "entities": []any{jsonObject{"id": id, "currentVersion": "1.0.0"}}}
	case "commit", "freeze", "unfreeze":
	case "delete", "deleteRegistry":
		body = nil
	default:
		return nil, false
	}
	return body, true
}

// conditions returns the conditional headers of a write, which are usually none.
func (m *requestMaker) conditions() []string {
	if m.random.IntN(4) > 0 {
		return nil
	}
	return []string{"If-Match: " + anyOf(m, tag(m.revision), tag(m.revision)+`, "9999"`, `"1"`, "*")}
}

// query returns the query of a read.
func (m *requestMaker) query(operation string) string {
	switch operation {
	case "releases":
		return anyOf(m, "?details=true", "?details=true&state=all", "?state=reserved&range=*&entityId="+m.existingID())
	case "reservations":
		return anyOf(m, "?state=all", "?state=unfinished")
	case "containing":
		return "?component=" + m.existingID() + anyOf(m, "@*", "@*&state=all")
	case "compare":
		return "?from=" + m.knownRelease() + "&to=" + m.knownRelease()
	case "at":
		return "?point=" + m.knownRelease()
	case "history":
		return "?last=3"
	}
	return ""
}

// path fills in the variables of a path from the OpenAPI document.
func (m *requestMaker) path(pattern, id string) string {
	path := strings.NewReplacer("{registry}", "team", "{id}", id, "{n}", fmt.Sprint(m.reservation()), "{revision}", "last").Replace(pattern)
	if rest, ok := strings.CutPrefix(path, "/version"); ok {
		return teamPath + rest
	}
	return path
}

func jsonText(body jsonObject) string {
	if body == nil {
		return ""
	}
	text, _ := json.Marshal(body) // it has only plain values
	return string(text)
}
