package cli

import (
	"context"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
	"golang.org/x/mod/module"
)

// releaseVersion is the newest release in CHANGELOG.md, and "tesd publish" writes it. Builds of later commits have the same
// version and another revision.
const releaseVersion = "0.15.0"

// build describes how the binary was built.
type build struct {
	Version  string `json:"version"`
	Revision string `json:"revision,omitempty"` // of the source
	Time     string `json:"time,omitempty"`     // of that revision
	Modified bool   `json:"modified,omitempty"` // the source differed from the revision
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// Version returns the command that shows how the binary was built.
func Version(a *App) *cobra.Command {
	var format string
	c := &cobra.Command{
		Use:   "version [flags]",
		Short: "Show the version of tesd",
		Long:  `Shows the version of this binary, its source revision, and the Go version.`,
		Example: `  tesd version
  tesd version -o json`,
		Annotations: map[string]string{ForEntity: "tesd get"},
	}
	AddFormat(c, &format)
	return a.Command(c, func(context.Context, []string) error {
		b := ReadBuild()
		return a.Print(format, b, func(p *Page) {
			revision := b.Revision
			if b.Modified {
				revision += ", modified"
			}
			p.Facts("tesd", b.Version, "revision", revision, "time", b.Time, "go", b.Go, "platform", b.Platform)
		})
	})
}

// ReadBuild returns the release, and what the Go toolchain recorded in the binary.
func ReadBuild() build {
	b := build{Version: releaseVersion, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	settings := make(map[string]string)
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	b.Revision, b.Time, b.Modified = settings["vcs.revision"], settings["vcs.time"], settings["vcs.modified"] == "true"
	if b.Revision == "" { // "go install" of a commit without a tag records it only in the version
		b.Revision, _ = module.PseudoVersionRev(info.Main.Version)
	}
	return b
}
