package cluster

import (
	"context"
	"slices"

	"github.com/tesd/tesd/fsm"
)

// RestoredReason is the reason with which a restore freezes the registries. Earlier releases wrote another text, so a
// freeze that they left behind does not affect new registries.
const RestoredReason = "restored from a backup; later versions must be recorded first, also in new registries"

// commitRequests is like commitEntry, except that new registries start frozen while a restore has frozen the default
// one. The old cluster may have had such a registry, and its pipeline would otherwise get the same versions again.
//
// The freezes are ordinary commands in the same entry, so they need no feature level.
func (c *consensus) commitRequests(ctx context.Context, requests [][]byte) ([]fsm.Result, error) {
	view := c.view()
	if !isFrozenByRestore(view, view.Cluster().RegistryID) {
		return c.commitEntry(ctx, requests)
	}
	var commands [][]byte
	var freezes []int // their positions in commands
	for _, encoded := range requests {
		commands = append(commands, encoded)
		request, err := fsm.DecodeCommand(encoded)
		if _, exists := view.Registry(request.Registry); exists || err != nil || request.Registry == "" {
			continue
		}
		// The request may create the registry. If it does not, the freeze is refused, which is harmless.
		freeze := fsm.Command{
			Registry: request.Registry, Actor: fsm.System.Actor, Grant: fsm.System.Grant,
			Op: fsm.Freeze{Frozen: true, Reason: RestoredReason, General: view.Level() >= fsm.RecoveryLevel},
		}
		freezes = append(freezes, len(commands))
		commands = append(commands, fsm.EncodeCommand(nil, freeze))
	}
	results, err := c.commitEntry(ctx, commands)
	if len(results) == len(commands) { // the caller expects one result for each request
		for _, i := range slices.Backward(freezes) {
			results = slices.Delete(results, i, i+1)
		}
	}
	return results, err
}

func isFrozenByRestore(view fsm.View, registryID string) bool {
	r, exists := view.Registry(registryID)
	if !exists {
		return false
	}
	reason, _ := r.Frozen()
	return reason == RestoredReason
}
