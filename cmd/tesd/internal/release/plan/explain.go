package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// An Explanation says what one commit or changeset means for some packages.
type Explanation struct {
	Commit    string   `json:"commit,omitzero"`
	Changeset string   `json:"changeset,omitzero"` // its path
	Title     string   `json:"title"`
	Packages  []string `json:"packages"`
	Scope     string   `json:"scope,omitzero"`  // major, minor, patch or a version
	Reason    string   `json:"reason,omitzero"` // why it has no scope
	Remark    string   `json:"remark,omitzero"` // why it has a scope in spite of a revert
}

// IsAboutExcluded reports whether the explanation is that of a commit to packages which are never released.
func (x Explanation) IsAboutExcluded() bool { return x.Commit != "" && x.Reason == excludedReason }

// Explain accounts for each commit or changeset since the last releases. One that means different things for its
// packages has several explanations.
func (p *Plan) Explain() []Explanation {
	all := []Explanation{}
	for _, s := range p.changesets {
		all = append(all, p.explainChangeset(s)...)
	}
	if p.changes.Work != nil {
		for _, c := range p.changes.Work.commits {
			all = append(all, p.explainCommit(c)...)
		}
	}
	return all
}

// addPackage adds a package to the explanation that has the outcome of next, and appends next if there is none. So a
// commit that gives a patch to three packages takes one line.
func addPackage(list []Explanation, next Explanation, id string) []Explanation {
	i := slices.IndexFunc(list, func(x Explanation) bool {
		return x.Scope == next.Scope && x.Reason == next.Reason && x.Remark == next.Remark
	})
	if i < 0 {
		i = len(list)
		list = append(list, next)
	}
	list[i].Packages = append(list[i].Packages, id)
	return list
}

const excludedReason = "the settings leave the package out"

// explainChangeset says for each line of a changeset which level it gives its package, or why it gives none.
func (p *Plan) explainChangeset(s *changeset) (list []Explanation) {
	title, _, _ := strings.Cut(s.Summary, "\n")
	if len(s.Lines) == 0 {
		return []Explanation{{Changeset: s.Path, Title: title, Packages: []string{}, Reason: "names no package"}}
	}
	for _, line := range s.Lines {
		x := Explanation{Changeset: s.Path, Title: title}
		switch pkg := p.Bases.byName(line.Package); {
		case pkg == nil || pkg.Excluded:
			x.Reason = excludedReason
		case s.reasons[p.Bases.Of(pkg)] != "":
			x.Reason = s.reasons[p.Bases.Of(pkg)]
		case p.Bases.NamePackages():
			x.Reason = "stays for a later release, because the arguments decide"
		case line.Level == intent.None:
			x.Reason = "asks for no release"
		default:
			x.Scope = line.Level.String()
		}
		list = addPackage(list, x, line.Package)
	}
	return list
}

// explainCommit says what a commit means for each package to which it is new, or why it has no package at all. The
// result is empty for a commit that all of its packages have released.
func (p *Plan) explainCommit(c *workCommit) (list []Explanation) {
	x := Explanation{Commit: c.ID, Title: "(release commit)"}
	if c.Parsed() != nil {
		x.Title = c.Parsed().Title
	}
	for _, v := range p.verdicts[c.Commit] {
		x.Remark = ""
		x.Scope, x.Reason = p.outcome(v)
		if x.Scope != "" {
			x.Remark = v.remark
		}
		list = addPackage(list, x, v.base.ID)
	}
	if !c.lacksPackage {
		return list
	}
	x.Packages = []string{}
	switch {
	case c.Parsed() == nil:
		x.Reason = "written by tesd"
	case !c.hasChanges():
		x.Reason = "a merge, whose commits count by themselves"
	case c.imported != nil:
		x.Reason = fmt.Sprintf("unrelated history, merged by %.7s", c.imported.Merge)
	default:
		x.Reason = "touches no package"
	}
	return []Explanation{x}
}

// outcome returns the scope that a commit gives a package, or else the reason why it gives none. As in the plan, a
// valid footer Release-As wins over the levels.
func (p *Plan) outcome(v *verdict) (scope, reason string) {
	switch {
	case v.base.Excluded:
		return "", excludedReason
	case !v.counts():
		return "", v.reason
	case p.Bases.NamePackages():
		return "", "the arguments decide"
	}
	level := intent.None
	for _, change := range v.changes {
		if change.Exact != "" && v.base.canReach(change.Exact) {
			return change.Exact, ""
		}
		level = max(level, v.base.levelOf(change))
	}
	if level == intent.None {
		return "", p.whyNoLevel(v)
	}
	return level.String(), ""
}

// whyNoLevel says why a commit that counts asks for no release. Its type may start none, as "docs" does, or its title
// may not be conventional.
func (p *Plan) whyNoLevel(v *verdict) string {
	if len(v.changes) == 0 { // see [verdict.leaveTo]
		return "the same change as another commit"
	}
	if v.Parsed().Understood {
		if kind := v.changes[0].Type; kind != "" {
			return kind + " starts no release"
		}
		return "the settings give it no scope"
	}
	if merge := p.changes.Work.describingMerge(v.Commit); merge != nil {
		return fmt.Sprintf("described by the merge %.7s", merge.ID)
	}
	if kind := v.Parsed().Changes[0].Type; kind != "" {
		return fmt.Sprintf("not conventional: unknown type %q", kind)
	}
	return "not conventional"
}
