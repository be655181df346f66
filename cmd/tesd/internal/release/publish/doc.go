// Package publish carries out a plan, so that a run can be killed at any point and repeated in any clone.
//
// A release is identified by its source commit and its arguments. Each process that works on it is a run. A run passes
// through four stages, each of which returns a value that nobody changes:
//
//	evidence  read from the checkout, git and the cluster           evidence.go
//	history   what became of each version and release, and so the   package history
//	          state of this run: new, continued, restoring, ...
//	plan      the versions, the notes and the edits of files        decision.go, package plan
//	steps     reserve, commit, build, push, upload and tag          run.go has the list, and step_*.go the steps
//
// Every run takes the same steps, and its [history.State] says how much each has to do. Three choices are made before the
// first step, and the steps see only their interfaces:
//
//	allocator  who gives out the versions: a cluster, or nobody (offline)                     allocator*.go
//	delivery   how git gets the release: by hand, by a push, or by a merged pull request      delivery*.go
//	uploader   who uploads: the user's command, or the package managers                       uploader*.go
//
// A release changes its [history.Status] like this:
//
//	         reserve            all is uploaded              tag
//	none ─────────────▶ running ───────────────▶ committed ───────▶ committed and tagged
//	                     │   ▲
//	 its last run fails, │   │ a rerun joins
//	 or loses its lease  ▼   │
//	   freed ◀────────── failed ───────────────▶ superseded
//	      it has failed before       a later commit reserves
//	      the push and the uploads   one of its packages
//
// These invariants hold wherever a run is killed:
//
//   - A command runs only on the tree that the cluster has for the release.
//   - Every package is built, packed, inspected and tested before the remote or an index sees the
//     release.
//   - A version is freed only if neither the remote nor an index can have seen it.
//   - A tag is created only for a released version, names the tree that was uploaded, and never moves.
//   - Only the changes made during a run are ever discarded, and those that tesd has not written are kept as copies.
//
// The last step makes a late upload, if the user asks for that and the release of HEAD was finished without its uploads.
//
// The other commands reuse the parts, and checks.go and checks_uploads.go say which makes which check:
//
//	command_plan.go          shows a plan, or writes it into the files
//	command_dryrun.go        builds and packs, but stops before the push
//	command_pullrequest*.go  publishes the last merged release pull request, and writes the next one
//	command_snapshot.go      uploads without a release
//	command_record.go        records the tags in the cluster
//
// docs/decisions/0028-a-release-in-the-cluster.md has the reasons, and the cluster's side.
package publish
