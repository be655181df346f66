// Package release is the map of the release tool, which is a client of the registry. It has no code.
//
// The checkout decides what moves, and the cluster decides who gets a number. Each package imports only those below it:
//
//	pipeline   writes the CI files of "tesd init --ci"
//	publish    reads the evidence, and then reserves, commits, uploads, tags and pushes
//	history    says what became of each earlier version and release, and finds the state of a run, without I/O
//	details    tells the cluster the commit, notes and requirements of each released version
//	checkout   reads the packages, commits, tags and marks, and writes a plan into the files
//	convert    translates the settings of other release tools, for "tesd init"
//	adopt      infers settings from earlier releases, for "tesd init" and for a checkout without "infer: false"
//	plan       decides the versions and notes, without I/O
//	config     reads and extends tesd.yaml
//	workspace  finds the packages of npm, Cargo, Python and Go, and edits their versions, ranges and lock files
//	manifest   locates and replaces values in JSON, YAML, TOML and XML
//	git        runs git
//
// To follow a release or a rerun, start with the comment of package publish.
//
// docs/reference/concepts.md defines the words that users see. The code has a few more:
//
//	declared    of a version: the manifest has it
//	pending     of a declared version: it is not released yet, as after the merge of a proposal
//	traces      the release commit and the mark, which show that an untagged release has started
//	evidence    what the cluster and git show of earlier releases: reservations, traces and tags
//	history     what became of each version and release, according to the evidence
//	allocation  one version of a package in that history
//	ancestry    the commits that HEAD contains
//	base        where a package stands before the plan: its declared version and its last release
//	allocator   who gives out the versions of a run: a cluster, or nobody
//	canceled    of a release: the branch has reverted its commit, so no run that starts afterwards uploads it
//	taken       of a version: another branch or an ignored tag has it, as when a hotfix overtakes a release pull request
//	stray       of a release: its tag is on another branch, as after a squash
//	attempt     one pass of a run through the steps
package release
