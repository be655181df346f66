package histories

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
)

// A violation says how a history breaks one of the properties in the package comment.
type violation struct {
	property int
	err      error
}

// check tests the properties for one of the team's jobs. It returns nil if they hold.
func (t *team) check(position int) *violation {
	p := past{t.repository, t.jobs[:position]}
	j := t.jobs[position]
	for i, property := range []func(*job) error{
		p.planPredictsPublish,
		p.noVersionHasTwoContents,
		p.noChangeNoRelease,
		p.oldReleaseBlocksNothing,
		p.remoteBranchDecides,
		p.successMeansComplete,
		p.recordIsTrue,
		p.failedBuildCostsNoVersion,
		p.revertCancels,
		p.uploadsCanBeInstalled,
	} {
		if err := property(j); err != nil {
			return &violation{i + 1, fmt.Errorf("job %d: %w\n\nThat job has printed:\n%s", position+1, err, j.publish.stderr)}
		}
	}
	return nil
}

// A past is what a job is judged against.
type past struct {
	repository
	jobs []*job
}

// uploads returns what the index has after a job.
func (p past) uploads(j *job) (all []upload) {
	for _, earlier := range p.jobs {
		all = append(all, earlier.uploads...)
	}
	return append(all, j.uploads...)
}

// onBranch returns the earlier jobs of a branch, latest first.
func (p past) onBranch(branch string) (jobs []*job) {
	for _, j := range slices.Backward(p.jobs) {
		if j.branch == branch {
			jobs = append(jobs, j)
		}
	}
	return jobs
}

func (p past) hasFailures() bool {
	return slices.ContainsFunc(p.jobs, func(j *job) bool { return j.publish.exit != 0 })
}

// Property 1.
func (p past) planPredictsPublish(j *job) error {
	switch {
	case j.publish.exit == 0 && !json.Valid([]byte(j.publish.stdout)):
		return fmt.Errorf("publish prints %q instead of JSON", j.publish.stdout)
	case j.plan == nil:
		return nil
	case j.plan.exit != 0 && j.plan.exit != j.publish.exit:
		return fmt.Errorf("plan exits with %d, but publish with %d; plan has printed:\n%s", j.plan.exit, j.publish.exit, j.plan.stderr)
	case j.publish.exit == 0 && !slices.Equal(j.planned, j.released):
		return fmt.Errorf("plan says %v, but publish releases %v", j.planned, j.released)
	}
	for _, u := range j.uploads {
		if !slices.Contains(j.planned, u.version) {
			return fmt.Errorf("plan says %v, but publish uploads %s", j.planned, u.version)
		}
	}
	return nil
}

// Property 2, for any history.
func (p past) noVersionHasTwoContents(j *job) error {
	seen := make(map[string]upload)
	for _, u := range p.uploads(j) {
		first, repeated := seen[u.version]
		seen[u.version] = u
		if repeated && (first.tree != u.tree || first.manifest != u.manifest) {
			return fmt.Errorf("%s is uploaded with two contents", u.version)
		}
		var manifest struct{ Name, Version string }
		if json.Unmarshal([]byte(u.manifest), &manifest) != nil || manifest.Name+"@"+manifest.Version != u.version {
			return fmt.Errorf("%s is uploaded with the manifest %s", u.version, u.manifest)
		}
		if repeated && !u.rerun {
			return fmt.Errorf("%s is uploaded again without TESD_RERUN", u.version)
		}
		if tagged, ok := j.after.tags[u.version]; ok && tagged != u.tree {
			return fmt.Errorf("the tag %s has another tree than its upload", u.version)
		}
	}
	for tag, tree := range j.before.tags {
		if j.after.tags[tag] != tree {
			return fmt.Errorf("the tag %s has moved", tag)
		}
	}
	return nil
}

// Property 2, for twins that have played the same events without a failure.
func compareTwins(t, twin *team) *violation {
	if diff := cmp.Diff(t.achievements(), twin.achievements()); diff != "" {
		return &violation{2, fmt.Errorf("the team (-) and its twin (+) differ:\n%s", diff)}
	}
	return nil
}

