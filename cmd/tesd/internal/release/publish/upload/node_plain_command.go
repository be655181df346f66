package upload

import (
	"cmp"
	"context"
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
	if u.Ecosystem != workspace.NPM || call == "" || matches(`(?i):registry|(user|global)config|prefix|scope[ =]|\bHOME=`, call) {
		return false
	}
	_, err := exec.LookPath("npm") // a job that only proposes may lack it
	return err == nil
}

// A plainLocator asks npm where plain commands upload.
type plainLocator struct {
	bare string // the first folder without settings of its own, which answers for all of them
}

// locate returns npm for an upload, and the index of its settings. isChosen reports whether the
// command names an index that replaces that one.
func (l *plainLocator) locate(ctx context.Context, c *Checkout, u OwnUpload) (_ manager, x index, isChosen bool) {
	n := npmHome().open(target{c, u.Artifact, workspace.Manager{Name: "npm"}}).(npm)
	dir := n.settingsDir()
	if !c.has(dir, ".npmrc") {
		l.bare = cmp.Or(l.bare, dir)
		dir = l.bare
	}
	x = n.indexOfNPM(ctx, command{dir: dir})
	obeysFlag := x.isGeneral || x.isAt(n.ownRegistry()) // the registry of a scope beats --registry
	return n, x, obeysFlag && matches(`(?i)--reg|registry=`, u.Command.plainCall(u.Artifact))
}
