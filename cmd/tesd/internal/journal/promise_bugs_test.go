package journal_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A bug has the effect of a mistake in a node, the journal or the restore. The zero bug has none.
type bug struct {
	list    func(*client.RegistriesResponse) // changes the list of registries
	payload *strings.Replacer                // changes the transactions that the backup lacks
	late    time.Duration                    // is added to each checkpoint
	reason  string                           // replaces that of the freeze

	want string // is in a finding
}

var noBug bug

// TestPlantedBugs shows that TestPromise can fail: for each planted bug, one of 100 seeds must give a finding with the
// text in want.
//
// "is not taken" means that the restored cluster would hand out a version again. "has failed" means that a version is current
// although it was reverted, abandoned or only reserved.
//
// A bug adds time to each checkpoint (late), changes the list of registries (list), edits the transactions that the backup lacks
// (payload), or replaces the reason for the freeze after the restore (reason).
func TestPlantedBugs(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for name, b := range map[string]bug{
		"a checkpoint claims too late a time": {late: 20 * time.Millisecond, want: "is not taken"},
		"the list has only the default registry": {want: "is not taken", list: func(l *client.RegistriesResponse) {
			l.Registries = l.Registries[len(l.Registries)-1:]
		}},
		"the list omits the deleted registries": {want: "is not taken", list: func(l *client.RegistriesResponse) { l.Deleted = []string{} }},
		"reservations are skipped":              {want: "is not taken", payload: strings.NewReplacer(`"reserved":`, `"ignored":`)},
		"hotfixes are skipped":                  {want: "is not taken", payload: strings.NewReplacer(`"allocated":`, `"ignored":`)},
		"reverts are skipped":                   {want: "has failed", payload: strings.NewReplacer(`"kind":"revert"`, `"kind":"describe"`)},
		"a reservation is released": {want: "has failed", payload: strings.NewReplacer(
			`"kind":"reserve"`, `"kind":"bump"`, `"reserved":`, `"changes":`)},
		// Earlier releases froze with this reason. Only cluster.RestoredReason extends the freeze to new registries.
		"new registries are not frozen": {want: "not frozen", reason: "restored from a backup; later versions must be recorded first"},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range 100 {
				if strings.Contains(strings.Join(playDisaster(t, seed, b).findings, "\n"), b.want) {
					t.Logf("seed %d finds it", seed)
					return
				}
			}
			t.Error("no seed finds the bug")
		})
	}
}

func (b bug) inNode(node transport) transport {
	return func(r *http.Request) (*http.Response, error) {
		resp, err := node(r)
		if err != nil || b.list == nil || r.URL.Path != "/registries" || resp.StatusCode != http.StatusOK {
			return resp, err
		}
		var list client.RegistriesResponse
		if err := json.NewDecoder(resp.Body).Decode(&list); err != nil {
			return nil, err
		}
		b.list(&list)
		resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(must(json.Marshal(list)))), -1
		return resp, nil
	}
}

// inFile changes the lines of a journal, and repairs their hashes.
func (b bug) inFile(lines []byte, backup fsm.View) (changed []byte) {
	hashes := make(map[string]string) // the new one for each old one
	for text := range bytes.Lines(lines) {
		var l struct {
			Receipt       *client.Receipt `json:"receipt,omitzero"`
			CompleteUntil time.Time       `json:"completeUntil,omitzero"`
		}
		switch whole := bytes.HasSuffix(text, []byte("\n")) && json.Unmarshal(text, &l) == nil; {
		case whole && b.late != 0 && !l.CompleteUntil.IsZero():
			l.CompleteUntil = l.CompleteUntil.Add(b.late)
			text = append(must(json.Marshal(l)), '\n')
		case whole && b.payload != nil && l.Receipt != nil:
			r := l.Receipt
			if old, exists := backup.Registry(r.RegistryID); exists && r.Revision <= old.Revision() {
				break
			}
			_, previous, _ := strings.Cut(r.Payload, `"previousHash":"`)
			if repaired, ok := hashes[previous[:64]]; ok {
				r.Payload = strings.Replace(r.Payload, previous[:64], repaired, 1)
			}
			r.Payload = b.payload.Replace(r.Payload)
			sum := sha256.Sum256([]byte(r.Payload))
			hashes[r.Hash] = hex.EncodeToString(sum[:])
			r.Hash, r.KeyID = hashes[r.Hash], "unknown"
			text = append(must(json.Marshal(l)), '\n')
		}
		changed = append(changed, text...)
	}
	return changed
}

func (b bug) inState(state []byte) []byte {
	if b.reason == "" {
		return state
	}
	m := must(fsm.Restore(bytes.NewReader(state)))
	m.FreezeAll(0, b.reason)
	return backupOf(m.View())
}
