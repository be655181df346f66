package client

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/auth/signing"
)

// ErrVerification matches every [*VerificationError] in [errors.Is].
var ErrVerification = errors.New("verification failed")

// A VerificationError reports that a receipt is not what the cluster signed, or does not follow the one before it.
type VerificationError struct {
	Revision uint64 // Revision is the revision that the receipt claims to have.
	Reason   string
}

// Error returns the revision and what is wrong with it.
func (e *VerificationError) Error() string {
	return fmt.Sprintf("revision %d: verification failed: %s", e.Revision, e.Reason)
}

// Is reports whether target is [ErrVerification].
func (e *VerificationError) Is(target error) bool { return target == ErrVerification }

// A Verifier checks receipts and histories offline. It is safe for concurrent use.
//
// Each receipt contains the hash of the one before it, so the last one proves all others: those may be signed with older
// keys. Without any key a Verifier checks only hashes, chain and contents. That detects corruption, but not a forger who
// replaced the whole history.
//
// After a cluster has lost its signing key, its older receipts have only zeros as their signature. No Verifier accepts such a receipt
// unless a signed one follows it.
type Verifier struct {
	// Key is the cluster's signing key.
	Key []byte

	// OtherKeys holds additional signing keys, such as the next one.
	OtherKeys [][]byte

	// PublicKeys can be used instead of a signing key; see [Client.Keys]. They do not check a
	// receipt's Signature and KeyID.
	PublicKeys []ed25519.PublicKey

	// Seen is the result of an earlier verification. A history that lacks its last transaction is rejected, because the
	// cluster was rolled back or replaced. The history must start at or before that transaction.
	Seen Verified
}

// Verified describes what a [Verifier] has successfully verified.
type Verified struct {
	Receipts   int    // Receipts counts the receipts. If it is 0, the other fields are empty.
	RegistryID string // RegistryID is the registry that all of the receipts belong to.
	ClusterID  string // ClusterID is from the last receipt. A restored cluster has a new id.
	First      uint64 // First is the revision of the first receipt.
	Last       uint64 // Last is the revision of the last receipt.
	Head       string // Head is the hash of the last receipt, which depends on all earlier ones.

	// Signatures reports that the last receipt was signed with a key of the Verifier. It is false without keys.
	Signatures bool

	// Complete reports that the first receipt has revision 1, so none is missing before it.
	Complete bool
}

// KeyID returns the id of a signing key, which does not reveal the key.
func KeyID(key []byte) string { return signing.ID(key) }

// ReasonOf returns the reason in the request of a signed payload. A batch can have several; they are separated by "; ".
func ReasonOf(request []byte) string { return textOf(request, "reason") }

// RefOf returns the ref in the request of a signed payload, in the same way as [ReasonOf].
func RefOf(request []byte) string { return textOf(request, "ref") }

// textOf returns the distinct values of field, which is "reason" or "ref", in a request or in the requests of a batch.
func textOf(request []byte, field string) string {
	if !bytes.Contains(request, []byte(`"`+field+`":`)) { // the usual case, fast
		return ""
	}
	type bump struct{ Reason, Ref string }
	var r struct {
		bump
		Requests []bump
	}
	_ = json.Unmarshal(request, &r) // what cannot be read has no such field
	var texts []string
	for _, b := range append(r.Requests, r.bump) {
		text := b.Reason
		if field == "ref" {
			text = b.Ref
		}
		if text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, "; ")
}

// VerifyReceipt checks one receipt: hash, signatures and key id must belong to the payload, and registry and revision
// must be the same as in the payload. Its error is a [*VerificationError].
func (v Verifier) VerifyReceipt(r Receipt) (Verified, error) {
	c := v.newChain()
	p, err := c.checkReceipt(r)
	if err == nil && p.RegistryID != r.RegistryID {
		err = unverified(r.Revision, "it belongs to registry %q, not %q", p.RegistryID, r.RegistryID)
	}
	if err == nil {
		err = c.link(p, r.Hash)
	}
	if err != nil {
		return Verified{}, err
	}
	return c.result()
}

// VerifyHistory checks consecutive events with receipts, oldest first. It checks each receipt as VerifyReceipt does,
// compares the event with the payload, and checks that the payload contains the hash of the one before. Its error is a
// [*VerificationError]; then Verified describes the events before the failure.
func (v Verifier) VerifyHistory(events []Event) (Verified, error) {
	return v.VerifyEvents(func(yield func(Event, error) bool) {
		for _, e := range events {
			if !yield(e, nil) {
				return
			}
		}
	})
}

// VerifyEvents is VerifyHistory for a history that does not fit into memory, such as that of [Client.Events] with
// Receipts. It also returns any error that the sequence yields.
func (v Verifier) VerifyEvents(events iter.Seq2[Event, error]) (Verified, error) {
	c := v.newChain()
	for e, err := range events {
		if err == nil {
			err = c.follow(e)
		}
		if err != nil {
			return c.verified, err
		}
	}
	return c.result()
}

// unverified returns the error of a revision.
func unverified(revision uint64, format string, args ...any) error {
	return &VerificationError{Revision: revision, Reason: fmt.Sprintf(format, args...)}
}
