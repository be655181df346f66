package nodes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/auth/certs"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/text/textfile"
)

// certFlags are the flags of the commands that create certificates.
type certFlags struct {
	dir   string
	force bool
}

// Cert returns the command that creates certificates.
func Cert(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "cert",
		Short: "Create certificates for TLS",
		Long: `Creates a private CA and node certificates. Existing files are replaced only
with --force.`,
		Example: `  tesd cert ca
  tesd cert node n1 --host n1.example --host 10.0.0.1`,
	}
	c.AddCommand(certCA(a), certNode(a))
	return c
}

func (f *certFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.dir, "dir", ".", "`dir` for the certificates; created if it does not exist")
	c.Flags().BoolVar(&f.force, "force", false, "replace existing files")
}

func certCA(a *cli.App) *cobra.Command {
	var f certFlags
	c := &cobra.Command{
		Use:   "ca [flags]",
		Short: "Create a certificate authority (CA)",
		Long: `Writes a CA certificate to ca.crt and its private key to ca.key.

Warning: anyone with this key can join the cluster. Store it safely and never
copy it to a node.`,
		Example: `  tesd cert ca --dir certs`,
	}
	f.add(c)
	return a.Command(c, func(context.Context, []string) error {
		ca, err := certs.NewAuthority()
		if err != nil {
			return fmt.Errorf("creating the CA: %w", err)
		}
		return f.write(a, "ca", ca, func(p *cli.Page) {
			p.Line("Keep ca.key secret and off the nodes. Now create a certificate for each node, with its host names:")
			p.Line("  tesd cert node n1 --dir %s --host n1.example --host 10.0.0.1", phrase.ShellQuote(f.dir))
		})
	})
}

func certNode(a *cli.App) *cobra.Command {
	var f certFlags
	var hosts []string
	var caDir string
	c := &cobra.Command{
		Use:   "node ID [flags]",
		Short: "Create a node certificate",
		Long: `Writes a certificate for the node ID to ID.crt and its private key to ID.key,
signed by the CA in --ca-dir or --dir. It is valid for both HTTP and peer
connections.

To renew it, rerun the command with --force and copy both files to the node,
which reloads them.`,
		Example: `  tesd cert node n1 --host n1.example --host 10.0.0.1 --host localhost`,
	}
	f.add(c)
	c.Flags().StringVar(&caDir, "ca-dir", "", "`dir` containing ca.crt and ca.key, if different from --dir; only ca.crt is copied to --dir")
	c.Flags().StringSliceVar(&hosts, "host", nil, "`name` or IP address that clients use to reach the node; repeatable")
	return a.Command(c, func(_ context.Context, args []string) error {
		id := args[0]
		if err := cluster.CheckNodeID(id); err != nil {
			return cli.Usagef("%v", err)
		} else if strings.EqualFold(id, "ca") {
			return cli.Usagef("a node named %q would overwrite the CA's files", id)
		} else if len(hosts) == 0 {
			return cli.Usagef("--host is required: a name or IP address that clients use to reach the node")
		}
		for _, host := range hosts {
			if !isHost(host) {
				return cli.Usagef("--host %q is not a name or IP address; leave out the scheme and the port", host)
			}
		}
		ca, err := readCA(cmp.Or(caDir, f.dir))
		if err != nil {
			return err
		}
		node, err := ca.NewNode(id, hosts)
		if err != nil {
			return fmt.Errorf("signing with the CA in %s: %w", cmp.Or(caDir, f.dir), err)
		}
		if err := f.copyCA(ca.Cert); err != nil {
			return err
		}
		return f.write(a, id, node, func(p *cli.Page) {
			p.Line("Copy both files and ca.crt to a directory on the node, and start it with:")
			p.Line("  --node-id %s --tls-dir DIR", id)
			p.Line("Clients need ca.crt; pass it with --ca-file or TESD_CA_FILE.")
		})
	})
}

// isHost reports whether a certificate can name a host. Whatever is not an IP address becomes a DNS
// name, so a mistyped address such as 10.0.0.256 must not pass for one.
func isHost(host string) bool {
	isName := regexp.MustCompile(`^(\*\.)?[\w-]+(\.[\w-]+)*$`).MatchString(host)
	endsWithNumber := regexp.MustCompile(`\.\d+$`).MatchString(host)
	return net.ParseIP(host) != nil || isName && !endsWithNumber
}

// readCA reads the files that certCA wrote.
func readCA(dir string) (ca certs.PEM, err error) {
	if ca.Cert, err = textfile.ReadPEM(filepath.Join(dir, "ca.crt")); err == nil {
		ca.Key, err = textfile.ReadPEM(filepath.Join(dir, "ca.key"))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return ca, fmt.Errorf("there is no CA in %s; create one with: tesd cert ca --dir %[1]s", phrase.ShellQuote(dir))
	}
	return ca, err
}

// copyCA makes sure that ca.crt in the directory contains the CA's certificate.
func (f *certFlags) copyCA(cert []byte) error {
	path := filepath.Join(f.dir, "ca.crt")
	if old, err := textfile.ReadPEM(path); bytes.Contains(old, bytes.TrimSpace(cert)) {
		return nil
	} else if err == nil {
		return fmt.Errorf("%s belongs to a different CA; remove it, or append the new CA's certificate", path)
	}
	if err := os.MkdirAll(f.dir, 0o755); err != nil {
		return err
	}
	return cli.ReplaceFile(path, cert, 0o644)
}

// write writes a certificate and its key to files, and says what to do next.
func (f *certFlags) write(a *cli.App, name string, c certs.PEM, next func(*cli.Page)) error {
	cert, key := filepath.Join(f.dir, name+".crt"), filepath.Join(f.dir, name+".key")
	for _, path := range []string{cert, key} {
		if err := cli.CheckReplaceable(path); err != nil { // before the key is replaced without its certificate
			return err
		}
		if _, err := os.Lstat(path); err == nil && !f.force {
			return fmt.Errorf("%s already exists; use --force to replace it", path)
		}
	}
	a.TellOfLink(key)
	a.TellOfLink(cert)
	err := os.MkdirAll(f.dir, 0o755)
	if err == nil {
		err = cli.ReplaceFile(key, c.Key, 0o600)
	}
	if err == nil {
		err = cli.ReplaceFile(cert, c.Cert, 0o644)
	}
	if err != nil {
		return fmt.Errorf("writing the certificate: %w", err)
	}
	return a.Print(cli.FormatTable, nil, func(p *cli.Page) {
		p.Line("Created %s and %s, valid until %s.", cert, key, c.Until.Format(time.DateOnly))
		next(p)
	})
}
