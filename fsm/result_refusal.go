package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/fsm/internal/codec"
)

// Code is the reason for a refusal, as in the API.
type Code string

// A [Refusal] has one of these codes.
const (
	// CodeInvalidRequest means that the command is malformed.
	CodeInvalidRequest Code = "INVALID_REQUEST"
	// CodeRegistryNotFound means that no registry has the given id.
	CodeRegistryNotFound Code = "REGISTRY_NOT_FOUND"
	// CodeRegistryFrozen means that the registry allocates no versions until it is unfrozen.
	CodeRegistryFrozen Code = "REGISTRY_FROZEN"
	// CodeEntityNotFound means that no entity has the given id, or the registry has none at all.
	CodeEntityNotFound Code = "ENTITY_NOT_FOUND"
	// CodeVersionConflict means that the entity does not have the expected version.
	CodeVersionConflict Code = "VERSION_CONFLICT"
	// CodeEntityExists means that a create-only put names an existing entity.
	CodeEntityExists Code = "ENTITY_EXISTS"
	// CodeHasChildren means that the entity to delete has children or dependents.
	CodeHasChildren Code = "HAS_CHILDREN"
	// CodeRevisionMismatch means that the registry is not at the expected revision.
	CodeRevisionMismatch Code = "REVISION_MISMATCH"
	// CodeKeyReused means that the idempotency key was used for another request.
	CodeKeyReused Code = "IDEMPOTENCY_KEY_REUSED"
	// CodeRegistryInvalid means that the entities fail validation; see [Refusal.Findings].
	CodeRegistryInvalid Code = "REGISTRY_INVALID"
	// CodeVersionOverflow means that a part of a version would exceed 2^63-1.
	CodeVersionOverflow Code = "VERSION_OVERFLOW"
	// CodeVersionTaken means that the version is already allocated, or is not above the
	// current one.
	CodeVersionTaken Code = "VERSION_TAKEN"
	// CodeNotPrerelease means that a bump with the scope "release" found a final version.
	CodeNotPrerelease Code = "NOT_A_PRERELEASE"
	// CodeReverted means that the transaction was reverted.
	CodeReverted Code = "REVERTED"
	// CodeNoReservation means that no reservation has the given number.
	CodeNoReservation Code = "RESERVATION_NOT_FOUND"
	// CodeReservationEnded means that the reservation was committed or freed.
	CodeReservationEnded Code = "RESERVATION_ENDED"
	// CodeReservationShared means that another run may hold the reservation's versions.
	CodeReservationShared Code = "RESERVATION_SHARED"
	// CodeOtherRepository means that the entity belongs to another repository.
	CodeOtherRepository Code = "OTHER_REPOSITORY"
	// CodeBranchBusy means that an open release has the entity on the same branch.
	CodeBranchBusy Code = "BRANCH_BUSY"
	// CodePlanOutdated means that a release has changed the entity since [ReleaseClaim.Basis].
	CodePlanOutdated Code = "PLAN_OUTDATED"
	// CodeLeaseLost means that the run has no lease.
	CodeLeaseLost Code = "LEASE_LOST"
	// CodeTreeMismatch means that the release already has a different git tree.
	CodeTreeMismatch Code = "TREE_MISMATCH"
	// CodeLineNotFound means that a line such as 1.4.x has no release.
	CodeLineNotFound Code = "LINE_NOT_FOUND"
	// CodeNoRevision means that no transaction has the given revision.
	CodeNoRevision Code = "REVISION_NOT_FOUND"
	// CodeCompacted means that the transaction is older than the history that is kept.
	CodeCompacted Code = "REVISION_COMPACTED"
	// CodeTooLarge means that a limit of the registry or the cluster has been reached.
	CodeTooLarge Code = "PAYLOAD_TOO_LARGE"
	// CodeTooMany means that there are too many unexpired idempotency keys, open
	// reservations or runs.
	CodeTooMany Code = "TOO_MANY_REQUESTS"
	// CodeUnauthenticated means that the caller has no valid token.
	CodeUnauthenticated Code = "UNAUTHENTICATED"
	// CodeForbidden means that the caller's token does not allow the command.
	CodeForbidden Code = "FORBIDDEN"
	// CodeNameTaken means that another token or trust has the requested name.
	CodeNameTaken Code = "NAME_TAKEN"
	// CodeNoGrant means that no token or trust has the given name.
	CodeNoGrant Code = "NOT_FOUND"
	// CodeLastAdmin means that no administrator would remain.
	CodeLastAdmin Code = "LAST_ADMIN"
	// CodeNotReady means that the cluster is not bootstrapped yet, or its feature level is too low.
	CodeNotReady Code = "NOT_READY"
)

// Refusal says why a command was refused. The command changed nothing, except that its idempotency key
// may be remembered. A refusal is the same on every node, and read only.
type Refusal struct {
	Code     Code
	Registry string
	EntityID string
	Item     int // Item is the index of the refused request in a batch, and -1 otherwise.

	// Expected and Actual are the values that the message mentions, and their meaning depends on Code. For a conflict, they are the
	// version or revision that the command expected and the one that it found. For a revert, Actual counts the entities
	// that have not moved. The constructors in result_refuse.go show the other meanings.
	Expected string
	Actual   string

	// Deleted reports that the registry was deleted, or that the entity was deleted at
	// version Actual.
	Deleted bool

	Findings []Finding
	Problems []Problem
}

