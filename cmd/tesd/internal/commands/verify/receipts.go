package verify

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/internal/wire"
)

// verifyHistory checks the whole history of a registry in the cluster.
func verifyHistory(ctx context.Context, r *cli.Remote, v *verifier) (whole client.Verified, err error) {
	c, err := r.Client()
	if err != nil {
		return whole, err
	}
	if !v.hasKeys() {
		if err := completeKeysForHistory(ctx, r, c, v); err != nil {
			return whole, err
		}
	}
	defer r.Progress().Start("verifying the history")()
	var first, last *client.HistoryResponse // pages
	var newest *client.Event                // nil unless the whole chain is intact
	whole, err = v.VerifyEvents(func(yield func(client.Event, error) bool) {
		for page, err := range c.HistoryPages(ctx, client.HistoryOptions{Receipts: true}, r.Freshness()...) {
			if err != nil {
				yield(client.Event{}, err)
				return
			}
			first, last = cmp.Or(first, page), page
			for _, e := range page.Events {
				v.lastKeyID = e.KeyID
				if !yield(e, nil) {
					return
				}
			}
		}
		if last != nil && len(last.Events) > 0 {
			newest = &last.Events[len(last.Events)-1]
		}
	})
	wanted := r.RegistryID()
	switch {
	case err != nil && newest != nil && whole.Receipts == 0: // the given keys have signed none of it
		return whole, cmp.Or(checkReplacedKey(ctx, r, c, v, *newest), err)
	case err != nil:
		return whole, err
	case wanted != "" && whole.Receipts > 0 && whole.RegistryID != wanted:
		return whole, &client.VerificationError{Revision: whole.First,
			Reason: fmt.Sprintf("it belongs to registry %q, not %q", whole.RegistryID, wanted)}
	case whole.Receipts > 0 && !whole.Complete && whole.First > max(first.OldestRevision, 1):
		return whole, &client.VerificationError{Revision: whole.First - 1,
			Reason: fmt.Sprintf("it is missing: the cluster keeps the history only from revision %d onward", first.OldestRevision)}
	}
	return whole, checkEnd(whole, last.Revision)
}

// completeKeysForHistory calls completeKeys for the last receipt of a registry, if it has one.
func completeKeysForHistory(ctx context.Context, r *cli.Remote, c *client.Client, v *verifier) error {
	page, err := c.History(ctx, client.HistoryOptions{Last: 1, Receipts: true}, r.Freshness()...)
	if err != nil || len(page.Events) == 0 {
		return err
	}
	last := page.Events[len(page.Events)-1]
	return completeKeys(ctx, r, c, v, last.Receipt(""))
}

// checkEnd checks that a history reaches the revision of the registry.
func checkEnd(done client.Verified, revision uint64) error {
	if done.Last >= revision {
		return nil
	}
	return &client.VerificationError{Revision: done.Last + 1,
		Reason: fmt.Sprintf("it is missing: the registry was at revision %d, but the history ends before that", revision)}
}

// verifyFile checks the response or the transactions in a file.
func verifyFile(ctx context.Context, r *cli.Remote, v *verifier, path string, each bool) (client.Verified, error) {
	content, err := cli.ReadFile(r.App, path, "receipts", decodeReceipts)
	switch {
	case err != nil:
		return client.Verified{}, err
	case len(content.responses) == 0:
		warnWithoutKeys(r, v)
		v.lastKeyID = content.lastKeyID()
		return content.verify(v.Verifier, path, each)
	case len(content.responses)+len(content.events)+len(content.alone) > 1:
		return client.Verified{}, fmt.Errorf("%s: a response must be the only item in its file", path)
	}
	return verifyResponse(ctx, r, v, content.responses[0])
}

func (r receipts) lastKeyID() string {
	switch {
	case len(r.events) > 0:
		return r.events[len(r.events)-1].KeyID
	case len(r.alone) > 0:
		return r.alone[len(r.alone)-1].KeyID
	}
	return ""
}

// verify checks the transactions of a file offline: as a history without gaps, or each alone.
func (r receipts) verify(v client.Verifier, path string, each bool) (done client.Verified, err error) {
	switch {
	case each:
		return r.verifyEach(v)
	case len(r.alone) == 1 && len(r.events) == 0:
		return v.VerifyReceipt(r.alone[0])
	case len(r.alone) > 0:
		return done, fmt.Errorf("%s: it contains several separate receipts, not a history; --each verifies them individually", path)
	}
	done, err = v.VerifyHistory(r.events)
	if err == nil {
		err = cmp.Or(checkEnd(done, r.end), r.checkFrame(done))
	}
	failed, ok := errors.AsType[*client.VerificationError](err)
	if n := len(r.events); ok && n > 0 && r.events[n-1].Revision-r.events[0].Revision != uint64(n-1) {
		failed.Reason += "; if transactions were left out on purpose, use --each to verify them individually"
	}
	return done, err
}

