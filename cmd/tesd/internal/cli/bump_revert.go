package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Revert returns the command that reverts a transaction.
func Revert(a *App) *cobra.Command {
	var req client.RevertRequest
	c := &cobra.Command{
		Use:   "revert <REVISION | ENTITY@VERSION> [flags]",
		Short: "Revert a bump, or withdraw a release",
		Long: `Restores the versions from before a bump, batch, commit, record or revert.
"tesd history" shows the revisions. A version stands for its whole release,
including the other entities. The reverted versions stay allocated, because
someone may have seen them.

The command changes only the registry. For a release of "tesd publish", it
prints what remains to be done in git and in the package index.

If some of the entities have moved since, the command names them and changes
nothing (exit code 4).`,
		Example: `  tesd revert @harbor/ui@6.0.0
  tesd revert 17 --rest --reason "wrong entity"`,
	}
	r := a.RemoteWrite(c)
	c.Flags().BoolVar(&req.DryRun, "dry-run", false, "show what would be reverted, and change nothing")
	c.Flags().BoolVar(&req.Rest, "rest", false, "skip the entities that have moved since")
	c.Flags().BoolVar(&req.Reuse, "reuse", false, "nothing was published: the versions can be allocated again; such a revert is final")
	c.Flags().StringVar(&req.Reason, "reason", "", "`text` to store in the signed receipt")
	return a.Command(c, func(ctx context.Context, args []string) (err error) {
		id, text, isRelease := splitRelease(args[0])
		if !isRelease {
			if req.Revision, err = readNumber("revision", args[0]); err != nil {
				return Usagef("%v, nor a release such as core@2.0.0", err)
			}
		}
		var skipped, remaining string
		err = WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (resp *client.BumpResponse, err error) {
			if isRelease {
				if req.Revision, err = r.revisionOfRelease(ctx, c, id, text); err != nil {
					return nil, err
				}
			}
			published := r.publishedIn(ctx, c, req.Revision) // before --reuse removes them
			if resp, err = c.Revert(ctx, req, key); err != nil {
				return nil, err
			}
			if req.Rest {
				skipped = r.describeSkipped(ctx, c, req.Revision, resp)
			}
			if !req.DryRun {
				w := r.withdrawalOf(ctx, c, published, resp, req.Reuse)
				remaining = w.remainingSteps(r.releaseRemote())
			}
			if req.Reuse && !req.DryRun && remaining == "" {
				remaining = r.describeKept(ctx, c, resp)
			}
			return resp, nil
		}, (*Page).moved)
		if skipped != "" {
			r.Tell("%s\n", Printable(skipped))
		}
		if remaining != "" {
			r.Tell("%s", Printable(remaining, '\n'))
		}
		return err
	})
}

// describeSkipped names the versions of a transaction that its revert has left out, or returns "" if there are none.
func (r *Remote) describeSkipped(ctx context.Context, c *client.Client, revision uint64, resp *client.BumpResponse) string {
	e, err := r.eventAt(ctx, c, revision)
	if err != nil { // a token may revert without the right to read
		return "--rest leaves out the entities that have moved since, but they cannot be listed: " + err.Error()
	}
	isReverted := make(map[string]bool)
	for _, change := range resp.Changes {
		isReverted[change.EntityID] = true
	}
	var skipped []string
	for _, change := range e.Changes {
		if !isReverted[change.EntityID] && !isReverted[r.latestID(ctx, c, change.EntityID)] {
			skipped = append(skipped, change.EntityID+"@"+optional(change.NewVersion))
		}
	}
	if skipped == nil {
		return ""
	}
	return "Not reverted, because the entity has moved since: " + strings.Join(skipped, ", ")
}

// describeKept names the versions that a revert with --reuse has not freed, or returns "" if there are none.
func (r *Remote) describeKept(ctx context.Context, c *client.Client, resp *client.BumpResponse) string {
	var kept []client.ReleaseInfo
	for _, change := range allVersions(resp.Allocated, resp.Changes) {
		if v := (client.ReleaseInfo{EntityID: change.EntityID, Version: optional(change.OldVersion)}); r.staysAllocated(ctx, c, v) {
			kept = append(kept, v)
		}
	}
	if kept == nil {
		return ""
	}
	return "--reuse has not freed " + listReleases(kept) + ", which a product has pinned, or which may have been published.\n"
}

