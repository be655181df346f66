package cli

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/auth/signing"
	"github.com/tesd/tesd/internal/wire"
)

// DefaultKeyEnv is the environment variable with the signing key, unless a flag names another.
const DefaultKeyEnv = "VERSION_SIGNING_KEY"

// NextKeyEnv is appended to the name of that variable for the next key.
const NextKeyEnv = "_NEXT"

// A verifier is a [client.Verifier] that knows where its keys come from.
type verifier struct {
	client.Verifier
	trustsCluster bool   // the public keys are those that the cluster lists
	lastKeyID     string // of the last receipt that it was given
	ofResponse    bool   // that receipt belongs to a response
}

func (v *verifier) hasKeys() bool { return len(v.Key)+len(v.OtherKeys)+len(v.PublicKeys) > 0 }

// addKeyFlags adds the flags that say where the keys are.
func (r *Remote) addKeyFlags(c *cobra.Command) {
	c.Flags().StringVar(&r.keyEnv, "signing-key-env", DefaultKeyEnv, "`name` of the environment variable that holds the signing key")
	c.Flags().StringVar(&r.keyFile, "key-file", "", "`file` containing the signing key")
	c.Flags().StringArrayVar(&r.publicKeys, "public-key", nil, "verify with this public `key` instead of the signing key; repeatable")
}

// verifier returns a verifier with the keys that the user has given, which may be none.
func (r *Remote) verifier() (*verifier, error) {
	given := 0
	for _, flag := range []string{"signing-key-env", "key-file", "public-key"} {
		if r.Given(flag) {
			given++
		}
	}
	v := new(verifier)
	switch {
	case given > 1:
		return nil, Usagef("--signing-key-env, --key-file and --public-key are mutually exclusive")
	case r.keyFile != "":
		var err error
		v.Key, err = r.ReadInput(r.keyFile, "signing key")
		if err == nil && len(v.Key) == 0 {
			err = fmt.Errorf("reading the signing key: %s is empty", r.keyFile)
		}
		return v, err
	case len(r.publicKeys) > 0:
		for _, text := range r.publicKeys {
			key, err := base64.StdEncoding.DecodeString(text)
			if err != nil || len(key) != ed25519.PublicKeySize {
				return nil, Usagef("--public-key %q is not %d bytes in base64, as printed by \"tesd key list\"", text, ed25519.PublicKeySize)
			}
			v.PublicKeys = append(v.PublicKeys, key)
		}
		return v, nil
	}
	v.Key = []byte(r.Getenv(r.keyEnv))
	if next := r.Getenv(r.keyEnv + NextKeyEnv); next != "" {
		v.OtherKeys = [][]byte{[]byte(next)}
	}
	if !v.hasKeys() && r.Given("signing-key-env") { // the user expects that signatures are checked
		return nil, Usagef("--signing-key-env names %s, which is not set", r.keyEnv)
	}
	return v, nil
}

// warnWithoutKeys tells the user if the signatures will not be checked.
func (r *Remote) warnWithoutKeys(v *verifier) {
	if !v.hasKeys() {
		r.Tell("No key was given: only hashes and the chain are checked, not the signatures. "+
			"Pass --public-key with a key from \"tesd key list\", or set %s.\n", r.keyEnv)
	}
}

// completeKeys gives a verifier the public keys of the cluster, unless the user has given it keys. last is the receipt
// whose signature proves the others.
func (r *Remote) completeKeys(ctx context.Context, c *client.Client, v *verifier, last client.Receipt) error {
	if v.hasKeys() {
		return nil
	}
	var keys []client.PublicKey
	if resp, err := c.Keys(ctx, r.Freshness()...); err == nil {
		keys = resp.Keys
	} else if !wire.HasCode(err, client.CodeNotFound) { // the first release has no such route
		return err
	}
	signer := slices.IndexFunc(keys, func(k client.PublicKey) bool { return k.KeyID == last.KeyID })
	hasOnlyHMAC := last.PublicSignature == "" && last.Signature != signing.Unsigned
	if len(keys) == 0 || signer < 0 && hasOnlyHMAC { // as with a signing key of less than 32 bytes
		r.Tell("The cluster has no public key for this receipt: only hashes and the chain are checked, not the signatures. "+
			"Set %s to the signing key, or use --key-file.\n", r.keyEnv)
		return nil
	}
	v.trustsCluster = true
	for _, key := range keys {
		v.PublicKeys = append(v.PublicKeys, key.PublicKey)
	}
	r.Tell("No key was given, so tesd trusts the public keys that the cluster reports. To avoid that, pass --public-key.\n")
	if signer > 0 {
		r.Tell("tesd: warning: the key %s that signed revision %d has been replaced; if that key was stolen, its signatures prove nothing\n",
			Printable(last.KeyID), last.Revision)
	}
	return nil
}

// checkReplacedKey returns an error if the newest transaction of a registry was signed with a key that the cluster has
// replaced, and that the user has not given. Every registry looks like that from a rotation until its next write. It is
// still a failure, because a thief of the old key can make such a history.
func (r *Remote) checkReplacedKey(ctx context.Context, c *client.Client, v *verifier, newest client.Event) error {
	signedBy := func(keys client.Verifier) bool {
		keys.Seen = client.Verified{}
		_, err := keys.VerifyHistory([]client.Event{newest})
		return err == nil
	}
	if signedBy(v.Verifier) {
		return nil
	}
	resp, err := c.Keys(ctx, r.Freshness()...)
	if err != nil {
		return nil // the caller has a failure to report anyway
	}
	signer := slices.IndexFunc(resp.Keys, func(k client.PublicKey) bool {
		return signedBy(client.Verifier{PublicKeys: []ed25519.PublicKey{k.PublicKey}})
	})
	if signer <= 0 {
		return nil
	}
	return &client.VerificationError{Revision: newest.Revision, Reason: fmt.Sprintf(
		"the registry has had no writes since its key %s was replaced, so the new key has signed none of its history; "+
			"bump one of its entities and verify again, or pass the old key if it has not leaked", resp.Keys[signer].KeyID)}
}
