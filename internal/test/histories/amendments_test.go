package histories

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// forms is a public package that only a late commit adds.
const forms = "forms"

// An amendment proposes a major version of core, which ui follows, and changes something before
// that is released. The team then does what the jobs ask of it.
type amendment struct {
	edit    edit
	way     way
	offline bool
}

// An edit is what happens between a proposal and its release.
type edit string

const (
	lowered          edit = "a lowered version"
	loweredWithNote  edit = "a lowered version and note"
	loweredWithRange edit = "a lowered version and range"
	raised           edit = "a raised version"
	takenOut         edit = "a dependency that is taken out"
	lateMember       edit = "a late commit that needs a new member"
)

// amendment returns the amendment of a seed. The edits take turns, so that a few seeds cover them.
func (d dice) amendment(seed uint64, r repository, offline bool) amendment {
	edits := []edit{loweredWithRange, lateMember, takenOut, lowered, loweredWithNote, raised}
	a := amendment{edit: edits[seed%uint64(len(edits))], way: byOwnPullRequest, offline: offline}
	if r.hasPullRequests() {
		a.way = d.wayToMerge()
	}
	return a
}

func (a amendment) play(t *team) {
	change{core, "major"}.play(t)
	conditions := conditions{offline: a.offline}
	final := command{branch: "main", delivery: "--push"}
	if a.way == byOwnPullRequest {
		t.writePlan(conditions)
		a.commit(t, "main")
	} else {
		final.delivery = "--pull-request"
		if !t.propose(a.offline) {
			return
		}
		a.commit(t, "tesd/release/main")
		t.merge(a.way)
	}
	t.effects = append(t.effects, string(a.edit))

	first := final
	first.mayRefuse = a.edit == lowered || a.edit == loweredWithNote || a.edit == raised
	first.proposes = a.way != byOwnPullRequest && a.edit != loweredWithRange
	j := t.runJob(first, conditions)
	if strings.Contains(j.publish.stderr, "Make the range accept") {
		t.do("edit main && follow_core && commit main 'chore: repair the range'")
		first.mayRefuse = first.mayRefuse && first.proposes // such a job tries the merge again
		j = t.runJob(first, conditions)
	}
	if first.proposes && j.leavesPullRequest {
		t.merge(a.way)
		t.runJob(final, conditions)
	}
}

// commit makes the edit on the branch whose tip is the proposal.
func (a amendment) commit(t *team, branch string) {
	last := t.remote().finalsOfCore()[0]
	lower := fmt.Sprintf("%d.%d.0", last[0], last[1]+10) // no failed release has taken these
	higher := fmt.Sprintf("%d.0.0", last[0]+10)
	if a.edit == lateMember {
		t.do("edit main && add_forms && need_forms && commit main 'refactor: extract forms'")
	}
	script := map[edit]string{
		lowered:          "call_core " + lower,
		loweredWithNote:  "call_core " + lower + " && note_core " + lower,
		loweredWithRange: "call_core " + lower + " && follow_core",
		raised:           "call_core " + higher,
		takenOut:         "take_out_core",
		lateMember:       "merge_main && need_forms",
	}[a.edit]
	t.do("edit %s && %s && commit %[1]s 'chore: amend the release'", branch, script)
}

// Property 10. The teams have no peers and no pins from before the tags, on which tesd is silent.
func (p past) uploadsCanBeInstalled(j *job) error {
	index := []string{"core@1.0.0", "ui@1.0.0", "icons@1.0.0"}
	for _, u := range p.uploads(j) {
		index = append(index, u.version)
	}
	for _, u := range j.uploads {
		var manifest struct{ Dependencies map[string]string }
		if err := json.Unmarshal([]byte(u.manifest), &manifest); err != nil {
			return err
		}
		for pkg, caret := range manifest.Dependencies {
			isMet := slices.ContainsFunc(index, func(version string) bool {
				name, number, _ := strings.Cut(version, "@")
				return name == pkg && caretAccepts(caret, number)
			})
			need := fmt.Sprintf("%s needs %s %s", u.version, pkg, caret)
			warning := regexp.MustCompile("warning: .*" + regexp.QuoteMeta(need))
			if !isMet && !warning.MatchString(j.publish.stderr) {
				return fmt.Errorf("%s, but the index has only %v, and there is no warning", need, index)
			}
		}
	}
	return nil
}

// caretAccepts reports whether npm accepts a version for a range such as ^1.2.0, from 1.0.0 on.
func caretAccepts(caret, number string) bool {
	bound := strings.TrimPrefix(caret, "^")
	final, _, isCandidate := strings.Cut(number, "-")
	if isCandidate && !strings.HasPrefix(bound, final+"-") {
		return false
	}
	low, v := "v"+bound, "v"+number
	return semver.Major(v) == semver.Major(low) && semver.Compare(v, low) >= 0
}
