package httpapi

import (
	"errors"
	"fmt"
	"sync"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// Entities are validated before they are proposed. The result depends on what this build's regexp package accepts, so
// the state machine must not compute it.

func parseEntityID(in *input) string {
	in.c.entityID = in.path("id", "entityId", "The entity id.")
	return in.c.entityID
}

func parsePut(in *input) (_ fsm.Op, dryRun bool) {
	id, entity := parseEntityID(in), body[wire.EntityInput](in).Value()
	if entity.ID != id {
		in.Add("id", "does not match %q in the path", wire.Shorten(id))
	}
	tag, given := in.header("If-None-Match", "*", "Create the entity only if it does not exist.")
	if given && tag != "*" {
		in.Add("If-None-Match", "must be *, which creates the entity only if it does not exist")
	}
	return fsm.Put{Entity: entity, CreateOnly: given}, false
}

// putEntity creates or replaces an entity. It reports a version conflict at currentVersion, because a put has no expectedVersion.
func (c *call) putEntity(cmd command) (*response, error) {
	op := cmd.Op.(fsm.Put)
	if err := c.validate(op.Entity); err != nil {
		return nil, c.withSwitchAdvice(err, op.Entity)
	}
	if err := c.checkIfMatchAny(op.Entity.ID); err != nil {
		return nil, err
	}
	resp, err := c.writeEntity(cmd)
	if refusal, ok := errors.AsType[*fsm.Refusal](err); ok && refusal.Code == fsm.CodeVersionConflict {
		f := refusalOf(refusal)
		f.details = []client.Detail{{Path: "currentVersion", Message: f.message}}
		err = f
	}
	if err != nil {
		return nil, c.withSwitchAdvice(err, op.Entity)
	}
	return resp, nil
}

func parseDelete(in *input) (_ fsm.Op, dryRun bool) {
	id := parseEntityID(in)
	if fsm.CheckEntityID(id) != nil { // no entity can have a malformed id
		in.err = unknownEntity(id, in.c.registry)
	}
	in.rejectBody()
	return fsm.Delete{EntityID: id}, false
}

// writeEntity serves a put or a delete.
func (c *call) writeEntity(cmd command) (*response, error) {
	done, err := c.execute(cmd.Command, fsm.VerbWrite)
	if err != nil {
		return nil, err
	}
	resp := client.EntityWriteResponse{
		Success: true, RegistryID: c.registry, Revision: done.Revision, Changes: wire.Changes(done.Changes), HSL: wire.SuccessColour,
		TransactionID: done.TransactionID, Timestamp: done.Timestamp, Signature: done.Signature, KeyID: done.KeyID,
		NewRegistry: done.IsFirst,
	}
	if len(done.Entities) > 0 {
		resp.Entity = new(wire.Entity(&done.Entities[0]))
	}
	c.setRevision(resp.Revision)
	return jsonResponse(resp)
}

func parseMigrate(in *input) (_ fsm.Op, dryRun bool) {
	r := largeBody[wire.MigrateInput](in, wire.MaxMigrateBody)
	return fsm.Migrate{Source: r.Source, Entities: r.Entities}, false
}

func (c *call) migrate(cmd command) (*response, error) {
	op := cmd.Op.(fsm.Migrate)
	report := fsm.Validate(op.Entities)
	if !report.Valid() {
		return nil, invalidRegistry(report)
	}
	report, err := c.holdReport(report)
	if err != nil {
		return nil, err
	}
	done, err := c.execute(cmd.Command, fsm.VerbWrite)
	if err != nil {
		return nil, err
	}
	resp := client.MigrateResponse{
		Migrated: done.TransactionID != "", EntitiesMigrated: len(done.Changes),
		RegistryID: c.registry, Revision: done.Revision, Validation: wire.Validation(report),
		TransactionID: done.TransactionID, Timestamp: done.Timestamp, Signature: done.Signature, KeyID: done.KeyID,
		NewRegistry: done.IsFirst,
	}
	if resp.Migrated && !c.replayed {
		c.s.log.Info("migration_complete", "source", op.Source, "target", c.registry, "entitiesMigrated", len(done.Changes), "requestId", c.id)
	}
	c.setRevision(resp.Revision)
	return jsonResponse(resp)
}

func parseApply(in *input) (_ fsm.Op, dryRun bool) {
	r := largeBody[wire.ApplyInput](in, wire.MaxMigrateBody)
	op := fsm.Apply{Entities: wire.Values(r.Entities), Prune: r.Prune}
	for _, id := range r.Delete {
		op.Delete = append(op.Delete, string(id))
	}
	return op, r.DryRun
}

func (c *call) apply(cmd command) (*response, error) {
	op := cmd.Op.(fsm.Apply)
	if err := c.validate(op.Entities...); err != nil {
		return nil, c.withSwitchAdvice(err, op.Entities...)
	}
	var done wire.Result
	var err error
	if cmd.dryRun {
		done, err = c.plan(cmd.Command)
	} else {
		done, err = c.execute(cmd.Command, fsm.VerbWrite)
	}
	if err != nil {
		return nil, c.withSwitchAdvice(c.explainDeleted(op, err), op.Entities...)
	}
	resp := client.ApplyResponse{
		Success: true, DryRun: cmd.dryRun, Warning: done.Warning, RegistryID: c.registry, Revision: done.Revision, HSL: wire.SuccessColour,
		TransactionID: done.TransactionID, Timestamp: done.Timestamp, Signature: done.Signature, KeyID: done.KeyID,
		NewRegistry: done.IsFirst,
	}
	for _, change := range done.Changes {
		switch {
		case change.OldVersion == "":
			resp.Created = append(resp.Created, change.EntityID)
		case change.NewVersion == "":
			resp.Deleted = append(resp.Deleted, change.EntityID)
		default:
			resp.Updated = append(resp.Updated, change.EntityID)
		}
	}
	resp.Unchanged = len(op.Entities) - len(resp.Created) - len(resp.Updated)
	c.setRevision(resp.Revision)
	return jsonResponse(resp)
}

// explainDeleted extends the refusal of an apply with one detail for each deleted entity that cannot be recreated at the requested
// version. The state machine reports only the first. That cannot change, because a logged command must always give the same result.
func (c *call) explainDeleted(op fsm.Apply, err error) error {
	refusal, _ := errors.AsType[*fsm.Refusal](err)
	if refusal == nil || refusal.Code != fsm.CodeVersionConflict && refusal.Code != fsm.CodeVersionTaken {
		return err
	}
	view, readErr := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
	if readErr != nil {
		return err
	}
	r, exists := view.Registry(c.registry)
	f := refusalOf(refusal)
	for i, e := range op.Entities {
		if exists && !r.MayReturn(e) {
			last, _ := r.LastState(e.ID)
			message := fmt.Sprintf("%q was deleted at %s; use that version to bring it back", e.ID, last.CurrentVersion)
			f.details = append(f.details, client.Detail{Path: fmt.Sprintf("entities[%d].currentVersion", i), Message: message})
		}
	}
	return f
}

// validate checks each entity of a put or an apply on its own. The state machine checks their relations.
func (c *call) validate(entities ...fsm.Entity) error {
	current := sync.OnceValues(func() (fsm.View, error) { return c.read(cluster.ReadOptions{Mode: cluster.Linearizable}) })
	var all fsm.Report
	for _, e := range entities {
		if err := c.r.Context().Err(); err != nil { // this can take long, and the caller may have disconnected
			return err
		}
		report := fsm.ValidateEntity(&e)
		if !report.Valid() && e.Scheme == "" { // the version may be valid in the scheme that the entity already has
			view, err := current()
			if err != nil {
				return err
			}
			if r, ok := view.Registry(c.registry); ok {
				asSent := report
				report = fsm.ValidateEntity(new(r.Inherit(e)))
				if c.writesBlindly() {
					report = withoutInherited(report, asSent)
				}
			}
		}
		if !report.Valid() {
			all.Errors, all.Warnings = append(all.Errors, report.Errors...), append(all.Warnings, report.Warnings...)
			all.Info = append(all.Info, report.Info...)
		}
		if len(all.Errors) > maxFindings {
			break
		}
	}
	if !all.Valid() {
		return invalidRegistry(all)
	}
	return nil
}

// invalidRegistry returns the error for a registry that fails validation. The message quotes the first finding.
func invalidRegistry(report fsm.Report) error {
	first := report.Errors[0]
	message := "the registry is invalid: " + first.Message
	if first.EntityID != "" {
		message = fmt.Sprintf("the registry is invalid: entity %q: %s", first.EntityID, first.Message)
	}
	return &failure{code: client.CodeRegistryInvalid, message: message, validation: wire.Validation(shortenReport(report)), fromRequest: true}
}
