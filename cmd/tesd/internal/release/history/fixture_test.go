package history_test

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// Every scenario is about one release, which takes the packages a and b from 1.0.0 to 1.1.0. The commits are:
//
//	start ── source ── release ── later or revert
//	  └───── rewritten
const (
	number     = 7    // of the reservation
	reservedAt = 1000 // in Unix seconds
	tree       = "tree"
)

// A scenario says what git and the cluster show of the release.
type scenario struct {
	head          string // the name of a commit, or "amended" for a release commit with other files; the default is "release"
	isPushed      bool   // HEAD is the source, and the remote branch has the release commit
	tagged        string // the packages whose 1.1.0 has its tag
	settings      string
	mark          *plan.Trace // only the outcome and HasUploads are needed
	notedNoUpload bool        // the undo log says that the release has had no upload
	recorded      string      // the packages whose 1.1.0 a person has recorded, without a reservation
	cluster       *reservation

	canceled string // the commit that the remote branch has reverted
}

// A reservation says what the cluster has.
type reservation struct {
	state      string // "open", "abandoned" or "committed"
	versions   string // the states of 1.1.0 in the ledger, for a and b; "-" for a missing row
	uploaded   string // the packages whose upload was reported
	reason     string
	failedStep string
	hasNoTree  bool

	isSuperseded, isLegacy, isOfOtherSource bool
	isFreed, sourceIsLost, isCompacted      bool
}

func (s scenario) evidence(t *testing.T) history.Evidence {
	settings, err := config.Parse(config.FileName, []byte(s.settings))
	if err != nil {
		t.Fatal(err)
	}
	s.head = cmp.Or(s.head, "release")
	facts := &plan.Facts{Workspace: s.workspace(t, settings), Tags: s.tags(), Histories: s.ledger()}
	e := history.Evidence{HeadTree: tree, Canceled: s.canceled, Traces: s.addCommits(facts)}
	if s.head == "amended" {
		e.HeadTree = "other tree"
	}
	if s.notedNoUpload {
		e.ReleasedWithoutUpload = "release"
	}
	if e.Project, err = plan.Configure(settings, facts); err != nil {
		t.Fatal(err)
	}
	if s.cluster != nil { // like the real reader, it has only what the package asks for
		e.Reservations = make(map[uint64]history.Reservation)
		for _, n := range slices.Concat(history.Reserved(e.Project), history.Traced(e.Project, e.Traces)) {
			e.Reservations[n] = s.cluster.record()
		}
	}
	return e
}

