package pipeline

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// branches are the patterns of the branches that release.
type branches []string

// releaseBranches returns the branches of final versions, followed by those of pre-releases.
func releaseBranches(pr *plan.Project) branches {
	patterns := slices.Clone(pr.Config.Branches)
	if patterns == nil {
		patterns = []string{cmp.Or(pr.Config.DefaultBranch, pr.Branch.Default, "main")}
	}
	for _, pattern := range slices.Sorted(maps.Keys(pr.Config.Publish.Preid)) {
		patterns = appendNew(patterns, pattern)
	}
	return patterns
}

// HaveWildcards reports whether a pattern stands for more than one name.
func (b branches) HaveWildcards() bool {
	return slices.ContainsFunc(b, func(pattern string) bool { return strings.Contains(pattern, "*") })
}

// Regexp returns a regular expression for the names of the branches.
func (b branches) Regexp() string {
	wildcards := strings.NewReplacer(`\*\*`, ".*", `\*`, "[^/]*")
	var alternatives []string
	for _, pattern := range b {
		alternatives = append(alternatives, wildcards.Replace(regexp.QuoteMeta(pattern)))
	}
	return "^(" + strings.Join(alternatives, "|") + ")$"
}

// GitLabCondition returns the rule of a job that runs only on the branches.
func (b branches) GitLabCondition() string {
	return "$CI_COMMIT_BRANCH =~ /" + strings.ReplaceAll(b.Regexp(), "/", `\/`) + "/"
}

// ActionsCondition returns an expression of GitHub or Gitea that is true on the branches. These
// expressions have no patterns, so it tests only the text before a wildcard. For example, release/*
// becomes startsWith(github.ref, 'refs/heads/release/').
func (b branches) ActionsCondition() string {
	var alternatives []string
	for _, pattern := range b {
		start, _, hasWildcard := strings.Cut(pattern, "*")
		ref := "'refs/heads/" + strings.ReplaceAll(start, "'", "''") + "'"
		if hasWildcard {
			alternatives = appendNew(alternatives, "startsWith(github.ref, "+ref+")")
		} else {
			alternatives = append(alternatives, "github.ref == "+ref)
		}
	}
	if len(alternatives) == 1 {
		return alternatives[0]
	}
	return "(" + strings.Join(alternatives, " || ") + ")"
}
