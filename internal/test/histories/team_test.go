package histories

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// A team plays the events of a history in a world.
type team struct {
	*world
	repository
	isTwin bool // it uses the cluster exactly when the history says offline

	commits     int  // how many the team has made, to give each a name of its own
	mainIsFresh bool // main has a commit that has had no job
	jobs        []*job
	takenBack   []string // the trees of the merges that main has reverted
	effects     []string // what the amendments, reverts, races and squashes have brought about
}

// A command is what a job is asked to do.
type command struct {
	branch     string
	arguments  string // for both "tesd plan" and "tesd publish"
	delivery   string // --push or --pull-request
	proposes   bool   // the job is expected to open a release pull request, and not to release the new commits
	isRerun    bool
	isReverted bool // the branch has reverted the commit of the job
	mayRefuse  bool // an edit has left a range that no version meets
}

func (c command) isCandidate() bool { return strings.Contains(c.arguments, "--preid") }

func (c command) isHotfix() bool { return strings.HasPrefix(c.branch, "hotfix-") }

// A job is one "tesd publish", with everything that was seen around it.
type job struct {
	command
	conditions
	changes   map[string][]string // that its commit has, by package
	manifests map[string]string   // likewise
	trees     []string            // of the commits that its commit contains
	takenBack []string            // those of the team when the job starts

	plan         *result // nil unless the job plans
	planned      []string
	plannedAfter []string // by a second plan, if the build has failed
	publish      result
	released     []string // according to its JSON
	outputs      []string // the lines of TESD_OUTPUTS

	uploads           []upload // that it has added to the index
	refused           []string // what the forge refuses when it ends, such as "tag ui@1.1.0"
	newRefusals       []string // those of them that the fault of this job has caused
	before, after     remote
	record            *record  // nil if it is offline
	leavesPullRequest bool     // a release pull request is open when it ends
	candidatesLeft    []string // the manifests of its branch that name a candidate when it ends
}

// A twin plays the same history, but swaps the jobs that use the cluster with those that run offline.
const asWritten, asTwin = false, true

func newTeam(w *world, r repository, isTwin bool) *team {
	t := &team{world: w, repository: r, isTwin: isTwin}
	t.do("write package.json %s", `'{"private": true, "workspaces": ["p/*"]}'`)
	t.writeManifest(core, ``)
	t.writeManifest(ui, `, "dependencies": {"core": "^1.0.0"}`)
	t.writeManifest(icons, ``)
	t.writeManifest(app, `, "dependencies": {"ui": "1.0.0"}, "private": true`)
	t.do("write tesd.yaml '%s'", strings.Join(r.settings(), "' '"))
	if r.changesets {
		t.do(`write .changeset/config.json '{"privatePackages": {"version": true, "tag": %t}}'`, !r.untaggedApp)
	}
	if r.forge {
		t.do(`start "$FORGE/acme/ui.git"`)
	} else {
		t.do(`start "file://$W/origin.git"`)
	}
	return t
}

func (t *team) writeManifest(pkg, more string) {
	t.do(`write p/%s/package.json '{"name": %[1]q, "version": "1.0.0"%s}'`, pkg, more)
}

// settings returns the lines of tesd.yaml.
func (r repository) settings() []string {
	lines := []string{"infer: false"}
	if r.group {
		lines = append(lines, "groups: [[ui, icons]]")
	}
	if r.tagsOnly {
		lines = append(lines, "version-from: tags", "changelog: false")
	}
	if r.forge {
		lines = append(lines, "forge: github")
	}
	var packages []string
	if r.uploadFlag {
		for _, pkg := range publicPackages() {
			packages = append(packages, pkg+`: {upload: sh "$W/upload"}`)
		}
	}
	if r.untaggedApp && !r.changesets { // Changesets has a setting of its own
		packages = append(packages, "app: {tag: false}")
	}
	return append(lines, "packages: {"+strings.Join(packages, ", ")+"}")
}

func (c change) play(t *team) {
	c.commit(t, "main")
	t.mainIsFresh = true
}