func (s scenario) workspace(t *testing.T, settings *config.Config) *workspace.Workspace {
	declared := "1.0.0"
	if slices.Contains([]string{"release", "amended", "later"}, s.head) {
		declared = "1.1.0"
	}
	files := fstest.MapFS{"package.json": {Data: []byte(`{"private": true, "workspaces": ["*"]}`)}}
	for _, id := range []string{"a", "b"} {
		files[id+"/package.json"] = &fstest.MapFile{Data: fmt.Appendf(nil, `{"name": %q, "version": %q}`, id, declared)}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	w, err := workspace.Load(dir, settings.Workspace())
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func (s scenario) tags() plan.TagIndex {
	tags := make(map[string]plan.Tag)
	add := func(name, commit string) { tags[name] = plan.Tag{Name: name, Commit: commit} }
	add("a@1.0.0", "start")
	add("b@1.0.0", "start")
	for id := range strings.FieldsSeq(s.tagged) {
		add(id+"@1.1.0", "release")
	}
	return plan.NewTagIndex(tags)
}

// addCommits adds the commits and the mark to the facts, and returns the traces.
func (s scenario) addCommits(facts *plan.Facts) (traces []plan.Trace) {
	trace := plan.Trace{
		Commit: "release", Source: "source", Command: plan.BareCommand, Reservation: number, Time: reservedAt,
		Versions: []string{"a@1.1.0", "b@1.1.0"},
	}
	if s.mark != nil {
		trace.Tree = tree
		trace.Outcome = s.mark.Outcome
		mark := trace
		mark.IsMark = true
		mark.HasUploads = s.mark.HasUploads
		facts.Marks = []plan.Trace{mark}
	}
	ancestry := &facts.Ancestry
	release := &plan.Commit{ID: "release", Parents: []string{"source"}, Time: reservedAt}
	switch s.head {
	case "amended":
		release.Time++
	case "later":
		ancestry.Add(&plan.Commit{ID: "later", Parents: []string{"release"}})
	case "revert":
		message := &intent.Text{
			Parse:     func() *intent.Commit { return &intent.Commit{Reverts: []string{"release"}} },
			MayRevert: func() bool { return true },
		}
		ancestry.Add(&plan.Commit{ID: "revert", Parents: []string{"release"}, Message: message})
	}
	hasRelease := s.head != "source" && s.head != "rewritten"
	if hasRelease {
		ancestry.Add(release, trace.Versions...)
		ancestry.Traces = []plan.Trace{trace}
	}
	if s.head == "rewritten" {
		ancestry.Add(&plan.Commit{ID: "rewritten", Parents: []string{"start"}})
	} else {
		ancestry.Add(&plan.Commit{ID: "source", Parents: []string{"start"}})
	}
	ancestry.Add(&plan.Commit{ID: "start"})
	if hasRelease || s.isPushed {
		traces = append(traces, trace)
	}
	return append(traces, facts.Marks...)
}

func (s scenario) ledger() map[string]plan.VersionHistory {
	ledger := make(map[string]plan.VersionHistory)
	add := func(id string, row client.ReleaseInfo) {
		row.Version = "1.1.0"
		a := history.AllocationOf(row, version.SemVer{})
		ledger[id] = plan.VersionHistory{a.Version.Key(): a}
	}
	for id := range strings.FieldsSeq(s.recorded) {
		add(id, client.ReleaseInfo{State: plan.Released})
	}
	if r := s.cluster; r != nil {
		for i, state := range strings.Fields(r.versions) {
			if id := []string{"a", "b"}[i]; state != "-" {
				add(id, client.ReleaseInfo{State: state, Ref: "source", Reservation: number, Reason: r.reason, Uploaded: strings.Contains(r.uploaded, id)})
			}
		}
	}
	return ledger
}

func (r *reservation) record() history.Reservation {
	found := &client.Reservation{
		Reservation: number, State: r.state, Freed: r.isFreed, Ref: "source", Reason: r.reason, Since: time.Unix(reservedAt, 0).UnixMilli(),
		Reserved: []client.Change{{EntityID: "a", NewVersion: new("1.1.0")}, {EntityID: "b", NewVersion: new("1.1.0")}},
	}
	if r.isOfOtherSource {
		found.Ref = "other"
	}
	record := history.Reservation{Reservation: found, SourceIsLost: r.sourceIsLost, IsCompacted: r.isCompacted}
	if r.isLegacy {
		if !r.isCompacted {
			record.LegacyCommand = plan.BareCommand
		}
		return record
	}
	claim := &client.ReleaseState{Source: client.Source{Commit: "source", Branch: "main"}, Arguments: string(plan.BareCommand)}
	if !r.hasNoTree {
		claim.Commit = "release"
		claim.Tree = tree
	}
	for id := range strings.FieldsSeq(r.uploaded) {
		claim.Uploads = append(claim.Uploads, client.Upload{EntityID: id, Version: "1.1.0", Command: "digest"})
	}
	if r.isSuperseded {
		claim.SupersededBy = number + 1
	}
	if r.failedStep != "" {
		claim.Failure = &client.Failure{Step: r.failedStep}
	}
	found.Release = claim
	return record
}

// describeVersions returns the states of 1.1.0 for a and b. "unrecorded" and "orphaned" stand for released versions.
func describeVersions(pr *plan.Project) string {
	var states []string
	for _, p := range pr.Packages {
		switch a := p.History.Get(p.Parse("1.1.0")); {
		case a == nil:
			states = append(states, "-")
		case a.Orphaned:
			states = append(states, "orphaned")
		case a.NeedsRecording():
			states = append(states, "unrecorded")
		default:
			states = append(states, a.State)
		}
	}
	return strings.Join(states, " ")
}

func uploadsAll(*plan.Package, version.Version) bool { return true }
