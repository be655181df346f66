package httpapi

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// A caller who may bump or write, but not read, must not learn about the registry from errors. So
// this file lists the errors that are safe to tell. Any other keeps only its code and its outcome.
// Nor may the response to a write describe the entities that have moved along.

const hiddenReason = "only a token that may also read the registry is told why"

// writesBlindly reports whether the caller was admitted to a write, but may not read the registry.
func (c *call) writesBlindly() bool {
	isWrite := c.admittedTo == fsm.VerbBump || c.admittedTo == fsm.VerbWrite
	return isWrite && c.may(fsm.VerbRead, c.registry) != nil
}

// hideOthers leaves a caller who may not read only the id, the type and the versions of the entities
// that its command did not name. The other fields that a response requires get their defaults.
func (c *call) hideOthers(cmd fsm.Command, done *wire.Result) {
	if !c.writesBlindly() {
		return
	}
	isNamed := namedBy(cmd)
	done.Entities = slices.Clone(done.Entities) // the lists are shared with the state
	for i, e := range done.Entities {
		if !isNamed[e.ID] {
			done.Entities[i] = fsm.Entity{
				ID: e.ID, Type: e.Type, CurrentVersion: e.CurrentVersion, DisplayName: e.ID, UpdateStrategy: fsm.Independent,
			}
		}
	}
	for _, list := range []*[]fsm.Change{&done.Changes, &done.Reserved, &done.Allocated} {
		changes := slices.Clone(*list)
		for i, change := range changes {
			if !isNamed[change.EntityID] {
				changes[i].DisplayName = change.EntityID
			}
		}
		*list = changes
	}
}

// namedBy returns the ids in a request. A commit or a revert has none, only a number.
func namedBy(cmd fsm.Command) map[string]bool {
	var bumps []fsm.Bump
	switch op := cmd.Op.(type) {
	case fsm.Bump:
		bumps = append(bumps, op)
	case fsm.Reserve:
		bumps = append(bumps, op.Bump)
	case fsm.Batch:
		bumps = op.Requests
	}
	ids := map[string]bool{cmd.EntityID(): true}
	for _, b := range bumps {
		ids[b.EntityID] = true
		if b.Targets != nil {
			for _, t := range *b.Targets {
				ids[t.EntityID] = true
			}
		}
	}
	return ids
}

// isBesideRegistry reports whether the errors with a code are about the caller, the headers or the
// node, and never about the content of a registry.
func isBesideRegistry(code client.Code) bool {
	switch code {
	case client.CodeUnauthenticated, client.CodeUnsupportedMediaType, client.CodeIdempotencyKeyReused,
		client.CodeTooManyRequests, client.CodeNoLeader, client.CodeNotReady, client.CodeShuttingDown,
		client.CodeStorageFull, client.CodeOutcomeUnknown:
		return true
	}
	return code == "" // an internal error, which only the log explains
}

// withoutState returns what a caller who may not read is told of a failure.
func (c *call) withoutState(f failure) *failure {
	namesNoOther := f.entityID == "" || f.entityID == c.entityID
	f.entityID = ""
	if f.fromRequest || isBesideRegistry(f.code) || f.code == client.CodeForbidden && namesNoOther {
		return &f
	}
	hidden := &failure{code: f.code, message: "the request was refused; " + hiddenReason}
	if len(f.details) > 0 { // a path names a part of the request
		hidden.details = []client.Detail{{Path: f.details[0].Path, Message: hidden.message}}
	}
	if f.outcome == client.OutcomeUnknown {
		return hidden.afterEarlierAttempt()
	}
	return hidden
}

// withoutInherited returns the errors of an entity that has inherited from the registry. Each is
// explained only if it is also among those of the entity as it was sent.
func withoutInherited(report, asSent fsm.Report) fsm.Report {
	for i, finding := range report.Errors {
		if !slices.Contains(asSent.Errors, finding) {
			report.Errors[i].Message = fmt.Sprintf("%s; %s", finding.Code, hiddenReason)
		}
	}
	return fsm.Report{Errors: report.Errors}
}

// preferForbidden returns the error of a write, or the refusal of its caller. The node checks some
// things before the state machine authorizes a command, and even the code of such an error can show
// that somebody else's entity exists.
func (c *call) preferForbidden(cmd command, err error) error {
	if f := failureOf(err); c.proposed || f.outcome != "" || isBesideRegistry(f.code) {
		return err
	}
	if cmd.dryRun {
		return cmp.Or(c.may(fsm.VerbRead, c.registry), err)
	}
	if refusal := c.s.node.View().AuthorizeCommand(cmd.Command); refusal != nil {
		return refusal
	}
	return err
}

// refuseForbiddenBatch authorizes a batch before the node measures it. That can take seconds, which
// would show how large the cascade of somebody else's entity is.
func (c *call) refuseForbiddenBatch(cmd fsm.Command) error {
	if cmd.Kind() != fsm.KindBatch || c.s.node.View().AuthorizeCommand(cmd) == nil {
		return nil
	}
	view, err := c.s.readNewest(c.r.Context()) // this node may not know of a rename yet
	if err != nil {
		return err
	}
	if refusal := view.AuthorizeCommand(cmd); refusal != nil {
		return refusal
	}
	return nil
}
