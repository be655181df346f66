package fsm_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/tesd/tesd/fsm"
)

const snapshotMagic = "tesd snapshot 3\n"

// section is one section of a snapshot.
type section struct {
	kind    byte
	payload []byte
}

// sections splits a snapshot into its sections, without looking at their checksums.
func sections(b []byte) (all []section, ok bool) {
	if ok = bytes.HasPrefix(b, []byte("tesd snapshot ")) && len(b) >= len(snapshotMagic); ok {
		b = b[len(snapshotMagic):]
	}
	for ok && len(b) > 0 {
		kind := b[0]
		size, n := binary.Uvarint(b[1:])
		if n <= 0 || size > uint64(len(b)) || uint64(len(b)) < uint64(1+n)+size+4 {
			return nil, false
		}
		all = append(all, section{kind, b[1+n : 1+uint64(n)+size]})
		b = b[1+uint64(n)+size+4:]
	}
	return all, ok
}

// join makes a snapshot of sections, with the right checksums.
func join(magic string, all []section) []byte {
	b := []byte(magic)
	for _, s := range all {
		b = append(binary.AppendUvarint(append(b, s.kind), uint64(len(s.payload))), s.payload...)
		b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(s.payload, crc32.MakeTable(crc32.Castagnoli)))
	}
	return b
}

// A setup says how much history smallMachine keeps and makes.
type setup struct {
	historyKeep uint64
	bumps       int // of global:main, by the actor "ci"
}

// smallMachine returns a machine that has some of everything: registries, a deleted entity, all kinds of keys,
// a full block and an open one, and a trimmed history.
func smallMachine(s setup) *fsm.Machine {
	m := fsm.New()
	commands := []fsm.Command{
		genesisKeeping(s.historyKeep), rootWithChildren(2),
		{Registry: defaultRegistry, Op: fsm.Delete{EntityID: "component:1"}},
		{Registry: "other", Key: "k1", Op: fsm.Put{Entity: fsm.Entity{ID: "a", Type: fsm.TypeGlobal, CurrentVersion: "1.0",
			UpdateStrategy: fsm.Independent, DisplayName: "A", Files: []fsm.File{{Path: "a", Pattern: "(.*)", Required: true}}}}},
		{Registry: "none", Key: "k2", Op: fsm.Delete{EntityID: "a"}},
		{Registry: "other", Key: "k3", Op: fsm.Migrate{Source: "test"}},
		{Registry: "other", Key: "k4", Op: fsm.Put{Entity: fsm.Entity{ID: "b", Type: fsm.TypeGlobal, CurrentVersion: "x",
			UpdateStrategy: fsm.LinkedToParent, DisplayName: "B"}}},
	}
	for i := range s.bumps {
		commands = append(commands, fsm.Command{Registry: defaultRegistry, Actor: "ci", Op: fsm.Bump{Scope: fsm.Scope(1 + i%3), EntityID: "global:main", Cascade: true}})
	}
	m.Apply(1, fsm.Entry{Stamp: 1_700_000_000_000, Commands: commands})
	return m
}

// TestSnapshotRoundTrip checks that Restore and Load both reproduce a machine from its snapshot, and that the result
// writes the same bytes again.
func TestSnapshotRoundTrip(t *testing.T) {
	for _, m := range []*fsm.Machine{
		fsm.New(),
		smallMachine(setup{}),
		smallMachine(setup{bumps: 700}),
		smallMachine(setup{historyKeep: 3, bumps: 700}),
		smallMachine(setup{historyKeep: 300, bumps: 700}),
	} {
		b := snapshot(t, m.View())
		again := restore(t, b)
		if !bytes.Equal(b, snapshot(t, again.View())) {
			t.Error("the snapshot of the restored machine is other bytes")
		}
		if dump(t, again.View()) != dump(t, m.View()) || again.View().Index() != m.View().Index() {
			t.Error("the restored machine has another content")
		}
		loaded, err := fsm.Load(bytes.NewReader(b))
		if err != nil {
			t.Fatal(err)
		}
		if dump(t, loaded.View()) != dump(t, m.View()) || !bytes.Equal(b, snapshot(t, loaded.View())) {
			t.Error("the loaded machine has another content")
		}
	}
}

