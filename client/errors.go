package client

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Error classes, for [errors.Is]. An [*Error] has at most one. An error without a class is a server bug, or a response
// that is not from tesd.
var (
	// ErrInvalid means that the request is invalid (400, 405, 413, 415, 422).
	ErrInvalid = errors.New("invalid request")

	// ErrNotAllowed means that the caller is unauthenticated or lacks permission (401, 403).
	ErrNotAllowed = errors.New("not allowed")

	// ErrNotFound means that the entity, registry, revision or route does not exist, or has expired (404, 410).
	ErrNotFound = errors.New("not found")

	// ErrConflict means that the request conflicts with the current state (409, 412).
	ErrConflict = errors.New("conflict")

	// ErrUnavailable means that no node could serve the request in time (429, 502, 503, 504, 507, or no response).
	// It was not applied. Try again later.
	ErrUnavailable = errors.New("unavailable")

	// ErrUnknownOutcome means that the write may have been applied. To find out, send it again with the key
	// in [Error.IdempotencyKey]. An error with an unknown outcome has no other class.
	ErrUnknownOutcome = errors.New("outcome unknown")
)

// An Outcome reports whether a failed request was applied.
type Outcome string

const (
	// OutcomeRejected means that the request was not applied, and retrying it will not help.
	OutcomeRejected Outcome = "rejected"

	// OutcomeNotApplied means that the request was not applied. It is safe to send it again.
	OutcomeNotApplied Outcome = "not_applied"

	// OutcomeUnknown means that the request may have been applied. It is safe to send it again with the same
	// idempotency key, and the response tells what happened.
	OutcomeUnknown Outcome = "unknown"
)

// A Code is the reason for a failure. Newer servers may send codes that are not listed here.
type Code string

// The codes, with their HTTP status.
const (
	CodeInvalidRequest Code = "INVALID_REQUEST" // 400: the request is malformed; Details lists the validation errors

	CodeUnauthenticated Code = "UNAUTHENTICATED" // 401: the token is missing or invalid
	CodeForbidden       Code = "FORBIDDEN"       // 403: the caller lacks permission

	CodeEntityNotFound   Code = "ENTITY_NOT_FOUND"   // 404: the entity does not exist, or there is none to bump
	CodeRegistryNotFound Code = "REGISTRY_NOT_FOUND" // 404: the registry does not exist
	CodeRevisionNotFound Code = "REVISION_NOT_FOUND" // 404: the registry has not reached that revision
	CodeNotFound         Code = "NOT_FOUND"          // 404: the route or the node does not exist

	CodeReservationNotFound Code = "RESERVATION_NOT_FOUND" // 404: the registry has no such reservation
	CodeLineNotFound        Code = "LINE_NOT_FOUND"        // 404: the line in From has no released version

	CodeMethodNotAllowed     Code = "METHOD_NOT_ALLOWED"     // 405: the route does not have that method
	CodePayloadTooLarge      Code = "PAYLOAD_TOO_LARGE"      // 413: the body, or the registry after it, would exceed a limit
	CodeUnsupportedMediaType Code = "UNSUPPORTED_MEDIA_TYPE" // 415: the body is not application/json

	CodeVersionConflict Code = "VERSION_CONFLICT"    // 409: an entity does not have the expected version
	CodeHasChildren     Code = "HAS_CHILDREN"        // 409: the entity to delete has children or dependents
	CodeEntityExists    Code = "ENTITY_EXISTS"       // 409: the entity to create exists
	CodeNameTaken       Code = "NAME_TAKEN"          // 409: another token or trust has this name
	CodeLastAdmin       Code = "LAST_ADMIN"          // 409: the cluster would be left without an administrator
	CodeMembership      Code = "MEMBERSHIP_CONFLICT" // 409: the cluster's membership does not allow this change

	CodeVersionTaken      Code = "VERSION_TAKEN"      // 409: the version is already allocated, or is not above the current one
	CodeReverted          Code = "REVERTED"           // 409: the transaction was reverted
	CodeReservationEnded  Code = "RESERVATION_ENDED"  // 409: the reservation can no longer be committed, or abandoned
	CodeReservationShared Code = "RESERVATION_SHARED" // 409: another run may hold the reserved versions
	CodeRegistryFrozen    Code = "REGISTRY_FROZEN"    // 409: the registry is frozen; the same idempotency key works afterwards

	CodeOtherRepository Code = "OTHER_REPOSITORY" // 409: the entity belongs to another repository
	CodeBranchBusy      Code = "BRANCH_BUSY"      // 409: an open release has the entity on the same branch
	CodePlanOutdated    Code = "PLAN_OUTDATED"    // 409: a release has changed the entity since the basis of the claim
	CodeLeaseLost       Code = "LEASE_LOST"       // 409: the run has no lease
	CodeTreeMismatch    Code = "TREE_MISMATCH"    // 409: the release has another tree

	CodeRevisionCompacted Code = "REVISION_COMPACTED" // 410: the history no longer has that revision
	CodeRevisionAhead     Code = "REVISION_AHEAD"     // 410: a watch starts after a revision that does not exist yet
	CodeClusterChanged    Code = "CLUSTER_CHANGED"    // 410: a watch starts at a revision of another cluster
	CodeRevisionMismatch  Code = "REVISION_MISMATCH"  // 412: the registry is not at the revision of IfMatch

	CodeIdempotencyKeyReused Code = "IDEMPOTENCY_KEY_REUSED" // 422: the key was used for another request
	CodeRegistryInvalid      Code = "REGISTRY_INVALID"       // 422: the entities fail validation; Validation lists the findings
	CodeVersionOverflow      Code = "VERSION_OVERFLOW"       // 422: a part of a version would exceed 2^63-1
	CodeNotPrerelease        Code = "NOT_A_PRERELEASE"       // 422: there is no pre-release to finish

	CodeTooManyRequests Code = "TOO_MANY_REQUESTS" // 429: the cluster is overloaded

	CodeNoLeader           Code = "NO_LEADER"            // 503: no leader was found in time
	CodeNotReady           Code = "NOT_READY"            // 503: the node cannot serve this now, or not in time
	CodeShuttingDown       Code = "SHUTTING_DOWN"        // 503: the node is stopping
	CodeStorageFull        Code = "STORAGE_FULL"         // 503: the disk of the node is nearly full
	CodeTooManyConnections Code = "TOO_MANY_CONNECTIONS" // 503: the node has the maximum number of watchers

	CodeStateFull Code = "STATE_FULL" // 507: the state has reached the state-limit of a node

	CodeOutcomeUnknown Code = "OUTCOME_UNKNOWN" // 504: the request timed out while the write was in flight

	CodeBumpFailed Code = "BUMP_FAILED" // 500: an internal error in a bump or a batch
	CodeInternal   Code = "INTERNAL"    // 500: any other internal error
)

