// Package histories tests "tesd publish" with generated histories of a team. It has only tests.
//
// A history is a repository with some settings, and a list of events: commits, jobs that release in one of several ways
// and may suffer a fault, reruns, hotfixes, squashed candidates, reverted release pull requests and force-pushes. A team
// plays it with the real command and real git. The cluster, the package index and the forge are stand-ins on this machine.
// After each job, these properties are checked:
//
//  1. "tesd plan" predicts "tesd publish".
//  2. In a history without faults, a twin team that uses the cluster exactly when the first does not gets the same
//     versions, files and tags. No version ever gets two contents.
//  3. After a finished release, only a change releases something.
//  4. An earlier release never makes a job fail.
//  5. A job whose commit has left the branch pushes and uploads nothing. Every upload gets a tag or a warning.
//  6. Exit code 0 means that the release is complete, or that another job will make it. A final release ends all
//     candidates.
//  7. The cluster's record of uploads and failures is true.
//  8. After a failed build, the next job gets the same versions.
//  9. Nothing is uploaded from a merge that the branch has reverted.
//  10. The index meets each requirement of an upload, or the job warns of it. That holds after an
//     amendment too, which is an edit or a late commit between a proposal and its release.
//
// The checks know nothing of how versions are computed. They compare what the command says with what the index, the
// remote, the forge and the cluster have afterwards. One job runs at a time and none is killed, so no lease expires;
// TestPublishUnderFaults in package e2e covers that.
//
// An event can come to nothing, as when a hotfix takes a version that nobody has planned. With -v, each history lists the
// amendments, reverts, races and squashes that have had their effect.
//
// A failing history is reduced to the events that matter, and printed as a shell script:
//
//	go test ./internal/test/histories -histories.count 1000 -timeout 2h
//	go test ./internal/test/histories -histories.first 417 -histories.count 1    # one seed again
//	go test ./internal/test/histories -histories.binary /usr/bin/tesd            # another build of the command
//	go test ./internal/test/histories -run Script -v -histories.script FILE      # a script, with a cluster and a forge
//
// TestReverts takes the same flags, but plays histories of its own, which are rich in reverts and are not reduced. It
// checks that a release is never lower than the changes that its tree has and the last release's tree lacks.
//
// TestProposals also has histories of its own, with Go modules, Python projects, crates and
// packages without changelogs. It checks that a merge releases every proposed version that is not
// exempt, and that the advice of a job which refuses to propose works.
//
// Read history_test.go first, then team_test.go with testdata/team.sh, then properties_test.go.
package histories
