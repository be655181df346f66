package git

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// GitHub starts no workflows for a push of more than three tags, and GitLab starts at most four pipelines. So tags are
// pushed in small batches, unless there are so many that the pushes would take minutes.
const (
	smallTagBatch     = 3
	maxInSmallBatches = 60
	largeTagBatch     = 200 // keeps the command line short enough for every system
)

// DefaultRemote is the name of the remote, unless [Repo.WithRemote] chooses another.
const DefaultRemote = "origin"

// WithRemote returns the repository with another remote for all that it fetches and pushes.
func (r Repo) WithRemote(name string) *Repo {
	r.remote = name
	return &r
}

// RemoteName returns the name of the remote.
func (r *Repo) RemoteName() string { return r.remote }

// trackingRefs returns the start of the refs that have the branches of the remote.
func (r *Repo) trackingRefs() string { return "refs/remotes/" + r.remote + "/" }

// A Remote is what the remote had when it was read.
type Remote struct {
	Tip  string            // of one branch; empty if the remote lacks that branch
	Tags map[string]string // the commits, by name
}

// Lacks reports whether the remote lacks a tag. A remote that was not read, which is nil, lacks none.
func (r *Remote) Lacks(tag string) bool { return r != nil && r.Tags[tag] == "" }

// HasChangedSince reports whether the branch or the number of tags differs from an earlier reading. A remote that was not
// read, which is nil, shows no change.
func (r *Remote) HasChangedSince(old *Remote) bool {
	if r == nil || old == nil {
		return false
	}
	return r.Tip != old.Tip || len(r.Tags) != len(old.Tags)
}

// ReadRemote lists a branch, the tags and the marks of the remote, and fetches what the clone lacks
// of them. It changes no local tag. "git ls-remote" prints two lines for an annotated tag:
//
//	TAG_OBJECT\trefs/tags/v1.2.0
//	COMMIT\trefs/tags/v1.2.0^{}
func (r *Repo) ReadRemote(ctx context.Context, branch string) (*Remote, error) {
	head := "refs/heads/" + branch
	out, err := r.run(ctx, "", "ls-remote", r.remote, head, "refs/tags/*", markRefs+"*")
	if err != nil {
		return nil, err
	}
	remote := &Remote{Tags: make(map[string]string)}
	marks := make(map[string]string) // the objects, by commit
	for line := range strings.Lines(out) {
		id, ref, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if name, ok := strings.CutPrefix(ref, "refs/tags/"); ok {
			remote.Tags[strings.TrimSuffix(name, "^{}")] = id // the commit of an annotated tag follows the tag
		} else if commit, ok := strings.CutPrefix(ref, markRefs); ok && !strings.HasSuffix(commit, "^{}") {
			marks[commit] = id
		} else if ref == head {
			remote.Tip = id
		}
	}
	local, err := r.Tags(ctx)
	if err != nil {
		return nil, err
	}
	var refspecs strings.Builder
	for name := range remote.Tags {
		if _, ok := local[name]; !ok {
			fmt.Fprintf(&refspecs, "refs/tags/%s:refs/tags/%[1]s\n", name)
		}
	}
	if len(marks) > 0 {
		known, err := r.Marks(ctx)
		if err != nil {
			return nil, err
		}
		for commit, object := range marks {
			if known[commit].Object != object {
				fmt.Fprintf(&refspecs, "+%s:%[1]s\n", markRefs+commit)
			}
		}
	}
	if remote.Tip != "" {
		hasTip, err := r.Has(ctx, remote.Tip)
		if err != nil {
			return nil, err
		}
		if !hasTip {
			fmt.Fprintf(&refspecs, "+%s:%s%s\n", head, r.trackingRefs(), branch)
		}
	}
	if refspecs.Len() > 0 {
		_, err = r.run(ctx, refspecs.String(), "fetch", "--quiet", "--no-tags", "--no-prune", "--no-recurse-submodules", "--stdin", r.remote)
	}
	return remote, err
}

// notServed matches the answers of a remote that lacks a commit, or that serves only the commits of its refs.
var notServed = lazyregexp.New(`not our ref|unadvertised object|(couldn't find|no such) remote ref`)

// FetchCommit fetches a commit unless the clone has it. It reports false if the remote says that it does not serve the commit.
func (r *Repo) FetchCommit(ctx context.Context, commit string) (bool, error) {
	if has, err := r.Has(ctx, commit); has || err != nil {
		return has, err
	}
	// With --quiet, git would not say that the remote serves only its refs.
	_, err := r.inEnglish().run(ctx, "", "fetch", "--no-tags", "--no-recurse-submodules", "--end-of-options", r.remote, commit)
	if err != nil && !notServed.MatchString(err.Error()) {
		return false, err
	}
	return r.Has(ctx, commit)
}

