package nodes

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// Node returns the command that changes the members of the cluster.
func Node(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "node",
		Short: "Add or remove a node, or change the leader",
		Long:  "Changes the cluster's membership or leader, and then prints its status.",
		Example: `  tesd node add n4=127.0.0.1:9004
  tesd node remove n4
  tesd node transfer n2`,
	}
	c.AddCommand(nodeAdd(a), nodeRemove(a), nodeTransfer(a))
	return c
}

func nodeAdd(a *cli.App) *cobra.Command {
	var req client.NodeRequest
	c := &cobra.Command{
		Use:   "add ID=RAFT_ADDRESS [flags]",
		Short: "Add a node to the cluster",
		Long: `Adds the node at RAFT_ADDRESS to the cluster. Start the node first, with an
empty data directory and --join. It becomes a voter once it has caught up,
unless its state-limit is too low to hold the current state. If ID is already a
member, the command updates its address.

If a node has lost its disk, use --replace. This removes the old member first,
provided that it no longer responds.`,
		Example: `  tesd node add n4=127.0.0.1:9004
  tesd node add n2=127.0.0.1:9002 --replace`,
	}
	r := a.RemoteCluster(c)
	c.Flags().BoolVar(&req.Replace, "replace", false, "replace the member with this id after it has lost its disk")
	return a.Command(c, func(ctx context.Context, args []string) error {
		id, address, ok := strings.Cut(args[0], "=")
		if !ok || id == "" || address == "" {
			return cli.Usagef("%q is not ID=RAFT_ADDRESS, such as n4=127.0.0.1:9004", args[0])
		}
		if err := errors.Join(cluster.CheckNodeID(id), cluster.CheckAddress(address)); err != nil {
			return cli.Usagef("%s", strings.ReplaceAll(err.Error(), "\n", "; "))
		}
		req.ID, req.Address = id, address
		return cli.CallAndPrint(r, func(c *client.Client) (*client.ClusterStatus, error) {
			status, err := c.AddNode(ctx, req)
			if err == nil {
				warnOfLimit(a, status, id)
			}
			return status, err
		}, writeStatus)
	})
}

// warnOfLimit prints a new node's warnings about its state-limit. Its other warnings are normal while it joins.
func warnOfLimit(a *cli.App, status *client.ClusterStatus, id string) {
	for _, n := range status.Nodes {
		for line := range strings.Lines(n.Warning) {
			if n.ID == id && strings.Contains(line, "state-limit") {
				a.Tell("tesd: warning: %s: %s\n", id, cli.Printable(strings.TrimSpace(line)))
			}
		}
	}
}

func nodeRemove(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "remove ID [flags]",
		Short: "Remove a node from the cluster",
		Long: `Removes a node, whether or not it is running. If the node is the leader, it
transfers leadership first. The command fails if the remaining nodes would have
no quorum. Stop the node afterwards.`,
		Example: `  tesd node remove n4`,
	}
	r := a.RemoteCluster(c)
	c.ValidArgsFunction = cli.CompleteOne(completeNode(r))
	return a.Command(c, func(ctx context.Context, args []string) error {
		return cli.CallAndPrint(r, func(c *client.Client) (*client.ClusterStatus, error) { return c.RemoveNode(ctx, args[0]) }, writeStatus)
	})
}

func nodeTransfer(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "transfer [ID] [flags]",
		Short: "Transfer leadership to another node",
		Long:  "Transfers leadership to the node ID, or by default to the most up-to-date voter.",
		Example: `  tesd node transfer
  tesd node transfer n2`,
	}
	r := a.RemoteCluster(c)
	c.ValidArgsFunction = cli.CompleteOne(completeNode(r))
	return a.Command(c, func(ctx context.Context, args []string) error {
		req := client.TransferRequest{To: strings.Join(args, "")}
		return cli.CallAndPrint(r, func(c *client.Client) (*client.ClusterStatus, error) { return c.TransferLeadership(ctx, req) }, writeStatus)
	})
}

// completeNode completes the id of a node.
func completeNode(r *cli.Remote) cobra.CompletionFunc {
	return r.Complete(func(ctx context.Context, c *client.Client, _ string) (found []cobra.Completion) {
		if resp, err := c.Cluster(ctx); err == nil {
			for _, n := range resp.Nodes {
				found = append(found, cobra.CompletionWithDesc(n.ID, cli.Printable(cli.OrDash(n.Role)+" "+n.Address)))
			}
		}
		return found
	})
}
