package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// A Remote holds the connection flags of a command, and creates the client from them.
type Remote struct {
	*App
	Format string                 // the value of --output
	Given  func(flag string) bool // reports whether the command line has a flag

	endpoints, registry string
	caFile              string
	timeout             time.Duration
	tokenFile, identity string
	insecure            bool   // a token may be sent over plain HTTP
	stale               bool   // reads may see old data
	allRegistries       bool   // see addAllRegistries
	ignoresRegistry     bool   // the selected registry does not affect the result
	key                 string // the idempotency key of a write
	keyEnv, keyFile     string // where the signing key is, for commands that check signatures
	publicKeys          []string
	replayEffect        string // what a repeated write has changed nevertheless, as a sentence
	product             string // the entity for which the command has read contents

	connection func() (connection, error) // resolved on first use, because a token file may be a pipe
}

// Remote adds the flags of a command that reads a registry.
func (a *App) Remote(c *cobra.Command) *Remote {
	r := &Remote{App: a, Given: c.Flags().Changed}
	r.connection = sync.OnceValues(r.resolve)
	var flags pflag.FlagSet
	flags.StringVar(&r.endpoints, "endpoints", "", "comma-separated `URLs` of the nodes; also TESD_ENDPOINTS, tesd.yaml or \"tesd login\" (defaults to the \"tesd dev\" cluster)")
	flags.StringVar(&r.caFile, "ca-file", "", "CA certificate `file`; also TESD_CA_FILE (defaults to the system's CAs)")
	flags.StringVar(&r.registry, "registry", "", "registry `id`; also TESD_REGISTRY or tesd.yaml")
	flags.DurationVar(&r.timeout, "timeout", client.DefaultTimeout, "timeout for each call, including retries")
	flags.StringVar(&r.tokenFile, "token-file", "", "read the token from this `file` instead of TESD_TOKEN")
	flags.StringVar(&r.identity, "identity", "", "send this job's OIDC token from a CI `system`: github or github:AUDIENCE")
	flags.BoolVar(&r.insecure, "insecure", false, "allow sending the token over plain HTTP")
	flags.VisitAll(func(f *pflag.Flag) {
		f.Annotations = map[string][]string{connectionFlag: nil}
		c.Flags().AddFlag(f)
	})
	completeFlag(c, "registry", r.completeRegistry())
	addFormat(c, &r.Format)
	return r
}

// RemoteWrite adds the flags of a command that changes a registry.
func (a *App) RemoteWrite(c *cobra.Command) *Remote {
	r := a.Remote(c)
	c.Flags().StringVar(&r.key, "idempotency-key", "",
		"`key` that makes retries safe; also TESD_IDEMPOTENCY_KEY (default random)")
	return r
}

// remoteCluster adds the flags of a command that is about the cluster and not about a registry.
func (a *App) remoteCluster(c *cobra.Command) *Remote {
	r := a.Remote(c)
	r.ignoresRegistry = true
	c.Flags().Lookup("registry").Hidden = true
	return r
}

// AddStale adds the flag of commands that can read without a quorum.
func (r *Remote) AddStale(c *cobra.Command) {
	c.Flags().BoolVar(&r.stale, "stale", false, "allow a stale read, which works without a quorum")
}

// addAllRegistries adds the flag that makes a command cover every registry that the token may read.
func (r *Remote) addAllRegistries(c *cobra.Command, usage string) {
	c.Flags().BoolVarP(&r.allRegistries, "all-registries", "A", false, usage)
}

// Freshness returns the read options for --stale.
func (r *Remote) Freshness() []client.ReadOption {
	if r.stale {
		return []client.ReadOption{client.Stale()}
	}
	return nil
}

// Client creates a client for the connection.
func (r *Remote) Client() (*client.Client, error) { return r.clientOf(r.RegistryID()) }

// clientOf creates a client for another registry of the same cluster.
func (r *Remote) clientOf(registry string) (*client.Client, error) {
	return r.clientAt(r.endpointList(), registry)
}