// TestRestoreRejectsDamage checks that Restore and Load return ErrBadSnapshot if any byte of a snapshot has a flipped bit, or if
// it is cut off anywhere.
func TestRestoreRejectsDamage(t *testing.T) {
	m := fsm.New()
	apply(m, genesis(), fsm.Command{Registry: defaultRegistry, Key: "k", Op: fsm.Put{Entity: validRoot("a")}},
		fsm.Command{Registry: defaultRegistry, Key: "l", Op: fsm.Delete{EntityID: "b"}})
	b := snapshot(t, m.View())
	t.Logf("a snapshot of %d bytes", len(b))
	if _, ok := sections(b); !ok {
		t.Fatal("the layout is not the documented one")
	}
	reject := func(b []byte, what string, at int) {
		for _, read := range []func(io.Reader) (*fsm.Machine, error){fsm.Restore, fsm.Load} {
			if _, err := read(bytes.NewReader(b)); !errors.Is(err, fsm.ErrBadSnapshot) {
				t.Errorf("%s %d: %v", what, at, err)
			}
		}
	}
	for i := range b {
		b[i] ^= 1 << (i % 8)
		reject(b, "flipped byte", i)
		b[i] ^= 1 << (i % 8)
	}
	for size := range b {
		reject(b[:size], "cut off at", size)
	}
}

// signed returns what hashes protect: the entities and all payloads.
func signed(v fsm.View) (string, error) {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%x\n", v.StateHash())
	for r := range v.Registries() {
		for e := range r.Entities("") {
			b.Write(e.AppendJSON(nil))
		}
		for tx, err := range r.History(0) {
			if err != nil {
				return "", err
			}
			b.Write(tx.Payload())
		}
	}
	return b.String(), nil
}

// TestRestoreRejectsLies checks that a forged snapshot with correct checksums never yields other entities or receipts. The test
// changes, drops and repeats sections. Restore must refuse the result, unless the change concerns only the index, the clocks, or
// what receipts do not sign: the id of the key and the items of a batch. Load trusts more, and may instead fail when the history
// is read. That must happen at least once.
func TestRestoreRejectsLies(t *testing.T) {
	failedOnRead := 0
	defer func() {
		if failedOnRead == 0 {
			t.Error("no lie was left to those who read the history")
		}
	}()
	for name, m := range map[string]*fsm.Machine{
		"small":   smallMachine(setup{bumps: 2}),
		"limited": smallMachine(setup{historyKeep: 300, bumps: 600}),
	} {
		truth, err := signed(m.View())
		if err != nil {
			t.Fatal(err)
		}
		check := func(forged []section, what string, i int) {
			file := join(snapshotMagic, forged)
			for _, trusting := range []bool{false, true} {
				read := map[bool]func(io.Reader) (*fsm.Machine, error){false: fsm.Restore, true: fsm.Load}[trusting]
				again, err := read(bytes.NewReader(file))
				if errors.Is(err, fsm.ErrBadSnapshot) {
					continue
				}
				if err != nil {
					t.Fatal(err)
				}
				told, err := signed(again.View())
				if trusting && err != nil {
					failedOnRead++
				} else if err != nil || told != truth {
					t.Errorf("%s: section %d of type %d %s, trusting %t: %v", name, i, forged[i].kind, what, trusting, err)
				}
			}
		}
		whole, _ := sections(snapshot(t, m.View()))
		for i, s := range whole {
			for at := 0; at < len(s.payload); at += 1 + len(s.payload)/25 {
				s.payload[at] ^= 1
				check(whole, fmt.Sprintf("with byte %d flipped", at), i)
				s.payload[at] ^= 1
			}
			if i == len(whole)-1 {
				break
			}
			check(append(slices.Clone(whole[:i]), whole[i+1:]...), "missing", i)
			check(append(slices.Clone(whole[:i+1]), whole[i:]...), "twice", i)
			check(append(slices.Clone(whole[:len(whole)-1]), s, whole[len(whole)-1]), "again at the end", i)
		}
	}
}