// An Error is a call that failed. Outcome describes the whole call with all its attempts. The other fields describe
// one attempt: the last one that tesd responded to, or else the last one.
type Error struct {
	Status     int // the HTTP status; 0 without a response from tesd
	Code       Code
	Message    string
	Outcome    Outcome
	Context    ErrorContext
	Details    []Detail
	Validation *Validation

	Endpoint       string        // of the attempt; empty if there was none
	RequestID      string        // as in the server's log
	IdempotencyKey string        // of a write: all attempts had this key
	RetryAfter     time.Duration // how long the server asks to wait
	Replayed       bool          // this is the stored refusal of an earlier request with the same key

	// Others holds the last attempt at each other endpoint where tesd did not respond, if no attempt was conclusive.
	Others []*Error

	err     error // the cause, if there was no response
	ended   error // what ended the call although another attempt might have succeeded
	retry   bool  // another attempt may succeed
	absent  bool  // the connection was refused, or a server other than tesd responded
	notTesd bool  // the server is neither tesd nor a failing gateway: only another endpoint can succeed
}

// Error says how the last attempt failed and what prevented another one. If a write may have been applied, it
// contains the idempotency key.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString("tesd")
	if e.Endpoint != "" {
		b.WriteString(" at " + e.Endpoint)
	}
	switch {
	case e.Code != "":
		b.WriteString(": " + string(e.Code))
	case e.Status != 0:
		fmt.Fprintf(&b, ": status %d", e.Status)
	}
	if e.Message != "" {
		b.WriteString(": " + e.Message)
	}
	for _, other := range e.Others {
		fmt.Fprintf(&b, "; %s: %s", other.Endpoint, other.Message)
	}
	if e.ended != nil {
		b.WriteString("; gave up: " + e.ended.Error())
	}
	switch {
	case e.Outcome != OutcomeUnknown:
	case e.IdempotencyKey == "":
		b.WriteString(" (outcome unknown)")
	default:
		fmt.Fprintf(&b, " (outcome unknown; idempotency key %q)", e.IdempotencyKey)
	}
	return b.String()
}

// Is reports whether target is the class of the error, such as [ErrConflict].
func (e *Error) Is(target error) bool {
	class := e.class()
	return class != nil && class == target
}

// Unwrap returns the error of the connection if the last attempt got no response, and [context.Canceled] or
// [context.DeadlineExceeded] if that ended the call.
func (e *Error) Unwrap() []error {
	return slices.DeleteFunc([]error{e.err, e.ended}, func(err error) bool { return err == nil })
}

// class returns the class of the error, or nil.
func (e *Error) class() error {
	if e.Outcome == OutcomeUnknown {
		return ErrUnknownOutcome
	}
	switch e.Status {
	case http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusRequestEntityTooLarge,
		http.StatusUnsupportedMediaType, http.StatusUnprocessableEntity:
		return ErrInvalid
	case http.StatusUnauthorized, http.StatusForbidden:
		return ErrNotAllowed
	case http.StatusNotFound, http.StatusGone:
		return ErrNotFound
	case http.StatusConflict, http.StatusPreconditionFailed:
		return ErrConflict
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
		http.StatusInsufficientStorage:
		return ErrUnavailable
	}
	if e.Status == 0 && e.Outcome == OutcomeNotApplied {
		return ErrUnavailable
	}
	if e.Status == 0 && e.Outcome == OutcomeRejected {
		return ErrInvalid // client-side validation failed
	}
	return nil
}

// invalid returns the error of a call that is rejected before it is sent.
func invalid(message string) *Error {
	return &Error{Code: CodeInvalidRequest, Message: message, Outcome: OutcomeRejected}
}

// RenamedTo returns the id that an entity has now if a call failed because it named a former id, and otherwise "".
func RenamedTo(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Context.RenamedTo
	}
	return ""
}
