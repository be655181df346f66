package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// The exit codes.
const (
	ExitDone         = 0
	ExitFailed       = 1
	ExitUsage        = 2
	ExitNotFound     = 3
	ExitConflict     = 4
	ExitUnavailable  = 5
	ExitNotAllowed   = 6
	ExitUnknown      = 7 // the write may have been applied
	ExitVerification = 8
	ExitDisk         = 9  // the disk of the node failed, or its data directory is damaged
	ExitDiverged     = 10 // the state of this node differs from that of the others
)

// codeError is an error that decides the exit code.
type codeError struct {
	code    int
	message string
}

func (e *codeError) Error() string { return e.message }

// A jobError has the exit code of the user's command, in which 2 does not mean a mistake in the usage of tesd.
type jobError struct{ codeError }

func (e *jobError) Unwrap() error { return &e.codeError }

// NewError returns an error that ends the command with an exit code.
func NewError(code int, message string) error { return &codeError{code, message} }

// NewJobError is [NewError] for the exit code of a program that tesd has run. Code 2 prints no usage then.
func NewJobError(code int, message string) error { return &jobError{codeError{code, message}} }

// Usagef returns a usage error.
func Usagef(format string, args ...any) error {
	return &codeError{ExitUsage, fmt.Sprintf(format, args...)}
}

// WithFailureCode returns an error that ends the command with code where err would end it with
// [ExitFailed]. The more specific exit codes stay.
func WithFailureCode(err error, code int) error { return &failureCodeError{err, code} }

type failureCodeError struct {
	error
	code int
}

func (e *failureCodeError) Unwrap() error { return e.error }

// ExitCode returns the exit code for an error. An error from [NewError] brings its own.
func ExitCode(err error) int {
	refused, _ := errors.AsType[*client.Error](err)
	decided, _ := errors.AsType[*codeError](err)
	failed := ExitFailed
	if e, ok := errors.AsType[*failureCodeError](err); ok {
		failed = e.code
	}
	switch {
	case err == nil:
		return ExitDone
	case decided != nil:
		return decided.code
	case errors.Is(err, cluster.ErrDiskFailed):
		return ExitDisk
	case errors.Is(err, cluster.ErrDiverged):
		return ExitDiverged
	case refused != nil && refused.Status == 0 && errors.Is(err, client.ErrInvalid): // the client refused to send it
		return ExitUsage
	case errors.Is(err, client.ErrVerification), errors.Is(err, fsm.ErrBadSnapshot):
		return ExitVerification
	case errors.Is(err, client.ErrUnknownOutcome):
		return ExitUnknown
	case errors.Is(err, context.Canceled):
		return failed // the user interrupted it, which says nothing about the cluster
	case refused != nil && refused.Code == client.CodeIdempotencyKeyReused:
		return ExitConflict
	case errors.Is(err, client.ErrNotFound), errors.Is(err, client.ErrGap):
		return ExitNotFound
	case errors.Is(err, client.ErrConflict):
		return ExitConflict
	case errors.Is(err, client.ErrUnavailable):
		return ExitUnavailable
	case errors.Is(err, client.ErrNotAllowed):
		return ExitNotAllowed
	}
	return failed
}
