package fsm_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/tesd/tesd/fsm"
	"pgregory.net/rapid"
)

// frameEntry makes an encoded entry from commands that need not be valid: format 1, no flags, CRC-32C, stamp,
// count, and each command with its length in front.
func frameEntry(stamp uint64, bodies ...[]byte) []byte {
	body := binary.AppendUvarint(nil, stamp)
	body = binary.AppendUvarint(body, uint64(len(bodies)))
	for _, b := range bodies {
		body = append(binary.AppendUvarint(body, uint64(len(b))), b...)
	}
	return fixChecksum(append([]byte{1, 0, 0, 0, 0, 0}, body...))
}

// fixChecksum corrects the checksum.
func fixChecksum(b []byte) []byte {
	sum := crc32.Checksum(b[:2], crc32.MakeTable(crc32.Castagnoli))
	binary.LittleEndian.PutUint32(b[2:], crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), b[6:]))
	return b
}

func encodeEntry(t interface{ Fatal(...any) }, entry fsm.Entry) []byte {
	var commands [][]byte
	for _, c := range entry.Commands {
		commands = append(commands, fsm.EncodeCommand(nil, c))
	}
	b, err := fsm.JoinEntry(entry.Stamp, commands)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// randomEntry returns an entry of random commands.
func randomEntry(throws dice) fsm.Entry {
	m := fsm.New()
	entry := fsm.Entry{Stamp: int64(throws(1 << 30))}
	throws.runLog(m, throws(12), func(s step, _ fsm.View, _ fsm.Result) {
		if s.command.Op != nil {
			entry.Commands = append(entry.Commands, s.command)
		}
	})
	return entry
}

// TestEntryRoundTrip checks that a random log entry and each of its commands survive encoding and decoding, and that
// every way to encode the entry gives the same bytes.
func TestEntryRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := randomEntry(rapidDice(t))
		b := encodeEntry(t, want)
		got, err := fsm.DecodeEntry(b)
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(want, got, cmpopts.EquateEmpty()); d != "" {
			t.Fatal(d)
		}
		if !bytes.Equal(b, encodeEntry(t, got)) {
			t.Fatal("encoded again, the entry is other bytes")
		}
		for _, c := range want.Commands {
			body := fsm.EncodeCommand([]byte("before"), c) // appends to the buffer
			again, err := fsm.DecodeCommand(body[len("before"):])
			if d := cmp.Diff(c, again, cmpopts.EquateEmpty()); err != nil || d != "" {
				t.Fatal(err, d)
			}
		}
		if documentedLayout(want) != string(b) {
			t.Fatal("the layout is not the documented one")
		}
		if joined, err := fsm.JoinEntry(want.Stamp, bodies(want)); err != nil || !bytes.Equal(b, joined) {
			t.Fatal("joined from encoded commands, the entry is other bytes:", err)
		}
	})
}

// bodies returns the encoded commands of an entry.
func bodies(entry fsm.Entry) (all [][]byte) {
	for _, c := range entry.Commands {
		all = append(all, fsm.EncodeCommand(nil, c))
	}
	return all
}

func documentedLayout(entry fsm.Entry) string {
	return string(frameEntry(uint64(entry.Stamp), bodies(entry)...))
}

// bigEntry returns an entry that is large enough to be compressed.
func bigEntry() fsm.Entry {
	c := rootWithChildren(3000)
	m := c.Op.(fsm.Migrate)
	for i := range m.Entities {
		m.Entities[i].Description = strings.Repeat("text ", 20)
	}
	return fsm.Entry{Stamp: 1_700_000_000_000, Commands: []fsm.Command{c}}
}

// TestLargeEntriesAreCompressed checks that an entry of at least 256 KiB shrinks to a fifth or less and reads the same,
// and that a small one is not compressed.
func TestLargeEntriesAreCompressed(t *testing.T) {
	entry := bigEntry()
	b := encodeEntry(t, entry)
	plain := documentedLayout(entry) // without compression
	if len(plain) < 256<<10 || len(b) > len(plain)/5 {
		t.Errorf("an entry of %d bytes takes %d", len(plain), len(b))
	}
	got, err := fsm.DecodeEntry(b)
	if d := cmp.Diff(entry, got, cmpopts.EquateEmpty()); err != nil || d != "" {
		t.Error(err, d)
	}
	if again, err := fsm.DecodeEntry([]byte(plain)); err != nil || cmp.Diff(got, again) != "" {
		t.Error("not compressed, the entry reads differently:", err)
	}
	small := encodeEntry(t, fsm.Entry{Stamp: 1, Commands: []fsm.Command{genesis()}})
	if small[1] != 0 { // the byte with the flags
		t.Error("a small entry is compressed")
	}
}

