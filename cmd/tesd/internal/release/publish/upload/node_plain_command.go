package upload

import (
	"cmp"
	"context"
	"errors"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A command of the user's own is "plain" if it reaches "npm publish" through nothing but calls of
// scripts of package.json. tesd then knows which manifest and which settings npm gets. Any other
// program before it may change both.

// plainFlag matches a flag of npm, with its value.
const plainFlag = ` (?:--(?:tag|access|otp|loglevel|workspace|provenance-file|\S*registry)|-w) \S+| -\S+(?: true| false)?`

var (
	// plainPublish matches a call that uploads the folder of a package, and not an archive.
	plainPublish = lazyregexp.New(`^npm(` + plainFlag + `)*( stage)? publish(` + plainFlag + `| \./?)*( ?\d?>.*)?$`)

	// workspaceFlag matches a flag that chooses a member, and its value.
	workspaceFlag = lazyregexp.New(` (?:-w|--workspace)[ =](\S+)`)

	// withoutEffect matches what changes neither a package nor its index: a quote, or a flag for a
	// dist-tag or a code that depends on a variable.
	withoutEffect = lazyregexp.New(`["']|\$\{\w+:\+["']?--(tag|otp)[^}]*\}`)
)

// plainCall returns the plain call that uploads an artifact, after the calls of scripts that lead
// to it. It returns "" if there is none.
func (c *OwnCommand) plainCall(a workspace.Artifact) string {
	return c.checkout.plainCallIn(c.Text, c.dir, a, nil)
}

// plainCallIn reads a text that runs in dir, on behalf of the running scripts.
func (c *Checkout) plainCallIn(text, dir string, a workspace.Artifact, running []string) string {
	for whole, call := range callsIn(withoutEffect.ReplaceAllString(text, "")) {
		target := targetOf(call, dir, a)
		scripts := c.PackageJSON(cmp.Or(target, dir)).Get("scripts")
		name := scriptOf(workspaceFlag.ReplaceAllString(call, ""), scripts)
		switch {
		case name != "" && !slices.Contains(running, target+":"+name):
			_, args, _ := strings.Cut(call, " -- ")
			for _, script := range []string{scripts.Str("pre" + name), scripts.Str(name) + " " + args, scripts.Str("post" + name)} {
				if inner := c.plainCallIn(script, target, a, append(running, target+":"+name)); inner != "" {
					return whole + "\n" + inner
				}
			}
		case plainPublish.MatchString(call):
			if target == a.Dir && !matches(`--dry-run( |=true|$)`, call) {
				return whole
			}
		case !matches(`^(set [-+].*|npm run .*)?$`, call): // such a script is missing, or another member's
			return ""
		}
	}
	return ""
}

// targetOf returns the folder to which a call in dir applies. That is "" if the call chooses only
// other members than that of the artifact.
func targetOf(call, dir string, a workspace.Artifact) string {
	flags := workspaceFlag.FindAllStringSubmatch(call, -1)
	for _, flag := range flags {
		if folder := path.Join(dir, flag[1]); flag[1] == a.Name || folder == a.Dir || folder == path.Dir(a.Dir) {
			return a.Dir
		}
	}
	switch {
	case flags == nil && !matches(` (--workspaces|--?ws|-r|--recursive)( |=true|$)`, call):
		return dir
	case flags == nil && a.Root == dir && a.Dir != dir, a.Dir == dir && strings.Contains(call, " --include-workspace-root"):
		return a.Dir
	}
	return ""
}

// leavesIndexOpen reports whether the command is plain, and npm gets the settings that tesd sees.
func (u OwnUpload) leavesIndexOpen() bool {
	call := u.Command.plainCall(u.Artifact)
	return u.Ecosystem == workspace.NPM && call != "" && !matches(`(?i):registry|(user|global)config|prefix|scope[ =]|\bHOME=`, call)
}

// LocatePlain is like [Batch.Locate] for the uploads with a plain command. It accepts a package
// without a statement, and one whose command chooses the index by itself.
func (c *Checkout) LocatePlain(ctx context.Context, uploads []OwnUpload, s State) error {
	uploads = slices.DeleteFunc(slices.Clone(uploads), func(u OwnUpload) bool { return !u.leavesIndexOpen() })
	if _, err := exec.LookPath("npm"); err != nil || len(uploads) == 0 { // a job that only proposes may lack npm
		return nil
	}
	tree := c.newWorkTree()
	if err := tree.add(ctx, "."); err != nil {
		return err
	}
	b := &Batch{State: s, checkout: c}
	var refused []*artifact
	bare := "" // the first folder without settings of its own, which answers for all of them
	for _, u := range uploads {
		usual, err := c.manager(u.Artifact)
		if err == nil && !s.isSpent() { // a file that cannot be read may have the statement
			err = usual.checkSettings()
		}
		if err != nil {
			return err
		}
		a := &artifact{Artifact: u.Artifact, manager: usual, pkg: &Package{}}
		a.statements = c.statementsOf(a, func(file string) bool { return tree.tracked[file] })
		if len(a.statements) == 0 && len(c.OtherIndexes) == 0 {
			continue
		}
		n := npmHome().open(target{c, u.Artifact, workspace.Manager{Name: "npm"}}).(npm)
		dir := n.settingsDir()
		if !c.has(dir, ".npmrc") {
			bare = cmp.Or(bare, dir)
			dir = bare
		}
		a.manager, a.destination = n, n.indexOfNPM(ctx, command{dir: dir})
		a.refusal = b.checkStated(a)
		// The registry of a scope beats the flag --registry.
		obeysFlag := a.destination.isGeneral || a.destination.isAt(n.ownRegistry())
		isChosen := obeysFlag && matches(`(?i)--reg|registry=`, u.Command.plainCall(u.Artifact))
		if a.refusal != nil && !errors.Is(a.refusal, errUnconfirmed) && !isChosen {
			refused = append(refused, a)
		}
	}
	return cmp.Or(context.Cause(ctx), b.destinationError(ctx, refused))
}