// revisionOfRelease returns the transaction that has released a version. It refuses one that has only recorded the version
// among others, because "tesd record --tags" puts the whole past of a repository into one transaction.
func (r *Remote) revisionOfRelease(ctx context.Context, c *client.Client, id, text string) (uint64, error) {
	v, err := r.findRelease(ctx, c, id, text)
	if err != nil {
		return 0, err
	}
	name := v.EntityID + "@" + v.Version
	if v.State == "reserved" || v.State == "abandoned" {
		return 0, &codeError{ExitConflict, fmt.Sprintf(`%s is %s, not released, so there is nothing to revert; see "tesd show %d"`, name, v.State, v.Reservation)}
	}
	if v.Revision == 0 {
		return 0, &codeError{ExitNotFound, "the history no longer has the transaction of " + name}
	}
	e, err := r.eventAt(ctx, c, v.Revision)
	if err != nil {
		return 0, err
	}
	if others := len(eventVersions(e)) - 1; e.Kind == "record" && others > 0 {
		return 0, &codeError{ExitConflict, fmt.Sprintf("%s was recorded together with %s, which would be reverted too.\n"+
			`If that is right, run "tesd revert %d". To withdraw only this version, add its tag to ignore-tags in %s.`,
			name, Count(others, "other version", "other versions"), v.Revision, config.FileName)}
	}
	return v.Revision, nil
}

// eventAt returns the transaction with a revision.
func (r *Remote) eventAt(ctx context.Context, c *client.Client, revision uint64) (client.Event, error) {
	page, err := c.History(ctx, client.HistoryOptions{Until: strconv.FormatUint(revision, 10), Last: 1})
	if err != nil {
		return client.Event{}, err
	}
	if len(page.Events) == 0 || page.Events[0].Revision != revision {
		return client.Event{}, &codeError{ExitNotFound, fmt.Sprintf("the history has no revision %d", revision)}
	}
	return page.Events[0], nil
}

// publishedIn returns the versions of a transaction with their details, if it has released a checkout. They serve only as
// advice, and a token may revert without the right to read, so an error ends the list.
func (r *Remote) publishedIn(ctx context.Context, c *client.Client, revision uint64) (published []client.ReleaseInfo) {
	e, err := r.eventAt(ctx, c, revision)
	if err != nil || e.Kind == "revert" {
		return nil
	}
	for _, change := range eventVersions(e) {
		v, err := r.findRelease(ctx, c, change.EntityID, optional(change.NewVersion))
		if err != nil || v.Commit == "" || len(contents.Of(v.Details)) > 0 { // a product has details, but no checkout
			break
		}
		published = append(published, v)
	}
	return published
}

// releaseRemote returns the remote that gets the releases of the working directory. It serves only as advice, so a mistake
// in tesd.yaml gives the default.
func (r *Remote) releaseRemote() string {
	file, err := config.Find(cmp.Or(r.Dir, "."))
	if err != nil {
		return git.DefaultRemote
	}
	return cmp.Or(file.Publish.Remote, git.DefaultRemote)
}

// A withdrawal is what a revert has done to the versions of a release.
type withdrawal struct {
	reverted  []client.ReleaseInfo
	allocated []client.ReleaseInfo // those of the reverted versions that were not freed
	skipped   []client.ReleaseInfo // by --rest
	restored  map[string]string    // the current versions that the revert has changed, by entity
	reuse     bool
}

// withdrawalOf finds out what a revert has done to the versions that its transaction had published.
func (r *Remote) withdrawalOf(ctx context.Context, c *client.Client, published []client.ReleaseInfo, resp *client.BumpResponse, reuse bool) withdrawal {
	w := withdrawal{restored: make(map[string]string), reuse: reuse}
	for _, change := range resp.Changes {
		w.restored[change.EntityID] = optional(change.NewVersion)
	}
	for _, v := range published {
		latest := r.latestID(ctx, c, v.EntityID)
		w.restored[v.EntityID] = w.restored[latest]
		isVersion := func(change client.Change) bool {
			return (change.EntityID == v.EntityID || change.EntityID == latest) && optional(change.OldVersion) == v.Version
		}
		if !slices.ContainsFunc(resp.Changes, isVersion) && !slices.ContainsFunc(resp.Allocated, isVersion) {
			w.skipped = append(w.skipped, v)
			continue
		}
		w.reverted = append(w.reverted, v)
		if !reuse || r.staysAllocated(ctx, c, v) {
			w.allocated = append(w.allocated, v)
		}
	}
	return w
}

// staysAllocated reports whether the registry has kept a version despite --reuse, as it does if it knows of an upload.
func (r *Remote) staysAllocated(ctx context.Context, c *client.Client, v client.ReleaseInfo) bool {
	now, err := r.findRelease(ctx, c, v.EntityID, v.Version)
	if err != nil {
		return v.Uploaded
	}
	return now.State == "reverted"
}