// Error describes the refusal.
func (r *Refusal) Error() string {
	if len(r.Findings) == 1 && r.Findings[0].Code == string(r.Code) { // Refusal.because has set a specific message
		return r.Findings[0].Message
	}
	switch r.Code {
	case CodeInvalidRequest:
		if len(r.Problems) == 0 {
			return "the command could not be read"
		}
		return strings.TrimPrefix(r.Problems[0].Path+": "+r.Problems[0].Message, ": ")
	case CodeRegistryFrozen:
		return fmt.Sprintf("registry %q is frozen: %s", r.Registry, cmp.Or(r.Actual, "an administrator can unfreeze it"))
	case CodeRegistryNotFound:
		if r.Deleted {
			return fmt.Sprintf("registry %q was deleted, and its id cannot be used again", r.Registry)
		}
		return fmt.Sprintf("registry %q does not exist", r.Registry)
	case CodeEntityNotFound:
		if r.EntityID == "" {
			return fmt.Sprintf("registry %q has no entities", r.Registry)
		}
		return fmt.Sprintf("entity %q does not exist in registry %q", r.EntityID, r.Registry)
	case CodeVersionConflict:
		if r.Deleted {
			return fmt.Sprintf("entity %q was deleted at version %q, and cannot be recreated at %q", r.EntityID, r.Actual, r.Expected)
		}
		if len(r.Findings) > 0 { // a revert; Actual counts the entities that it could still cover
			if r.Actual == "0" {
				return "every entity has moved since, so there is nothing to revert"
			}
			if r.Actual == "" {
				return "every entity has moved since: set rest to revert only the versions that did not become current"
			}
			return fmt.Sprintf("entities have moved since, %q among them: set rest to revert only the others (%s)", r.EntityID, r.Actual)
		}
		return fmt.Sprintf("version of %q is %q, not %q", r.EntityID, r.Actual, r.Expected)
	case CodeEntityExists:
		return fmt.Sprintf("entity %q already exists, at version %q", r.EntityID, r.Actual)
	case CodeHasChildren:
		return fmt.Sprintf("entity %q still has children or dependents, including %q", r.EntityID, r.Actual)
	case CodeRevisionMismatch:
		return fmt.Sprintf("registry %q is at revision %s, not %s", r.Registry, r.Actual, r.Expected)
	case CodeKeyReused:
		return "the idempotency key was used before for a different request: give each request its own key"
	case CodeRegistryInvalid:
		if len(r.Findings) == 0 {
			return "the registry would be invalid"
		}
		return fmt.Sprintf("the registry would be invalid: %s", r.Findings[0].Message)
	case CodeVersionOverflow:
		return fmt.Sprintf("version %q of %q cannot be incremented: %v", r.Actual, r.EntityID, ErrOverflow)
	case CodeVersionTaken:
		return fmt.Sprintf("version %s of %q is already allocated or is not above the current version: choose a higher one, or use --from for an older line", r.Actual, r.EntityID)
	case CodeNotPrerelease:
		if r.Actual == "" {
			return "there is no pre-release to finish"
		}
		return fmt.Sprintf("version %q of %q is not a pre-release, so there is nothing to finish: use major, minor or patch", r.Actual, r.EntityID)
	case CodeReverted:
		return fmt.Sprintf("revision %s has already been reverted: for a new number, make a new request with a new idempotency key", r.Actual)
	case CodeNoReservation:
		return fmt.Sprintf("registry %q has no reservation %s", r.Registry, r.Actual)
	case CodeReservationEnded:
		return fmt.Sprintf("reservation %s has ended: make a new one, or revert its commit", r.Actual)
	case CodeReservationShared:
		return fmt.Sprintf("another run may have received the versions of reservation %s, so they cannot be reused", r.Actual)
	case CodeNoRevision:
		return fmt.Sprintf("registry %q has no revision %s", r.Registry, r.Actual)
	case CodeCompacted:
		return fmt.Sprintf("revision %s is older than the history that is kept", r.Actual)
	case CodeTooLarge:
		return fmt.Sprintf("the limit of %s is reached", r.Expected)
	case CodeTooMany:
		if r.Expected != "" {
			return fmt.Sprintf("the limit of %s is reached: commit or abandon some", r.Expected)
		}
		return "the table of idempotency keys is full; keys expire after 24 hours"
	case CodeUnauthenticated:
		return r.Actual
	case CodeForbidden:
		return r.forbidden()
	case CodeNameTaken:
		return fmt.Sprintf("%q already exists with different permissions or a different secret: revoke it first, or choose another name", r.Actual)
	case CodeNoGrant:
		return fmt.Sprintf("there is no %q", r.Actual)
	case CodeLastAdmin:
		return "no administrator would remain: first create a token that allows admin and does not expire"
	case CodeNotReady:
		if r.Expected != "" {
			return fmt.Sprintf("this needs feature level %s, but the cluster stays at level %s until all nodes run a newer tesd", r.Expected, r.Actual)
		}
		return "the cluster has not been bootstrapped yet"
	}
	return string(r.Code)
}

