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

	Default      string   // the name of the default branch; empty if the clone has no branch that could be it
	DefaultNames []string // the names that count as the default branch
	DefaultTips  []string // the commits of the default branch, here and at the remote
}

// Branch returns the branch of head, which is the commit of HEAD. If defaultName is empty, the
// default branch is the one that GitLab CI or the remote's HEAD names, or else main, master or
// trunk.
func (r *Repo) Branch(ctx context.Context, head, defaultName string) (Branch, error) {
	refs, err := r.readBranchRefs(ctx)
	if err != nil {
		return Branch{}, err
	}
	ciBranch, ciCommit := r.branchOfJob()
	b := Branch{Name: cmp.Or(refs.current, r.detachedFrom, ciBranch), Detached: refs.current == "", Upstream: refs.upstream}
	if b.Name == ciBranch && r.remote == DefaultRemote {
		b.Triggered = ciCommit
	}
	r.findDefault(&b, refs, defaultName)
	if b.Name == "" && head != "" {
		b.Name, err = r.resolveDetached(ctx, head, refs, b.DefaultNames)
		if err != nil {
			return b, err
		}
	}
	b.Fetched = refs.tips[r.trackingRefs()+b.Name]
	b.IsDefault = slices.Contains(b.DefaultNames, b.Name)
	if b.IsDefault {
		b.Default = b.Name
	}
	return b, nil
}

// branchRefs describes the branches of the clone and of its remote.
type branchRefs struct {
	tips       map[string]string // by the full name of the ref
	current    string            // empty if HEAD is detached
	upstream   string            // the remote that current tracks
	remoteHead string            // the branch that the remote's HEAD names
}

// readBranchRefs parses git's list of refs, in which a star marks the current branch:
//
//	refs/heads/main:COMMIT::*:origin
//	refs/remotes/origin/HEAD:COMMIT:refs/remotes/origin/main: :
func (r *Repo) readBranchRefs(ctx context.Context) (branchRefs, error) {
	const format = "--format=%(refname):%(objectname):%(symref):%(HEAD):%(upstream:remotename)"
	out, err := r.run(ctx, "", "for-each-ref", format, "refs/heads", r.trackingRefs())
	if err != nil {
		return branchRefs{}, err
	}
	refs := branchRefs{tips: make(map[string]string)}
	for line := range strings.Lines(out) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 5)
		ref, commit, target, mark, upstream := fields[0], fields[1], fields[2], fields[3], fields[4]
		refs.tips[ref] = commit
		if mark == "*" {
			refs.current = strings.TrimPrefix(ref, "refs/heads/")
			if upstream != "." { // that is another local branch
				refs.upstream = upstream
			}
		} else if ref == r.trackingRefs()+"HEAD" {
			refs.remoteHead = strings.TrimPrefix(target, r.trackingRefs())
		}
	}
	return refs, nil
}

// findDefault sets b.Default, b.DefaultNames and b.DefaultTips.
func (r *Repo) findDefault(b *Branch, refs branchRefs, defaultName string) {
	b.Default = cmp.Or(defaultName, r.Getenv("CI_DEFAULT_BRANCH"), refs.remoteHead)
	b.DefaultNames = []string{"main", "master", "trunk"}
	if b.Default != "" {
		b.DefaultNames = []string{b.Default}
	}
	for _, name := range b.DefaultNames {
		for _, ref := range []string{"refs/heads/" + name, r.trackingRefs() + name} {
			if tip := refs.tips[ref]; tip != "" {
				b.Default = cmp.Or(b.Default, name)
				b.DefaultTips = append(b.DefaultTips, tip)
			}
		}
	}
}

// resolveDetached returns the first of the defaults that the remote has, if head is detached from
// that branch. Otherwise it returns "".
func (r *Repo) resolveDetached(ctx context.Context, head string, refs branchRefs, defaults []string) (string, error) {
	for _, name := range defaults {
		if tip := refs.tips[r.trackingRefs()+name]; tip != "" {
			isFrom, err := r.isDetachedFrom(ctx, head, name, tip)
			if !isFrom || err != nil {
				return "", err
			}
			return name, nil
		}
	}
	return "", nil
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
