package verify

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/wire"
)

// A signedResponse is the response to a bump, a batch or a reservation. It has a signature, but lacks the payload that was
// signed. So it is verified by comparing it with its receipt, which the cluster has.
type signedResponse struct {
	client.BumpResponse
	Results     []client.BatchResult `json:"results"`
	Reservation uint64               `json:"reservation"`
}

// isResponse reports whether a JSON value is the response to a write, or what remains of one.
func isResponse(value jsontext.Value) bool {
	var members map[string]jsontext.Value
	_ = json.Unmarshal(value, &members) // other values have no members
	return members["success"] != nil || members["bumped"] != nil || members["migrated"] != nil
}

// decodeResponse decodes a response. It returns what is wrong with the value, or "".
func decodeResponse(value jsontext.Value) (resp *signedResponse, problem string) {
	var refusal client.ErrorResponse
	if json.Unmarshal(value, &refusal) == nil && refusal.Error.Code != "" {
		return nil, "is an error response, which has no signature"
	}
	err := json.Unmarshal(value, &resp, json.RejectUnknownMembers(true)) // they would not be checked
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok && wrong.JSONPointer != "" {
		return nil, fmt.Sprintf("is not the response to a bump, because of its %s; other transactions are verified with --history",
			string(wrong.JSONPointer[1:]))
	} else if err != nil {
		return nil, "is not the response to a bump: " + err.Error()
	}
	if resp.DryRun {
		return nil, "is the response to a dry run, which has no signature"
	}
	if resp.TransactionID == "" && resp.Signature == "" {
		return nil, "is a response without a transaction and its signature, as after a repeat with --once; " +
			"--history verifies the transaction of the first request"
	}
	for _, field := range []struct {
		name    string
		missing bool
	}{
		{"signature", resp.Signature == ""},
		{"keyId", resp.KeyID == ""},
		{"registryId", resp.RegistryID == ""},
		{"revision", resp.Revision == 0},
	} {
		if field.missing {
			return nil, "is a response that is missing its " + field.name
		}
	}
	return resp, ""
}

// verifyResponse fetches the receipt of a response, verifies the receipt, and compares the two.
func verifyResponse(ctx context.Context, r *cli.Remote, v *verifier, resp *signedResponse) (client.Verified, error) {
	failure := func(format string, args ...any) (client.Verified, error) {
		return client.Verified{}, &client.VerificationError{Revision: resp.Revision, Reason: fmt.Sprintf(format, args...)}
	}
	if r.Given("seen") {
		return client.Verified{}, cli.Usagef("--seen needs a history, not a response")
	}
	if r.Given("registry") && resp.RegistryID != r.RegistryID() {
		return failure("it belongs to registry %q, not %q", resp.RegistryID, r.RegistryID())
	}
	c, err := r.ClientOf(resp.RegistryID)
	if err != nil {
		return client.Verified{}, err
	}
	receipt, err := c.Receipt(ctx, resp.Revision, r.Freshness()...)
	if wire.HasCode(err, client.CodeRevisionNotFound) || wire.HasCode(err, client.CodeRegistryNotFound) {
		return failure("this cluster has no such transaction in registry %q", resp.RegistryID)
	} else if err != nil {
		return client.Verified{}, err
	}
	v.lastKeyID = receipt.KeyID
	v.ofResponse = true
	if err := completeKeys(ctx, r, c, v, *receipt); err != nil {
		return client.Verified{}, err
	}
	done, err := v.VerifyReceipt(*receipt)
	if err != nil {
		return done, err
	}
	var payload signedPayload
	if err := json.Unmarshal([]byte(receipt.Payload), &payload); err != nil {
		return failure("the payload cannot be read: %v", err)
	}
	if field := resp.differing(receipt, &payload); field != "" {
		return failure("the response differs from the signed receipt in its field %s", field)
	}
	return done, nil
}

