// Package plan decides which packages a checkout releases, and with which versions and notes.
//
// A plan is a function of the settings, the [Facts] of the checkout and the cluster, a [Request], and the [Changes]
// since the last releases. The package does no I/O and guesses nothing. It never looks at the date of a commit or a tag.
//
// Reading every change of a long history would be slow, so the function comes in three steps. The result of each step
// tells the caller what to read for the next:
//
//	Configure  applies the settings: groups, tags and changelogs   (project.go, group.go, tags.go, changelogs.go)
//	Locate     finds the last release of each package              (base.go, locate.go)
//	Make       turns the changes into versions and notes           (commits.go, changesets.go, solve.go, release.go)
//
// Commits pass through three more steps: [Work] finds their packages (work.go, owners.go, imports.go), reverts.go and
// repeats.go find work that is undone or arrives twice, and verdicts.go decides which commits count.
//
// withdrawn.go has the rules for versions that were released and then taken back.
//
// [Plan.Actions] then says what to write into the checkout, and [Plan.Explain] accounts for each change.
package plan