// TestEveryFlippedBitIsDetected checks that an entry with a flipped bit is never read as a different entry, and that a
// truncated one is refused.
func TestEveryFlippedBitIsDetected(t *testing.T) {
	entries := []fsm.Entry{
		{}, {Stamp: 1, Commands: []fsm.Command{genesis()}}, randomEntry(seededDice(1)), randomEntry(seededDice(2)), bigEntry(),
	}
	for n, entry := range entries {
		b := encodeEntry(t, entry)
		want, err := fsm.DecodeEntry(b)
		if err != nil {
			t.Fatal(err)
		}
		stride := 1 + len(b)/2000 // only some bytes of the large one
		for at := range b {
			if at > 64 && at%stride != 0 {
				continue
			}
			for bit := range 8 {
				b[at] ^= 1 << bit
				got, err := fsm.DecodeEntry(b)
				known := errors.Is(err, fsm.ErrChecksum) || errors.Is(err, fsm.ErrNewerFormat) || errors.Is(err, fsm.ErrBadEntry)
				if !known && (err != nil || cmp.Diff(want, got) != "") {
					t.Fatalf("entry %d, byte %d, bit %d: read as another entry, or %v", n, at, bit, err)
				}
				b[at] ^= 1 << bit
			}
		}
		for size := range min(len(b), 2000) {
			if _, err := fsm.DecodeEntry(b[:size]); err == nil {
				t.Fatalf("entry %d: its first %d bytes of %d are accepted", n, size, len(b))
			}
		}
	}
}

// TestDecodeEntryFaults checks which faulty entries give an error, and which one. An error stops the node, which is right if its
// copy is damaged or its release is too old. But a malformed body with a correct checksum is the same on every node, so an error
// would stop the whole cluster for good. Such an entry must decode, and the machine then refuses it.
//
// Byte 0 is the format, which is 1. Byte 1 has the flags, of which only 1, compression, is known. Bytes 2 to 5 are the checksum.
// The body starts with two varints, the timestamp and the number of commands. A compressed body starts with its original size.
func TestDecodeEntryFaults(t *testing.T) {
	good := fsm.EncodeCommand(nil, genesis())
	frame := func(change func(b []byte) []byte) []byte { return change(frameEntry(1, good)) }
	plain := func(body string) []byte { return fixChecksum([]byte("\x01\x00\x00\x00\x00\x00" + body)) }
	compressed := func(body string) []byte { return fixChecksum([]byte("\x01\x01\x00\x00\x00\x00" + body)) }
	const (
		maxVarint    = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01" // 2^64 - 1
		paddedOne    = "\x81\x00"                                 // 1 in two bytes; only the shortest form is valid
		emptyDeflate = "\x01\x00\x00\xff\xff"                     // decompresses to no bytes
	)
	upgradeTooFar := fsm.EncodeCommand(nil, fsm.Command{Op: fsm.Upgrade{Level: fsm.MaxLevel + 1}})
	for name, row := range map[string]struct {
		entry []byte
		want  error
	}{
		// This node's copy is damaged.
		"empty":            {nil, fsm.ErrBadEntry},
		"half a header":    {[]byte{1, 0, 0}, fsm.ErrBadEntry},
		"format 0":         {frame(func(b []byte) []byte { b[0] = 0; return b }), fsm.ErrBadEntry},
		"changed checksum": {frame(func(b []byte) []byte { b[5]++; return b }), fsm.ErrChecksum},
		"changed body":     {frame(func(b []byte) []byte { b[len(b)-1]++; return b }), fsm.ErrChecksum},

		// A newer release may have written these. A newer format may have another header, so only its first byte is read.
		// A command starts with its kind, and no command has the kind 15, 199 or 200.
		"format 2":                 {frame(func(b []byte) []byte { b[0] = 2; return b }), fsm.ErrNewerFormat},
		"format 2, one byte":       {[]byte{2}, fsm.ErrNewerFormat},
		"a newer flag":             {frame(func(b []byte) []byte { b[1] = 2; return fixChecksum(b) }), fsm.ErrNewerFormat},
		"all flags":                {frame(func(b []byte) []byte { b[1] = 0xff; return fixChecksum(b) }), fsm.ErrNewerFormat},
		"a newer command":          {frameEntry(1, []byte{200, 1, 2, 3}), fsm.ErrNewerFormat},
		"a newer one among others": {frameEntry(1, good, []byte{199, 0, 0, 0, 0}, good), fsm.ErrNewerFormat},
		"an unused kind":           {frameEntry(1, []byte{15}), fsm.ErrNewerFormat},
		"a newer level":            {frameEntry(1, upgradeTooFar), fsm.ErrNewerFormat},

		// The checksum is correct, but the body is malformed.
		"trailing byte":                  {frame(func(b []byte) []byte { return fixChecksum(append(b, 0)) }), nil},
		"claims two commands, has one":   {frame(func(b []byte) []byte { b[7] = 2; return fixChecksum(b) }), nil},
		"claims 2^64-1 commands":         {plain("\x01" + maxVarint), nil},
		"timestamp is padded":            {plain(paddedOne + "\x00"), nil},
		"claims compression, is plain":   {frame(func(b []byte) []byte { b[1] = 1; return fixChecksum(b) }), nil},
		"claims 2^64-1 original bytes":   {compressed(maxVarint), nil},
		"claims 9 original bytes, has 0": {compressed("\x09" + emptyDeflate), nil},
	} {
		entry, err := fsm.DecodeEntry(row.entry)
		if !errors.Is(err, row.want) {
			t.Errorf("%s: %v, want %v", name, err, row.want)
		}
		if row.want != nil {
			continue
		}

		// An entry that decodes without an error is refused by the machine, and counted as malformed.
		m := fsm.New()
		if results := m.Apply(1, entry); len(results) != 1 || results[0].Refusal == nil || m.View().Malformed() != 1 {
			t.Errorf("%s: refused as %+v, and counted %d times", name, results, m.View().Malformed())
		}
	}
}

