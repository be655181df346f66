package httpapi

import (
	"errors"
	"fmt"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// A restored cluster uses the revisions after its backup again, and with them the numbers of
// reservations. A job or a watcher that has outlived the old cluster would mistake them for its
// own. So for a day, such a number needs proof that it comes from this cluster: a watcher names the
// cluster, and a job sends the reservation's id or its long number. See decision 0012.

const proofPeriod = 24 * time.Hour

// needsProof reports whether a caller may know a revision from the cluster that this one has
// replaced. That is so until a day after the registry's first new transaction. The day after the
// restore also covers a registry that the backup lacked, or whose history has dropped that
// transaction. The answer only changes to false, so a view that lags errs on the safe side.
func (c *call) needsProof(view fsm.View, revision uint64) bool {
	var fromBackup, start uint64
	r, exists := view.Registry(c.registry)
	if exists {
		fromBackup, start = r.RestorePoint()
	}
	if revision <= fromBackup {
		return false
	}
	now := c.s.now()
	if cluster.RestoredWithin(view.Cluster().ClusterID, proofPeriod, now) {
		return true
	}
	if _, isOver := c.s.pastProof.Load(c.registry); isOver || start == 0 {
		return false
	}
	first, err := r.Transaction(start + 1)
	if errors.Is(err, fsm.ErrCompacted) || err == nil && now.UnixMilli()-first.Timestamp >= proofPeriod.Milliseconds() {
		c.s.pastProof.Store(c.registry, true)
		return false
	}
	return true
}

// needsLongNumber reports whether the short number of a reservation is not enough. It is enough
// while an older node is a member, because that node would not understand the long one.
func (c *call) needsLongNumber(short uint64) bool {
	view := c.s.node.View()
	if !c.needsProof(view, short) {
		return false
	}
	if view.Level() >= fsm.GuardLevel {
		return true
	}
	// A cluster that was restored from an older backup is about to raise its level.
	_, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable, Level: fsm.GuardLevel})
	return err == nil
}

// refuseShortNumber returns the error for a write that names a reservation without the proof that
// it needs.
func (c *call) refuseShortNumber(short uint64) error {
	id, err := c.reservationID(short)
	if err != nil {
		return err
	}
	message := fmt.Sprintf("the cluster was restored, and has made a new reservation %d since. "+
		"If yours is older, it is lost, so record the versions that it has published. "+
		"If you mean the new one, use the number %d", short, wire.LongNumber(short, id))
	return &failure{code: client.CodeReservationNotFound, message: message}
}

// checkSinceIsProven returns an error if a watch resumes without the proof that it needs.
func (n *session) checkSinceIsProven(view fsm.View) error {
	if !n.watch.sinceGiven || n.watch.cluster != "" || !n.call.needsProof(view, n.watch.since) {
		return nil
	}
	message := fmt.Sprintf("the cluster was restored, and revision %d is not from its backup. "+
		"Read the registry again, or if you saw that revision after the restore, watch with the cluster id %s",
		n.watch.since, view.Cluster().ClusterID)
	return &failure{code: client.CodeClusterChanged, message: message}
}
