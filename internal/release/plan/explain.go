package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/plan/intent"
)

// An Explanation says what one commit or changeset means for some packages.
type Explanation struct {
	Commit    string   `json:"commit,omitzero"`
	Changeset string   `json:"changeset,omitzero"` // its path
	Title     string   `json:"title"`
	Packages  []string `json:"packages"`
	Scope     string   `json:"scope,omitzero"`  // major, minor, patch or a version
	Reason    string   `json:"reason,omitzero"` // why it has no scope
}

// IsAboutExcluded reports whether the explanation is that of a commit to packages which are never released.
func (x Explanation) IsAboutExcluded() bool { return x.Commit != "" && x.Reason == excludedReason }

// Explain accounts for each commit or changeset since the last releases. One that means different things for its packages
// has several explanations.
func (p *Plan) Explain() []Explanation {
	all := []Explanation{}
	for _, s := range p.changesets {
		all = append(all, p.explainChangeset(s)...)
	}
	if p.changes.Work != nil {
		for _, e := range p.changes.Work.entries {
			all = append(all, p.explainCommit(e)...)
		}
	}
	return all
}

// addPackage adds a package to the explanation that equals next, or else appends next.
func addPackage(list []Explanation, next Explanation, id string) []Explanation {
	i := slices.IndexFunc(list, func(x Explanation) bool { return x.Scope == next.Scope && x.Reason == next.Reason })
	if i < 0 {
		i, list = len(list), append(list, next)
	}
	list[i].Packages = append(list[i].Packages, id)
	return list
}

const excludedReason = "the settings leave the package out"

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

func (p *Plan) explainCommit(e *entry) (list []Explanation) {
	x := Explanation{Commit: e.ID, Title: "(release commit)"}
	if e.Intent != nil {
		x.Title = e.Intent.Title
	}
	for _, v := range p.verdicts[e] {
		x.Scope, x.Reason = p.outcome(v)
		list = addPackage(list, x, v.base.ID)
	}
	if !e.newToAll { // without verdicts, it is older than the last release of its packages
		return list
	}
	x.Packages = []string{}
	switch {
	case e.Intent == nil:
		x.Reason = "written by tesd"
	case !e.hasChanges():
		x.Reason = "a merge, whose commits count by themselves"
	case e.imported != nil:
		x.Reason = fmt.Sprintf("unrelated history, merged by %.7s", e.imported.Merge)
	default:
		x.Reason = "touches no package"
	}
	return []Explanation{x}
}

// outcome returns the scope that a commit gives a package, or else the reason why it gives none.
func (p *Plan) outcome(v *verdict) (scope, reason string) {
	level, exact := intent.None, ""
	for _, change := range v.changes {
		level = max(level, v.base.levelOf(change))
		if change.Exact != "" && v.base.canReach(change.Exact) {
			exact = cmp.Or(exact, change.Exact)
		}
	}
	switch {
	case v.base.Excluded:
		return "", excludedReason
	case v.reason != "":
		return "", v.reason
	case p.Bases.NamePackages():
		return "", "the arguments decide"
	case exact != "":
		return exact, ""
	case level != intent.None:
		return level.String(), ""
	case v.Intent.Understood && v.changes[0].Type != "":
		return "", fmt.Sprintf("%s starts no release", v.changes[0].Type)
	case v.Intent.Understood:
		return "", "the settings give it no scope"
	}
	if merge := p.changes.Work.describingMerge(v.Commit); merge != nil {
		return "", fmt.Sprintf("described by the merge %.7s", merge.ID)
	} else if kind := v.Intent.Changes[0].Type; kind != "" {
		return "", fmt.Sprintf("not conventional: unknown type %q", kind)
	}
	return "", "not conventional"
}
