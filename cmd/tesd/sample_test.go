package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// quickSample returns the scripts of the release tool that a quick run includes. Each script starts dozens of processes, so all
// of them together would take longer than the other tests of the project.
func quickSample() []string {
	return []string{
		// These scripts cover an ordinary release, and the interruptions after which a version could be lost or used twice.
		"TestPublish/killed",
		"TestPublish/push_moved_on",
		"TestPublish/push_result_unknown",
		"TestPublish/release",
		"TestPublish/rerun",
		"TestUpload/failed_upload_is_continued",

		// Per second of run time, these scripts cover the most statements that the other quick tests miss.
		"TestPublish/announced_break",
		"TestPublish/backport_by_pull_request",
		"TestPublish/changelog_in_manual",
		"TestPublish/check_release_pull_request",
		"TestPublish/imported_history",
		"TestPublish/init_ci_branches",
		"TestPublish/moved_package",
		"TestPublish/python_companion_project",
		"TestPublish/python_tags_shared_with_assets",
		"TestPublish/snapshot_without_npm",
		"TestPublish/towncrier_shared_fragments",
		"TestPublish/write_checks_prepare",
	}
}

// wideSample returns the scripts that a wide run adds. They also cover much, but take longer.
func wideSample() []string {
	return []string{
		"TestPublish/broken_manifest",
		"TestPublish/check_pull_request",
		"TestPublish/failed_release_list",
		"TestPublish/forged_mark",
		"TestPublish/freed_before_push",
		"TestPublish/go_program_major",
		"TestPublish/guide_withdrawing",
		"TestPublish/init_after_releases",
		"TestPublish/init_ci",
		"TestPublish/mistakes",
		"TestPublish/proposal_of_a_module",
		"TestPublish/record_stores_details",
		"TestPublish/refused_tag",
		"TestPublish/repeated_work",
		"TestPublish/rerun_untracked",
		"TestPublish/revert_by_hand",
		"TestPublish/settings_mistakes",
		"TestPublish/tuple_version",
		"TestPublish/unfinished_release_unpushed",
		"TestUpload/dry_run",
		"TestUpload/late_changeset_counts_once",
		"TestUpload/nested_publish_is_refused",
		"TestUpload/pull_request_job",
		"TestUpload/rehearsal_of_other_repository",
		"TestUpload/snapshot",
	}
}

// slowCommandScripts returns the scripts of [TestScripts] that need a wide run. A quick run includes all the others.
func slowCommandScripts() []string {
	return []string{
		"TestScripts/completion",
		"TestScripts/contents",
		"TestScripts/contents_corrections",
		"TestScripts/diff_notes",
		"TestScripts/rename_history",
		"TestScripts/schemes_switch",
		"TestScripts/stamp_manifests",
		"TestScripts/stamp_pins",
		"TestScripts/stamp_quotes",
		"TestScripts/taken_as_given",
	}
}

// skipUnlessInSample skips the test of a script in a quick run, unless that run's sample lists it.
func skipUnlessInSample(t testing.TB) {
	t.Helper()
	if slices.Contains(wideSample(), t.Name()) {
		testenv.SkipUnlessWide(t)
	} else if !slices.Contains(quickSample(), t.Name()) {
		testenv.SkipUnlessReleaseTool(t)
	}
}

// TestQuickSampleExists keeps a renamed script from moving to another run unnoticed.
func TestQuickSampleExists(t *testing.T) {
	folders := map[string]string{"TestPublish": "testdata/publish", "TestUpload": "testdata/upload", "TestScripts": "testdata/script"}
	for _, name := range slices.Concat(quickSample(), wideSample(), slowCommandScripts()) {
		test, script, _ := strings.Cut(name, "/")
		if _, err := os.Stat(filepath.Join(folders[test], script+".txtar")); err != nil {
			t.Errorf("the sample names %s: %v", name, err)
		}
	}
}
