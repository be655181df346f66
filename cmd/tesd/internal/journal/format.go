// Package journal reads an older stored format: the journals that "tesd journal" wrote from release
// 0.6.0 to 0.11.6. Nothing new may depend on it. A journal is a copy of a cluster's transactions,
// and [Replay] enters those that a backup lacks. See docs/decisions/0034-the-journal.md.
//
// The file has one JSON object on each line, and only the values matter:
//
//	{"journal":1,"listed":{"shop":1},"clusterId":"e883…"}                  the header
//	{"registryId":"shop","entities":[{"id":"build","scheme":"counter"}]}   definitions
//	{"receipt":{"registryId":"shop","revision":2,"payload":"…"}}           a transaction
//	{"registryId":"trial","deleted":true}                                  a deleted registry
//	{"completeUntil":"2026-12-27T19:09:04.54Z","clusterId":"e883…","entries":3}   a checkpoint
//
// The errors of this package match the classes of package client, such as [client.ErrVerification] for a damaged file.
package journal

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// A line is one line of a journal. Each kind of line has its own group of fields.
type line struct {
	damaged bool // the line could not be read, and has no other field

	// A header has After if the journal follows a backup.
	Journal uint            `json:"journal,omitzero"` // the version of the format
	After   map[string]head `json:"after,omitzero"`

	RegistryID string       `json:"registryId,omitzero"`
	Entities   []fsm.Entity `json:"entities,omitzero"` // because the receipt of an apply has only their hash
	Deleted    bool         `json:"deleted,omitzero"`

	Receipt *client.Receipt `json:"receipt,omitzero"`
	payload payload

	// The lines above have every transaction that was acknowledged before this time.
	CompleteUntil time.Time `json:"completeUntil,omitzero"`
	ClusterID     string    `json:"clusterId,omitzero"` // the header has it too
	Entries       int       `json:"entries,omitzero"`   // lines since the header, without checkpoints
}

// formatVersion is the value of line.Journal, and headerStart is how a header with that value is written.
const (
	formatVersion = 1
	headerStart   = `{"journal":1,`
)

// A head is the last transaction of a registry. It is zero before the first one.
type head struct {
	Revision uint64 `json:"revision"`
	Hash     string `json:"hash,omitzero"`
}

// payload is the signed part of a receipt.
type payload struct {
	ClusterID, RegistryID        string
	Revision                     uint64
	Kind, Actor, PreviousHash    string
	Timestamp                    int64
	Request                      json.RawMessage
	Changes, Reserved, Allocated []fsm.Change
}

// decode reports whether a line is intact, and fills in its payload.
func (l *line) decode() bool {
	switch {
	case l.Journal != 0:
		return l.ClusterID != ""
	case l.Receipt != nil:
		return l.decodeReceipt()
	case l.Deleted || l.Entities != nil:
		return fsm.CheckRegistryID(l.RegistryID) == nil &&
			!slices.ContainsFunc(l.Entities, func(e fsm.Entity) bool { return e.Check() != nil })
	}
	return !l.CompleteUntil.IsZero()
}

func (l *line) decodeReceipt() bool {
	r, p := l.Receipt, &l.payload
	sum := sha256.Sum256([]byte(r.Payload))
	if hex.EncodeToString(sum[:]) != r.Hash || json.Unmarshal([]byte(r.Payload), p) != nil {
		return false
	}
	for _, c := range slices.Concat(p.Changes, p.Reserved, p.Allocated) {
		if fsm.CheckEntityID(c.EntityID) != nil {
			return false
		}
	}
	return p.Revision == r.Revision && p.Revision > 0 && p.RegistryID == r.RegistryID && fsm.CheckRegistryID(p.RegistryID) == nil
}

// scan calls visit for each whole line, even a damaged one. It ignores an unfinished last line,
// which a crash can leave behind.
func scan(r io.Reader, visit func(*line) error) error {
	lines := bufio.NewReaderSize(r, 1<<16)
	if start, err := lines.Peek(lines.Size()); err == nil && !bytes.Contains(start, []byte("{")) { // it may have no line break at all
		return errNotJournal()
	}
	for isFirst := true; ; isFirst = false {
		text, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			if isFirst && !bytes.HasPrefix([]byte(headerStart), text[:min(len(text), len(headerStart))]) {
				return errNotJournal()
			}
			return nil
		}
		if err != nil {
			return err
		}
		l := new(line)
		if json.Unmarshal(text, l) != nil || !l.decode() {
			l = &line{damaged: true}
		} else if l.Journal > formatVersion {
			return errNotJournal()
		}
		if err := visit(l); err != nil {
			return err
		}
	}
}

func errNotJournal() error {
	return fail(client.ErrVerification, "it is not a journal that this release of tesd can read, or its beginning is damaged")
}

// A failure is an error that matches one of the classes of package client.
type failure struct {
	class   error
	message string
}

func fail(class error, format string, args ...any) error {
	return &failure{class, fmt.Sprintf(format, args...)}
}

func (f *failure) Error() string { return f.message }
func (f *failure) Unwrap() error { return f.class }
