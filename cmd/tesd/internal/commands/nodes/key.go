package nodes

import (
	"context"
	"encoding/base64"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// Key returns the command for the signing key of the cluster.
func Key(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "key",
		Short: "List or rotate signing keys",
		Long:  "Lists the public keys that verify signatures, or rotates the signing key.",
		Example: `  tesd key list
  tesd key rotate`,
	}
	c.AddCommand(keyList(a), keyRotate(a))
	return c
}

func keyList(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "list [flags]",
		Short: "Show the public keys of the cluster",
		Long: `Shows the cluster's public keys, starting with the current one. Pass them to
"tesd verify --public-key" to check signatures. A signing key shorter than 32
bytes has no public key.`,
		Example: `  tesd key list`,
	}
	r := a.RemoteCluster(c)
	r.AddStale(c)
	return a.Command(c, func(ctx context.Context, _ []string) error {
		return cli.CallAndPrint(r, func(c *client.Client) (*client.KeysResponse, error) { return c.Keys(ctx, r.Freshness()...) }, writeKeys)
	})
}

func keyRotate(a *cli.App) *cobra.Command {
	var req client.RotateKeyRequest
	c := &cobra.Command{
		Use:   "rotate [flags]",
		Short: "Rotate the signing key",
		Long: `Switches the cluster to the next signing key. First save that key outside the
cluster, because a restore will need it. Then do a rolling restart with the key
in VERSION_SIGNING_KEY_NEXT (the --signing-key-env variable plus _NEXT). Old
signatures stay valid.

Warning: earlier backups still need the old key, so take a new backup
afterwards.

The command fails if a node lacks the key or is unreachable. With --force, it
proceeds anyway, and those nodes serve no requests until they are restarted with
the key.`,
		Example: `  tesd key rotate`,
	}
	r := a.RemoteCluster(c)
	c.Flags().BoolVar(&req.Force, "force", false, "proceed even if some nodes lack the key or are unreachable")
	return a.Command(c, func(ctx context.Context, _ []string) error {
		return cli.CallAndPrint(r, func(c *client.Client) (*client.KeysResponse, error) {
			resp, err := c.RotateKey(ctx, req)
			switch {
			case err != nil:
			case resp.Unchanged:
				a.Tell("Nothing has changed, because the cluster already signs with the key in %s.\n", cli.DefaultKeyEnv+cli.NextKeyEnv)
			default:
				a.Tell("Make sure that the new key is saved outside the cluster, because a restore will need it.\n")
				a.Tell("Earlier backups still need the old key. Take a new backup now, and keep the old key for as long as you keep those backups.\n")
			}
			return resp, err
		}, writeKeys)
	})
}

func writeKeys(p *cli.Page, resp *client.KeysResponse) {
	var rows [][]string
	for _, key := range resp.Keys {
		rows = append(rows, []string{key.KeyID, key.Algorithm, base64.StdEncoding.EncodeToString(key.PublicKey)})
	}
	p.Table([]string{"KEY", "ALGORITHM", "PUBLIC KEY"}, rows)
}
