// Package sweep checks that the release tool never takes a failed call for an answer. It has only tests.
//
// A scenario first runs its job without a fault, and lists the calls to git, npm, the forge and the cluster. Each call then
// fails in turn, in a new world, with an error that tesd cannot know. The clean run is the judge:
//
//   - A job that succeeds leaves the same uploads, branches, tags, release pages and pull requests as the clean run.
//   - A job that fails leaves nothing that the clean run lacks, and its rerun in a fresh clone adds the rest.
//   - If only a mark can show that a version is used, nothing is uploaded without one.
//
// The long run takes a sample of the calls, and the full run takes all.
package sweep
