package plan

import "fmt"

// A ConflictError reports that the checkout wants a version that it cannot have.
type ConflictError struct{ err error }

func (e *ConflictError) Error() string { return e.err.Error() }

func (e *ConflictError) Unwrap() error { return e.err }

// Conflictf returns a [*ConflictError].
func Conflictf(format string, args ...any) error { return &ConflictError{fmt.Errorf(format, args...)} }

// A UsageError reports a mistake on the command line.
type UsageError struct {
	message  string
	NotFound bool // an argument names no package
}

func (e *UsageError) Error() string { return e.message }

// Usagef returns a [*UsageError].
func Usagef(format string, args ...any) error {
	return &UsageError{message: fmt.Sprintf(format, args...)}
}

// ShallowError returns the error for a shallow clone that may lack something.
func ShallowError(what string) error {
	return fmt.Errorf(`this shallow clone may hide %s; run "git fetch --unshallow --tags"`, what)
}

// Warnings are messages for the user that do not stop a release.
type Warnings []string

func (w *Warnings) add(format string, args ...any) { *w = append(*w, fmt.Sprintf(format, args...)) }
