package upload

import (
	"context"
	"path"
	"regexp"
	"strings"

	"github.com/tesd/tesd/internal/text/textfile"
)

func (p pnpm) installation() Installation {
	major, isPinned := p.jobVersion()
	i := p.installationFromNPM(strings.TrimSuffix("@"+major, "@"))
	if isPinned {
		return i
	}
	i.Advice = []string{"Name your version of pnpm in the field packageManager of " + path.Join(p.Root, "package.json") + ".\n" +
		"Without it, the job may install a version that refuses your dependencies, or cannot stage."}
	if p.settings(p.Root, "pnpm-workspace.yaml").Get("registries") != nil {
		i.Advice = append(i.Advice, "pnpm 10 ignores the setting registries when it uploads.\n"+
			"If you name a later version, delete the new pipeline and run this command again, so that the job logs in to the right registry.")
	}
	return i
}

// jobVersion returns the major version of pnpm that a generated job installs, or "" for the latest.
// The latest refuses some dependencies that earlier ones accept, so the job takes one that writes
// the format of the lock file: "lockfileVersion: '6.0'" gives "8". If the workspace has pinned a
// version, pnpm switches to that one by itself.
func (p pnpm) jobVersion() (major string, isPinned bool) {
	packageJSON := p.PackageJSON(p.Root)
	if packageJSON.Get("packageManager") != nil || packageJSON.Get("devEngines", "packageManager") != nil {
		return "", true
	}
	lock, _ := textfile.Read(p.path(path.Join(p.Root, "pnpm-lock.yaml"))) // it may be missing
	format := regexp.MustCompile(`(?m)^lockfileVersion: '?(\d+)`).FindStringSubmatch(string(lock))
	if format == nil {
		return "", false
	}
	return map[string]string{"5": "7", "6": "8", "9": "10"}[format[1]], false
}

func (p pnpm) login(ctx context.Context, to index) Login {
	l := p.npmrcJobLogin(ctx, to)
	l.UsesNPM, _ = p.usesNPM(ctx) // only a query can fail
	l.NPMRC = path.Join(p.Root, ".npmrc")
	return l
}