// achievements lists the versions of all jobs, the files of all branches, and the tags. Commit ids and dates are left
// out, because they depend on the time.
func (t *team) achievements() (lines []string) {
	for i, j := range t.jobs {
		lines = append(lines, fmt.Sprintf("job %d exits with %d and releases %v", i+1, j.publish.exit, j.released))
	}
	text := t.look(`cd origin.git && git grep -e '' $(git for-each-ref --format='%(refname:short)' refs/heads) &&
		git for-each-ref --format='%(refname) on "%(*subject)": %(contents)' refs/tags`)
	text = regexp.MustCompile(`\b[0-9a-f]{7,40}\b|\d{4}-\d\d-\d\d`).ReplaceAllString(text, "…")
	return append(lines, linesOf(text)...)
}

// Property 3.
func (p past) noChangeNoRelease(j *job) error {
	earlier := slices.DeleteFunc(p.onBranch(j.branch), func(e *job) bool { return e.proposes && e.leavesPullRequest && e.publish.exit == 0 })
	if len(earlier) == 0 || !earlier[0].isFinished() {
		return nil
	}
	var unfinished map[string]bool
	if j.offline && !earlier[0].offline { // only the cluster knows that these were uploaded; in git, their releases have failed
		unfinished = packagesWithoutTags(earlier, j.before)
	}
	if j.isRerun && len(unfinished) > 0 {
		return nil
	}
	if j.isRerun {
		repeats := len(j.released) == 0 || slices.Equal(j.released, earlier[0].released)
		if len(j.uploads) > 0 || !repeats {
			return fmt.Errorf("the rerun of a finished release releases %v, and uploads %d packages", j.released, len(j.uploads))
		}
		return nil
	}
	// A final release also has the changes of the candidates before it.
	var done map[string][]string
	for _, e := range earlier {
		if !e.isFinished() {
			return nil
		}
		if j.isCandidate() || !e.isCandidate() {
			done = e.changes
			break
		}
	}
	mayMove := make(map[string]bool)
	for pkg, changes := range j.changes {
		mayMove[pkg] = len(changes) > len(done[pkg])
	}
	maps.Copy(mayMove, unfinished)
	mayMove[ui] = mayMove[ui] || mayMove[core] || p.group && mayMove[icons]
	mayMove[icons] = mayMove[icons] || p.group && mayMove[ui]
	mayMove[forms] = mayMove[ui]
	mayMove[app] = mayMove[app] || mayMove[ui]
	for _, version := range j.released {
		if !mayMove[packageOf(version)] {
			return fmt.Errorf("%s is released, although neither it nor what it follows has changed", version)
		}
		if slices.ContainsFunc(earlier, func(e *job) bool { return slices.Contains(e.released, version) }) {
			return fmt.Errorf("%s is released a second time", version)
		}
	}
	return nil
}

// packagesWithoutTags returns the packages whose last version lacks its tag, because the remote has refused a tag of that
// release. The latest of the jobs comes first.
func packagesWithoutTags(jobs []*job, r remote) map[string]bool {
	lacking := make(map[string]bool)
	seen := make(map[string]bool)
	for _, j := range jobs {
		for _, u := range j.uploads {
			pkg := packageOf(u.version)
			if !seen[pkg] && j.wasRefused() && r.tags[u.version] == "" {
				lacking[pkg] = true
				lacking[app] = true // it may belong to the same release, and has no upload that would tell
			}
			seen[pkg] = seen[pkg] || !isPrerelease(u.version)
		}
	}
	return lacking
}

// The exit codes of a job.
const (
	exitFailure  = 1
	exitConflict = 4
	exitOfUpload = 42
	exitOfBuild  = 43
)

// rightExits returns the exit codes that a job may have, given what has happened to its own release.
func (p past) rightExits(j *job) []int {
	switch {
	case j.uploadHasFailed():
		return []int{exitOfUpload}
	case j.buildHasFailed():
		return []int{exitOfBuild}
	case j.mayRefuse: // property 10 decides whether 0 is right
		return []int{0, exitConflict}
	case j.wasRefusedItsOwn():
		return []int{exitFailure}
	case j.fault.changesBranch() && j.isHotfix(): // no other job knows the arguments of a hotfix
		return []int{exitConflict}
	case j.fault == branchLosesCommit, j.fault == branchMovesOnWithoutJob: // property 6 decides whether 0 is right
		return []int{0, exitConflict}
	case j.isHotfix() && p.hasFailures() && j.before.refs == j.after.refs:
		// A hotfix may want a version that a failed release of another branch has. Only a person can choose another one.
		return []int{0, exitConflict}
	case p.meetsOtherCandidate(j) && j.before.refs == j.after.refs: // only a person can choose another name for it
		return []int{0, exitConflict}
	}
	return []int{0}
}

