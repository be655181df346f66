// Package release reads a checkout for package plan, and carries out the plan.
//
// The checkout decides what moves, and the cluster decides who gets a number. A release takes these steps:
//
//	snapshot  reads the packages, commits and tags (snapshot.go), and the cluster's ledger (ledger.go)
//	adopt     completes the settings from the history, unless they say "infer: false" (snapshot.go, init.go)
//	plan      reads the changes since the last releases (changes.go), and calls package plan (plan.go)
//	edits     computes the new manifests, copies of versions and changelogs (edits.go, changelogs.go)
//	publish   reserves, commits, runs the command, and tags (publish.go, journal.go)
//
// A run is identified by its source commit and its command line, which are the ref and the reason of its reservation. A
// rerun finds that reservation in the ledger and repeats the steps with its versions; each step is idempotent. These hold
// wherever a run is killed:
//
//   - The command runs only on a commit that has the reserved versions.
//   - A version is freed only if no command has seen it.
//   - A tag is created only after the reservation is committed, and never moves.
//   - Only the edits of a run are ever discarded.
package release
