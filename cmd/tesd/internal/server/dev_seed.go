package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// exampleActor makes all transactions of the example registries.
const exampleActor = "example"

// An exampleNode is the part of a [cluster.Node] that the examples need.
type exampleNode interface {
	Propose(context.Context, fsm.Command) (fsm.Result, error)
	View() fsm.View
}

// addExamples runs the commands that the example registries still lack, so it also completes an interrupted start. It
// leaves a registry alone that the user has changed, frozen, deleted or protected.
func addExamples(ctx context.Context, node exampleNode) error {
	script := newExampleScript()
	for _, repository := range slices.Sorted(maps.Keys(script)) {
		id, commands := "example-"+repository, script[repository]
		var revision uint64
		if r, exists := node.View().Registry(id); exists {
			revision = r.Revision()
			last, err := r.Transaction(revision)
			_, frozen := r.Frozen()
			if err != nil || last.Actor != exampleActor || frozen {
				continue
			}
		}
		for ; revision < uint64(len(commands)); revision++ {
			result, err := proposePatiently(ctx, node, fsm.Command{Registry: id, Actor: exampleActor, IfMatch: new(revision), Op: commands[revision]})
			if err != nil {
				return err
			}
			// Another revision means that an earlier attempt was applied.
			if result.Refusal != nil && result.Refusal.Code != fsm.CodeRevisionMismatch {
				break
			}
		}
	}
	return nil
}

// proposePatiently retries a command for up to a minute if the leader changes or is not ready, which can happen on a busy
// machine. The command must be safe to repeat.
func proposePatiently(ctx context.Context, node exampleNode, command fsm.Command) (fsm.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		result, err := node.Propose(ctx, command)
		isTemporary := errors.Is(err, cluster.ErrUnknownOutcome) || errors.Is(err, cluster.ErrNoLeader) || errors.Is(err, cluster.ErrNotReady)
		if !isTemporary {
			return result, err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return result, fmt.Errorf("gave up waiting for the cluster: %w", err)
		}
	}
}
