package cli

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
)

// DefaultKeyEnv is the environment variable with the signing key, unless a flag names another.
const DefaultKeyEnv = "VERSION_SIGNING_KEY"

// NextKeyEnv is appended to the name of that variable for the next key.
const NextKeyEnv = "_NEXT"

// Verify returns the command that checks receipts.
func Verify(a *App) *cobra.Command {
	var history, each bool
	var seen string
	c := &cobra.Command{
		Use:   "verify <FILE | --history> [flags]",
		Short: "Verify signed receipts",
		Long: `Verifies that no transaction was altered or removed, and exits with 8 otherwise.
FILE is the output of "tesd history --receipts -o json", "tesd watch --verify -o
json" or the API; "-" is standard input.

Without a key, this detects corruption but not forgery. The signing key is read
from VERSION_SIGNING_KEY and VERSION_SIGNING_KEY_NEXT; --public-key takes a key
from "tesd key list" instead. Receipts form a hash chain, so the key that signed
the last one is enough. --seen detects a cluster that was rolled back.`,
		Example: `  tesd verify --history
  tesd history --receipts -o json > history.json && tesd verify history.json
  curl -s http://127.0.0.1:8001/version/receipts/12 | tesd verify - --key-file key
  tesd verify --history --public-key "$PUBLIC_KEY" --seen last.json`,
	}
	r := a.remote(c)
	r.addStale(c)
	c.Flags().BoolVar(&history, "history", false, "check the whole history of the registry")
	c.Flags().BoolVar(&each, "each", false, "verify transactions individually, allowing gaps")
	c.Flags().StringVar(&seen, "seen", "", "require the transaction saved in this `file`, then save the newest one there")
	r.addKeyFlags(c)
	return a.Command(c, func(ctx context.Context, args []string) error {
		if history == (len(args) == 1) {
			return Usagef("name a file, or use --history")
		} else if history && each {
			return Usagef("--each needs a file")
		} else if each && seen != "" {
			return Usagef("--seen and --each are mutually exclusive")
		} else if !history && r.stale {
			return Usagef("--stale needs --history")
		}
		v, err := r.verifier()
		if err != nil {
			return err
		}
		if seen != "" {
			if v.Seen, err = readSeen(seen); err != nil {
				return err
			}
		}
		var done client.Verified
		var keyID string
		if history {
			done, keyID, err = r.verifyHistory(ctx, v)
		} else {
			done, keyID, err = a.verifyFile(v, args[0], each)
		}
		failed, found := errors.AsType[*client.VerificationError](err)
		if err != nil && !found { // nothing could be checked
			return err
		}
		result := verification{
			Verified: err == nil, Receipts: done.Receipts, RegistryID: done.RegistryID, ClusterID: done.ClusterID,
			First: done.First, Last: done.Last, Head: done.Head, Chain: !each, Complete: done.Complete, Signatures: done.Signatures,
		}
		if found {
			result.FailedRevision, result.Reason = &failed.Revision, failed.Reason
		}
		if len(v.Key)+len(v.OtherKeys)+len(v.PublicKeys) > 0 {
			result.KeyID = keyID
		}
		if err == nil && seen != "" && done.Receipts > 0 {
			if err := writeSeen(seen, result); err != nil {
				return err
			}
		}
		return cmp.Or(a.Print(r.format, result, func(p *Page) { p.verification(result) }), err)
	})
}

// readSeen reads the result of an earlier check. It is empty if there was none.
func readSeen(path string) (client.Verified, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return client.Verified{}, nil
	}
	var v verification
	if err == nil {
		err = json.Unmarshal(text, &v)
	}
	if err == nil && v.Head == "" {
		err = errors.New("it was not written by --seen")
	}
	if err != nil {
		return client.Verified{}, fmt.Errorf("reading the --seen file %s: %w", path, err)
	}
	return client.Verified{RegistryID: v.RegistryID, Last: v.Last, Head: v.Head}, nil
}

func writeSeen(path string, v verification) error {
	text, err := encodeJSON(v, "  ")
	if err == nil {
		err = replaceFile(path, text, 0o644)
	}
	if err != nil {
		return fmt.Errorf("writing the --seen file: %w", err)
	}
	return nil
}

