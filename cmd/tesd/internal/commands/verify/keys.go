package verify

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/auth/signing"
)

// A verifier is a [client.Verifier] that knows where its keys come from.
type verifier struct {
	client.Verifier
	keyEnv        string // the variable in which advice tells the user to put the signing key
	trustsCluster bool   // the public keys are those that the cluster lists
	lastKeyID     string // of the last receipt that it was given
	ofResponse    bool   // that receipt belongs to a response
}

func (v *verifier) hasKeys() bool { return len(v.Key)+len(v.OtherKeys)+len(v.PublicKeys) > 0 }

// KeyFlags holds the flags that say which keys verify the signatures.
type KeyFlags struct {
	keyEnv     string
	keyFile    string
	publicKeys []string
}

// Add adds the flags to a command.
func (k *KeyFlags) Add(c *cobra.Command) {
	c.Flags().StringVar(&k.keyEnv, "signing-key-env", cli.DefaultKeyEnv, "`name` of the environment variable that holds the signing key")
	c.Flags().StringVar(&k.keyFile, "key-file", "", "`file` containing the signing key")
	c.Flags().StringArrayVar(&k.publicKeys, "public-key", nil, "verify with this public `key` instead of the signing key; repeatable")
}

// AnyGiven reports whether the command line has one of the flags.
func (k *KeyFlags) AnyGiven(r *cli.Remote) bool {
	return k.keyFile != "" || len(k.publicKeys) > 0 || r.Given("signing-key-env")
}

// Verifier returns a verifier with the keys that the user has given. It warns if there are none.
func (k *KeyFlags) Verifier(r *cli.Remote) (*client.Verifier, error) {
	v, err := k.newVerifier(r)
	if err != nil {
		return nil, err
	}
	warnWithoutKeys(r, v)
	return &v.Verifier, nil
}

// newVerifier returns a verifier with the keys that the user has given, which may be none.
func (k *KeyFlags) newVerifier(r *cli.Remote) (*verifier, error) {
	given := 0
	for _, flag := range []string{"signing-key-env", "key-file", "public-key"} {
		if r.Given(flag) {
			given++
		}
	}
	v := &verifier{keyEnv: k.keyEnv}
	switch {
	case given > 1:
		return nil, cli.Usagef("--signing-key-env, --key-file and --public-key are mutually exclusive")
	case k.keyFile != "":
		var err error
		v.Key, err = r.ReadInput(k.keyFile, "signing key")
		if err == nil && len(v.Key) == 0 {
			err = fmt.Errorf("reading the signing key: %s is empty", k.keyFile)
		}
		return v, err
	case len(k.publicKeys) > 0:
		for _, text := range k.publicKeys {
			key, err := base64.StdEncoding.DecodeString(text)
			if err != nil || len(key) != ed25519.PublicKeySize {
				return nil, cli.Usagef("--public-key %q is not %d bytes in base64, as printed by \"tesd key list\"", text, ed25519.PublicKeySize)
			}
			v.PublicKeys = append(v.PublicKeys, key)
		}
		return v, nil
	}
	v.Key = []byte(r.Getenv(k.keyEnv))
	if next := r.Getenv(k.keyEnv + cli.NextKeyEnv); next != "" {
		v.OtherKeys = [][]byte{[]byte(next)}
	}
	if !v.hasKeys() && r.Given("signing-key-env") { // the user expects that signatures are checked
		return nil, cli.Usagef("--signing-key-env names %s, which is not set", k.keyEnv)
	}
	return v, nil
}

// warnWithoutKeys tells the user if the signatures will not be checked.
func warnWithoutKeys(r *cli.Remote, v *verifier) {
	if !v.hasKeys() {
		r.Tell("No key was given: only hashes and the chain are checked, not the signatures. "+
			"Pass --public-key with a key from \"tesd key list\", or set %s.\n", v.keyEnv)
	}
}

// completeKeys gives a verifier the public keys of the cluster, unless the user has given it keys. last is the receipt
// whose signature proves the others.
func completeKeys(ctx context.Context, r *cli.Remote, c *client.Client, v *verifier, last client.Receipt) error {
	if v.hasKeys() {
		return nil
	}
	resp, err := c.Keys(ctx, r.Freshness()...)
	if err != nil {
		return err
	}
	keys := resp.Keys
	signer := slices.IndexFunc(keys, func(k client.PublicKey) bool { return k.KeyID == last.KeyID })
	hasOnlyHMAC := last.PublicSignature == "" && last.Signature != signing.Unsigned
	if len(keys) == 0 || signer < 0 && hasOnlyHMAC { // as with a signing key of less than 32 bytes
		r.Tell("The cluster has no public key for this receipt: only hashes and the chain are checked, not the signatures. "+
			"Set %s to the signing key, or use --key-file.\n", v.keyEnv)
		return nil
	}
	v.trustsCluster = true
	for _, key := range keys {
		v.PublicKeys = append(v.PublicKeys, key.PublicKey)
	}
	r.Tell("No key was given, so tesd trusts the public keys that the cluster reports. To avoid that, pass --public-key.\n")
	if signer > 0 {
		r.Tell("tesd: warning: the key %s that signed revision %d has been replaced; if that key was stolen, its signatures prove nothing\n",
			cli.Printable(last.KeyID), last.Revision)
	}
	return nil
}

// checkReplacedKey returns an error if the newest transaction of a registry was signed with a key that the cluster has
// replaced, and that the user has not given. Every registry looks like that from a rotation until its next write. It is
// still a failure, because a thief of the old key can make such a history.
func checkReplacedKey(ctx context.Context, r *cli.Remote, c *client.Client, v *verifier, newest client.Event) error {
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
