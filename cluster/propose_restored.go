package cluster

import (
	"context"
	"slices"

	"github.com/tesd/tesd/fsm"
)

// RestoredReason is the reason with which a restore freezes the registries. Earlier releases wrote another text, so a
// freeze that they left behind does not affect new registries.
const RestoredReason = "restored from a backup; later versions must be recorded first, also in new registries"

// RolledBackReason is the reason with which a cluster freezes its registries after a rollback.
const RolledBackReason = "the cluster's disks were rolled back; later versions must be recorded first, also in new registries"

// IsRestoreReason reports whether the reason for a freeze says that versions may be lost. A
// rollback counts as a restore.
func IsRestoreReason(reason string) bool {
	return reason == RestoredReason || reason == RolledBackReason
}

// commitRequests is like commitEntry, except that new registries start frozen while a restore has frozen the default
// one. The old cluster may have had such a registry, and its pipeline would otherwise get the same versions again.
//
// The freezes are ordinary commands in the same entry, so they need no feature level.
func (c *consensus) commitRequests(ctx context.Context, requests [][]byte) ([]fsm.Result, error) {
	view := c.view()
	reason := freezeReason(view, view.Cluster().RegistryID)
	if !IsRestoreReason(reason) {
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
			Op: fsm.Freeze{Frozen: true, Reason: reason, General: view.Level() >= fsm.RecoveryLevel},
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
	return IsRestoreReason(freezeReason(view, registryID))
}

func freezeReason(view fsm.View, registryID string) string {
	r, exists := view.Registry(registryID)
	if !exists {
		return ""
	}
	reason, _ := r.Frozen()
	return reason
}
