package nodes

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Status returns the command that shows the nodes of the cluster.
func Status(a *cli.App) *cobra.Command {
	var ready, strict, checks bool
	c := &cobra.Command{
		Use:   "status [flags]",
		Short: "Show the health of the cluster",
		Long: `Says whether the cluster accepts writes, and what is wrong with it. Then it
shows each node's role and progress, and in a terminal its release, followed by
the watchers of the best-informed node. It queries all --endpoints and works
without a quorum.

With --ready, the exit code is 5 unless all endpoints belong to one cluster that
has a ready leader. A full cluster passes, because it still accepts writes that
free up space. With --strict, the exit code is 5 on any problem or warning. With
--checks, it is 5 unless a node is ready; this needs no token, which makes it
suitable for container health checks.

STATE is a hash of the data. Nodes with the same APPLIED but a different STATE
have diverged.`,
		Example: `  tesd status
  tesd status --endpoints http://127.0.0.1:8002 -o json
  until tesd status --ready; do sleep 1; done`,
	}
	r := a.RemoteCluster(c)
	c.Flags().BoolVar(&ready, "ready", false, "fail unless the cluster has a ready leader")
	c.Flags().BoolVar(&strict, "strict", false, "fail if there is any problem or warning")
	c.Flags().BoolVar(&checks, "checks", false, "only show the checks of one node, and fail unless it is ready")
	return a.Command(c, func(ctx context.Context, _ []string) error {
		if checks && strict {
			return cli.Usagef("--checks shows no warnings, so it cannot be combined with --strict")
		}
		if checks {
			return printChecks(ctx, r)
		}
		d, err := diagnose(ctx, r)
		if err != nil {
			return err
		}
		if d.hasReadyLeader {
			addFrozen(ctx, r, d)
		}
		if err := a.Print(r.Format, d, func(p *cli.Page) { writeDiagnosis(p, d) }); err != nil {
			return err
		}
		switch problems, warnings := len(d.Problems), len(d.warnings()); {
		case ready && d.mixesClusters: // after a restore, the ready leader may be that of the old cluster
			return cli.NewError(cli.ExitUnavailable, "the endpoints belong to different clusters")
		case (ready || strict) && !d.hasReadyLeader && d.AcceptsWrites:
			return cli.NewError(cli.ExitUnavailable, "the leader is not ready")
		case (ready || strict) && !d.hasReadyLeader:
			return cli.NewError(cli.ExitUnavailable, "the cluster does not accept writes")
		case strict && problems+warnings > 0:
			text := "the cluster has " + cli.Count(problems, "problem", "problems") + " and " + cli.Count(warnings, "warning", "warnings")
			return cli.NewError(cli.ExitUnavailable, text)
		}
		return nil
	})
}

// printChecks prints the readiness checks of the first ready endpoint.
func printChecks(ctx context.Context, r *cli.Remote) error {
	if r.Format != cli.FormatTable {
		return cli.Usagef("--checks prints only text")
	}
	c, err := r.Client()
	if err != nil {
		return err
	}
	report, err := c.Ready(ctx)
	if refused, ok := errors.AsType[*client.Error](err); ok {
		for _, e := range append([]*client.Error{refused}, refused.Others...) {
			e.Message = cmp.Or(failedChecks(e.Message), e.Message)
		}
	}
	if err != nil {
		return err
	}
	return r.Print(cli.FormatTable, nil, func(p *cli.Page) {
		for line := range strings.Lines(report) {
			p.Line("%s", strings.TrimSpace(line))
		}
	})
}

// failedChecks returns the checks that have failed according to a node's report, or "".
func failedChecks(report string) string {
	var failed []string
	for line := range strings.Lines(report) {
		if check, ok := strings.CutPrefix(line, "[-]"); ok {
			failed = append(failed, strings.TrimSpace(check))
		}
	}
	return strings.Join(failed, "; ")
}

func writeDiagnosis(p *cli.Page, d *diagnosis) {
	p.Line("%s", d.headline())
	for _, problem := range d.Problems {
		p.Line("%s", problem)
	}
	writeFrozen(p, d.FrozenRegistries, d.generalFreezes)
	for _, warning := range d.warnings() {
		p.Line("Warning: %s", warning)
	}
	p.Gap()
	writeStatus(p, d.ClusterStatus)
}

// headline says whether the cluster accepts writes.
func (d *diagnosis) headline() string {
	switch {
	case d.mixesClusters:
		return "Do not write through these endpoints."
	case !d.hasReadyLeader && !d.AcceptsWrites:
		return "The cluster does not accept writes."
	case d.isFull():
		return "The cluster does not accept writes, except those that free up space."
	case len(d.FrozenRegistries) > 0:
		return "The cluster accepts all writes except new releases in frozen registries."
	case len(d.Problems) > 0:
		return "The cluster accepts writes."
	}
	return "The cluster accepts writes, and all its nodes are ready."
}

