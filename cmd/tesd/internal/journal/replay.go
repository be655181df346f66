package journal

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
)

// Replayed is what a journal added to a backup. If there are no gaps, the state has every version that was
// acknowledged before CompleteUntil.
type Replayed struct {
	CompleteUntil time.Time `json:"completeUntil,omitzero"` // zero only with a gap
	Versions      int       `json:"versions"`
	Gaps          []string  `json:"gaps"`
	Unverified    int       `json:"unverified,omitzero"` // receipts that were entered although their key is missing
	Dropped       []string  `json:"dropped,omitzero"`    // see [fsm.Recovery.Dropped]
}

// A replayer enters the lines of a journal into the state of a backup.
type replayer struct {
	*progress
	recovery *fsm.Recovery
	backup   fsm.View
	backupID string                  // of the backup's cluster
	keys     map[string]*signing.Key // by id

	// definitions has the line that precedes the next receipt. It counts only if that receipt is new, because otherwise the
	// backup or an earlier line may have newer definitions.
	definitions *line

	// overlap has the last receipt of each registry whose revision the backup has too, until compareOverlap has checked it.
	overlap map[string]head

	related    bool // the journal has a transaction of the backup's cluster
	unverified int
}

// Replay enters a journal into a machine that [fsm.Restore] has made, and gives it a new cluster id. It checks signatures
// with the given keys and that of the backup. After an error, the machine must be discarded.
func Replay(m *fsm.Machine, journal io.Reader, secrets ...[]byte) (*Replayed, error) {
	backup := m.View()
	r := &replayer{progress: newProgress(), backupID: backup.Cluster().ClusterID, keys: make(map[string]*signing.Key)}
	r.backup = backup
	r.heads = headsOf(backup)
	r.overlap = make(map[string]head)
	for _, id := range backup.DeletedRegistries() {
		r.deleted[id] = true
	}
	for _, secret := range append(secrets, backup.Cluster().Key) {
		r.keys[signing.ID(secret)] = signing.New(secret)
	}
	// The old cluster did not sign the transactions that follow.
	var id [16]byte
	rand.Read(id[:])
	if err := m.Refound(hex.EncodeToString(id[:])); err != nil {
		return nil, err
	}
	r.recovery = m.Recover()
	err := scan(journal, func(l *line) error {
		if err := r.enter(l); err != nil {
			return errOtherHistory(err)
		}
		return nil
	})
	switch {
	case r.clusterID != "" && r.clusterID != r.backupID && !r.related:
		return nil, fail(client.ErrVerification, "it belongs to cluster %s, but the backup belongs to cluster %s", r.clusterID, r.backupID)
	case err != nil:
		return nil, err
	case r.lines == 0:
		return nil, fail(client.ErrVerification, "it is empty")
	case r.clusterID == "" && !r.related:
		return nil, errNotJournal()
	}
	if err := r.compareOverlap(); err != nil {
		return nil, errOtherHistory(err)
	}
	return r.finish(), nil
}

func errOtherHistory(cause error) error {
	return fail(client.ErrVerification, "it does not continue the backup: %v", cause)
}

// compareOverlap checks that the backup has the receipts that the journal has had so far. It may not if the cluster was rolled back
// and then overtook the journal. One receipt of each registry suffices, because its hash covers the earlier ones.
func (r *replayer) compareOverlap() error {
	for _, id := range slices.Sorted(maps.Keys(r.overlap)) {
		last := r.overlap[id]
		registry, _ := r.backup.Registry(id)
		t, err := registry.Transaction(last.Revision)
		if err == nil && hex.EncodeToString(t.Hash[:]) != last.Hash {
			return fmt.Errorf("the histories of registry %s differ at revision %d", id, last.Revision)
		}
	}
	clear(r.overlap)
	return nil
}

func (r *replayer) enter(l *line) error {
	switch {
	case l.Receipt != nil:
		return r.enterReceipt(l)
	case l.Deleted:
		r.recovery.DeleteRegistry(l.RegistryID)
	case l.Entities != nil:
		r.definitions = l
	case l.Journal != 0: // the next of several joined files may belong to another history
		if err := r.compareOverlap(); err != nil {
			return err
		}
	}
	return r.add(l)
}

func (r *replayer) enterReceipt(l *line) error {
	t, key := &l.payload, r.keys[l.Receipt.KeyID]
	registry, exists := r.backup.Registry(t.RegistryID)
	isInBackup := exists && t.Revision <= registry.Revision()
	if isInBackup && l.Receipt.Signature == signing.Unsigned { // the cluster had lost the key, and this receipt adds nothing
		key = nil
	}
	kinds := fsm.Kinds()
	kind := slices.IndexFunc(kinds, func(k fsm.Kind) bool { return k.String() == t.Kind })
	hasWrongSignature := key != nil && key.Sign([]byte(l.Receipt.Payload)) != l.Receipt.Signature
	if kind < 0 || hasWrongSignature {
		return r.add(&line{damaged: true})
	}
	r.related = r.related || t.ClusterID == r.backupID
	if isInBackup {
		r.overlap[t.RegistryID] = head{t.Revision, l.Receipt.Hash}
	}
	definitions := r.definitions
	r.definitions = nil
	isNew := t.Revision > r.heads[t.RegistryID].Revision
	if err := r.add(l); err != nil || !isNew {
		return err
	}
	if key == nil {
		r.unverified++
	}
	if definitions != nil {
		for _, e := range definitions.Entities {
			r.recovery.Define(definitions.RegistryID, e)
		}
	}
	r.recovery.Enter(fsm.Transaction{
		RegistryID: t.RegistryID, Revision: t.Revision, Kind: kinds[kind], Timestamp: t.Timestamp, Actor: t.Actor,
		Request: t.Request, Changes: t.Changes, Reserved: t.Reserved, Allocated: t.Allocated,
	})
	return nil
}

func (r *replayer) finish() *Replayed {
	undefined := r.recovery.Finish()
	gaps := []string{}
	for _, g := range r.gaps {
		gaps = append(gaps, g.text)
	}
	for _, id := range slices.Sorted(maps.Keys(undefined)) {
		gaps = append(gaps, fmt.Sprintf("registry %s has the versions of %s, but needs \"tesd apply\" for their definitions",
			id, strings.Join(undefined[id], ", ")))
	}
	if r.clusterID != "" && r.clusterID != r.backupID {
		gaps = append(gaps, "the journal began after an earlier restore, and lacks the unreleased versions which that restore added")
	}
	if r.completeUntil.IsZero() {
		gaps = append(gaps, "the journal had not yet caught up with the cluster")
	}
	return &Replayed{r.completeUntil, r.recovery.Versions, gaps, r.unverified, slices.Compact(r.recovery.Dropped)}
}
