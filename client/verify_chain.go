package client

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"reflect"

	"github.com/tesd/tesd/internal/auth/signing"
)

// signed is the payload of a receipt.
type signed struct {
	ClusterID     string          `json:"clusterId"`
	RegistryID    string          `json:"registryId"`
	Revision      uint64          `json:"revision"`
	Kind          string          `json:"kind"`
	TransactionID string          `json:"transactionId"`
	Timestamp     int64           `json:"timestamp"`
	Actor         string          `json:"actor"`
	Request       json.RawMessage `json:"request"`
	Changes       []Change        `json:"changes"`
	Reserved      []Change        `json:"reserved"`
	Allocated     []Change        `json:"allocated"`
	PreviousHash  string          `json:"previousHash"`
}

// noHash is the previous hash in a registry's first receipt.
const noHash = "0000000000000000000000000000000000000000000000000000000000000000"

// successColour is the hsl of all events.
const successColour = "#9D4EDD"

// chain checks one receipt after the other.
type chain struct {
	Verifier
	keys     []*signing.Key
	verified Verified // the receipts so far

	proven     Verified         // up to the last receipt that an available key has signed
	unproven   error            // what is wrong with the first receipt after that; nil if there is none
	signers    map[string]bool  // the key ids of receipts that a public key has verified
	faultByKey map[string]error // what is wrong with the first receipt of each other key
}

func (v Verifier) newChain() *chain {
	c := &chain{Verifier: v, signers: make(map[string]bool), faultByKey: make(map[string]error)}
	for _, key := range append([][]byte{v.Key}, v.OtherKeys...) {
		if len(key) > 0 {
			c.keys = append(c.keys, signing.New(key))
		}
	}
	return c
}

// follow verifies the next event and adds it to the chain.
func (c *chain) follow(e Event) error {
	if e.Payload == "" {
		return unverified(e.Revision, "the event came without its receipt; read the history with receipts")
	}
	p, err := c.checkReceipt(e.Receipt(""))
	if err != nil {
		return err
	}
	if field := differing(e, p); field != "" {
		return unverified(e.Revision, "the event's %s is not what was signed", field)
	}
	return c.link(p, e.Hash)
}

// result returns the result of the verification. It fails if the last receipts are unproven, or if the history ends before Seen.
func (c *chain) result() (Verified, error) {
	if c.unproven != nil {
		return c.proven, c.unproven
	}
	if c.verified.Last < c.Seen.Last {
		return c.verified, unverified(c.verified.Last, "the history ends here, but revision %d was seen before: this is an older copy of the history", c.Seen.Last)
	}
	return c.verified, nil
}

// checkReceipt verifies a receipt's hash, signatures and revision, and returns its decoded payload. It does not check the registry.
func (c *chain) checkReceipt(r Receipt) (*signed, error) {
	sum := sha256.Sum256([]byte(r.Payload))
	if r.Hash != hex.EncodeToString(sum[:]) {
		return nil, unverified(r.Revision, "the hash is not that of the payload")
	}
	if err := c.checkSignatures(r); err != nil {
		return nil, err
	}
	p := new(signed)
	if err := json.Unmarshal([]byte(r.Payload), p); err != nil {
		return nil, unverified(r.Revision, "the payload cannot be read: %v", err)
	}
	if p.Revision != r.Revision {
		return nil, unverified(r.Revision, "the payload has revision %d", p.Revision)
	}
	return p, nil
}

