package fsm

import (
	"fmt"
	"strconv"
)

// The constructors in this file define what Expected and Actual of a [Refusal] mean for each code. Idempotency keys store refusals,
// so a value must not move to another field.

// refuse returns a refusal that needs nothing but its code.
func refuse(code Code) *Refusal { return refuseWith(code, "", "") }

// refuseWith is the base of the other constructors. Its refusal does not concern a particular request of a batch.
func refuseWith(code Code, expected, actual string) *Refusal {
	return &Refusal{Code: code, Item: -1, Expected: expected, Actual: actual}
}

func refuseEntity(code Code, entityID string) *Refusal { return refuse(code).forEntity(entityID) }

// refuseVersion returns a refusal about a version of an entity, or about a line of its versions.
func refuseVersion(code Code, entityID, version string) *Refusal {
	return refuseWith(code, "", version).forEntity(entityID)
}

// refuseConflict reports that an entity is not at the version that the command expected.
func refuseConflict(entityID, expected, actual string) *Refusal {
	return refuseWith(CodeVersionConflict, expected, actual).forEntity(entityID)
}

// refuseMismatch reports that the registry's revision or the cluster's feature level is not the one that the command requires.
func refuseMismatch(code Code, required, actual uint64) *Refusal {
	return refuseWith(code, strconv.FormatUint(required, 10), strconv.FormatUint(actual, 10))
}

// refuseParent refuses to delete an entity that still has a child or a dependent.
func refuseParent(entityID, childID string) *Refusal {
	return refuseWith(CodeHasChildren, "", childID).forEntity(entityID)
}

func refuseRevision(code Code, revision uint64) *Refusal {
	return refuseWith(code, "", strconv.FormatUint(revision, 10))
}

func refuseReservation(code Code, number uint64) *Refusal {
	return refuseWith(code, "", strconv.FormatUint(number, 10))
}

// refuseLimit reports that a limit was reached. limit is a phrase such as "100000 entities".
func refuseLimit(code Code, limit string) *Refusal { return refuseWith(code, limit, "") }

func refuseFrozen(reason string) *Refusal { return refuseWith(CodeRegistryFrozen, "", reason) }

// refuseGrant returns a refusal about the token or trust with the given name.
func refuseGrant(code Code, name string) *Refusal { return refuseWith(code, "", name) }

func refuseUnauthenticated(message string) *Refusal {
	return refuseWith(CodeUnauthenticated, "", message)
}

// refuseForbidden reports that a token or trust lacks a permission.
func refuseForbidden(grantName string, missing Verb) *Refusal {
	return refuseWith(CodeForbidden, string(missing), grantName)
}

// refuseShape refuses a command that is malformed, whatever the registry contains.
func refuseShape(problems []Problem) *Refusal {
	return &Refusal{Code: CodeInvalidRequest, Item: -1, Problems: problems}
}

// refuseField refuses a field that does not suit an entity.
func refuseField(s *slot, path string, err error) *Refusal {
	return refuseShape([]Problem{{path, err.Error()}}).forEntity(s.def.ID)
}

// refuseContent refuses a command that would make the registry invalid.
func refuseContent(entityID string, findings []Finding) *Refusal {
	return &Refusal{Code: CodeRegistryInvalid, EntityID: entityID, Item: -1, Findings: findings}
}

// forEntity sets the entity that the refusal concerns.
func (r *Refusal) forEntity(id string) *Refusal {
	r.EntityID = id
	return r
}

// because replaces the general message of the code. It is stored as a finding, so that idempotency keys keep it.
// Use it only for refusals that cannot occur below [LedgerLevel].
func (r *Refusal) because(format string, args ...any) *Refusal {
	r.Findings = []Finding{{string(r.Code), r.EntityID, fmt.Sprintf(format, args...)}}
	return r
}