// meetsOtherCandidate reports whether a job has asked for a candidate that another branch has released, and that its own
// manifest does not have. That happens if a final version is written after a squash, but is not released. Nothing then shows
// that the job has the changes of that candidate.
func (p past) meetsOtherCandidate(j *job) bool {
	for _, earlier := range p.jobs {
		versions := slices.Clone(earlier.released)
		for _, u := range earlier.uploads {
			versions = append(versions, u.version)
		}
		for _, version := range versions {
			pkg, number, _ := strings.Cut(version, "@")
			isOfOtherBranch := earlier.branch != j.branch && !strings.Contains(j.manifests[pkg], `"version": "`+number+`"`)
			if isPrerelease(version) && isOfOtherBranch && strings.Contains(j.publish.stderr, version+" is already released") {
				return true
			}
		}
	}
	return false
}

// mentions reports whether a text has a version, and not only a pre-release of it.
func mentions(text, version string) bool {
	return regexp.MustCompile(regexp.QuoteMeta(version) + `([^-\d]|$)`).MatchString(text)
}

// Property 4.
func (p past) oldReleaseBlocksNothing(j *job) error {
	if right := p.rightExits(j); !slices.Contains(right, j.publish.exit) {
		return fmt.Errorf("publish exits with %d, but its own release calls for one of %v", j.publish.exit, right)
	}
	earlier := p.onBranch(j.branch)
	if len(earlier) == 0 || !j.isFinished() {
		return nil
	}
	for _, refusal := range earlier[0].newRefusals {
		_, tag, _ := strings.Cut(refusal, " ")
		if slices.Contains(j.refused, refusal) && !mentions(j.publish.stderr, tag) {
			return fmt.Errorf("the forge still refuses the %s, but there is no warning", refusal)
		}
	}
	return nil
}

// Property 5.
func (p past) remoteBranchDecides(j *job) error {
	if j.fault.losesCommit() {
		if len(j.uploads) > 0 {
			return fmt.Errorf("the branch has lost the commit, but %s is uploaded", j.uploads[0].version)
		}
		if diff := cmp.Diff(linesOf(j.before.refs), linesOf(j.after.refs)); diff != "" {
			return fmt.Errorf("the branch has lost the commit, but something is pushed:\n%s", diff)
		}
		return nil
	}
	if !j.isFinished() {
		return nil
	}
	released := slices.Clone(j.released) // by the jobs after the one that has uploaded
	for _, earlier := range p.onBranch(j.branch) {
		warnings := p.warningsAfter(earlier) + j.publish.stderr
		isSuperseded := slices.ContainsFunc(released, func(version string) bool { return earlier.hasTried(packageOf(version)) })
		for _, u := range earlier.uploads {
			// Git has no place to note a warning. So if only git shows a lost release, only the job that supersedes it warns.
			isOnlyInGit := j.offline || earlier.offline
			awaitsSuccessor := isOnlyInGit && !slices.Contains(j.trees, u.tree) && !isSuperseded
			if j.after.tags[u.version] != "" || awaitsSuccessor {
				continue
			}
			if !mentions(warnings, u.version) {
				return fmt.Errorf("%s was uploaded, but has got neither a tag nor a warning", u.version)
			}
			clusterKnows := !earlier.offline && !j.offline
			canBeTagged := slices.Contains(j.trees, u.tree) && !slices.Contains(j.refused, "tag "+u.version)
			// The tag of a complete release is not created behind a newer one, because it looks deleted on purpose.
			looksDeleted := !earlier.uploadHasFailed() && p.hasLaterUpload(j, u)
			if clusterKnows && canBeTagged && !looksDeleted {
				return fmt.Errorf("%s was uploaded from a tree of the branch, but has got no tag", u.version)
			}
		}
		released = append(released, earlier.released...)
	}
	return nil
}

// warningsAfter returns what the jobs after an earlier one have printed. All branches count, because a branch of
// candidates can be the first to supersede a failed release of main.
func (p past) warningsAfter(earlier *job) string {
	var warnings strings.Builder
	for _, later := range p.jobs[slices.Index(p.jobs, earlier)+1:] {
		warnings.WriteString(later.publish.stderr)
	}
	return warnings.String()
}