// commit makes the change on top of main, and pushes it to a branch. It returns the title of the commit.
func (c change) commit(t *team, branch string) (title string) {
	t.commits++
	kind := map[string]string{"patch": "fix", "minor": "feat", "major": "feat!"}[c.scope]
	title = fmt.Sprintf("%s: change %d", kind, t.commits)
	files := fmt.Sprintf("write p/%s/%d.js", c.pkg, t.commits)
	if t.changesets {
		files += fmt.Sprintf(" && write .changeset/%d.md --- '%s: %s' --- 'Change %[1]d.'", t.commits, c.pkg, c.scope)
	}
	t.do("edit main && %s && commit %s '%s'", files, branch, title)
	return title
}

// explain commits a change of the README, which asks for no release.
func (t *team) explain(branch, suffix string) {
	t.commits++
	t.do("edit %s && write README.md %d && commit %[1]s 'docs: explain %[2]d%s'", branch, t.commits, suffix)
}

func (r release) play(t *team) {
	if !t.mainIsFresh {
		t.explain("main", "")
	}
	c := command{branch: "main", delivery: "--push"}
	switch r.way {
	case byCandidate:
		c.arguments = "--preid rc"
	case byOwnPullRequest:
		t.writePlan(r.conditions)
	case bySquashedPullRequest, byMergedPullRequest:
		c.delivery = "--pull-request"
		if !t.propose(r.offline) {
			return
		}
		t.merge(r.way)
	}
	t.runJob(c, r.conditions)
}

// writePlan commits the edits of "tesd plan --write" to main.
func (t *team) writePlan(c conditions) {
	t.do("checkout main")
	t.do("%s", words("job plan --write --remote origin", t.mode(c)))
	t.do("merge_edits")
}

// propose runs a job of main with --pull-request, and reports whether a release pull request is open afterwards.
func (t *team) propose(offline bool) bool {
	proposal := command{branch: "main", delivery: "--pull-request", proposes: true}
	return t.runJob(proposal, conditions{offline: offline}).leavesPullRequest
}

// merge merges the open release pull request.
func (t *team) merge(w way) {
	method := map[way]string{bySquashedPullRequest: "--squash", byMergedPullRequest: "--no-ff"}[w]
	t.do("merge_pull_request %d %s", t.openPullRequest(), method)
}

func (r revert) play(t *team) {
	if !t.mainIsFresh || !t.propose(r.offline) {
		return
	}
	t.merge(r.way)
	ofMain := command{branch: "main", delivery: "--pull-request"}
	effect := "a revert before the job"
	if r.hasFault() {
		failed := t.runJob(ofMain, r.conditions)
		switch {
		case failed.publish.exit == 0:
			return // the fault had nothing to strike, and a finished release would have to be withdrawn
		case failed.buildHasFailed():
			effect = "a revert after a failed build"
		case len(failed.uploads) > 0:
			effect = "a revert after half an upload"
		default:
			effect = "a revert after a failed first upload"
		}
	} else {
		t.do("checkout main") // for the job that starts too late
	}
	if t.look("git -C origin.git diff --name-only main^ main") == "" { // an empty merge cannot be reverted
		return
	}
	t.effects = append(t.effects, effect)
	earlier := t.takenBack
	t.takenBack = slices.Concat(earlier, linesOf(t.look("git -C origin.git rev-parse 'main^{tree}'")))
	if r.byHand {
		t.do("revert main 'chore: not yet'")
	} else {
		t.do("revert main")
	}
	t.explain("main", "") // so that the next merge has another tree
	t.do("published")

	ofMerge := ofMain
	ofMerge.isRerun = true
	ofMerge.isReverted = true
	t.runJob(ofMerge, conditions{offline: r.offline, plans: r.plans})
	t.propose(r.offline)

	if r.isUndone {
		t.effects = append(t.effects, "a revert of a revert")
		t.takenBack = earlier
		t.do("revert main^")
		t.runJob(ofMain, conditions{offline: r.offline})
	}
}