// TestLoadedBlocksAreProven changes a full block and corrects its checksum, as failing memory could do. Restore
// refuses the snapshot. Load accepts it, but no transaction of the block can be read.
func TestLoadedBlocksAreProven(t *testing.T) {
	whole, _ := sections(snapshot(t, smallMachine(setup{bumps: 700}).View()))
	const historyBlock = 4                                                                                    // a kind of section
	i := slices.IndexFunc(whole, func(s section) bool { return s.kind == historyBlock && s.payload[0] == 1 }) // the first full block
	if i < 0 {
		t.Fatal("there is no full block")
	}

	// Skip the block's header, and change the actor of one transaction from "ci" to "cj".
	s := whole[i].payload
	head := 1
	for range 2 { // its first revision, and how many it has
		_, n := binary.Uvarint(s[head:])
		head += n
	}
	head += 32 // the hash before it
	_, n := binary.Uvarint(s[head:])
	head += n
	_, n = binary.Uvarint(s[head:]) // bytes follow
	records, err := s2.Decode(nil, s[head+n:])
	if err != nil {
		t.Fatal(err)
	}
	//lint:ignore SA1019 S2 is part of the stored format.
	forged := s2.Encode(nil, bytes.Replace(records, []byte("\x02ci"), []byte("\x02cj"), 1))
	whole[i].payload = append(binary.AppendUvarint(slices.Clone(s[:head]), uint64(len(forged))), forged...)
	file := join(snapshotMagic, whole)
	if _, err := fsm.Restore(bytes.NewReader(file)); !errors.Is(err, fsm.ErrBadSnapshot) {
		t.Errorf("restored: %v", err)
	}
	m, err := fsm.Load(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}

	// The forged block has the revisions 1 to 256.
	r, _ := m.View().Registry(defaultRegistry)
	for _, revision := range []uint64{2, 100, 255, 256} {
		if _, err := r.Transaction(revision); err == nil || !strings.Contains(err.Error(), "does not lead to the one after it") {
			t.Errorf("revision %d: %v", revision, err)
		}
	}
	if _, err := r.Transaction(300); err != nil {
		t.Errorf("a revision of another block: %v", err)
	}
}

// TestRestoreOfNoSnapshot checks that empty, truncated and malformed input gives ErrBadSnapshot.
func TestRestoreOfNoSnapshot(t *testing.T) {
	// A snapshot is the line snapshotMagic, followed by sections. Each has a kind, a length, a payload and four bytes of checksum.
	for _, b := range []string{
		"", "tesd",
		"tesd snapshot 1\n", // a format that is too old
		snapshotMagic,       // no sections
		snapshotMagic + "\x06\x00\x00\x00\x00\x00",                     // only the last section, which is empty
		snapshotMagic + "\x01\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", // the first section claims 2^64-1 bytes
	} {
		if _, err := fsm.Restore(bytes.NewReader([]byte(b))); !errors.Is(err, fsm.ErrBadSnapshot) {
			t.Errorf("%q: %v", b, err)
		}
	}
}

// TestRestoreOfAnotherFormat checks that the error for a snapshot that is too old names its format, and those that can be read.
func TestRestoreOfAnotherFormat(t *testing.T) {
	_, err := fsm.Restore(strings.NewReader("tesd snapshot 2\n\x01\x02"))
	if err == nil || !strings.Contains(err.Error(), "it has format 2, and this build reads formats 3 and 4") {
		t.Errorf("got %v", err)
	}
}

// brokenPipe fails after some bytes.
type brokenPipe struct{ left int }

func (w *brokenPipe) Write(b []byte) (int, error) {
	if len(b) > w.left {
		n := w.left
		w.left = 0
		return n, io.ErrClosedPipe
	}
	w.left -= len(b)
	return len(b), nil
}

// TestWriteToPassesErrorsOn checks that WriteTo returns the error of its writer, whether that fails early or late in the
// snapshot.
func TestWriteToPassesErrorsOn(t *testing.T) {
	m := smallMachine(setup{bumps: 6_000}) // larger than a buffer
	size := len(snapshot(t, m.View()))
	for left := 0; left < size; left += size / 5 {
		if _, err := m.View().WriteTo(&brokenPipe{left}); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("after %d bytes of %d: %v", left, size, err)
		}
	}
}

func ExampleView_WriteTo() {
	var file bytes.Buffer
	m := smallMachine(setup{bumps: 3})
	if _, err := m.View().WriteTo(&file); err != nil {
		fmt.Println(err)
	}
	again, err := fsm.Restore(&file)
	fmt.Println(err, again.View().StateHash() == m.View().StateHash())
	// Output: <nil> true
}