// writeFrozen says which registries are frozen, if any are. general has the reasons of the general freezes.
func writeFrozen(p *cli.Page, ids, general []string) {
	const maxNamed = 5
	n := len(ids)
	if n > maxNamed {
		ids = append(ids[:maxNamed:maxNamed], cli.Count(n-maxNamed, "other", "others"))
	}
	var advice string
	switch {
	case slices.Contains(general, cluster.RolledBackReason): // the cluster's own warning has the ways on
		advice = "Before you unfreeze, read the warning below."
	case slices.Contains(general, cluster.RestoredReason):
		advice = `The cluster was restored, so first record any missing versions. Then run "tesd registry unfreeze -A", and restart your backups.`
	case len(general) > 0:
		advice = "To resume: tesd registry unfreeze -A"
	case n == 1:
		advice = "To resume: tesd registry unfreeze --registry " + ids[0]
	default:
		advice = "To resume one: tesd registry unfreeze --registry NAME"
	}
	if n == 1 {
		p.Line("Registry %s is frozen and refuses new releases. %s", ids[0], advice)
	} else if n > 1 {
		p.Line("%d registries are frozen and refuse new releases: %s. %s", n, phrase.AllOf(ids), advice)
	}
}

// warnings returns the warnings about the cluster, and then those of the nodes, grouped by text.
func (d *diagnosis) warnings() []string {
	var lines []string
	on := make(map[string][]string) // ids of nodes by what they warn of
	for _, n := range d.Nodes {
		for line := range strings.Lines(n.Warning) {
			line = strings.TrimSpace(line)
			if on[line] == nil {
				lines = append(lines, line)
			}
			on[line] = append(on[line], n.ID)
		}
	}
	for i, line := range lines {
		lines[i] = phrase.AllOf(on[line]) + ": " + line
	}
	return slices.Concat(d.Warnings, lines)
}

// roomText returns the size of the state beside its limit, or "" if the report lacks it.
func roomText(s *client.StateStatus) string {
	switch {
	case s == nil:
		return ""
	case s.Limit == 0:
		return humanize.IBytes(uint64(s.Bytes)) + ", without a state-limit"
	}
	return humanize.IBytes(uint64(s.Bytes)) + ", with a state-limit of " + humanize.IBytes(uint64(s.Limit))
}

func writeStatus(p *cli.Page, s *client.ClusterStatus) {
	level := ""
	if s.Level > 0 {
		level = cli.Number(s.Level)
	}
	historyKeep := ""
	if s.HistoryKeep > 0 {
		historyKeep = cli.Number(s.HistoryKeep)
	}
	backup := ""
	if s.BackupCompleteUntil > 0 {
		backup = "continuous, complete until " + cli.TimeText(s.BackupCompleteUntil)
	}
	p.Facts("cluster", cmp.Or(s.ClusterID, "-"), "leader", cmp.Or(s.Leader, "-"), "term", cli.Number(s.Term), "level", level,
		"history-keep", historyKeep, "state", roomText(s.State), "backup", backup)
	p.Gap()
	var rows [][]string
	for _, n := range s.Nodes {
		state := cli.OrDash(n.StateHash)
		rows = append(rows, []string{
			n.ID, cli.OrDash(n.Role), cli.YesNo(n.Voter), n.Address, cli.OrDash(n.HTTPAddress), cli.YesNo(n.Reachable),
			cli.OrDash(n.CommitIndex), cli.OrDash(n.AppliedIndex), state[:min(len(state), 12)],
		})
	}
	header := []string{"NODE", "ROLE", "VOTER", "RAFT", "HTTP", "REACHABLE", "COMMIT", "APPLIED", "STATE"}
	if p.IsTerminal() { // scripts rely on the columns of a pipe
		header = append(header, "VERSION")
		for i, n := range s.Nodes {
			rows[i] = append(rows[i], cmp.Or(n.Version, "-"))
		}
	}
	p.Table(header, rows, "COMMIT", "HTTP")
	if len(s.Connections) == 0 {
		return
	}
	rows = nil
	for _, c := range s.Connections {
		rows = append(rows, []string{
			c.ID, c.RegistryID, c.RemoteAddress, cli.TimeText(c.ConnectedAt), cli.TimeText(c.LastActivity), cli.Number(c.Revision),
		})
	}
	p.Gap()
	p.Table([]string{"CONNECTION", "REGISTRY", "FROM", "SINCE", "LAST ACTIVITY", "REVISION"}, rows)
}
