package httpapi

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

func parseFreeze(in *input) (_ fsm.Op, dryRun bool) {
	req := body[client.FreezeRequest](in)
	return fsm.Freeze{Frozen: true, Reason: req.Reason, General: req.General}, false
}

func parseUnfreeze(in *input) (_ fsm.Op, dryRun bool) {
	return fsm.Freeze{General: body[client.UnfreezeRequest](in).General}, false
}

func parseDeleteRegistry(in *input) (_ fsm.Op, dryRun bool) {
	in.path("registry", "name", "The registry id.") // only documents it; the call already has the id
	in.rejectBody()
	return fsm.DeleteRegistry{}, false
}

// changeRegistry freezes, unfreezes or deletes a registry.
func (c *call) changeRegistry(cmd command) (*response, error) {
	done, err := c.execute(cmd.Command, fsm.VerbAdmin)
	if err != nil {
		return nil, err
	}
	if !c.replayed {
		c.s.log.Info("registry_changed", "change", c.operation, "registryId", c.registry, "actor", c.caller.Actor, "requestId", c.id)
	}
	c.setRevision(done.Revision)
	return jsonResponse(client.RegistryWriteResponse{Success: true, RegistryID: c.registry, Revision: done.Revision})
}

// deleteRegistry deletes a registry. A repeat reports revision 0, because the history is gone.
func (c *call) deleteRegistry(cmd command) (*response, error) {
	resp, err := c.changeRegistry(cmd)
	if err == nil || failureOf(err).code != client.CodeRegistryNotFound {
		return resp, err
	}
	deleted := func(fsm.View) (*response, error) {
		c.setRevision(0)
		return jsonResponse(client.RegistryWriteResponse{Success: true, RegistryID: c.registry})
	}
	return c.answerRepeat(fsm.Audit{Action: "registry.delete", Subject: c.registry}, deleted, err)
}

// repeatWindow is how long a caller can repeat a removal, as a proxy does if it gets no response.
const repeatWindow = time.Minute

// answerRepeat answers a removal that has found nothing. It renders a success if the same caller
// has just made that removal, and otherwise returns notFound, so that a typo shows.
func (c *call) answerRepeat(removal fsm.Audit, render func(fsm.View) (*response, error), notFound error) (*response, error) {
	view, err := c.s.readNewest(c.r.Context())
	if err != nil {
		return nil, err
	}
	isRepeated := slices.ContainsFunc(view.AuditLog(), func(e fsm.AuditEntry) bool {
		return e.Audit == removal && e.Actor == c.caller.Actor && view.Stamp()-e.Timestamp <= repeatWindow.Milliseconds()
	})
	if !isRepeated {
		return nil, notFound
	}
	return render(view)
}

func (c *call) auditLog(view fsm.View) (*response, error) {
	if view.Level() < fsm.LedgerLevel { // an empty list would claim that nothing happened
		return nil, fmt.Errorf("%w: the audit log starts once all nodes run this release", cluster.ErrNotReady)
	}
	var resp client.AuditResponse
	for _, e := range view.AuditLog() {
		resp.Entries = append(resp.Entries, client.AuditEntry{
			Number: e.Number, Timestamp: e.Timestamp, Actor: e.Actor, Action: e.Action, Subject: e.Subject, Detail: e.Detail,
		})
	}
	return jsonResponse(resp)
}

// audit adds a membership change to the audit log, even if the caller has disconnected. A failure is only logged: Raft
// stores the change separately, and it may be what repairs the cluster.
func (c *call) audit(entry fsm.Audit) {
	if c.s.node.View().Level() < fsm.LedgerLevel { // the cluster has no audit log yet
		return
	}
	c.r = c.r.WithContext(context.WithoutCancel(c.r.Context()))
	if _, err := c.propose(fsm.Command{Actor: c.caller.Actor, Grant: c.caller.Grant, Op: entry}); err != nil {
		c.s.log.Warn("audit_failed", "action", entry.Action, "subject", entry.Subject, "actor", c.caller.Actor, "requestId", c.id, "error", err)
	}
}

// administer proposes an administrative command, logs it as event, and renders the resulting state.
func (c *call) administer(cmd fsm.Command, render func(fsm.View) (*response, error), event string, fields ...any) (*response, error) {
	cmd.Actor, cmd.Grant = c.caller.Actor, c.caller.Grant
	if _, err := c.propose(cmd); err != nil {
		return nil, err
	}
	c.s.log.Info(event, append(fields, "actor", c.caller.Actor, "requestId", c.id)...)
	view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
	if err != nil { // the error of the read would say that nothing was applied
		return nil, &failure{code: client.CodeOutcomeUnknown, message: "the change was applied, but its result cannot be read: " + err.Error(), cause: err}
	}
	return render(view)
}
