package sweep

// A scenario is a job, and what has happened before it.
type scenario struct {
	name   string
	args   string // of tesd
	before string // a script that follows [start], and makes the job's clone

	code    int    // with which the clean run exits
	uploads string // that the index has after the clean run, sorted

	needsMark bool // nothing else shows that the versions are used

	// These patterns match the facts that a fault may rightly change.
	mayDiffer         string
	mayDifferIfFailed string // only if the job reports the failure with its exit code
}

func scenarios() []scenario {
	const (
		push        = "publish --push --each -- upload"
		pushOffline = "publish --push --offline --each -- upload"
		pullOffline = "publish --pull-request --offline --each -- upload"
		npmOffline  = "publish --push --offline --upload"

		failHalfway = "if (export REFUSED=ui; job); then exit 1; fi; "
		both        = "core@1.1.0 ui@1.1.0"
	)
	return []scenario{
		{name: "push with a cluster", args: push, before: "clone", uploads: both},
		{name: "push with npm", args: npmOffline, before: "clone", uploads: both},
		{
			name: "version in the index", args: npmOffline, code: 4, uploads: "ui@1.1.0",
			before: "echo 'upload ui@1.1.0 by hand' > ../uploads; clone",
		},
		{
			name: "prepared versions", args: pushOffline, uploads: both, needsMark: true,
			before: "tesd plan --offline --write; save 'chore: release'; clone",
		},
		{
			name: "hotfix", args: push, uploads: "core@1.0.1 core@1.1.0 ui@1.0.1 ui@1.1.0",
			before: "job; git switch -qc 1.0.x core@1.0.0; change 'fix: old'; clone",
		},
		{
			name: "reset branch", args: pushOffline, code: 4,
			before: "change 'fix: leak'; clone; git reset -q --hard HEAD~; git push -qf origin main",
		},
		{name: "rerun", args: push, before: failHalfway + "clone; git -C ../job reset -q --hard HEAD~", uploads: both},
		{
			// The page of the earlier release may be missing, or come too late to be the latest.
			name: "commit after a failure", args: push, uploads: "core@1.1.0 core@1.1.1 ui@1.1.1", mayDiffer: `^page .*"core@1\.1\.0"`,
			before: failHalfway + "git pull -q origin main; change 'fix: more'; clone",
		},
		{name: "outdated pull request", args: pullOffline, before: "job; change 'fix: more'; clone"},
		{
			name: "edited pull request", args: pullOffline,
			before: `job; git fetch -q; git switch -q tesd/release/main; echo 'Back up first.' >> core/CHANGELOG.md
				git commit -qa --amend --no-edit; git push -qf; git switch -q main; change 'fix: more'; clone`,
		},
		{name: "merged pull request", args: pullOffline, before: "job; merge; clone", uploads: both, needsMark: true},
		{
			// The forge names a commit that was rebased, and a later commit follows. If the release fails, the job proposes a new one.
			name: "earlier merge", args: "publish --pull-request --upload", uploads: both,
			mayDifferIfFailed: `^pull 2 |^refs/heads/tesd/release/`,
			before: `job; git fetch -q origin tesd/release/main; git rev-parse FETCH_HEAD > ../merged
				echo a > README; save 'docs: before'; git cherry-pick FETCH_HEAD
				git push -q origin FETCH_HEAD:refs/merge-requests/1/head :tesd/release/main; change 'fix: later'; clone`,
		},
		{name: "reverted pull request", args: pullOffline, before: "job; merge; clone; git revert --no-edit -m1 HEAD; git push -q origin main"},
	}
}
