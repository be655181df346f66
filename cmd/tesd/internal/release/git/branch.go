package git

import (
	"cmp"
	"context"
	"slices"
	"strings"
)

// A Branch describes what HEAD is on.
type Branch struct {
	Name      string // empty if HEAD is detached, and nothing says from which branch
	IsDefault bool
	Detached  bool

	// Each of these is empty if it is unknown.
	Upstream  string // the remote that the branch tracks
	Fetched   string // the tip of the branch at the remote when it was last fetched
	Triggered string // the tip for which the CI system has started this job

	Default     string   // the name of the default branch; empty if the clone has no branch that could be it
	DefaultTips []string // the commits of the default branch, here and at the remote
}

// Branch returns the branch of head, which is the commit of HEAD. If defaultName is empty, the
// default branch is the one that GitLab CI or the remote's HEAD names, or else main, master or
// trunk. In git's list of refs, a star marks the current branch:
//
//	refs/heads/main:COMMIT::*:origin
//	refs/remotes/origin/HEAD:COMMIT:refs/remotes/origin/main: :
func (r *Repo) Branch(ctx context.Context, head, defaultName string) (Branch, error) {
	const format = "--format=%(refname):%(objectname):%(symref):%(HEAD):%(upstream:remotename)"
	originRefs := r.trackingRefs()
	out, err := r.run(ctx, "", "for-each-ref", format, "refs/heads", originRefs)
	if err != nil {
		return Branch{}, err
	}
	ciBranch, ciCommit := r.branchOfJob()
	b := Branch{Detached: true, Name: cmp.Or(r.detachedFrom, ciBranch), Default: cmp.Or(defaultName, r.Getenv("CI_DEFAULT_BRANCH"))}
	tips := make(map[string]string)
	for line := range strings.Lines(out) {
		field := strings.SplitN(strings.TrimSpace(line), ":", 5)
		tips[field[0]] = field[1]
		if field[3] == "*" {
			b.Name = strings.TrimPrefix(field[0], "refs/heads/")
			b.Detached = false
			if field[4] != "." { // that is another local branch
				b.Upstream = field[4]
			}
		} else if field[0] == originRefs+"HEAD" {
			b.Default = cmp.Or(b.Default, strings.TrimPrefix(field[2], originRefs))
		}
	}
	if b.Name == ciBranch && r.remote == DefaultRemote {
		b.Triggered = ciCommit
	}
	defaults := []string{"main", "master", "trunk"}
	if b.Default != "" {
		defaults = []string{b.Default}
	}
	for _, name := range defaults {
		for _, ref := range []string{"refs/heads/" + name, originRefs + name} {
			if tip := tips[ref]; tip != "" {
				b.Default, b.DefaultTips = cmp.Or(b.Default, name), append(b.DefaultTips, tip)
			}
		}
	}
	if i := slices.IndexFunc(defaults, func(name string) bool { return tips[originRefs+name] != "" }); b.Name == "" && head != "" && i >= 0 {
		if on, err := r.isDetachedFrom(ctx, head, defaults[i], tips[originRefs+defaults[i]]); err != nil {
			return b, err
		} else if on {
			b.Name = defaults[i]
		}
	}
	b.Fetched = tips[originRefs+b.Name]
	if b.IsDefault = slices.Contains(defaults, b.Name); b.IsDefault {
		b.Default = b.Name
	}
	return b, nil
}

// branchOfJob returns the branch and the commit for which a CI system has started this job, or empty strings.
func (r *Repo) branchOfJob() (branch, commit string) {
	if name := r.Getenv("CI_COMMIT_BRANCH"); name != "" {
		return name, r.Getenv("CI_COMMIT_SHA")
	}
	if name, ok := strings.CutPrefix(r.Getenv("GITHUB_REF"), "refs/heads/"); ok {
		return name, r.Getenv("GITHUB_SHA")
	}
	return "", ""
}

// isDetachedFrom reports whether head is the tip of a branch of the remote. An older commit counts too, as in a CI
// job that is behind its branch, unless another branch or a tag names that commit.
func (r *Repo) isDetachedFrom(ctx context.Context, head, branch, tip string) (bool, error) {
	if tip == head {
		return true, nil
	}
	ahead, err := r.run(ctx, "", "rev-list", "-1", head, "^"+tip, "--")
	if err != nil || ahead != "" {
		return false, err
	}
	names, err := r.run(ctx, "", "for-each-ref", "--points-at", head, "--format=%(refname)")
	return names == "" || names == "refs/heads/"+branch, err
}

// OnBranch returns the repository with a name for the branch of a detached HEAD.
func (r Repo) OnBranch(name string) *Repo {
	r.detachedFrom = name
	return &r
}
