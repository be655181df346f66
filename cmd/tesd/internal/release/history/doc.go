// Package history says what became of each earlier version and release, and what that means for a new run. It does no I/O.
//
// The cluster and git each show a part. The cluster knows which runs are alive, and which uploads have succeeded. Git
// has the tags, and the traces that runs leave before they upload. [Reconcile] turns all this [Evidence] into a [History]:
//
//  1. Each version that the cluster has allocated keeps its state, unless the settings withdraw it (withdrawals.go).
//  2. Each reservation becomes a [Release] (reservations.go).
//  3. Each trace stands in for a reservation that the cluster lacks (traces.go).
//
// So a run without a cluster needs no rules of its own. It is like a run with a cluster that has no reservations. A team
// can switch between the two, and a cluster that is restored from an old backup loses no release.
//
// Two further questions are answered from a history. [History.Classify] finds the [State] of a run, which says whether
// the run repeats an earlier release (state.go). [Release.Uploads] says whether a release that is over still lacks its
// uploads (uploads.go).
//
// docs/decisions/0028-a-release-in-the-cluster.md has the reasons, and the cluster's side.
package history