// clientAt is like clientOf, but tries the endpoints in the given order.
func (r *Remote) clientAt(endpoints []string, registry string) (*client.Client, error) {
	options, err := r.security()
	if err != nil {
		return nil, err
	}
	options = append(options, client.WithRegistry(registry), client.WithTimeout(r.timeout), client.WithSlowCall(slowCall, r.tellWaiting))
	c, err := client.New(endpoints, options...)
	if err != nil {
		problems := strings.ReplaceAll(strings.TrimPrefix(err.Error(), "making a tesd client: "), "\n", "; ")
		return nil, Usagef("%s%s", problems, r.TokenAdvice(err))
	}
	r.suggest = func(ctx context.Context, e *client.Error) string { return suggestID(ctx, c, registry, e) }
	return c, nil
}

// slowCall is how long a command waits for the cluster before it says so.
const slowCall = 2 * time.Second

func (a *App) tellWaiting(endpoint string, last *client.Error) {
	if last != nil {
		a.Tell("Waiting for the cluster: %s\n", Printable(reasonOf(last)))
	} else {
		a.Tell("Waiting for a response from %s.\n", Printable(cmp.Or(endpoint, "the cluster")))
	}
}

// writeClient creates the client, and the option that gives a write its idempotency key.
func (r *Remote) writeClient() (*client.Client, client.WriteOption, error) {
	key := cmp.Or(r.key, r.Getenv("TESD_IDEMPOTENCY_KEY"))
	if key != "" {
		if err := fsm.CheckKey(key); err != nil {
			return nil, nil, Usagef("%v", err)
		}
	}
	c, err := r.Client()
	return c, client.IdempotencyKey(key), err
}

// CallAndPrint calls the cluster and prints the response.
func CallAndPrint[T any](r *Remote, call func(*client.Client) (T, error), table func(*Page, T)) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	resp, err := call(c)
	if err != nil {
		return err
	}
	return r.Print(r.Format, resp, func(p *Page) { table(p, resp) })
}

// WriteAndPrint sends a write to the cluster and prints the response.
func WriteAndPrint[T any](r *Remote, send func(*client.Client, client.WriteOption) (T, error), table func(*Page, T)) error {
	c, key, err := r.writeClient()
	if err != nil {
		return err
	}
	resp, err := send(c, key)
	if err != nil {
		return err
	}
	o := outcomeOf(resp)
	if o.replayed {
		r.Tell("%s\n", cmp.Or(r.replayEffect, "This request was already applied; showing the original result."))
	} else if o.revision == 1 && o.transactionID != "" && r.namesRegistry() { // the id may be a typo
		r.Tell("Created the new registry %s.\n", Printable(o.registry))
	} else if o.revision == 0 && r.Given("dry-run") && r.namesRegistry() {
		r.Tell("This would create the new registry %s.\n", Printable(o.registry))
	}
	r.tellWarning(warningOf(resp))
	r.warnOfMissingContents(missingContentsOf(resp))
	if err := r.Print(r.Format, resp, func(p *Page) { table(p, resp) }); err != nil {
		return fmt.Errorf("the write succeeded and registry %s is at revision %d, but %w", o.registry, o.revision, err)
	}
	return nil
}

// namesRegistry reports whether a registry other than the default one is selected.
func (r *Remote) namesRegistry() bool {
	return r.RegistryID() != "" && r.RegistryID() != client.DefaultRegistry
}

// outcome is what the responses to all writes have in common.
type outcome struct {
	registry      string
	revision      uint64
	transactionID string
	keyID         string
	replayed      bool // this is the stored response to an earlier request
}

func outcomeOf(resp any) outcome {
	switch r := resp.(type) {
	case *client.BumpResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	case *client.ReserveResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	case *client.BatchResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	case *client.MigrateResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	case *client.ApplyResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	case *client.RegistryWriteResponse:
		return outcome{registry: r.RegistryID, revision: r.Revision, replayed: r.Replayed}
	case *client.EntityWriteResponse:
		return outcome{r.RegistryID, r.Revision, r.TransactionID, r.KeyID, r.Replayed}
	}
	panic(fmt.Sprintf("%T is not the response to a write", resp))
}

// tellWarning prints a warning from the cluster, unless it is empty.
func (a *App) tellWarning(warning string) {
	if warning != "" {
		a.Tell("tesd: warning: %s\n", Printable(warning))
	}
}

// warningOf returns the warning in the response to a dry run, or "".
func warningOf(resp any) string {
	switch r := resp.(type) {
	case *client.BumpResponse:
		return r.Warning
	case *client.ReserveResponse:
		return r.Warning
	case *client.BatchResponse:
		return r.Warning
	case *client.ApplyResponse:
		return r.Warning
	}
	return ""
}