// OriginContains reports whether a branch of the remote contained a commit when it was last fetched.
func (r *Repo) OriginContains(ctx context.Context, branch, commit string) (bool, error) {
	return r.Contains(ctx, r.trackingRefs()+branch, commit)
}

// PushTags pushes tags to the remote. It moves none that exists there. A tag that the remote refuses does not keep back
// the others, but a remote that cannot be reached is not asked again, because each attempt can take minutes.
// The error can match [ErrRefused].
func (r *Repo) PushTags(ctx context.Context, names []string) error {
	size := smallTagBatch
	if len(names) > maxInSmallBatches {
		size = largeTagBatch
	}
	var failures []error
	for batch := range slices.Chunk(names, size) {
		var refs []string
		for _, name := range batch {
			refs = append(refs, "refs/tags/"+name)
		}
		err := r.pushAndClassify(ctx, refs...)
		if err == nil {
			continue
		}
		failures = append(failures, err)
		if isRefusal := exitedWith(err, 1); !isRefusal { // if git cannot connect, it exits with 128
			break
		}
	}
	return errors.Join(slices.CompactFunc(failures, func(a, b error) bool { return a.Error() == b.Error() })...)
}

// push adds the standard output to its error. With --quiet, only the hook pre-push writes there.
func (r *Repo) push(ctx context.Context, refspecs ...string) error {
	out, err := r.withHooks("pre-push").run(ctx, "", append([]string{"push", "--quiet", "--no-follow-tags", r.remote}, refspecs...)...)
	if out = plainText(out); err != nil && out != "" {
		return fmt.Errorf("%w\nThe hook pre-push has printed:\n%s", err, out)
	}
	return err
}

// ReplaceBranch sets a branch of the remote to a commit, unless the branch is no longer at old. For a new branch, old is
// empty. If commit contains old, this is an ordinary fast-forward.
func (r *Repo) ReplaceBranch(ctx context.Context, branch, old, commit string) error {
	ref := "refs/heads/" + branch
	return r.push(ctx, "--force-with-lease="+ref+":"+old, commit+":"+ref)
}

// An Origin is how a clone is connected to its remote.
type Origin struct {
	URL          string // as configured, so it can contain credentials; empty without that remote
	SingleBranch bool   // git fetches only some branches
	NoTags       bool   // git fetches no tags
}

// Origin returns the settings of the remote. Git prints each as a key and a value, such as
// "remote.origin.fetch\n+refs/heads/*:refs/remotes/origin/*".
func (r *Repo) Origin(ctx context.Context) (o Origin, err error) {
	someBranches, allBranches := false, false
	section := "remote." + r.remote + "."
	err = r.records(ctx, "", []string{"config", "-z", "--get-regexp", "^" + regexp.QuoteMeta(section)}, func(record string) {
		switch key, value, _ := strings.Cut(record, "\n"); key {
		case section + "url":
			o.URL = cmp.Or(o.URL, value)
		case section + "fetch":
			someBranches, allBranches = true, allBranches || strings.Contains(value, "*:")
		case section + "tagopt":
			o.NoTags = value == "--no-tags"
		}
	})
	if exitedWith(err, 1) { // there is no such remote
		return o, nil
	}
	o.SingleBranch = someBranches && !allBranches
	return o, err
}

// scpAddress matches the short form of an SSH address, such as git@git.example:acme/ui.git.
// As for ssh, the user's name ends at the last "@".
var scpAddress = lazyregexp.New(`^(?:[^/]+@)?([^/:@]{2,}):([^/].*|/[^/].*)$`)

// ParseRemote parses the URL of a remote in any form. It returns nil for a local path. The short
// form git@example.com:acme/ui.git becomes ssh://example.com/acme/ui.git.
func ParseRemote(remote string) *url.URL {
	if m := scpAddress.FindStringSubmatch(remote); m != nil {
		remote = "ssh://" + m[1] + "/" + strings.TrimPrefix(m[2], "/")
	}
	u, err := url.Parse(remote)
	if err != nil || u.Host == "" || u.Scheme == "file" {
		return nil
	}
	return u
}

// WebAddress returns the address of a remote's web pages, without credentials. It returns "" for a local path.
func WebAddress(remote string) string {
	u := ParseRemote(remote)
	if u == nil {
		return ""
	}
	web := url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimSuffix(strings.TrimRight(u.Path, "/"), ".git")}
	if u.Scheme != "http" && u.Scheme != "https" { // the port is that of another protocol
		web.Scheme, web.Host = "https", strings.TrimSuffix(u.Host, ":"+u.Port())
	}
	return web.String()
}
