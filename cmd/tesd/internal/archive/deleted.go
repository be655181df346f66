package archive

import (
	"slices"

	"github.com/tesd/tesd/fsm"
)

// Revivable returns the registries that are deleted in a restored state, and that another restore from the directory could bring back.
// It takes the times of the deletions from the audit log, because loading the oldest base would prolong an outage.
func (r *Replayed) Revivable(restored fsm.View) []string {
	audit := restored.AuditLog()
	return slices.DeleteFunc(restored.DeletedRegistries(), func(id string) bool {
		return lastDeletion(audit, id) < r.begins || slices.Contains(r.onlyInGaps, id)
	})
}

// lastDeletion returns the time of a registry's last deletion. If the audit log has dropped that, it returns the latest possible time.
func lastDeletion(audit []fsm.AuditEntry, id string) (at int64) {
	for _, entry := range slices.Backward(audit) {
		at = entry.Timestamp
		if entry.Action == "registry.delete" && entry.Subject == id {
			break
		}
	}
	return at
}

// noteGap remembers the registries that were both created and deleted between two states.
func (r *Replayed) noteGap(before, after fsm.View) {
	deletedBefore := before.DeletedRegistries()
	for _, id := range after.DeletedRegistries() {
		if _, existed := before.Registry(id); !existed && !slices.Contains(deletedBefore, id) {
			r.onlyInGaps = append(r.onlyInGaps, id)
		}
	}
}
