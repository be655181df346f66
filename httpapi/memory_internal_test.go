package httpapi

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestSizesThatFit checks the manual's table for a node with 512 MiB, of which 85% are for the state and the requests.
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

// TestPromisedFileFits sends files of 10 MiB to the smallest recommended node, whose state is about to raise an alert.
func TestPromisedFileFits(t *testing.T) {
	const memory, state = 0.85 * (512 << 20), (512<<20 - 200e6) / 2.5 * 0.8
	const dense = `{"id":"e","labels":{"a":"","b":"","c":"","d":"","e":""}},`
	withDefaults, err := json.Marshal(client.Entity{
		ID: "service-12345", Type: "component", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: "service-12345",
		Files: []client.File{{Path: "12345/version", Pattern: "v=(.*)", Replacement: "v=$1"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	for inFile, inBody := range map[string]string{
		dense: dense,
		"- {id: service-12345, currentVersion: 1.0.0, files: [{path: 12345/version, pattern: v=(.*), replacement: v=$1}]}\n": string(withDefaults) + ",",
	} {
		var m bodyMeter
		m.add([]byte(`{"entities":[`))
		m.add([]byte(strings.Repeat(inBody, 10<<20/len(inFile))))
		if room := memory - state; float64(m.cost()) > room {
			t.Errorf("a file of %q costs %d bytes, but the node has only %.0f", inFile, m.cost(), room)
		}
	}
}
