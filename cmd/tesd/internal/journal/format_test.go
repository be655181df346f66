package journal_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
)

// plainVersions are the versions of app after a restore of the case "plain". A restore abandons a
// reservation that only the journal has.
const plainVersions = "1.2.0 abandoned, 1.1.0 reverted, 1.0.0 released (current)"

// TestUnfinishedLine checks that a restore ignores a line that a crash has cut off.
func TestUnfinishedLine(t *testing.T) {
	whole := recorded("plain/journal")

	view := restoreWithGaps(t, recorded("plain/backup"), whole[:len(whole)-10])

	wantVersions(t, view, "app", plainVersions)
	if deleted := view.DeletedRegistries(); !slices.Equal(deleted, []string{"trial"}) {
		t.Errorf("the deleted registries are %q, want trial", deleted)
	}
}

// TestOtherFiles checks that a restore refuses a file that is not a journal of this format.
func TestOtherFiles(t *testing.T) {
	backup := recorded("plain/backup")
	for _, text := range []string{
		"notes", "notes\n", "\n", `{"name":"app"}`, "{}\n",
		`{"journal":2,"clusterId":"c1"}` + "\n", // a later format
		string(backup),
		strings.Repeat("\x00", 1<<17), // more than the read buffer holds, without a line break
	} {
		_, _, err := restore(backup, []byte(text))
		wantError(t, err, client.ErrVerification, "not a journal")
	}
	_, _, err := restore(backup, nil)
	wantError(t, err, client.ErrVerification, "empty")
}

// TestDamage checks that a restore reports a changed or missing line as a gap.
//
// A checkpoint counts the entries before it. So a removed line is noticed at the next checkpoint,
// which has moved up by one.
func TestDamage(t *testing.T) {
	backup, whole := recorded("plain/backup"), strings.SplitAfter(string(recorded("plain/journal")), "\n")
	for name, c := range map[string]struct {
		line     int
		old, new string // without old, new replaces the whole line; without both, the line is removed
		gaps     []string
	}{
		"a version": {
			line: 4,
			old:  "1.1.0",
			new:  "1.1.1",
			gaps: []string{"line 4 is damaged", "registry shop lacks the revisions 2 to 2"},
		},
		"a registry":       {line: 6, old: `"shop"`, new: `"ship"`, gaps: []string{"line 6 is damaged"}},
		"zeros":            {line: 8, new: "\x00\x00\n", gaps: []string{"line 8 is damaged"}},
		"no last receipt":  {line: 6, gaps: []string{"lines are missing before line 6"}},
		"no deletion":      {line: 8, gaps: []string{"lines are missing before line 8"}},
		"a second cluster": {line: 9, old: "c1", new: "c2", gaps: []string{"line 9 is damaged"}},
		"no definitions": {
			line: 2,
			gaps: []string{
				"lines are missing before line 6", `registry shop has the versions of app, but needs "tesd apply" for their definitions`,
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			lines := slices.Clone(whole)
			lines[c.line-1] = c.new
			if c.old != "" {
				lines[c.line-1] = strings.Replace(whole[c.line-1], c.old, c.new, 1)
			}
			restoreWithGaps(t, backup, []byte(strings.Join(lines, "")), c.gaps...)
		})
	}

	// A journal that ends before its first checkpoint is incomplete too.
	restoreWithGaps(t, backup, []byte(strings.Join(whole[:6], "")), "the journal had not yet caught up with the cluster")
}

// TestDamagedHeader checks that a restore gets all versions from a journal whose header is damaged
// or missing. The checkpoints name the cluster too, so the backup of another one is still refused.
func TestDamagedHeader(t *testing.T) {
	_, rest, _ := strings.Cut(string(recorded("plain/journal")), "\n")
	for header, gap := range map[string]string{"\x00\x00\n": "line 1 is damaged", "": "the first line is missing"} {
		lines := []byte(header + rest)
		wantVersions(t, restoreWithGaps(t, recorded("plain/backup"), lines, gap), "app", plainVersions)
		_, _, err := restore(recorded("random-1/backup"), lines)
		wantError(t, err, client.ErrVerification, "it belongs to cluster c1, but the backup")
	}
}

