package httpapi

import (
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// precheck keeps a command out of the log of a cluster that has not reached [fsm.GuardLevel], if
// the state machine would accept it only for that reason; see [fsm.View.Precheck].
func (c *call) precheck(cmd fsm.Command) error {
	if !c.s.node.View().NeedsPrecheck(cmd) {
		return nil
	}
	view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
	if err != nil {
		return err
	}
	refusal := view.WithTime(c.s.now().UnixMilli()).WithContext(c.r.Context()).Precheck(cmd)
	if refusal == nil {
		return c.r.Context().Err() // if the caller has gone, the check was not finished
	}
	if cmd.Key == "" {
		return refusal
	}
	leave, err := c.enterSlow()
	if err != nil {
		return err
	}
	defer leave()
	if view.HasKey(c.registry, cmd.Key) { // a retry gets its first result
		return nil
	}
	return refusal
}

// asPlanned returns a command as a dry run treats it: without a key, and with every permission.
func asPlanned(cmd fsm.Command) fsm.Command {
	cmd.Key = ""
	cmd.Actor, cmd.Grant = fsm.System.Actor, fsm.System.Grant
	return cmd
}
