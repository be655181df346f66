// Package plan decides which packages a checkout releases, and with which versions and notes.
//
// A plan is a function of the settings, the [Facts] of the checkout and the cluster, a [Request], and the [Changes]
// since the last releases. The package does no I/O, and never looks at the date of a commit or a tag.
//
// Reading every change of an old repository would be slow, so the function comes in three steps. The result of each
// step tells the caller what to read for the next:
//
//	Configure  applies the settings: groups, tags and changelogs   project*.go
//	Locate     finds where each package stands, for a request      request.go, base*.go
//	Make       reads what the changes ask for                      commits*.go, changesets*.go
//	           chooses the versions                                version_*.go, withdrawn.go, retracted.go
//	           describes and checks the releases                   release.go, check_*.go
//
// Between Configure and Locate, package history says what became of the earlier versions (facts_history.go).
//
// Commits become intents, such as "a minor release of ui", by way of these questions:
//
//	commits.go           Which commits have come since the last releases?
//	commits_cutoffs.go   Which of them does the last release of each package already have?
//	commits_packages.go  Which packages does a commit change?
//	commits_copies.go    Has the same work arrived before, on another branch?
//	commits_reverts.go   Has it been undone? Messages propose that (commits_pairs.go), and files decide (commits_trails.go).
//	commits_verdicts.go  So does the commit count for a package?
//	commits_intents.go   Which level and which note does it ask for?
//
// A package with an intent gets a move (version_moves.go). The solver spreads the moves to groups and dependents
// (version_solve.go), counts each version (version_next.go), and skips or refuses taken ones (version_conflicts.go).
// Calendar versions also need a date (version_clock.go), and not every scheme has pre-releases (version_prerelease.go).
//
// breaks.go finds the signs that a version breaks its users, statements.go says which of them
// somebody has answered, and check_breaks.go refuses a compatible version against the others.
//
// [Plan.Actions] then says what to write into the checkout, and [Plan.Explain] accounts for each change. coverage.go
// checks that a pull request describes its changes.
package plan