// forbidden returns the message for CodeForbidden, where Actual is the name of the grant and Expected is the verb that it lacks.
func (r *Refusal) forbidden() string {
	switch {
	case r.Expected == string(VerbAdmin):
		return fmt.Sprintf("%q may not administer the cluster", r.Actual)
	case r.Expected == string(VerbBackup):
		return fmt.Sprintf("%q may not back up the cluster", r.Actual)
	case r.Registry == "":
		return fmt.Sprintf("%q may not %s any registry", r.Actual, r.Expected)
	case r.EntityID == "":
		return fmt.Sprintf("%q may not %s registry %q", r.Actual, r.Expected, r.Registry)
	}
	return fmt.Sprintf("%q may not %s %q in registry %q", r.Actual, r.Expected, r.EntityID, r.Registry)
}

// versionIsRequired is the validation error of a put that would create an entity without a version.
func versionIsRequired() []Problem {
	return []Problem{{"currentVersion", "is required to create an entity"}}
}

// about fills in the registry from the command, and also the entity unless the refusal already names one.
func (r *Refusal) about(c *Command) *Refusal {
	r.Registry = c.Registry
	if r.EntityID == "" {
		r.EntityID = c.EntityID()
	}
	return r
}

// kept reports whether an idempotency key remembers the refusal. It does if the refusal depends on the content of the
// registry, such as a missing entity. A delayed copy of the request could otherwise succeed after the caller has given up.
// It does not if the request can never succeed, or if the refusal only asks the caller to wait, as during a freeze.
func (r *Refusal) kept() bool {
	switch r.Code {
	case CodeInvalidRequest: // a put that only lacks a version is valid once the entity exists
		return slices.Equal(r.Problems, versionIsRequired())
	case CodeRegistryNotFound, CodeEntityNotFound, CodeVersionConflict, CodeEntityExists, CodeHasChildren,
		CodeRevisionMismatch, CodeRegistryInvalid, CodeVersionOverflow, CodeVersionTaken, CodeNotPrerelease, CodeReverted,
		CodeNoReservation, CodeReservationEnded, CodeNoRevision, CodeLineNotFound:
		return true
	}
	return false
}

// slim returns what an idempotency key remembers of the refusal. To save memory, it omits what the repeated request c contains
// anyway; [Refusal.whole] puts that back.
func (r *Refusal) slim(c *Command) *Refusal {
	s := &Refusal{Code: r.Code, EntityID: r.EntityID, Item: r.Item, Actual: r.Actual, Deleted: r.Deleted, Findings: r.Findings}
	if s.EntityID == c.EntityID() {
		s.EntityID = ""
	}
	return s
}

// whole is the inverse of [Refusal.slim]: it restores the omitted fields from the repeated command.
func (r *Refusal) whole(c *Command) *Refusal {
	w := *r
	if w.Code == CodeInvalidRequest { // keys remember only one such refusal; see Refusal.kept
		w.Problems = versionIsRequired()
	}
	if w.Code == CodeRevisionMismatch {
		w.Expected = strconv.FormatUint(*c.IfMatch, 10)
	}
	if w.Code == CodeVersionConflict {
		switch op := c.Op.(type) {
		case Bump:
			w.Expected = op.ExpectedVersion
		case Reserve:
			w.Expected = op.Bump.ExpectedVersion
		case Batch:
			w.Expected = op.Requests[r.Item].ExpectedVersion
		case Put:
			w.Expected = op.Entity.CurrentVersion
		case Apply:
			if i := slices.IndexFunc(op.Entities, func(e Entity) bool { return e.ID == r.EntityID }); i >= 0 {
				w.Expected = op.Entities[i].CurrentVersion
			}
		}
	}
	return w.about(c)
}

// encode writes a slim refusal. The state hash omits the messages of findings, because they may differ between builds.
func (r *Refusal) encode(e *codec.Encoder, withMessages bool) {
	e.String(string(r.Code))
	e.String(r.EntityID)
	e.Uint(uint64(r.Item + 1)) // Item may be -1
	e.String(r.Actual)
	e.Bool(r.Deleted)
	e.Uint(uint64(len(r.Findings)))
	for _, f := range r.Findings {
		e.String(f.Code)
		e.String(f.EntityID)
		if withMessages {
			e.String(f.Message)
		}
	}
}

func decodeRefusal(d *codec.Decoder) *Refusal {
	return &Refusal{
		Code:     Code(d.String()),
		EntityID: d.String(),
		Item:     int(d.Uint()) - 1,
		Actual:   d.String(),
		Deleted:  d.Bool(),
		Findings: codec.List(d, func() Finding {
			return Finding{
				Code:     d.String(),
				EntityID: d.String(),
				Message:  d.String(),
			}
		}),
	}
}