// hasLaterUpload reports whether the index has got another version of a package after an upload, up to the end of a job.
func (p past) hasLaterUpload(j *job, u upload) bool {
	for _, last := range slices.Backward(p.uploads(j)) {
		if packageOf(last.version) == packageOf(u.version) {
			return last.version != u.version
		}
	}
	return false
}

// Property 6.
func (p past) successMeansComplete(j *job) error {
	for tag := range j.after.tags {
		isNew := j.before.tags[tag] == ""
		isUploaded := slices.ContainsFunc(p.uploads(j), func(u upload) bool { return u.version == tag })
		if isNew && !isUploaded && packageOf(tag) != app {
			return fmt.Errorf("%s is tagged, but was not uploaded", tag)
		}
	}
	switch {
	case j.publish.exit != 0:
		return nil
	case j.fault == branchMovesOnWithoutJob, j.fault == branchLosesCommit: // no other job will come
		return p.changesAreUploaded(j)
	case !j.isFinished():
		return nil
	case j.branch == "main" && !j.isCandidate() && len(j.candidatesLeft) > 0:
		return fmt.Errorf("publish exits with 0, but %v still name a candidate", j.candidatesLeft)
	}
	return errors.Join(p.changesAreUploaded(j), p.versionsAreComplete(j), p.completionIsReported(j))
}

// changesAreUploaded checks that the index has every change of the job's commit.
func (p past) changesAreUploaded(j *job) error {
	packages := publicPackages()
	if j.isHotfix() {
		packages = []string{core}
	}
	for _, pkg := range packages {
		for _, file := range j.changes[pkg] {
			hasChange := func(u upload) bool {
				return slices.Contains(u.changes, file) && (j.isCandidate() || !isPrerelease(u.version))
			}
			if !slices.ContainsFunc(p.uploads(j), hasChange) {
				return fmt.Errorf("publish exits with 0, but no version of %s has %s", pkg, file)
			}
		}
	}
	return nil
}

// versionsAreComplete checks that each released version has its tag and its page, and is in the job's outputs.
func (p past) versionsAreComplete(j *job) error {
	for _, version := range j.released {
		pkg := packageOf(version)
		if !j.reports(version) {
			return fmt.Errorf("%s is missing in the outputs %q", version, j.outputs)
		}
		if pkg == app && p.untaggedApp {
			continue
		}
		if j.after.tags[version] == "" {
			return fmt.Errorf("publish exits with 0, but the remote lacks the tag %s", version)
		}
		sharesPage := p.group && (pkg == ui || pkg == icons)
		hasPage := slices.Contains(j.after.pages, version) || sharesPage && slices.Contains(j.after.pages, peerOf(version))
		if p.forge && !hasPage {
			return fmt.Errorf("publish exits with 0, but the forge lacks the page of %s", version)
		}
	}
	return nil
}

// peerOf returns the same version of the other member of the group.
func peerOf(version string) string {
	pkg, number, _ := strings.Cut(version, "@")
	return map[string]string{ui: icons, icons: ui}[pkg] + "@" + number
}

// completionIsReported checks the outputs of a job that has only created the last tag or page of the previous job.
func (p past) completionIsReported(j *job) error {
	earlier := p.onBranch(j.branch)
	if len(earlier) == 0 || !earlier[0].wasRefused() || !earlier[0].hasUploadedAll() || len(j.refused) > 0 || len(j.released) > 0 {
		return nil
	}
	hasCreated := len(j.after.tags) > len(j.before.tags) || len(j.after.pages) > len(j.before.pages)
	for _, u := range earlier[0].uploads {
		if hasCreated && !j.reports(u.version) {
			return fmt.Errorf("the job completes the release of %s, but its outputs are %q", u.version, j.outputs)
		}
	}
	return nil
}

func (j *job) reports(version string) bool {
	pkg, number, _ := strings.Cut(version, "@")
	entry := fmt.Sprintf(`{"name":%q,"version":%q}`, pkg, number)
	return slices.Contains(j.outputs, "released=true") && strings.Contains(strings.Join(j.outputs, "\n"), entry)
}