// checkSignatures verifies a receipt with the available keys.
//
// A receipt from an unknown key is not an error yet, because it may predate a key rotation. It sets c.unproven, and the next
// receipt with a valid signature clears that, since the hash chain then covers the earlier ones. A bad signature under a known
// key id is an error. Public keys have no ids, so the chain learns them from valid receipts, even from later ones.
//
// A receipt whose key the cluster has lost is unproven in the same way, even for a verifier without keys.
func (c *chain) checkSignatures(r Receipt) error {
	payload := []byte(r.Payload)
	for _, key := range c.keys {
		signed := hmac.Equal([]byte(r.Signature), []byte(key.Sign(payload)))
		switch {
		case key.ID != r.KeyID && !signed:
			continue
		case key.ID != r.KeyID:
			return unverified(r.Revision, "it names key %q, but was signed with key %q", r.KeyID, key.ID)
		case r.Signature == signing.Unsigned:
			return unverified(r.Revision, "it has no signature, although its key %q was given; if the cluster has lost that key, "+
				"give it to the nodes as their next key, or verify with the new key alone", r.KeyID)
		case !signed:
			return unverified(r.Revision, "the signature does not match the payload")
		case r.PublicSignature != "" && r.PublicSignature != key.SignPublic(payload):
			return unverified(r.Revision, "the public signature does not match the payload")
		}
		c.unproven = nil
		return nil
	}
	signature, _ := base64.StdEncoding.Strict().DecodeString(r.PublicSignature)
	for _, key := range c.PublicKeys {
		if len(key) == ed25519.PublicKeySize && ed25519.Verify(key, payload, signature) {
			c.unproven = nil
			c.signers[r.KeyID] = true
			return c.faultByKey[r.KeyID] // nil unless an earlier receipt with this key id had a bad signature
		}
	}
	var fault error
	switch {
	case r.Signature == signing.Unsigned:
		fault = unverified(r.Revision, "it has no signature; if the cluster has lost key %q, write to the registry and then verify its history", r.KeyID)
	case len(c.keys) > 0:
		hint := signing.NearMatch(c.Key, r.KeyID)
		if hint != "" {
			hint = "; it would match " + hint
		}
		fault = unverified(r.Revision, "it names key %q, but the given key is %q%s", r.KeyID, c.keys[0].ID, hint)
	case len(c.PublicKeys) == 0: // without any key, signatures are not checked
		c.unproven = nil
		return nil
	case r.PublicSignature == "":
		fault = unverified(r.Revision, "it has no public signature")
	default:
		fault = unverified(r.Revision, "the public signature does not match the payload, or was made with a different key")
	}
	if c.signers[r.KeyID] {
		return fault
	}
	if c.faultByKey[r.KeyID] == nil {
		c.faultByKey[r.KeyID] = fault
	}
	if c.unproven == nil {
		c.proven, c.unproven = c.verified, fault
	}
	return nil
}

// link checks that a payload continues the chain and agrees with Seen, and then makes it the head of the chain.
// A restore skips revisions, so only the previous hash shows that no receipt is missing.
func (c *chain) link(p *signed, hash string) error {
	verified, seen := &c.verified, &c.Seen
	followsSeen := verified.Last <= seen.Last && p.Revision > seen.Last
	switch {
	case p.Revision == 0:
		return unverified(0, "there is no such revision")
	case p.Revision == 1 && p.PreviousHash != noHash:
		return unverified(1, "the first receipt must not have a previous hash")
	case verified.Receipts == 0: // there is no previous receipt to compare with
	case p.RegistryID != verified.RegistryID:
		return unverified(p.Revision, "it belongs to registry %q, the previous ones to %q", p.RegistryID, verified.RegistryID)
	case p.Revision <= verified.Last, p.Revision > verified.Last+1 && p.PreviousHash != verified.Head:
		return unverified(p.Revision, "it follows revision %d", verified.Last)
	case p.PreviousHash != verified.Head:
		return unverified(p.Revision, "it does not carry the hash of revision %d", verified.Last)
	}
	switch {
	case seen.Head == "": // there was no earlier verification
	case p.RegistryID != seen.RegistryID:
		return unverified(p.Revision, "it belongs to registry %q, but %q was seen before", p.RegistryID, seen.RegistryID)
	case verified.Receipts == 0 && p.Revision > seen.Last+1 && p.PreviousHash != seen.Head:
		return unverified(p.Revision, "the history begins here, and not at revision %d, which was seen before", seen.Last)
	case p.Revision == seen.Last && hash != seen.Head, followsSeen && p.PreviousHash != seen.Head:
		return unverified(seen.Last, "another transaction was seen before: the history was replaced")
	}
	if verified.Receipts == 0 {
		verified.RegistryID, verified.First, verified.Complete = p.RegistryID, p.Revision, p.PreviousHash == noHash
	}
	verified.Receipts++
	verified.ClusterID, verified.Last, verified.Head = p.ClusterID, p.Revision, hash
	verified.Signatures = c.unproven == nil && len(c.keys)+len(c.PublicKeys) > 0
	return nil
}

// differing returns the first field in which an event differs from the payload, or "".
func differing(e Event, p *signed) string {
	switch {
	case e.HSL != "" && e.HSL != successColour:
		return "hsl"
	case e.Kind != p.Kind:
		return "kind"
	case e.TransactionID != p.TransactionID:
		return "transactionId"
	case e.Timestamp != p.Timestamp:
		return "timestamp"
	case e.Actor != p.Actor:
		return "actor"
	case e.Reason != "" && e.Reason != ReasonOf(p.Request): // an event that was saved earlier may lack it
		return "reason"
	case e.Ref != RefOf(p.Request):
		return "ref"
	case len(e.Changes)+len(p.Changes) > 0 && !reflect.DeepEqual(e.Changes, p.Changes):
		return "changes"
	case len(e.Reserved)+len(p.Reserved) > 0 && !reflect.DeepEqual(e.Reserved, p.Reserved):
		return "reserved"
	case len(e.Allocated)+len(p.Allocated) > 0 && !reflect.DeepEqual(e.Allocated, p.Allocated):
		return "allocated"
	}
	return ""
}
