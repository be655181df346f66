package releasetool

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/bump"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Revert returns [bump.Revert] with advice on how to withdraw a release from git and from the package indexes.
func Revert(a *cli.App) *cobra.Command {
	return bump.Revert(a, func(w bump.Withdrawal) string { return remainingSteps(w, releaseRemote(a.Dir)) })
}

// releaseRemote returns the remote to which releases of a checkout are pushed. It serves only as advice, so a mistake
// in tesd.yaml gives the default.
func releaseRemote(dir string) string {
	file, err := config.Find(cmp.Or(dir, "."))
	if err != nil {
		return git.DefaultRemote
	}
	return cmp.Or(file.Publish.Remote, git.DefaultRemote)
}

// remainingSteps says what a revert leaves to be done in git and in the indexes, or returns "".
func remainingSteps(w bump.Withdrawal, remote string) string {
	if w.Reverted == nil {
		return ""
	}
	text := "\n"
	if w.Reuse && w.Allocated != nil {
		text += "--reuse did not free " + render.ListReleases(w.Allocated) + ", which may have been published.\n"
	}
	text += "Only the registry has changed. In git:\n" + cli.Indented(gitSteps(w, remote))
	var index []string
	for _, v := range w.Allocated {
		index = append(index, indexSteps(v, w.Restored[v.EntityID])...)
	}
	if index != nil {
		text += "In the package index:\n" + cli.Indented(index)
	}
	return text
}

// gitSteps returns the steps that take the reverted versions out of a repository.
func gitSteps(w bump.Withdrawal, remote string) []string {
	steps := []string{fileStep(w)}
	ignored := tagsOf(w.Allocated)
	inUse := tagsOf(w.Skipped) // a group shares its tag
	var deleted, refs, kept, quoted []string
	for _, tag := range tagsOf(w.Reverted) {
		switch {
		case slices.Contains(inUse, tag):
		case slices.Contains(ignored, tag):
			kept = append(kept, tag)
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
		steps = append(steps, "if the release was never pushed or uploaded, delete its tags, or the next push sends them: "+
			"git tag --delete "+phrase.ShellCommand(kept...))
	}
	return append(steps, `correct the changesets or commits, which count again, and check "tesd plan" before you push`)
}

// fileStep returns the step that takes the reverted versions out of the manifests and the changelogs.
func fileStep(w bump.Withdrawal) string {
	first := w.Reverted[0]
	switch {
	case w.Skipped != nil: // "git revert" would also undo their release
		return "take " + render.ListReleases(w.Reverted) + " out of the manifests and changelogs, but keep " + render.ListReleases(w.Skipped)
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

// distTagStep returns the step that takes npm's dist-tag away from a withdrawn version. Its command
// is only an example, because publishConfig may have chosen another dist-tag, and a later hotfix
// may be higher than the restored version.
func distTagStep(name, withdrawn, restored string) string {
	tagOf := func(version string) string { return cmp.Or(upload.DistTag(version, false), upload.LatestTag) }
	step := "if a dist-tag of " + name + " is at " + withdrawn + ", move it to the highest good version that is meant for it"
	switch tag := tagOf(withdrawn); tag {
	case tagOf(restored):
		return step + ", for example: " + phrase.ShellCommand("npm", "dist-tag", "add", name+"@"+restored, tag)
	case upload.LatestTag:
		return step + ", for example: " + phrase.ShellCommand("npm", "dist-tag", "add", name+"@VERSION", tag)
	default:
		return step + ", or remove it, for example: " + phrase.ShellCommand("npm", "dist-tag", "rm", name, tag)
	}
}