// TestOnlyValuesMatter checks that a journal still restores without gaps after a tool has sorted
// its keys and changed its white space.
func TestOnlyValuesMatter(t *testing.T) {
	var sorted []byte
	for text := range bytes.Lines(recorded("plain/journal")) {
		var value any
		if err := json.Unmarshal(text, &value); err != nil {
			t.Fatal(err)
		}
		sorted = fmt.Appendf(sorted, "%s \r\n", must(json.Marshal(value)))
	}
	wantVersions(t, restoreWithGaps(t, recorded("plain/backup"), sorted), "app", plainVersions)
}

// TestSignatures checks that a restore with the signing key finds a forged signature in the first
// receipt, which is line 3. Without the key, it counts all four receipts as unverified.
func TestSignatures(t *testing.T) {
	backup := recorded("plain/backup")
	forged := bytes.Replace(recorded("plain/journal"), []byte(`"signature":"`), []byte(`"signature":"0`), 1)
	_, replayed, _ := restore(backup, forged, []byte(signingKey))
	if replayed.Gaps[0] != "line 3 is damaged" || replayed.Unverified != 0 {
		t.Errorf("with the key: %+v", replayed)
	}
	if _, replayed, _ := restore(backup, forged); len(replayed.Gaps) != 0 || replayed.Unverified != 4 {
		t.Errorf("without the key: %+v", replayed)
	}
}

// TestMissingSignatures checks that a restore takes no versions from receipts whose signatures are
// all zeros. A cluster that has lost its key sends such signatures, so they do not count as damage
// if the backup already has the transactions.
func TestMissingSignatures(t *testing.T) {
	zeros := []byte(`"signature":"` + strings.Repeat("0", 64))
	stripped := regexp.MustCompile(`"signature":"\w+`).ReplaceAll(recorded("plain/journal"), zeros)
	_, replayed, err := restore(recorded("plain/backup"), stripped, []byte(signingKey))
	if err != nil || len(replayed.Gaps) == 0 || replayed.Versions != 0 {
		t.Errorf("with an earlier backup: %+v, %v; want gaps and no versions", replayed, err)
	}
	restoreWithGaps(t, recorded("plain/latest-backup"), stripped)
}

// FuzzJournal checks that no file makes a restore panic or write a state that cannot be read. An
// input is a file, and a replacement of old by new in its receipts.
func FuzzJournal(f *testing.F) {
	backup, whole := recorded("plain/backup"), recorded("plain/journal")
	f.Add(whole, "", "")
	f.Add(recorded("came-and-went/journal"), "", "")
	f.Add(whole, `"newVersion":"1.1.0"`, `"newVersion":null`)
	f.Add(whole, `"oldVersion":null`, `"oldVersion":"x"`)
	f.Add(whole, `"displayName":"","entityId":"app","newVersion":"1.0.0"`, `"entityId":"other"`)
	f.Add([]byte(`{"journal":1,"clusterId":"c1","after":{"shop":{"revision":9}}}`+"\n"), "", "")
	f.Fuzz(func(_ *testing.T, lines []byte, old, new string) {
		if old != "" {
			lines = replaceInReceipts(lines, old, new)
		}
		restore(backup, lines) // it checks the state itself
	})
}

// replaceInReceipts edits the payloads in a journal. It repairs their hashes, so that a restore
// does not simply reject the edit as damage.
func replaceInReceipts(lines []byte, old, new string) (edited []byte) {
	replacements := []string{old, new}
	for text := range bytes.Lines(lines) {
		var l struct {
			Receipt *client.Receipt `json:"receipt"`
		}
		if json.Unmarshal(text, &l) == nil && l.Receipt != nil {
			r := l.Receipt
			r.Payload = strings.NewReplacer(replacements...).Replace(r.Payload)
			hash := fmt.Sprintf("%x", sha256.Sum256([]byte(r.Payload)))
			replacements = append(replacements, r.Hash, hash) // the next payload names this hash
			r.Hash, r.KeyID = hash, "unknown"
			text = append(must(json.Marshal(l)), '\n')
		}
		edited = append(edited, text...)
	}
	return edited
}