// TestMalformedCommandIsRefused checks that the machine refuses and counts the malformed commands of an intact entry, and carries
// out the others.
func TestMalformedCommandIsRefused(t *testing.T) {
	good := fsm.EncodeCommand(nil, rootWithChildren(2))
	tooMany := fsm.EncodeCommand(nil, fsm.Command{Registry: "r", Op: fsm.Batch{Requests: make([]fsm.Bump, fsm.MaxBatch+1)}})

	// A command has its kind, three strings, a byte of flags, and then the fields of its operation.
	const threeStrings = "\x01r\x00\x00" // the registry r, no actor and no idempotency key
	faults := [][]byte{
		{}, {1}, {byte(fsm.KindPut)}, good[:len(good)-1], // these end too early
		append(bytes.Clone(good), 0), // a trailing byte
		tooMany,
		// Flag 2 announces the number of a grant, which is 0. The id of the entity is missing.
		append(append([]byte{byte(fsm.KindDelete)}, threeStrings...), 2, 0),
		// An import from the source s claims 2^32-1 entities, and has none.
		append([]byte{byte(fsm.KindMigrate)}, threeStrings+"\x00\x01s\xff\xff\xff\xff\x0f"...),
	}
	bodies := [][]byte{fsm.EncodeCommand(nil, genesis()), good}
	bodies = append(append(bodies, faults...), fsm.EncodeCommand(nil, fsm.Command{Registry: defaultRegistry, Op: fsm.Bump{Scope: fsm.Patch, Cascade: true}}))
	entry, err := fsm.DecodeEntry(frameEntry(1, bodies...))
	if err != nil {
		t.Fatal(err)
	}
	m := fsm.New()
	results := m.Apply(1, entry)

	// The first two results are those of the genesis and the import. Item is -1 unless a request of a batch is at fault.
	for i, result := range results[2 : 2+len(faults)] {
		if r := result.Refusal; r == nil || r.Code != fsm.CodeInvalidRequest || r.Item != -1 || result.Transaction != nil {
			t.Errorf("fault %d: %+v", i, result)
		}
		if result.Refusal.Error() == "" {
			t.Errorf("fault %d has no message", i)
		}
	}

	// The bump gets the revision after the import, and raises the root and its two children.
	if last := results[len(results)-1]; last.Revision != 2 || len(last.Transaction.Changes) != 3 {
		t.Errorf("the command after them: %+v", last)
	}
	if got := m.View().Malformed(); got != uint64(len(faults)) {
		t.Errorf("%d are counted, want %d", got, len(faults))
	}
	if again := restore(t, snapshot(t, m.View())); again.View().Malformed() != uint64(len(faults)) {
		t.Error("the count is not in the snapshot")
	}
}

// TestApplyRefusesToGoBack checks that Apply panics for an index that is not above the last one.
func TestApplyRefusesToGoBack(t *testing.T) {
	m := fsm.New()
	m.Apply(5, fsm.Entry{})
	for _, index := range []uint64{5, 4, 0} {
		func() {
			defer func() {
				if fmt.Sprint(recover()) != fmt.Sprintf("fsm: entry %d applied after 5", index) {
					t.Errorf("entry %d after 5 was applied", index)
				}
			}()
			m.Apply(index, fsm.Entry{})
		}()
	}
	if m.View().Index() != 5 {
		t.Error("the index moved")
	}
}
