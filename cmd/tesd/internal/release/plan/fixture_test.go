package plan_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// noRelease is the want of a scenario in which no package gets a new version.
const noRelease = ""

// A scenario is the input of a plan, and the result that it must have.
type scenario struct {
	name     string
	settings string
	packages []string // of an npm workspace, as "NAME VERSION [KIND:NAME:RANGE]..."; the default is a at 1.0.0
	files    map[string]string

	history       []string // the steps that build the repository, such as "a/x|fix: x"; see [repository.do]
	tagsElsewhere []string // tags on another branch
	ledger        []string // as "NAME VERSION STATE", then "from commit N" unless its source is on another branch
	branch        string   // the default is main
	shallow       bool     // the first commit lacks its parents
	clone         plan.Clone

	args       []string
	preid      string
	nextFree   bool
	uploads    bool
	isMerge    bool
	isSnapshot bool

	planned  map[string]string // the version that a pull request has planned for a package
	proposal plan.Proposal     // the open entries of the last pull request
	pinned   map[string]string // the version that an earlier run gave a package

	// These can be nil. They add what the other fields cannot describe.
	adjust        func(*plan.Facts)
	adjustChanges func(*plan.Bases, *plan.Changes)

	want    string // the tags of the releases in their order; a release without one is "NAME@VERSION (no tag)"
	warning string // a part of the warnings, or "" for none
	refusal string // a part of the refusals, or "" for none
	err     string // a part of the error
	notes   string // if set, the notes of all releases, separated by "; "
	explain string // if set, what each commit means, newest first, as in "commit 2 (a): patch; commit 1 (a b): minor"
}

// checkPlans plans each scenario in a subtest, and compares the result with what the scenario expects.
func checkPlans(t *testing.T, scenarios []scenario) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			p, err := s.plan(t)
			if err != nil || s.err != "" {
				if err == nil || s.err == "" || !strings.Contains(err.Error(), s.err) {
					t.Fatalf("got the error %v, want %q", err, s.err)
				}
				return
			}
			var tags, notes []string
			for _, r := range p.Releases {
				tags = append(tags, cmp.Or(r.Tag(), r.String()+" (no tag)"))
				notes = append(notes, r.Notes...)
			}
			if got := strings.Join(tags, " "); got != s.want {
				t.Errorf("got %q, want %q", got, s.want)
			}
			if got := strings.Join(notes, "; "); s.notes != "" && got != s.notes {
				t.Errorf("got the notes %q, want %q", got, s.notes)
			}
			if got := explain(p); s.explain != "" && got != s.explain {
				t.Errorf("got the explanation %q, want %q", got, s.explain)
			}
			checkRefusal(t, p.Refusals(), s.refusal)
			warnings := strings.Join(slices.Concat(p.Bases.Warnings, p.Warnings), "\n")
			if !strings.Contains(warnings, s.warning) || s.warning == "" && warnings != "" {
				t.Errorf("got the warnings %q, want %q", warnings, s.warning)
			}
		})
	}
}

// explain returns the explanations of the commits that have packages, with numbers in place of the ids.
func explain(p *plan.Plan) string {
	var lines []string
	for _, x := range p.Explain() {
		if x.Remark != "" {
			x.Scope += ", " + x.Remark
		}
		if len(x.Packages) > 0 {
			lines = append(lines, "commit "+x.Commit+" ("+strings.Join(x.Packages, " ")+"): "+x.Scope+x.Reason)
		}
	}
	text := strings.Join(lines, "; ")
	for number := range maxCommits {
		text = strings.ReplaceAll(text, commitID(number), fmt.Sprint(number))
	}
	return text
}

// plan takes the steps that a release takes.
func (s scenario) plan(t *testing.T) (*plan.Plan, error) {
	c, err := config.Parse(config.FileName, []byte(s.settings))
	if err != nil {
		t.Fatal(err)
	}
	facts := &plan.Facts{Clone: s.clone, Branch: plan.Branch{Name: cmp.Or(s.branch, "main"), IsDefault: s.branch == "", HasDefault: true, ContainsDefault: s.branch == ""}}
	if facts.Workspace, err = workspace.Load(s.write(t), c.Workspace()); err != nil {
		return nil, err
	}
	if facts.ChangesetFolder, err = facts.Workspace.ChangesetFolder(); err != nil {
		t.Fatal(err)
	}
	repo := newRepository(t, s.history)
	for _, name := range s.tagsElsewhere {
		repo.tags[name] = plan.Tag{Name: name, Commit: unknownCommit}
	}
	repo.addTo(facts, intent.NewCommitRules(c), s.shallow)
	s.addLedgers(facts)
	if s.adjust != nil {
		s.adjust(facts)
	}

	pr, err := plan.Configure(c, facts)
	if err != nil {
		return nil, err
	}
	arguments, err := pr.ParseArguments(s.args, s.preid)
	if err = cmp.Or(pr.CheckTagFormats(), err); err != nil {
		return nil, err
	}
	bases, err := s.locate(pr, arguments)
	if err != nil {
		return nil, err
	}
	changes, err := s.changes(bases, repo)
	if err != nil {
		return nil, err
	}
	if s.adjustChanges != nil {
		s.adjustChanges(bases, &changes)
	}
	p, err := plan.Make(bases, changes)
	if err != nil {
		return nil, err
	}
	return p, cmp.Or(p.CheckFresh(), p.CheckBranch())
}

