package publish

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// A mistake is a run that fails one check.
type mistake struct {
	name string
	scenario
	env     []string
	rival   *history.Release // of a@1.2.0
	message string           // a part of it

	isPlainError bool // the exit code is 1, and not the 4 of a conflict

	refusedBy, warnedOfBy string // the commands; all others say nothing
	allowedReruns         string // the states in which a release may go on all the same
}

// mistakes returns one for each check. Each plans a@1.1.0.
func mistakes() []mistake {
	needsUnreleased := scenario{settings: "packages: {b: {release: false}}", ledger: []string{"b@1.5.0 abandoned from one"}}
	needsUnreleased.files = map[string]string{
		"a/package.json": `{"name": "a", "version": "1.0.0", "dependencies": {"b": "^1.5.0"}}`,
		"b/package.json": `{"name": "b", "version": "1.5.0"}`,
	}
	return []mistake{
		{
			name: "not merged", env: []string{"GITHUB_BASE_REF=side"}, message: "this is the job of a pull request",
			refusedBy: "publish",
		},
		{
			name: "wrong branch", settings: "branches: [stable]", message: "only stable may publish",
			refusedBy: "proposal publish", allowedReruns: "restoring superseded",
		},
		{
			name: "stale clone", tags: "a@2.0.0=later", message: "below the released version 2.0.0",
			refusedBy: "proposal publish write", warnedOfBy: "dry-run plan", allowedReruns: "restoring superseded",
		},
		{
			name: "not installable", scenario: needsUnreleased, message: "a@1.1.0 needs b ^1.5.0",
			refusedBy: "dry-run proposal publish write", warnedOfBy: "plan", allowedReruns: "continued restoring superseded",
		},
		{
			name: "behind", rival: &history.Release{Status: history.Failed, Branch: "main", Source: "later"},
			message:   "a later commit of main",
			refusedBy: "publish", warnedOfBy: "dry-run plan write", allowedReruns: "continued restoring superseded",
		},
		{
			name: "running release", rival: &history.Release{Status: history.Running, Branch: "main", Source: "one"},
			message:    "another commit of main is releasing",
			warnedOfBy: "dry-run plan write", allowedReruns: "continued restoring superseded",
		},
		{
			name: "tag in the way", tags: "a@1.1.0/docs=one", message: "cannot create tag a@1.1.0",
			refusedBy: "dry-run proposal publish", warnedOfBy: "plan write", allowedReruns: "continued restoring superseded",
		},
		{
			name: "no identity", env: []string{"GIT_COMMITTER_NAME="}, message: `run "git config user.name NAME"`, isPlainError: true,
			refusedBy: "proposal publish",
		},
	}
}

// prepare returns the run that makes the mistake in a state.
func (m mistake) prepare(t *testing.T, repo repository, state history.State) (*fixture, *decision) {
	s := m.scenario
	s.args = "a=minor"
	s.repeats = "a@1.1.0"
	s.state = state
	f := s.open(t)
	d := f.decide(t)
	expect(t, describeReleases(d.Releases), "a@1.1.0")
	f.checkout.Repo = repo.open(t, m.env...)
	if m.rival != nil {
		m.rival.Versions = f.release("a@1.2.0").Versions
		f.history.Releases = []*history.Release{m.rival}
	}
	return f, d
}

// TestEachCommandReactsToMistakes checks that a mistake, such as a wrong branch or a stale clone, is refused by exactly the
// commands in its refusedBy, and gets a warning from exactly those in its warnedOfBy. Each run plans a@1.1.0. The cases are in
// [mistakes].
func TestEachCommandReactsToMistakes(t *testing.T) {
	repo := newRepository(t)
	commands := map[string]func(check) reaction{
		"plan": forPlan, "write": forWrite, "proposal": forProposal, "dry-run": forDryRun, "publish": forPublish,
	}
	for _, m := range append(mistakes(), mistake{name: "no mistake"}) {
		t.Run(m.name, func(t *testing.T) {
			f, d := m.prepare(t, repo, history.StateNew)
			var refusing, warning []string
			for _, name := range slices.Sorted(maps.Keys(commands)) {
				f.printed = nil
				if err := runChecks(t.Context(), f.checkout, d, commands[name]); err != nil {
					expectError(t, err, m.message)
					_, isConflict := errors.AsType[*plan.ConflictError](err)
					expect(t, isConflict, !m.isPlainError)
					refusing = append(refusing, name)
				}
				if f.printed != nil {
					expectPart(t, f.output(), m.message)
					warning = append(warning, name)
				}
			}
			expect(t, strings.Join(refusing, " "), m.refusedBy)
			expect(t, strings.Join(warning, " "), m.warnedOfBy)

			// Having nothing to release is never an error.
			must(t, runChecks(t.Context(), f.checkout, f.releaseNothing(), forPublish))
		})
	}
}

