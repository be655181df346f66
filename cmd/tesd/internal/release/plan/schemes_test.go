package plan_test

import "testing"

const (
	monthlyB = `packages: {b: {scheme: "calver:YYYY.MM.MICRO"}}` + "\n"
	monthlyA = `packages: {a: {scheme: "calver:YYYY.MM.MICRO"}}` + "\n"
)

// TestSchemesWithoutPrereleases checks what a run for pre-releases does with such a scheme. The date
// is February 10, 2026.
func TestSchemesWithoutPrereleases(t *testing.T) {
	both := []string{"a 1.0.0", "b 2025.11.0"}
	changed := sinceTags("a@1.0.0 b@2025.11.0", "a/x b/x|feat: x")
	privateB := map[string]string{"b/package.json": `{"name": "b", "version": "2025.11.0", "private": true}`}
	checkPlans(t, []scenario{
		{
			name: "public package", settings: monthlyB, packages: both, history: changed, preid: "rc",
			want: "a@1.1.0-rc.0", warning: "b is left out of this pre-release",
		},
		{
			name: "unchanged package", settings: monthlyB, packages: both, preid: "rc",
			history: sinceTags("a@1.0.0 b@2025.11.0", "a/x|feat: x"), want: "a@1.1.0-rc.0",
		},
		{
			name: "named package", settings: monthlyB, packages: both, history: changed, preid: "rc", args: []string{"b=2026.1.0"},
			err: "Leave it out of the arguments",
		},
		{
			name: "only such packages", settings: monthlyA, packages: []string{"a 2025.11.0"}, preid: "rc",
			history: sinceTags("v2025.11.0", "a/x|fix: x"), err: "No public package of this repository can have one",
		},
		{
			name: "group", settings: "packages: {b: {scheme: numeric}}\ngroups: [[b, c]]", preid: "rc",
			packages: []string{"a 1.0.0", "b 2.0.0", "c 2.0.0"}, history: sinceTags("a@1.0.0 b@2.0.0 c@2.0.0", "a/x c/x|feat: x"),
			want: "a@1.1.0-rc.0", warning: "c is left out of this pre-release, because it shares a version with b",
		},
		{
			name: "private package", settings: monthlyB, packages: both, files: privateB, history: changed, preid: "rc",
			want: "a@1.1.0-rc.0 b@2026.2.0",
		},
		{
			name: "private package with an upload", settings: `packages: {b: {scheme: "calver:YYYY.MM.MICRO", upload: deploy}}`,
			packages: both, files: privateB, history: changed, preid: "rc",
			want: "a@1.1.0-rc.0 b@2026.2.0", warning: "an upload command gets the final version b@2026.2.0",
		},
		{
			name: "release that has begun", settings: monthlyB, packages: both, history: changed, preid: "rc",
			pinned: map[string]string{"a": "1.1.0-rc.0", "b": "2026.1.0"}, want: "a@1.1.0-rc.0 b@2026.1.0",
		},
		{
			name: "promotion of a range that the pre-release has moved", settings: monthlyB,
			packages: []string{"a 2.0.0-rc.0", "b 2025.11.0 needs:a:^2.0.0-rc.0"},
			history:  sinceTags("a@1.0.0 b@2025.11.0", "a/x|feat!: x", "release a@2.0.0-rc.0", "tag a@2.0.0-rc.0"),
			want:     "a@2.0.0 b@2026.2.0",
		},
		{
			name: "advice with --preid", settings: monthlyB + "branches: [main]", branch: "trial", packages: both, history: changed,
			err: "Switch to such a branch, or pass --preid",
		},
		{
			name: "no such advice if nothing would be released", settings: monthlyB + "branches: [main]", branch: "trial", packages: both,
			history: sinceTags("a@1.0.0 b@2025.11.0", "b/x|feat: x"), err: "Switch to such a branch.",
		},
		{
			name: "no such advice if a version would stay final", settings: monthlyB + "branches: [main]", branch: "trial",
			packages: both, files: privateB, history: changed, err: "Switch to such a branch.",
		},
		{
			name: "scope of a pre-release", settings: monthlyB, packages: both, args: []string{"b=preminor"},
			err: "has no pre-releases; use major, minor, patch or a version",
		},
	})
}