func (r race) play(t *team) {
	change{core, "patch"}.play(t)
	if !t.propose(r.offline) {
		return
	}
	t.releaseHotfix(t.remote().newestTag(), conditions{offline: r.offline})
	t.merge(r.way)
	if t.propose(r.offline) {
		t.effects = append(t.effects, "a hotfix that takes a planned version")
		t.merge(r.way)
		t.runJob(command{branch: "main", delivery: "--pull-request"}, conditions{offline: r.offline})
	}
}

func (s squash) play(t *team) {
	branch := fmt.Sprint("next-", t.commits)
	title := s.change.commit(t, branch)
	j := t.runJob(command{branch: branch, arguments: "--preid rc", delivery: "--push"}, s.conditions)
	if len(j.uploads) > 0 {
		t.effects = append(t.effects, "a squashed candidate")
	}
	t.do("squash %s '%s'", branch, title)
	t.do("published")     // without the squash, the candidates of main would collide with those of the branch
	t.explain("main", "") // so that a fault has a commit to remove
	t.mainIsFresh = true
}

func (h hotfix) play(t *team) {
	if tag := t.remote().oldLine(); tag != "" {
		t.releaseHotfix(tag, h.conditions)
	}
}

// releaseHotfix releases a patch of core from a new branch that starts at a tag.
func (t *team) releaseHotfix(tag string, c conditions) {
	t.commits++
	branch := fmt.Sprint("hotfix-", t.commits)
	t.do("edit %s && write p/core/%d.js && commit %s 'fix: change %[2]d'", tag, t.commits, branch)
	c.victim = core
	t.runJob(command{branch: branch, arguments: "core=patch", delivery: "--push"}, c)
}

func (r rerun) play(t *team) {
	if len(t.jobs) == 0 || t.mainIsFresh {
		return
	}
	last := t.jobs[len(t.jobs)-1]
	if last.fault.changesBranch() || last.proposes {
		return
	}
	if r.fault.changesBranch() { // the release commit may be pushed, which makes these other cases
		r.fault = noFault
	}
	repair{}.play(t)
	again := last.command
	again.isRerun = true
	t.runJob(again, r.conditions)
}

func (f forcePush) play(t *team) {
	if t.look("unpublished") == "" {
		return
	}
	if f.keepsTrees {
		t.do("rebase")
	} else {
		t.do("rewind")
		change{core, "minor"}.play(t)
	}
	t.mainIsFresh = true
}

func (repair) play(t *team) {
	if len(t.read("refused")) > 0 {
		t.do("repair")
	}
}

// mode returns the flag that chooses between the cluster and git alone.
func (t *team) mode(c conditions) string {
	if c.offline != t.isTwin {
		return "--offline"
	}
	return ""
}

// runJob clones the repository, lets the fault happen, and runs "tesd publish".
func (t *team) runJob(c command, conditions conditions) *job {
	mode := t.mode(conditions)
	j := &job{command: c, conditions: conditions, takenBack: t.takenBack}
	j.offline = mode != ""
	t.jobs = append(t.jobs, j)

	if c.isRerun {
		t.do("checkout_again %s", c.branch)
	} else {
		t.do("checkout %s", c.branch)
	}
	if c.branch == "main" {
		t.mainIsFresh = false
	}
	j.changes = t.changesInClone()
	j.manifests = t.manifestsInClone()
	j.trees = linesOf(t.look("git -C job log --format=%T"))
	variable := t.prepareFault(j)
	if j.plans && !j.fault.changesBranch() && !t.isTwin {
		j.plan = new(t.try(words("job plan -o json --remote origin", mode, c.arguments)))
		j.planned = versionsIn(j.plan.stdout)
	}

	uploader := `--each -- sh "$W/upload"`
	if t.uploadFlag {
		uploader = "--upload"
	}
	if j.fault == buildFails {
		uploader = words(fmt.Sprintf("--build 'exit %d'", exitOfBuild), uploader)
	}
	earlierUploads := len(t.index())
	earlierRefusals := len(t.read("refused"))
	j.before = t.remote()
	j.publish = t.try(words(variable, "job publish -o json", mode, c.arguments, c.delivery, uploader))
	j.after = t.remote()
	j.released = versionsIn(j.publish.stdout)
	j.outputs = t.read("outputs")
	j.uploads = t.index()[earlierUploads:]
	j.refused = t.read("refused")
	j.newRefusals = j.refused[earlierRefusals:]
	j.leavesPullRequest = t.openPullRequest() != 0
	j.candidatesLeft = linesOf(t.look("candidates " + c.branch))
	if !j.offline {
		j.record = t.readRecord(j)
	}

	if j.plan != nil && j.buildHasFailed() {
		j.plannedAfter = versionsIn(t.try(words("job plan -o json --remote origin", mode, c.arguments)).stdout)
	}
	if j.fault == pageRefused {
		t.do("refuse_pages")
	}
	if c.branch == "main" && j.hasUploadedAll() {
		t.do("published")
	}
	return j
}

