package httpapi

import (
	"errors"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// This file keeps a correction of contents from overwriting another build after a merge of
// entities; see [fsm.View.CheckCorrection].

// refuseAmbiguousCorrection keeps such a correction out of the log.
func (c *call) refuseAmbiguousCorrection(cmd fsm.Command) error {
	if op, ok := cmd.Op.(fsm.SetContents); !ok || !op.Replace {
		return nil
	}
	return c.checkCorrection(cmd)
}

// withoutHarmfulAdvice returns the error of a proposed command, or a better refusal if the state
// machine has advised such a correction.
func (c *call) withoutHarmfulAdvice(cmd fsm.Command, err error) error {
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	if !ok || cmd.Kind() != fsm.KindContents || refusal.Code != fsm.CodeVersionTaken {
		return err
	}
	cmd.Key = "" // the key has that advice as its result
	if better, ok := errors.AsType[*fsm.Refusal](c.checkCorrection(cmd)); ok {
		return better
	}
	return err // even if the check has failed, because following the advice repeats the check
}

// checkCorrection reads the latest state, because this node may not know of the merge yet.
func (c *call) checkCorrection(cmd fsm.Command) error {
	view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
	if err != nil {
		return err
	}
	if refusal := view.CheckCorrection(cmd); refusal != nil {
		return refusal
	}
	return nil
}

// asPlanned returns a command as a dry run treats it: without a key, and with every permission.
func asPlanned(cmd fsm.Command) fsm.Command {
	cmd.Key = ""
	cmd.Actor, cmd.Grant = fsm.System.Actor, fsm.System.Grant
	return cmd
}