func (s scenario) locate(pr *plan.Project, arguments plan.Arguments) (*plan.Bases, error) {
	request := plan.Request{
		Arguments: arguments, NextFree: s.nextFree, ExpectsUploads: s.uploads,
		OpenProposal: s.proposal, IsMerge: s.isMerge, IsSnapshot: s.isSnapshot, Now: time.Date(2026, 2, 10, 12, 0, 0, 0, time.UTC),
	}
	if s.pinned != nil {
		request.Pinned = make(map[*plan.Package]version.Version)
	}
	for id, text := range s.pinned {
		request.Pinned[pr.Package(id)] = pr.Package(id).Parse(text)
	}
	planned := make(map[*plan.Package]string)
	for id, text := range s.planned {
		planned[pr.Package(id)] = text
	}
	return plan.Locate(pr, request, planned)
}

// write returns a folder with the manifests and the other files.
func (s scenario) write(t *testing.T) string {
	dir := t.TempDir()
	write := func(name, text string) {
		name = filepath.Join(dir, name)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	write("package.json", `{"private": true, "workspaces": ["*"]}`)
	if s.packages == nil {
		s.packages = []string{"a 1.0.0"}
	}
	for _, p := range s.packages {
		words := strings.Fields(p)
		text := fmt.Sprintf(`{"name": %q, "version": %q`, words[0], words[1])
		for _, dependency := range words[2:] {
			parts := strings.SplitN(dependency, ":", 3)
			key := map[string]string{"needs": "dependencies", "dev": "devDependencies", "peer": "peerDependencies"}[parts[0]]
			text += fmt.Sprintf(`, %q: {%q: %q}`, key, parts[1], parts[2])
		}
		write(filepath.Base(words[0])+"/package.json", text+"}")
	}
	for name, text := range s.files {
		write(name, text)
	}
	return dir
}

func (s scenario) addLedgers(facts *plan.Facts) {
	facts.Histories = make(map[string]plan.VersionHistory)
	for _, line := range s.ledger {
		words := strings.Fields(line)
		name, v := words[0], version.Adopt(version.SemVer{}, words[1])
		if facts.Histories[name] == nil {
			facts.Histories[name] = make(plan.VersionHistory)
		}
		source := unknownCommit
		if _, number, ok := strings.Cut(line, " from commit "); ok {
			source = commitID(commitNumber(number))
		}
		facts.Histories[name][v.Key()] = &plan.Allocation{
			Version: v, State: words[2], LedgerState: words[2], Reservation: 7, Ref: source, Command: plan.BareCommand,
		}
	}
}

func (s scenario) changes(bases *plan.Bases, repo *repository) (plan.Changes, error) {
	changes := plan.Changes{Old: make(plan.OldFiles), Reverts: repo.files(bases.RevertDiffs())}
	changes.ReadOld = func(names []string) (plan.OldFiles, error) {
		files := make(plan.OldFiles)
		for _, name := range names {
			files[name] = changes.Old[name]
		}
		return files, nil
	}
	if bases.Changesets != nil {
		if text, ok := s.files[".changeset/x.md"]; ok && bases.NeedChangesets() {
			changes.Changesets = append(changes.Changesets, intent.ParseChangeset(".changeset/x.md", []byte(text)))
		}
		return changes, nil
	}
	work, err := bases.FindWork(repo.forks(bases.StrayCommits()))
	if err != nil {
		return changes, err
	}
	if err := work.Assign(repo.files(work.Diffs()), nil); err != nil {
		return changes, err
	}
	changes.Work, changes.Fingerprints = work, repo.fingerprints(work.Comparisons())
	changes.Spans = repo.files(work.Spans())
	for _, name := range bases.OldFiles(&changes) {
		if content := repo.content(name); content != "" {
			changes.Old[name] = []byte(content)
		}
	}
	return changes, nil
}