// TestRerunsPassSomeChecks checks that a mistake which matters only for a new release, such as a tag in the way, does not keep a
// rerun from finishing a@1.1.0. Each of the [mistakes] lists the kinds of rerun that go on. The others must fail with its message.
func TestRerunsPassSomeChecks(t *testing.T) {
	repo := newRepository(t)
	for _, m := range mistakes() {
		t.Run(m.name, func(t *testing.T) {
			var spared []string
			for _, state := range []history.State{history.StateContinued, history.StateRestoring, history.StateSuperseded} {
				f, d := m.prepare(t, repo, state)
				if err := runChecks(t.Context(), f.checkout, d, forPublish); err != nil {
					expectError(t, err, m.message)
				} else {
					spared = append(spared, state.String())
				}
			}
			expect(t, strings.Join(spared, " "), m.allowedReruns)
		})
	}
}

// TestWarningHidesNoLaterCheck checks that a dry run goes on after a warning. The tag a@2.0.0 causes the warning, and
// a@1.1.0/docs keeps git from creating a@1.1.0.
func TestWarningHidesNoLaterCheck(t *testing.T) {
	f := scenario{args: "a=minor", tags: "a@2.0.0=later a@1.1.0/docs=one"}.open(t)
	err := runChecks(t.Context(), f.checkout, f.decide(t), forDryRun)
	expectPart(t, f.output(), "below the released version")
	expectError(t, err, "cannot create tag")
}

// TestCheckMerged checks that the job of a pull request can release a final version only if the target branch contains
// its commit. HEAD is on main, and not on side.
func TestCheckMerged(t *testing.T) {
	repo := newRepository(t)
	const refusal = "side does not contain its commit"
	for _, c := range []struct{ name, env, preid, want string }{
		{name: "GitLab", env: "CI_MERGE_REQUEST_TARGET_BRANCH_NAME=side", want: refusal},
		{name: "GitLab with an external repository", env: "CI_EXTERNAL_PULL_REQUEST_TARGET_BRANCH_NAME=side", want: refusal},
		{name: "merged", env: "GITHUB_BASE_REF=main", want: ""},
		{name: "pre-release", env: "GITHUB_BASE_REF=side", preid: "pr7", want: ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := scenario{args: "a=minor", preid: c.preid}.open(t).decide(t)
			expectError(t, checkMerged(t.Context(), repo.open(t, c.env), d), c.want)
		})
	}
}

// TestCheckNotBehind checks that a release is refused if a later commit of its branch has already tried to release the
// same package.
//
// The commit "one" is an ancestor of HEAD, "later" follows HEAD on origin/main, and the clone does not have "lost". HEAD has an
// earlier attempt of its own, which was freed or superseded.
func TestCheckNotBehind(t *testing.T) {
	repo := newRepository(t).open(t)
	const refusal = "a later commit of main"
	for _, c := range []struct {
		name             string
		versions, source string // of a failed release of this branch
		ownIsSuperseded  bool
		want             string
	}{
		{name: "later commit", versions: "a@1.2.0", source: "later", want: refusal},
		{name: "later commit with other packages", versions: "b@1.2.0", source: "later", want: ""},
		{name: "earlier commit", versions: "a@1.0.1", source: "one", want: ""},
		{name: "commit that a force-push has removed", versions: "a@1.2.0", source: "lost", want: ""},
		{
			name: "unknown commit that has superseded this release", versions: "a@1.2.0", source: "lost",
			ownIsSuperseded: true, want: refusal,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{args: "a=minor"}.open(t)
			d := f.decide(t)
			own := f.release("a@1.1.0")
			own.Status = history.Freed
			if c.ownIsSuperseded {
				own.Status = history.Superseded
			}
			rival := &history.Release{Status: history.Failed, Branch: "main", Source: c.source}
			rival.Versions = f.release(c.versions).Versions
			f.history.Releases = []*history.Release{own, rival}
			expectError(t, checkNotBehind(t.Context(), repo, d), c.want)
		})
	}
}

// TestCheckTags checks that a release is refused if git could not create its tag. Git stores tags as paths, so ui/a and
// ui/a/v1.1.0 cannot both exist.
//
// The run releases version 1.1.0 of a. Existing tags are written as "NAME=COMMIT".
func TestCheckTags(t *testing.T) {
	const inFolder = `packages: {a: {tag: "ui/a/v{version}", old-tags: ["a@{version}"]}}`
	for _, c := range []struct {
		name string
		scenario
		want string
	}{
		{name: "other tags in the folder", settings: inFolder, tags: "ui/a/docs=one ui/b=one", want: ""},
		{name: "tag in place of the folder", settings: inFolder, tags: "ui/a=one", want: "because tag ui/a exists"},
		{name: "tag in place of an outer folder", settings: inFolder, tags: "ui=one", want: "because tag ui exists"},
		{name: "folder in place of the tag", tags: "a@1.1.0/x/y=one", want: "because tag a@1.1.0/x/y exists"},
		{name: "no tags", settings: "packages: {a: {tag: false}}", tags: "a@1.1.0/x=one", want: ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.args = "a=minor"
			expectError(t, checkTags(t.Context(), nil, c.open(t).decide(t)), c.want)
		})
	}
	t.Run("name that git does not allow", func(t *testing.T) {
		d := scenario{args: "a=1.1.0-rc.lock"}.open(t).decide(t)
		expectError(t, checkTags(t.Context(), nil, d), `git does not allow the tag "a@1.1.0-rc.lock"`)
	})
}