// remainingSteps says what a revert leaves to be done in git and in the indexes, or returns "".
func (w withdrawal) remainingSteps(remote string) string {
	if w.reverted == nil {
		return ""
	}
	text := "\n"
	if w.reuse && w.allocated != nil {
		text += "--reuse has not freed " + listReleases(w.allocated) + ", which may have been published.\n"
	}
	text += "Only the registry has changed. In git:\n" + Indented(w.gitSteps(remote))
	var index []string
	for _, v := range w.allocated {
		index = append(index, indexSteps(v, w.restored[v.EntityID])...)
	}
	if index != nil {
		text += "In the package index:\n" + Indented(index)
	}
	return text
}

// gitSteps returns the steps that take the reverted versions out of a repository.
func (w withdrawal) gitSteps(remote string) []string {
	steps := []string{w.fileStep()}
	ignored := tagsOf(w.allocated)
	inUse := tagsOf(w.skipped) // a group shares its tag
	var deleted, refs, quoted []string
	for _, tag := range tagsOf(w.reverted) {
		switch {
		case slices.Contains(inUse, tag):
		case slices.Contains(ignored, tag):
			quoted = append(quoted, strconv.Quote(tag))
		default: // the next release needs its name
			deleted = append(deleted, tag)
			refs = append(refs, "refs/tags/"+tag) // the short name could delete a branch
		}
	}
	if deleted != nil {
		steps = append(steps, "git tag --delete "+phrase.ShellCommand(deleted...))
		steps = append(steps, "git push "+phrase.ShellQuote(remote)+" --delete "+phrase.ShellCommand(refs...))
	}
	if quoted != nil {
		steps = append(steps, "add to "+config.FileName+": ignore-tags: ["+strings.Join(quoted, ", ")+"]")
	}
	return append(steps, `correct the changesets or commits, which count again, and check "tesd plan" before you push`)
}

// fileStep returns the step that takes the reverted versions out of the manifests and the changelogs.
func (w withdrawal) fileStep() string {
	first := w.reverted[0]
	switch {
	case w.skipped != nil: // "git revert" would also undo their release
		return "take " + listReleases(w.reverted) + " out of the manifests and changelogs, but keep " + listReleases(w.skipped)
	case first.Commit == first.Ref:
		return "if a pull request has written these versions into files, revert it"
	}
	return phrase.ShellCommand("git", "revert", first.Commit[:min(len(first.Commit), 12)])
}

// tagsOf returns the tags of versions, each once.
func tagsOf(versions []client.ReleaseInfo) (tags []string) {
	for _, v := range versions {
		if v.Tag != "" && !slices.Contains(tags, v.Tag) {
			tags = append(tags, v.Tag)
		}
	}
	return tags
}

// listReleases names versions in a sentence.
func listReleases(versions []client.ReleaseInfo) string {
	var names []string
	for _, v := range versions {
		names = append(names, v.EntityID+"@"+v.Version)
	}
	return phrase.List(names)
}

// indexSteps returns the steps that keep users from installing a version. restored is the version that has become current
// instead, or "".
func indexSteps(v client.ReleaseInfo, restored string) (steps []string) {
	if v.Packages == nil {
		return nil
	}
	for _, p := range *v.Packages {
		switch name := p.Name + "@" + v.Version; p.Ecosystem {
		case workspace.NPM:
			steps = append(steps, phrase.ShellCommand("npm", "deprecate", name, "Released by mistake"))
			if restored != "" {
				steps = append(steps, distTagStep(p.Name, v.Version, restored))
			}
		case workspace.Cargo:
			steps = append(steps, phrase.ShellCommand("cargo", "yank", name))
		case workspace.Go:
			steps = append(steps, `add "retract v`+v.Version+`" to the go.mod of `+p.Name+", and release a higher version")
		default:
			steps = append(steps, "yank "+p.Name+" "+v.Version+" on the website of the index")
		}
	}
	return steps
}

// distTagStep returns the step that takes npm's dist-tag away from a withdrawn version.
func distTagStep(name, withdrawn, restored string) string {
	tagOf := func(version string) string { return cmp.Or(upload.DistTag(version, false), upload.LatestTag) }
	switch tag := tagOf(withdrawn); tag {
	case tagOf(restored):
		return phrase.ShellCommand("npm", "dist-tag", "add", name+"@"+restored, tag)
	case upload.LatestTag:
		return "move the dist-tag latest of " + name + " to its previous final version"
	default:
		return phrase.ShellCommand("npm", "dist-tag", "rm", name, tag)
	}
}
