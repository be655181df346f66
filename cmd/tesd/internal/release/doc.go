// Package release plans and publishes the releases of a checkout.
//
// The checkout decides what moves, and the cluster decides who gets a number. A release takes these steps:
//
//	read     packages, commits and tags (checkout.go, history.go, tags.go), and the cluster's ledger (ledger.go)
//	infer    the conventions of releases that were made without tesd (series.go, precedent.go)
//	locate   each package's last release and the version to count from (base.go)
//	intents  from arguments, changesets or commits (intent.go, changeset.go, conventional.go)
//	solve    new versions, groups and dependents; a pure function (solve.go)
//	edits    manifests, copies of versions and changelogs, as data (edits.go, copies.go, changelog.go)
//	publish  reserve, commit, run the command, tag (publish.go, journal.go)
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
