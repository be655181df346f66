package releasetool

import (
	"context"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
)

// A packedArchive is what a dry run prints about an archive.
type packedArchive struct {
	EntityID string `json:"entityId"`
	Name     string `json:"name"`
	Size     int64  `json:"size"`
	Files    int    `json:"files"`
}

// dryRun rehearses the release, and prints the plan and the archives.
func (p *publisher) dryRun(ctx context.Context) error {
	if !p.options.Offline {
		err := connectForPlan(ctx, p.Remote, &p.options)
		if err != nil && p.options.Client != nil { // the checkout is at fault
			return err
		} else if err != nil {
			p.Tell("tesd: warning: planning offline, because the cluster cannot be used: %s\n", cli.Printable(err.Error()))
		}
	}
	p.options.Push = p.pushes()
	rehearsal, err := publish.DryRun(ctx, p.options, p)
	if err != nil {
		return p.explain(err)
	}
	result := struct {
		*plan.Plan
		Archives []packedArchive `json:"archives"`
	}{rehearsal.Plan, []packedArchive{}}
	var rows [][]string
	for _, a := range rehearsal.Archives {
		result.Archives = append(result.Archives, packedArchive{a.Package.ID, a.Name, a.Size, a.Files})
		rows = append(rows, []string{a.Package.ID, a.Name, humanize.Bytes(uint64(a.Size)), fmt.Sprint(a.Files)})
	}
	err = p.Print(p.Format, result, func(page *cli.Page) {
		writePlan(p.Remote, page, rehearsal.Plan)
		if rows != nil {
			fmt.Fprint(page, "\n")
			page.Table([]string{"PACKAGE", "ARCHIVE", "SIZE", "FILES"}, rows)
		}
	})
	if len(rehearsal.Releases) > 0 {
		p.Tell("tesd: this was a dry run, so nothing was released%s\n", p.uncheckedByDryRun())
		if p.options.Client != nil {
			warnIfFull(ctx, p.App, p.options.Client)
		}
	}
	return err
}

// uncheckedByDryRun returns the end of a sentence that says why a dry run has no archives, or "".
func (p *publisher) uncheckedByDryRun() string {
	switch {
	case p.hasCommand():
		return ", and COMMAND did not run"
	case !p.options.Upload:
		return "; to pack and inspect the packages too, add --upload"
	}
	return ""
}

// warnIfFull is for a dry run that plans new versions without asking the cluster. It stays silent if the cluster does not
// respond in time.
func warnIfFull(ctx context.Context, a *cli.App, c *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	status, err := c.Cluster(ctx)
	if err == nil && status.State != nil && status.State.Full {
		a.Tell("tesd: warning: the cluster refuses new versions, because its state is full. Run \"tesd status\" to see how to make room.\n")
	}
}
