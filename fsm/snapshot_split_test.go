package fsm_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/tesd/tesd/fsm"
	"pgregory.net/rapid"
)

// snapshot returns a snapshot of a view.
func snapshot(t interface{ Fatal(...any) }, v fsm.View) []byte {
	var b bytes.Buffer
	n, err := v.WriteSnapshot(&b)
	if err != nil || n != int64(b.Len()) {
		t.Fatal("WriteTo:", n, b.Len(), err)
	}
	return b.Bytes()
}

func restore(t interface{ Fatal(...any) }, b []byte) *fsm.Machine {
	m, err := fsm.Restore(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// dump returns everything that a view can say, except for the index.
func dump(t interface{ Fatal(...any) }, v fsm.View) string {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%x %+v stamp %d malformed %d keys %d\n", v.StateHash(), v.Cluster(), v.Stamp(), v.Malformed(), v.Keys())
	for r := range v.Registries() {
		fmt.Fprintf(&b, "%s %d from %d at %d %x\n", r.ID(), r.Revision(), r.OldestRevision(), r.LastTimestamp(), r.LastHash())
		for e := range r.Entities("") {
			b.Write(e.AppendJSON(nil))
			fmt.Fprintf(&b, "\n%d:", r.Len())
			for revision := range r.EntityRevisions(e.ID, 0) {
				fmt.Fprintf(&b, " %d", revision)
			}
		}
		for tx, err := range r.History(0) {
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(&b, "\n%s %s %v", tx.Payload(), tx.KeyID, tx.Items)
		}
	}
	return b.String()
}

// TestSplitAndRestore applies a log twice: first each command in its own entry, then in entries of random size
// that were encoded and decoded, with restores in between. All results and states must be equal.
func TestSplitAndRestore(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		throws := rapidDice(t)
		var log []step
		var answers []string
		var hashes []fsm.Hash
		one := fsm.New()
		throws.runLog(one, rapid.IntRange(1, 60).Draw(t, "commands"), func(s step, _ fsm.View, result fsm.Result) {
			log = append(log, s)
			answers = append(answers, resultText(result))
			hashes = append(hashes, one.View().StateHash())
		})
		other := fsm.New()
		var restores int
		for at := 0; at < len(log); {
			entry := fsm.Entry{Stamp: log[at].stamp}
			first := at
			for take := 1 + throws(6); take > 0 && at < len(log) && log[at].stamp == entry.Stamp; take-- {
				entry.Commands = append(entry.Commands, log[at].entry().Commands...)
				at++
			}
			results := other.Apply(uint64(at), throughCodec(t, entry))
			for ; first < at; first++ {
				if log[first].command.Op == nil {
					continue
				}
				if got := resultText(results[0]); got != answers[first] {
					t.Fatalf("command %d %+v: answer\n%s\nwas\n%s", first, log[first].command, got, answers[first])
				}
				results = results[1:]
			}
			if other.View().StateHash() != hashes[at-1] {
				t.Fatalf("the state hash after command %d differs", at)
			}
			if len(entry.Commands) > 0 && throws.rarely(8) {
				other = restore(t, snapshot(t, other.View()))
				restores++
			}
		}
		if got, want := dump(t, other.View()), dump(t, one.View()); got != want {
			t.Fatalf("after %d restores the state is\n%s\nwas\n%s", restores, got, want)
		}
	})
}

// throughCodec encodes an entry and decodes it again.
func throughCodec(t interface{ Fatal(...any) }, entry fsm.Entry) fsm.Entry {
	entry, err := fsm.DecodeEntry(encodeEntry(t, entry))
	if err != nil {
		t.Fatal(err)
	}
	return entry
}

// TestSplitOfManyExpiringKeys has more keys expire at once than an entry removes. How many are removed must not
// depend on how the log is split into entries.
func TestSplitOfManyExpiringKeys(t *testing.T) {
	run := func(split bool) fsm.Hash {
		m, index := fsm.New(), uint64(0)
		apply := func(stamp int64, commands ...fsm.Command) {
			index++
			m.Apply(index, fsm.Entry{Stamp: stamp, Commands: commands})
		}
		apply(1, genesis())
		for i := range 3000 {
			apply(1, fsm.Command{Registry: defaultRegistry, Key: fmt.Sprint(i), Op: fsm.Delete{EntityID: "none"}})
		}

		// Keys live for a day. Go to ten minutes before its end, in the largest steps that the age clock takes.
		stamp := int64(1)
		for range 6*24 - 1 {
			stamp += 10 * 60 * 1000
			apply(stamp)
		}
		if keys := m.View().Keys(); keys != 3000 {
			t.Fatalf("%d keys are left before their time", keys)
		}
		stamp += 10 * 60 * 1000
		c := fsm.Command{Registry: defaultRegistry, Key: "0", Op: fsm.Delete{EntityID: "none"}}
		if split {
			apply(stamp, c)
			apply(stamp, c)
		} else {
			apply(stamp, c, c)
		}
		return m.View().StateHash()
	}
	if run(true) != run(false) {
		t.Error("two commands in one entry and in two leave different states")
	}
}
