package httpapi

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestSizesThatFit checks that the manual gives the largest body of each shape that a node with 512 MiB accepts, beside an
// empty state and one of 100 MB. The state and the requests share 85% of the memory.
func TestSizesThatFit(t *testing.T) {
	const page, memory = "../docs/cluster/sizing.md", 512 << 20 * 85 / 100
	var labels []string
	for _, key := range "abcdefghijklmnopqrstuvwxyz012345" {
		labels = append(labels, fmt.Sprintf(`"%c":""`, key))
	}
	for row, fields := range map[string]string{
		"long descriptions":    `"description":"` + strings.Repeat("x", 4000) + `"`,
		"one file to stamp":    `"files":[{"path":"services/shop/package.json","pattern":"\"version\": \"(.*)\"","replacement":"\"version\": \"$1\""}]`,
		"32 very short labels": `"labels":{` + strings.Join(labels, ",") + `}`,
	} {
		documented := testenv.NumbersIn(t, page, `\| `+row+` \| (\d+) MB \| (\d+) MB \|`)
		entity := []byte(`{"id":"service-12345","currentVersion":"1.0.0",` + fields + `},`)
		var m bodyMeter
		m.add([]byte(`{"entities":[`))
		for column, state := range []int64{100e6, 0} {
			for m.cost() <= memory-state {
				m.add(entity)
			}
			if got, want := math.Floor(float64(m.size)/1e6), documented[1-column]; got != want {
				t.Errorf("with %s and a state of %d bytes, %v MB fit, but the manual says %v", row, state, got, want)
			}
		}
	}
}

// TestPromisedFileFits checks that any file of 10 MB fits into the smallest recommended node, even if its state is about to
// raise an alert. What counts is the JSON that a client makes of the file, which can be much larger.
func TestPromisedFileFits(t *testing.T) {
	testenv.SkipUnlessWide(t)
	// The state and the requests share 85% of 512 MiB. The state has 80% of its default limit, whose formula is in
	// sizing.md.
	const memory, state = 0.85 * (512 << 20), (512<<20 - 200e6) / 2.5 * 0.8
	const dense = `{"id":"e","labels":{"a":"","b":"","c":"","d":"","e":"","f":"","g":"","h":"","i":"","j":"","k":"","l":""}},`
	bodies := map[string]string{dense: dense} // by the text of an entity in the file
	for _, id := range []string{"service-12345", "payments-service-12345", strings.Repeat("x", 80), strings.Repeat("x", 250)} {
		e := client.Entity{ID: id, Type: "component", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: id, Files: []client.File{}}
		plain, _ := json.Marshal(e)
		bodies["- id: "+id+"\n  currentVersion: 1.0.0\n"] = string(plain) + ","
		e.Files = []client.File{{Path: "12345/version", Pattern: "v=(.*)", Replacement: "v=$1"}}
		stamped, _ := json.Marshal(e)
		bodies["- {id: "+id+", currentVersion: 1.0.0, files: [{path: 12345/version, pattern: v=(.*), replacement: v=$1}]}\n"] = string(stamped) + ","
	}
	for inFile, inBody := range bodies {
		var m bodyMeter
		m.add([]byte(`{"entities":[`))
		m.add([]byte(strings.Repeat(inBody, min(10e6/len(inFile), fsm.MaxEntities))))
		if room := memory - state; float64(m.cost()) > room {
			t.Errorf("a file of %q costs %d bytes, but the node has only %.0f", inFile, m.cost(), room)
		}
	}
}
