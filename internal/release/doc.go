// Package release reads a checkout for package plan, and carries out the plan.
//
// The checkout decides what moves, and the cluster decides who gets a number. A release takes these steps:
//
//	snapshot  reads the packages, commits and tags (snapshot.go), and the cluster's ledger (ledger.go)
//	adopt     completes the settings from the history, unless they say "infer: false" (snapshot.go, init.go)
//	plan      reads the changes since the last releases (changes.go), and calls package plan (plan.go)
//	edits     computes the new manifests, copies of versions and changelogs (edits.go, changelogs.go)
//	publish   reserves, commits, uploads, tags and pushes; publish.go has the list of these steps
//
// The other modes reuse them: pullrequest.go publishes a merge, pullrequest_next.go writes the next pull request,
// snapshot_versions.go uploads without a release, and offline.go fills a temporary registry.
//
// The cluster keeps the state of a release, as docs/decisions/0028-a-release-in-the-cluster.md describes. A rerun finds the
// release by its source commit and its arguments (rerun.go), and repeats the steps with its versions. These hold wherever
// a run is killed:
//
//   - A command runs only on the tree that the cluster has for the release.
//   - A version is freed only if no command has seen it.
//   - A tag is created only for a released version, names the tree that was uploaded, and never moves.
//   - Only the edits of a run are ever discarded.
package release
