package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// urlWithUser matches an address that has credentials.
const urlWithUser = `://[^/\s]+@`

// Check returns an error if an upload is certain to fail. It follows [Batch.Locate].
// The error matches [ErrCredentials] only if credentials are the only problem.
func (b *Batch) Check(ctx context.Context) error {
	checked := make(map[*artifact]*index) // copies, because the look-ups read the destinations
	for _, a := range b.artifacts() {
		checked[a] = new(a.destination)
	}
	awaitLookUps := b.lookAhead(ctx)
	loggedOut := make([]error, len(b.Packages))
	err := b.eachArtifact(ctx, func(ctx context.Context, i int, a *artifact) (err error) {
		if a.refusal != nil { // its package is already uploaded
			return nil
		}
		if a.stager != nil {
			err = a.stager.checkStaging(ctx)
		}
		if err == nil {
			err = a.check(ctx, checked[a])
		}
		if errors.Is(err, ErrCredentials) {
			b.checkout.isLoggedOut.Store(true)
			loggedOut[i] = err
			return nil
		}
		return err
	})
	err = cmp.Or(err, cmp.Or(loggedOut...))
	awaitLookUps(err)
	for a, destination := range checked {
		a.destination = *destination
	}
	return err
}

// explainDenial turns the failure of an upload into a [RefusalError] if the index has refused it
// for an unknown reason, with a status that it repeats on every attempt. npm's registry answers 404
// to credentials that may not publish a package, and 422 to provenance that names another
// repository.
func (a *artifact) explainDenial(err error) error {
	_, isExplained := errors.AsType[*RefusalError](err)
	if isExplained || errors.Is(err, ErrExists) || !a.reports(err, 400, 401, 403, 404, 405, 413, 422) {
		return err
	}
	return &RefusalError{err, "The index has denied the upload. If the credentials are the cause, run the command with others to keep these versions."}
}

// A credentialsError is an error that matches [ErrCredentials], with a message of its own.
type credentialsError struct{ error }

func (e credentialsError) Unwrap() []error { return []error{e.error, ErrCredentials} }

func noCredentials(format string, args ...any) error {
	return credentialsError{fmt.Errorf(format, args...)}
}

// WithoutEmptySecrets removes the empty variables from which package managers read credentials. A
// CI system sets a secret that does not exist to "", and uv would send that as a password instead
// of using trusted publishing.
//
// Variables such as NPM_TOKEN stay, because only the user's files refer to them, and Yarn refuses a
// file with an unset one.
func WithoutEmptySecrets(environ []string) []string {
	original := Checkout{environ: environ}
	all := slices.Collect(maps.Values(homes()))
	return slices.DeleteFunc(slices.Clone(environ), func(pair string) bool {
		name, value, _ := strings.Cut(pair, "=")
		readsIt := func(h home) bool { return h.isSecret != nil && h.isSecret(name, original.getenv) }
		return value == "" && slices.ContainsFunc(all, readsIt)
	})
}