// signedPayload is the part of a receipt's payload that a response repeats.
type signedPayload struct {
	Kind          string          `json:"kind"`
	TransactionID string          `json:"transactionId"`
	Timestamp     int64           `json:"timestamp"`
	Changes       []client.Change `json:"changes"`
	Allocated     []client.Change `json:"allocated"`
	Reserved      []client.Change `json:"reserved"`
	Request       struct {
		Requests []client.BumpRequest `json:"requests"` // of a batch
	} `json:"request"`
}

// answers reports whether a result of a batch fits its request. The receipt has the versions of all requests in one list.
func answers(result client.BatchResult, request client.BumpRequest) bool {
	versions := cli.AllVersions(result.Allocated, result.Changes)
	startsWithEntity := len(versions) > 0 && versions[0].EntityID == request.EntityID
	return len(result.Bumped) == len(result.Changes) && (request.EntityID == "" || startsWithEntity)
}

// differing returns the first field in which a response differs from a verified receipt, or "".
func (resp *signedResponse) differing(receipt *client.Receipt, p *signedPayload) string {
	var reservation uint64
	if p.Kind == client.KindReserve {
		reservation = receipt.Revision
	}
	hasLongNumber := reservation != 0 && resp.Reservation == longNumber(reservation, p.TransactionID)
	bumped, changes, allocated := resp.versions()
	isBumped := func(e client.Entity, c client.Change) bool {
		return e.ID == c.EntityID && e.CurrentVersion == cli.OrDash(c.NewVersion)
	}
	for _, field := range []struct {
		name  string
		equal bool
	}{
		{"success", resp.Success},
		{"registryId", resp.RegistryID == receipt.RegistryID},
		{"revision", resp.Revision == receipt.Revision},
		{"transactionId", resp.TransactionID == p.TransactionID},
		{"timestamp", resp.Timestamp == p.Timestamp},
		{"signature", resp.Signature == receipt.Signature},
		{"keyId", resp.KeyID == receipt.KeyID},
		{"reservation", resp.Reservation == reservation || hasLongNumber},
		{"results", slices.EqualFunc(resp.Results, p.Request.Requests, answers)},
		{"changes", equalChanges(changes, p.Changes)},
		{"allocated", equalChanges(allocated, cli.AllVersions(p.Allocated, p.Changes))},
		{"reserved", equalChanges(resp.Reserved, p.Reserved)},
		{"bumped", slices.EqualFunc(bumped, p.Changes, isBumped)},
	} {
		if !field.equal {
			return field.name
		}
	}
	return ""
}

// versions returns the lists of a response, joined over the requests of a batch as they are in the receipt.
func (resp *signedResponse) versions() (bumped []client.Entity, changes, allocated []client.Change) {
	own := client.BatchResult{Bumped: resp.Bumped, Changes: resp.Changes, Allocated: resp.Allocated}
	for _, result := range append([]client.BatchResult{own}, resp.Results...) {
		bumped = append(bumped, result.Bumped...)
		changes = append(changes, result.Changes...)
		allocated = append(allocated, cli.AllVersions(result.Allocated, result.Changes)...)
	}
	return bumped, changes, allocated
}

// equalChanges compares the changes of a response with those of its receipt. A token without read
// gets the ids of other entities in place of their names.
func equalChanges(shown, signed []client.Change) bool {
	return slices.EqualFunc(shown, signed, func(a, b client.Change) bool {
		if a.DisplayName == a.EntityID {
			a.DisplayName = b.DisplayName
		}
		return reflect.DeepEqual(a, b)
	})
}

// longNumber returns the number that 0.12.0 gave to a reservation for a day after a restore, which
// saved responses can have. It is a 1, nine digits for the revision, and six from the transaction's
// id: 1000000014578907 for revision 14.
func longNumber(revision uint64, id string) uint64 {
	const first, idDigits = 1e15, 1e6
	return first + revision*idDigits + uint64(crc32.ChecksumIEEE([]byte(id))%idDigits)
}
