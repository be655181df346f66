package cli

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// WriteClient creates the client, and the option that gives a write its idempotency key.
func (r *Remote) WriteClient() (*client.Client, client.WriteOption, error) {
	key := cmp.Or(r.IdempotencyKey, r.Getenv("TESD_IDEMPOTENCY_KEY"))
	if key != "" {
		if err := fsm.CheckKey(key); err != nil {
			return nil, nil, Usagef("%v", err)
		}
	}
	c, err := r.Client()
	return c, client.IdempotencyKey(key), err
}

// WriteAndPrint sends a write to the cluster and prints the response.
func WriteAndPrint[T any](r *Remote, send func(*client.Client, client.WriteOption) (T, error), table func(*Page, T)) error {
	c, key, err := r.WriteClient()
	if err != nil {
		return err
	}
	resp, err := send(c, key)
	if err != nil {
		return err
	}
	return ReportWrite(r, resp, AlreadyApplied, table)
}

// AlreadyApplied is the usual note on a response that the cluster has replayed.
const AlreadyApplied = "This request was already applied; showing the original result."

// ReportWrite prints the response to a write, and its warnings. It starts with replayNote if the
// response is that of an earlier request with the same idempotency key.
func ReportWrite[T any](r *Remote, resp T, replayNote string, table func(*Page, T)) error {
	o := outcomeOf(resp)
	if o.replayed {
		r.Tell("%s\n", replayNote)
	} else if isNewRegistry(resp) && r.NamesRegistry() { // the id may be a typo
		r.Tell("Created the new registry %s.\n", Printable(o.registry))
	} else if o.revision == 0 && r.Given("dry-run") && r.NamesRegistry() {
		r.Tell("This would create the new registry %s.\n", Printable(o.registry))
	}
	r.TellWarning(warningOf(resp))
	r.WarnOfMissingContents(missingContentsOf(resp))
	if err := r.Print(r.Format, resp, func(p *Page) { table(p, resp) }); err != nil {
		return fmt.Errorf("the write succeeded and registry %s is at revision %d, but %w", o.registry, o.revision, err)
	}
	return nil
}

// outcome is what the responses to all writes have in common.
type outcome struct {
	registry      string
	revision      uint64
	transactionID string
	keyID         string
	replayed      bool // this is the stored response to an earlier request
}

func outcomeOf(resp any) outcome {
	switch r := resp.(type) {
	case *client.BumpResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	case *client.ReserveResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	case *client.BatchResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	case *client.MigrateResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	case *client.ApplyResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	case *client.RegistryWriteResponse:
		return outcome{registry: r.RegistryID, revision: r.Revision, replayed: r.Replayed}
	case *client.EntityWriteResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	}
	panic(fmt.Sprintf("%T is not the response to a write", resp))
}

// isNewRegistry reports whether a write has created its registry.
func isNewRegistry(resp any) bool {
	switch r := resp.(type) {
	case *client.MigrateResponse:
		return r.NewRegistry
	case *client.ApplyResponse:
		return r.NewRegistry
	case *client.EntityWriteResponse:
		return r.NewRegistry
	}
	return false
}

// warningOf returns the warning in the response to a dry run, or "".
func warningOf(resp any) string {
	switch r := resp.(type) {
	case *client.BumpResponse:
		return r.Warning
	case *client.ReserveResponse:
		return r.Warning
	case *client.BatchResponse:
		return r.Warning
	case *client.ApplyResponse:
		return r.Warning
	}
	return ""
}

// Outcome writes the footer of a write: one line on a terminal, and all facts otherwise. For a dry run, moves says what
// would change.
func (p *Page) Outcome(resp any, moves string) {
	o := outcomeOf(resp)
	if o.transactionID != "" || o.replayed {
		moves = ""
	} else if moves != "" {
		moves += "; nothing was changed"
	}
	reservation := ""
	if r, ok := resp.(*client.ReserveResponse); ok && !r.DryRun {
		reservation = Number(r.Reservation)
	}
	p.Gap()
	switch {
	case !p.IsTerminal():
		p.Facts("registry", o.registry, "revision", Number(o.revision), "reservation", reservation, "transaction", o.transactionID, "signed by key", o.keyID, "dry run", moves)
	case moves != "":
		p.Line("dry run: %s", moves)
	case reservation != "":
		p.Line("reservation %s in %s", reservation, o.registry)
	default:
		p.Line("revision %d of %s", o.revision, o.registry)
	}
}

// missingContentsOf returns the versions in the response to a write whose contents seem to have been forgotten.
func missingContentsOf(resp any) []string {
	switch r := resp.(type) {
	case *client.BumpResponse:
		return r.MissingContents
	case *client.BatchResponse:
		return r.MissingContents
	case *client.ReserveResponse:
		if r.DryRun { // a real reservation can still get contents before its commit
			return r.MissingContents
		}
	}
	return nil
}

// WarnOfMissingContents warns that versions, each given as ENTITY@VERSION, have no contents.
func (r *Remote) WarnOfMissingContents(names []string) {
	for _, name := range names {
		id, version, _ := wire.SplitRelease(name)
		remedy := "To add them after the release: " + r.Suggest("record", []string{id, version}, "--ref", "COMMIT", "--contents", "FILE")
		if r.Given("dry-run") {
			remedy = "Release it with --contents."
		}
		r.WarnOnce("%s %s has no contents although its previous version does, so searches cannot check it. %s", id, version, remedy)
	}
}

// WithoutKeyAdvice returns the error of a write whose idempotency key the user cannot pass to the
// command. After an unknown outcome, the usual advice to repeat the command with that key would
// then be wrong, and could even start another release. write names the write in the message.
func WithoutKeyAdvice(write string, err error) error {
	if e, ok := errors.AsType[*client.Error](err); ok && e.Outcome == client.OutcomeUnknown {
		return NewError(ExitUnknown, write+" may have been applied: "+ReasonOf(e))
	}
	return err
}