// TestSnapshotInUsedPeriod checks that a snapshot is planned although today's version is released.
func TestSnapshotInUsedPeriod(t *testing.T) {
	daily := `packages: {a: {scheme: "calver:YYYY.MM.DD"}}`
	checkPlans(t, []scenario{
		{
			name: "by this branch", settings: daily, packages: []string{"a 2026.2.10"}, isSnapshot: true,
			history: sinceTags("v2026.2.10", "a/x|fix: x"), want: "v2026.2.11",
		},
		{
			name: "by another branch", settings: daily, packages: []string{"a 2026.2.9"}, isSnapshot: true, branch: "trial",
			history: sinceTags("v2026.2.9", "a/x|fix: x"), tagsElsewhere: []string{"v2026.2.10"}, want: "v2026.2.11",
		},
	})
}

// TestHotfixInUsedPeriod checks that a branch which is named after a line is not told to merge a
// later release, because its next version would then leave that line.
func TestHotfixInUsedPeriod(t *testing.T) {
	checkPlans(t, []scenario{{
		name: "one version a day", settings: `packages: {a: {scheme: "calver:YYYY.MM.DD"}}`, packages: []string{"a 2025.3.4"},
		branch: "2025.3.x", history: sinceTags("v2025.3.4", "a/x|fix: x"), tagsElsewhere: []string{"v2025.5.8"},
		err: "Release from another branch",
	}})
}

// TestVersionsForNPM checks that tesd uploads no version that npm would misread.
func TestVersionsForNPM(t *testing.T) {
	fix := func(name, scheme, last string) scenario {
		return scenario{
			name: name, settings: "packages: {a: {scheme: '" + scheme + "'}}", packages: []string{"a " + last},
			history: sinceTags("v"+last, "a/x|fix: x"), uploads: true,
		}
	}
	counter := fix("counter", "counter", "41")
	counter.err = "a cannot have version 42, because npm needs a SemVer version"
	fourNumbers := fix("four numbers", "numeric", "1.4.0.31")
	fourNumbers.err = "a cannot have version 1.4.1.0"
	threeNumbers := fix("three numbers", "numeric", "1.4.0")
	threeNumbers.want = "v1.4.1"
	hyphen := fix("final version with a hyphen", "calver:YYYY.MM.DD-MICRO", "2025.11.3-0")
	hyphen.err = "npm would take that final version for a pre-release"
	padded := fix("padded month", "calver:YY.0M.MICRO", "25.11.0")
	padded.want, padded.warning = "v26.02.0", "will list a@26.02.0 as 26.2.0"
	candidate := fix("candidate of PEP 440", "pep440", "1.4.0")
	candidate.preid, candidate.err = "rc", "a cannot have version 1.4.1rc0"
	onlyTagged := fix("no upload", "counter", "41")
	onlyTagged.uploads, onlyTagged.want = false, "v42"
	ownCommand := fix("upload with a command", "counter", "41")
	ownCommand.settings, ownCommand.want = "packages: {a: {scheme: counter, upload: deploy}}", "v42"
	rerun := fix("release that has begun", "counter", "41")
	rerun.pinned, rerun.want, rerun.warning = map[string]string{"a": "42"}, "v42", "the upload of a@42 may go wrong"

	checkPlans(t, []scenario{counter, fourNumbers, threeNumbers, hyphen, padded, candidate, onlyTagged, ownCommand, rerun})
}

// TestNumericLines checks that only a branch with three numbers of the last release keeps the third.
func TestNumericLines(t *testing.T) {
	on := func(branch, title, want, refusal string) scenario {
		return scenario{
			name: title + " on " + branch, settings: "packages: {a: {scheme: numeric}}", packages: []string{"a 5.9.0.1003"},
			history: sinceTags("v5.9.0.1003", "a/x|"+title+": x"), branch: branch, want: want, refusal: refusal,
		}
	}
	checkPlans(t, []scenario{
		on("5.9.0.x", "fix", "v5.9.0.1004", ""),
		on("5.9.x", "fix", "v5.9.1.0", ""),
		on("5.9.1.x", "fix", "v5.9.1.0", ""),
		on("5.9.0.x", "feat", "v5.10.0.0", "the branch 5.9.0.x is named after a range that does not contain a@5.10.0.0"),
	})
}

// TestInitialVersionIsNoRelease checks that no release gets the version with which its entity starts.
func TestInitialVersionIsNoRelease(t *testing.T) {
	checkPlans(t, []scenario{{
		name: "counter", settings: "packages: {a: {scheme: counter}}", packages: []string{"a 0"}, args: []string{"a=0"},
		err: "0 stands for no release in its scheme",
	}})
}