// addKeyFlags adds the flags that say where the keys are.
func (r *remote) addKeyFlags(c *cobra.Command) {
	c.Flags().StringVar(&r.keyEnv, "signing-key-env", DefaultKeyEnv, "`name` of the environment variable with the signing key")
	c.Flags().StringVar(&r.keyFile, "key-file", "", "`file` with the signing key")
	c.Flags().StringArrayVar(&r.publicKeys, "public-key", nil, "a public `key` of the cluster instead of the signing key; repeatable")
}

// verifier returns a verifier with the keys. If there is none, it warns the user.
func (r *remote) verifier() (v client.Verifier, err error) {
	given := 0
	for _, flag := range []string{"signing-key-env", "key-file", "public-key"} {
		if r.given(flag) {
			given++
		}
	}
	switch {
	case given > 1:
		return v, Usagef("--signing-key-env, --key-file and --public-key are mutually exclusive")
	case r.keyFile != "":
		v.Key, err = r.read(r.keyFile, "signing key")
		if err == nil && len(v.Key) == 0 {
			err = fmt.Errorf("reading the signing key: %s is empty", r.keyFile)
		}
		return v, err
	case len(r.publicKeys) > 0:
		for _, text := range r.publicKeys {
			key, err := base64.StdEncoding.DecodeString(text)
			if err != nil || len(key) != ed25519.PublicKeySize {
				return v, Usagef("--public-key %q is not %d bytes in base64, as \"tesd key list\" shows them", text, ed25519.PublicKeySize)
			}
			v.PublicKeys = append(v.PublicKeys, key)
		}
		return v, nil
	}
	v.Key = []byte(r.Getenv(r.keyEnv))
	if next := r.Getenv(r.keyEnv + NextKeyEnv); next != "" {
		v.OtherKeys = [][]byte{[]byte(next)}
	}
	if len(v.Key)+len(v.OtherKeys) > 0 {
		return v, nil
	} else if r.given("signing-key-env") { // the user expects that signatures are checked
		return v, Usagef("--signing-key-env names %s, which is not set", r.keyEnv)
	}
	r.tell("No signing key is given: only hashes and the chain are checked, not the signatures. Set %s, or use --key-file.\n", r.keyEnv)
	return v, nil
}

// verification is the result of verify as JSON.
type verification struct {
	Verified   bool   `json:"verified"`
	Receipts   int    `json:"receipts"`
	RegistryID string `json:"registryId,omitempty"`
	ClusterID  string `json:"clusterId,omitempty"`
	First      uint64 `json:"first,omitempty"`
	Last       uint64 `json:"last,omitempty"`
	Head       string `json:"head,omitempty"`
	Chain      bool   `json:"chain"` // no transaction is missing, and each has the hash of the one before
	Complete   bool   `json:"complete"`
	Signatures bool   `json:"signatures"` // were checked
	KeyID      string `json:"keyId,omitempty"`

	FailedRevision *uint64 `json:"failedRevision,omitempty"`
	Reason         string  `json:"reason,omitempty"`
}

func (p *Page) verification(v verification) {
	if !v.Verified {
		p.line("NOT VERIFIED: revision %d: %s", *v.FailedRevision, v.Reason)
		return
	}
	if v.Receipts == 0 {
		p.line("there are no transactions to verify")
		return
	}
	revisions := fmt.Sprintf("%d to %d", v.First, v.Last)
	if v.First == v.Last {
		revisions = number(v.First)
	}
	switch {
	case !v.Chain:
		revisions += "; that none is missing was not checked"
	case v.Complete:
		revisions += ", from the very first on"
	default:
		revisions += "; what came before was not checked"
	}
	signatures := "NOT CHECKED, for want of a key"
	if v.Signatures {
		signatures = "made with key " + v.KeyID
	}
	p.facts("verified", count(v.Receipts, "transaction", "transactions"), "registry", v.RegistryID, "cluster", v.ClusterID,
		"revisions", revisions, "head", cmp.Or(v.Head, "-"), "signatures", signatures)
}