// prepareFault sets the fault of a job up. It returns the environment variable that the job needs for it, or "".
func (t *team) prepareFault(j *job) string {
	switch j.fault {
	case uploadFails:
		return "FAIL_UPLOAD=" + j.victim
	case tagRefused:
		return "REFUSE_TAG=" + j.victim
	case pageRefused:
		t.do("refuse_pages %s", j.victim)
	case branchLosesCommit, branchRewritten:
		switch {
		case j.branch != "main":
			t.do("delete_branch %s", j.branch)
		case j.fault == branchRewritten:
			t.do("rebase")
			t.mainIsFresh = true
		default:
			t.do("rewind")
		}
	case branchMovesOn:
		t.explain(j.branch, "")
		t.mainIsFresh = j.branch == "main"
	case branchMovesOnWithoutJob:
		t.explain(j.branch, " [skip ci]")
	}
	return ""
}

// uploadHasFailed reports whether the fault of the job had an upload to strike.
func (j *job) uploadHasFailed() bool { return strings.Contains(j.publish.stderr, secret) }

// buildHasFailed reports whether the fault of the job had a build to strike.
func (j *job) buildHasFailed() bool {
	return strings.Contains(j.publish.stderr, "publish.build) failed")
}

// hasTried reports whether the job has started an upload of a package.
func (j *job) hasTried(pkg string) bool {
	succeeded := slices.ContainsFunc(j.uploads, func(u upload) bool { return packageOf(u.version) == pkg })
	return succeeded || j.uploadHasFailed() && j.victim == pkg
}

// wasRefused reports whether the fault of the job had a tag or a page to strike.
func (j *job) wasRefused() bool { return len(j.newRefusals) > 0 }

// wasRefusedItsOwn reports whether that tag or page belongs to the job's own release, and not to an earlier one.
func (j *job) wasRefusedItsOwn() bool {
	return slices.ContainsFunc(j.newRefusals, func(refusal string) bool {
		_, tag, _ := strings.Cut(refusal, " ")
		return j.isRerun || slices.ContainsFunc(j.uploads, func(u upload) bool { return u.version == tag })
	})
}

// secret is what a failing upload prints.
const secret = "secret-of-the-job"

// isFinished reports whether the job says that everything its commit asks for is released.
func (j *job) isFinished() bool {
	leftToAnother := j.proposes && j.leavesPullRequest || j.fault.changesBranch() && len(j.released) == 0
	return j.publish.exit == 0 && !leftToAnother && !j.isReverted
}

// hasUploadedAll reports whether a release has got past its uploads, whatever has become of its tags and pages.
func (j *job) hasUploadedAll() bool {
	return j.isFinished() || j.wasRefused() && !j.uploadHasFailed()
}

// versionsIn returns the sorted versions of a plan in JSON, as PACKAGE@VERSION. A command that fails prints no plan.
func versionsIn(text string) (versions []string) {
	var plan struct {
		Releases []struct{ EntityID, NewVersion string }
	}
	if json.Unmarshal([]byte(text), &plan) != nil {
		return nil
	}
	for _, r := range plan.Releases {
		versions = append(versions, r.EntityID+"@"+r.NewVersion)
	}
	slices.Sort(versions)
	return versions
}

// words joins the parts of a command line that are not empty.
func words(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ")
}
