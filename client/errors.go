package client

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// These are the classes of errors, for use with [errors.Is]. An [*Error] has at most one. An error
// without a class is a server bug, or a response that is not from tesd.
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

// These are the error codes. The HTTP status of each code follows its value.
const (
	// CodeInvalidRequest means that the request is malformed. [Error.Details] lists the
	// validation errors.
	CodeInvalidRequest Code = "INVALID_REQUEST" // 400: Bad Request

	// CodeUnauthenticated means that the token is missing or invalid.
	CodeUnauthenticated Code = "UNAUTHENTICATED" // 401: Unauthorized
	// CodeForbidden means that the caller lacks permission.
	CodeForbidden Code = "FORBIDDEN" // 403: Forbidden

	// CodeEntityNotFound means that the entity does not exist, or there is none to bump.
	CodeEntityNotFound Code = "ENTITY_NOT_FOUND" // 404: Not Found
	// CodeRegistryNotFound means that the registry does not exist.
	CodeRegistryNotFound Code = "REGISTRY_NOT_FOUND" // 404: Not Found
	// CodeRevisionNotFound means that the registry has not reached the requested revision.
	CodeRevisionNotFound Code = "REVISION_NOT_FOUND" // 404: Not Found
	// CodeNotFound means that the route, node, token or trust does not exist.
	CodeNotFound Code = "NOT_FOUND" // 404: Not Found

	// CodeReservationNotFound means that the registry has no such reservation.
	CodeReservationNotFound Code = "RESERVATION_NOT_FOUND" // 404: Not Found
	// CodeLineNotFound means that the line in the request's From has no released version.
	CodeLineNotFound Code = "LINE_NOT_FOUND" // 404: Not Found

	// CodeMethodNotAllowed means that the route does not support the HTTP method.
	CodeMethodNotAllowed Code = "METHOD_NOT_ALLOWED" // 405: Method Not Allowed
	// CodePayloadTooLarge means that the body is too large, or the registry would exceed a limit
	// after the request.
	CodePayloadTooLarge Code = "PAYLOAD_TOO_LARGE" // 413: Request Entity Too Large
	// CodeUnsupportedMediaType means that the body is not application/json.
	CodeUnsupportedMediaType Code = "UNSUPPORTED_MEDIA_TYPE" // 415: Unsupported Media Type

	// CodeVersionConflict means that an entity does not have the expected version.
	CodeVersionConflict Code = "VERSION_CONFLICT" // 409: Conflict
	// CodeHasChildren means that the entity to delete has children or dependents.
	CodeHasChildren Code = "HAS_CHILDREN" // 409: Conflict
	// CodeEntityExists means that the entity to create already exists.
	CodeEntityExists Code = "ENTITY_EXISTS" // 409: Conflict
	// CodeNameTaken means that another token or trust has the requested name.
	CodeNameTaken Code = "NAME_TAKEN" // 409: Conflict
	// CodeLastAdmin means that the cluster would be left without an administrator.
	CodeLastAdmin Code = "LAST_ADMIN" // 409: Conflict
	// CodeMembership means that the cluster's membership does not allow the change.
	CodeMembership Code = "MEMBERSHIP_CONFLICT" // 409: Conflict

	// CodeVersionTaken means that the version is already allocated, or is not above the
	// current one.
	CodeVersionTaken Code = "VERSION_TAKEN" // 409: Conflict
	// CodeReverted means that the transaction was reverted.
	CodeReverted Code = "REVERTED" // 409: Conflict
	// CodeReservationEnded means that the reservation can no longer be committed, or can no longer
	// be abandoned.
	CodeReservationEnded Code = "RESERVATION_ENDED" // 409: Conflict
	// CodeReservationShared means that another run holds the reserved versions, or may hold them.
	CodeReservationShared Code = "RESERVATION_SHARED" // 409: Conflict
	// CodeRegistryFrozen means that the registry is frozen. The same idempotency key works once the
	// registry is unfrozen.
	CodeRegistryFrozen Code = "REGISTRY_FROZEN" // 409: Conflict

	// CodeOtherRepository means that the entity belongs to another repository.
	CodeOtherRepository Code = "OTHER_REPOSITORY" // 409: Conflict
	// CodeBranchBusy means that an open release has the entity on the same branch.
	CodeBranchBusy Code = "BRANCH_BUSY" // 409: Conflict
	// CodePlanOutdated means that a release has changed the entity since the claim's basis.
	CodePlanOutdated Code = "PLAN_OUTDATED" // 409: Conflict
	// CodeLeaseLost means that the run has no lease.
	CodeLeaseLost Code = "LEASE_LOST" // 409: Conflict
	// CodeTreeMismatch means that the release already has a different git tree.
	CodeTreeMismatch Code = "TREE_MISMATCH" // 409: Conflict

	// CodeRevisionCompacted means that the history no longer has the requested revision.
	CodeRevisionCompacted Code = "REVISION_COMPACTED" // 410: Gone
	// CodeRevisionAhead means that a watch starts after a revision that does not exist yet.
	CodeRevisionAhead Code = "REVISION_AHEAD" // 410: Gone
	// CodeClusterChanged means that a watch starts at a revision of another cluster.
	CodeClusterChanged Code = "CLUSTER_CHANGED" // 410: Gone
	// CodeRevisionMismatch means that the registry is not at the revision given to [IfMatch].
	CodeRevisionMismatch Code = "REVISION_MISMATCH" // 412: Precondition Failed

	// CodeIdempotencyKeyReused means that the key was used for another request.
	CodeIdempotencyKeyReused Code = "IDEMPOTENCY_KEY_REUSED" // 422: Unprocessable Entity
	// CodeRegistryInvalid means that the entities fail validation. [Error.Validation]
	// lists the findings.
	CodeRegistryInvalid Code = "REGISTRY_INVALID" // 422: Unprocessable Entity
	// CodeVersionOverflow means that a part of a version would exceed 2^63-1.
	CodeVersionOverflow Code = "VERSION_OVERFLOW" // 422: Unprocessable Entity
	// CodeNotPrerelease means that there is no pre-release to finish.
	CodeNotPrerelease Code = "NOT_A_PRERELEASE" // 422: Unprocessable Entity

	// CodeTooManyRequests means that the cluster is overloaded, or a quota or limit was reached.
	CodeTooManyRequests Code = "TOO_MANY_REQUESTS" // 429: Too Many Requests

	// CodeNoLeader means that no leader was found in time.
	CodeNoLeader Code = "NO_LEADER" // 503: Service Unavailable
	// CodeNotReady means that the node cannot serve the request now, or not in time.
	CodeNotReady Code = "NOT_READY" // 503: Service Unavailable
	// CodeShuttingDown means that the node is stopping.
	CodeShuttingDown Code = "SHUTTING_DOWN" // 503: Service Unavailable
	// CodeStorageFull means that the node's disk is nearly full.
	CodeStorageFull Code = "STORAGE_FULL" // 503: Service Unavailable
	// CodeTooManyConnections means that the node has the maximum number of watchers.
	CodeTooManyConnections Code = "TOO_MANY_CONNECTIONS" // 503: Service Unavailable

	// CodeStateFull means that the state has reached the state-limit of a node.
	CodeStateFull Code = "STATE_FULL" // 507: Insufficient Storage

	// CodeOutcomeUnknown means that the request timed out while the write was in flight.
	CodeOutcomeUnknown Code = "OUTCOME_UNKNOWN" // 504: Gateway Timeout

	// CodeBumpFailed reports an internal error in a bump or a batch.
	CodeBumpFailed Code = "BUMP_FAILED" // 500: Internal Server Error
	// CodeInternal reports an internal error in a request other than a bump or a batch.
	CodeInternal Code = "INTERNAL" // 500: Internal Server Error
)

// An Error is a call that failed. Outcome describes the whole call with all its attempts. The other fields describe
// one attempt: the last one that tesd responded to, or else the last one.
type Error struct {
	Status     int // Status is the HTTP status, or 0 if tesd did not respond.
	Code       Code
	Message    string
	Outcome    Outcome
	Context    ErrorContext
	Details    []Detail
	Validation *Validation

	// IDs lists all ids of an entity that was renamed and then deleted, the latest first.
	IDs []string

	// Endpoint is where the attempt was sent. It is empty if there was no attempt.
	Endpoint string

	// RequestID identifies the request in the server's log.
	RequestID string

	// IdempotencyKey is the key that all attempts of a write had.
	IdempotencyKey string

	// RetryAfter is how long the server asks the client to wait.
	RetryAfter time.Duration

	// Replayed reports that this is the stored refusal of an earlier request with the same key.
	Replayed bool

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