// A record is what the cluster says after a job.
type record struct {
	versions   map[string]client.ReleaseInfo // by PACKAGE@VERSION
	unfinished []client.Reservation
	listing    string // of "tesd reservations", if an upload has failed
	receipts   string // their payloads, if an upload has failed
}

func (t *team) readRecord(j *job) *record {
	ctx := t.t.Context()
	c := t.cluster.Client(client.WithRegistry(registry))
	r := &record{versions: make(map[string]client.ReleaseInfo)}
	for _, v := range collect(t, c.Releases(ctx, client.ReleasesOptions{State: "all"})) {
		r.versions[v.EntityID+"@"+v.Version] = v
	}
	r.unfinished = collect(t, c.Reservations(ctx, client.ReservationOptions{State: "unfinished"}))
	if j.uploadHasFailed() {
		r.listing = t.look(`"$TESD" reservations`)
		for _, e := range collect(t, c.Events(ctx, client.HistoryOptions{Receipts: true})) {
			r.receipts += e.Payload
		}
	}
	return r
}

// collect returns the items of a list in the cluster. A registry that does not exist yet has none.
func collect[T any](t *team, list iter.Seq2[T, error]) (items []T) {
	for item, err := range list {
		if errors.Is(err, client.ErrNotFound) {
			return nil
		}
		if err != nil {
			t.t.Fatal(err)
		}
		items = append(items, item)
	}
	return items
}

// Property 7.
func (p past) recordIsTrue(j *job) error {
	r := j.record
	if r == nil {
		return nil
	}
	for _, u := range j.uploads {
		if !r.versions[u.version].Uploaded {
			return fmt.Errorf("the cluster does not know that %s was uploaded", u.version)
		}
	}
	for _, version := range slices.Sorted(maps.Keys(r.versions)) {
		v := r.versions[version]
		inIndex := slices.ContainsFunc(p.uploads(j), func(u upload) bool { return u.version == version })
		isInitial := v.Version == "1.0.0" || version == "forms@0.0.0" // it creates the entity
		needsUpload := v.EntityID != app && !isInitial
		if (v.Uploaded || v.State == "released") && needsUpload && !inIndex {
			return fmt.Errorf("the index lacks %s, but the cluster has it as %s, uploaded: %v", version, v.State, v.Uploaded)
		}
	}
	for _, version := range j.released {
		if state := r.versions[version].State; state != "released" && !j.isRerun {
			return fmt.Errorf("%s is released, but its state in the cluster is %q", version, state)
		}
	}
	for _, v := range r.unfinished {
		if v.Status() != client.StatusFailed {
			return fmt.Errorf("the job has ended, but reservation %d is %s", v.Reservation, v.Status())
		}
		isReleased := func(c client.Change) bool {
			return slices.ContainsFunc(j.uploads, func(u upload) bool { return packageOf(u.version) == c.EntityID })
		}
		if j.isFinished() && v.Release.Source.Branch == j.branch && slices.ContainsFunc(v.Reserved, isReleased) {
			return fmt.Errorf("the job has taken the place of reservation %d, which is still listed as failed", v.Reservation)
		}
	}
	if !j.uploadHasFailed() {
		return nil
	}
	if strings.Contains(r.receipts, secret) {
		return errors.New("the history has the output of the upload")
	}
	listed := regexp.MustCompile(` failed .* upload of ` + j.victim + ` failed with exit status 42.*\n\z`) // in the last row
	if !listed.MatchString(r.listing) {
		return fmt.Errorf("the upload of %s has failed, but the list of reservations is:\n%s", j.victim, r.listing)
	}
	return nil
}

// Property 8.
func (p past) failedBuildCostsNoVersion(j *job) error {
	switch {
	case !j.buildHasFailed():
		return nil
	case len(j.uploads) > 0:
		return fmt.Errorf("the build has failed, but %s is uploaded", j.uploads[0].version)
	case j.plan != nil && !slices.Equal(j.planned, j.plannedAfter):
		return fmt.Errorf("the plan had %v before the build has failed, but has %v afterwards", j.planned, j.plannedAfter)
	}
	return nil
}

// Property 9.
func (p past) revertCancels(j *job) error {
	for _, u := range j.uploads {
		if slices.Contains(j.takenBack, u.tree) {
			return fmt.Errorf("%s is uploaded from a merge that the branch has reverted", u.version)
		}
	}
	return nil
}
