// Package verify implements the command verify, which checks signed receipts.
package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/text/textfile"
)

const verifyHelp = `Verifies that no transaction was altered or removed. Exits with code 8 if
verification fails. FILE is the response to a bump, a receipt, or the output of
"tesd history --receipts -o json" or "tesd watch --verify -o json". Use "-" to
read standard input.

A response does not include the signed text, so tesd fetches its receipt from
the cluster and compares the two. Other files are checked offline.

The signing key is read from VERSION_SIGNING_KEY and VERSION_SIGNING_KEY_NEXT.
Alternatively, pass a key from "tesd key list" to --public-key. If you provide
no key, responses and --history are checked against the public keys that the
cluster reports, and other files are checked only for corruption.

Receipts form a hash chain, so you need only the key that signed the last one.
Use --seen to detect a cluster that was rolled back.`

const verifyExamples = `  tesd verify --history
  tesd bump patch cli:berthsim -o json | tesd verify -
  tesd history --receipts -o json > history.json && tesd verify history.json
  curl -s http://127.0.0.1:8001/version/receipts/12 |
    tesd verify - --key-file key
  tesd verify --history --public-key "$PUBLIC_KEY" --seen last.json`

// verifyOptions holds the flags and the argument of "tesd verify".
type verifyOptions struct {
	// Exactly one of these says what to verify.
	file    string
	history bool

	each bool   // transactions may be missing from the file
	seen string // the file with the result of the last check
	keys KeyFlags
}

// Verify returns the command that checks receipts.
func Verify(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "verify <FILE | --history> [flags]",
		Short:   "Verify signed receipts",
		Long:    verifyHelp,
		Example: verifyExamples,
	}
	r := a.Remote(c)
	r.AddStale(c)
	var o verifyOptions
	c.Flags().BoolVar(&o.history, "history", false, "check the whole history of the registry")
	c.Flags().BoolVar(&o.each, "each", false, "verify transactions individually, allowing gaps")
	c.Flags().StringVar(&o.seen, "seen", "", "check that the history contains the transaction saved in this `file`, then save the newest one there")
	o.keys.Add(c)
	return a.Command(c, func(ctx context.Context, args []string) error {
		if len(args) == 1 {
			o.file = args[0]
		}
		if err := o.check(r); err != nil {
			return err
		}
		r.IgnoresRegistry = !o.history // a file names its own registry
		result, err := verify(ctx, r, o)
		if err != nil {
			return err
		}
		err = a.Print(r.Format, result, func(p *cli.Page) { writeVerification(p, result) })
		return cmp.Or(err, result.failure)
	})
}

// check returns a usage error if the options contradict each other.
func (o *verifyOptions) check(r *cli.Remote) error {
	switch {
	case o.history == (o.file != ""):
		return cli.Usagef("name a file, or use --history")
	case o.history && o.each:
		return cli.Usagef("--each needs a file")
	case o.each && o.seen != "":
		return cli.Usagef("--seen and --each are mutually exclusive")
	case !o.history && r.Stale:
		return cli.Usagef("--stale needs --history")
	}
	return nil
}

// verify checks the file or the history, and updates the --seen file after a success. Receipts that fail the check are a result,
// and not an error.
func verify(ctx context.Context, r *cli.Remote, o verifyOptions) (verification, error) {
	v, err := o.keys.newVerifier(r)
	if err != nil {
		return verification{}, err
	}
	if o.seen != "" {
		v.Seen, err = readSeen(o.seen)
		if err != nil {
			return verification{}, err
		}
	}

	var done client.Verified
	if o.history {
		done, err = verifyHistory(ctx, r, v)
	} else {
		done, err = verifyFile(ctx, r, v, o.file, o.each)
	}
	result := verification{
		Verified: err == nil, Receipts: done.Receipts, RegistryID: done.RegistryID, ClusterID: done.ClusterID,
		First: done.First, Last: done.Last, Head: done.Head, Chain: !o.each, Complete: done.Complete, Signatures: done.Signatures,
		ofResponse: v.ofResponse,
	}
	if v.hasKeys() {
		result.KeyID, result.TrustedCluster = v.lastKeyID, v.trustsCluster
	}

	failed, hasFailed := errors.AsType[*client.VerificationError](err)
	switch {
	case hasFailed:
		result.FailedRevision, result.Reason, result.failure = &failed.Revision, failed.Reason, err
		return result, nil
	case err != nil: // nothing could be checked
		return verification{}, err
	case o.seen != "" && done.Receipts > 0:
		return result, writeSeen(o.seen, result)
	}
	return result, nil
}

// readSeen reads the result of an earlier check. It is empty if there was none.
func readSeen(path string) (client.Verified, error) {
	if err := cli.CheckReplaceable(path); err != nil { // reading a pipe could block forever
		return client.Verified{}, fmt.Errorf("the --seen file %w", err)
	}
	text, err := textfile.ReadInput(path)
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
	text, err := cli.EncodeJSON(v, "  ")
	if err == nil {
		err = cli.ReplaceFile(path, text, 0o644)
	}
	if err != nil {
		return fmt.Errorf("writing the --seen file: %w", err)
	}
	return nil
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

	TrustedCluster bool `json:"trustedCluster,omitempty"` // for its public keys

	FailedRevision *uint64 `json:"failedRevision,omitempty"`
	Reason         string  `json:"reason,omitempty"`

	ofResponse bool
	failure    error // nil if Verified; the command ends with it after printing the result
}

func writeVerification(p *cli.Page, v verification) {
	if !v.Verified {
		p.Line("NOT VERIFIED: revision %d: %s", *v.FailedRevision, v.Reason)
		return
	}
	if v.Receipts == 0 {
		p.Line("there are no transactions to verify")
		return
	}
	revisions := fmt.Sprintf("%d to %d", v.First, v.Last)
	if v.First == v.Last {
		revisions = cli.Number(v.First)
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
		if v.TrustedCluster {
			signatures += ", which the cluster lists"
		}
	}
	response := ""
	if v.ofResponse {
		response = "has the signed versions; the other fields of its entities are not signed"
	}
	p.Facts("verified", cli.Count(v.Receipts, "transaction", "transactions"), "registry", v.RegistryID, "cluster", v.ClusterID,
		"revisions", revisions, "head", cmp.Or(v.Head, "-"), "signatures", signatures, "response", response)
}