// receipts is the content of a file that verify checks.
type receipts struct {
	events eventList        // transactions with their receipts
	alone  []client.Receipt // receipts without the transaction
	end    uint64           // the revision that the history must reach; 0 if the file does not say
	oldest uint64           // the oldest revision that was kept, according to the file

	responses []*signedResponse
}

// An eventList ends with the first event that lacks its receipt, where any verification fails. A
// small file could otherwise fill the memory with empty events.
type eventList []client.Event

func (l *eventList) add(events ...client.Event) {
	for _, e := range events {
		if n := len(*l); n == 0 || (*l)[n-1].Payload != "" {
			*l = append(*l, e)
		}
	}
}

// UnmarshalJSONFrom adds the events of an array one at a time.
func (l *eventList) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '[' {
		return errors.ErrUnsupported // so it is decoded like any slice
	}
	*l = eventList{}
	_, err := d.ReadToken()
	for err == nil && d.PeekKind() != ']' {
		var e client.Event
		err = json.UnmarshalDecode(d, &e)
		l.add(e)
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

// checkFrame validates the unsigned metadata of a history.
func (r receipts) checkFrame(done client.Verified) error {
	if r.end > 0 && done.Receipts > 0 && (r.end < done.Last || r.oldest == 0 || r.oldest > done.First) {
		return &client.VerificationError{Revision: done.Last, Reason: "the first or last revision that the file declares does not match its contents"}
	}
	return nil
}

// decodeReceipts decodes what the API, history and watch write: receipts, transactions or histories,
// as one value, an array, or one after the other.
func decodeReceipts(text []byte) (r receipts, err error) {
	err = registryfile.Decode(text, func(json []byte, f *wire.Faults) { wire.ReadValues(json, f, r.add) }).Err()
	if err == nil && len(r.events)+len(r.alone)+len(r.responses) == 0 && r.end == 0 {
		return r, errors.New("it contains no transactions")
	}
	return r, err
}

// add adds a response, a receipt, a transaction, a history, or an array of these. It returns what is wrong with the
// value, or "".
func (r *receipts) add(value jsontext.Value) (problem string) {
	if value.Kind() == '[' {
		var list []jsontext.Value
		_ = json.Unmarshal(value, &list) // it is an array
		for i := 0; i < len(list) && problem == ""; i++ {
			problem = r.add(list[i])
		}
		return problem
	}
	if isResponse(value) {
		resp, problem := decodeResponse(value)
		r.responses = append(r.responses, resp)
		return problem
	}
	var v struct {
		client.Event
		RegistryID string    `json:"registryId"` // of a receipt
		Events     eventList `json:"events"`     // of a history, whose revision is that of the registry
		Oldest     uint64    `json:"oldestRevision"`
		Next       uint64    `json:"next"` // of a history that is not complete
		Type       string    `json:"type"` // of the message of a watch
	}
	err := json.Unmarshal(value, &v, json.RejectUnknownMembers(true)) // they would not be signed
	if errors.Is(err, json.ErrUnknownName) && json.Unmarshal(value, &v) == nil && v.Events == nil && v.Kind == "" && v.Payload == "" {
		err = nil // it is something else altogether
	}
	wrong, _ := errors.AsType[*json.SemanticError](err)
	switch {
	case wrong != nil && wrong.JSONPointer != "":
		return fmt.Sprintf("has no receipt: its %s is not what tesd writes", string(wrong.JSONPointer[1:]))
	case err == nil && v.Events != nil:
		if len(r.events) == 0 {
			r.oldest = v.Oldest
		}
		r.events.add(v.Events...)
		if r.end = v.Revision; v.Next != 0 {
			r.end = 0
		}
	case err == nil && v.Kind != "":
		r.events.add(v.Event)
	case err == nil && v.Payload != "":
		r.alone = append(r.alone, v.Receipt(v.RegistryID))
	default:
		return "is neither a receipt nor a history"
	}
	return ""
}

// verifyEach checks each transaction alone. The result has no head, because there is no chain.
func (r receipts) verifyEach(v client.Verifier) (whole client.Verified, err error) {
	for i := range len(r.events) + len(r.alone) {
		var one client.Verified
		if i < len(r.events) {
			one, err = v.VerifyHistory(r.events[i : i+1])
		} else {
			one, err = v.VerifyReceipt(r.alone[i-len(r.events)])
		}
		if i == 0 {
			whole = one
			whole.Head, whole.Complete = "", false
		}
		switch {
		case err != nil:
			return whole, err
		case one.RegistryID != whole.RegistryID:
			return whole, &client.VerificationError{Revision: one.First,
				Reason: fmt.Sprintf("it belongs to registry %q, but earlier ones to %q", one.RegistryID, whole.RegistryID)}
		}
		whole.Receipts, whole.ClusterID = i+1, one.ClusterID
		whole.First, whole.Last = min(whole.First, one.First), max(whole.Last, one.Last)
	}
	return whole, nil
}
