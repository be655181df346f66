package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/cli/logins"
	"github.com/tesd/tesd/internal/durable"
	"github.com/tesd/tesd/internal/text/textfile"
	"github.com/tesd/tesd/internal/wire"
	"golang.org/x/term"
)

// Login returns the command that saves a token.
func Login(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "login [flags]",
		Short: "Save a token for a cluster",
		Long: `Reads a token from a prompt, standard input or --token-file, checks it, and
saves it with the endpoints and the CA in ~/.config/tesd/logins.json. The token
is sent only to those endpoints. The most recent login is the default cluster.`,
		Example: `  tesd login --endpoints https://n1.example,https://n2.example --ca-file ca.pem
  tesd login < token`,
	}
	r := a.RemoteCluster(c)
	cli.HideFlags(c, "output", "identity")
	return a.Command(c, func(ctx context.Context, _ []string) error {
		if r.Identity != "" {
			return cli.Usagef("tokens from --identity expire within minutes, so they cannot be saved")
		}
		conn, err := r.Settings()
		if err != nil {
			return err
		}
		where := cli.Printable(strings.Join(conn.Endpoints, ", "))
		if r.TokenFile == "" {
			r.TokenFile = "-" // for errors, which say where the token came from
			if conn.Token, err = readToken(a, where); err != nil {
				return err
			}
		}
		conn.Identity, conn.Login.Insecure = "", false
		r.UseConnection(conn)
		if err := checkToken(ctx, r); err != nil {
			return err
		}
		conn.Logins.Add(logins.Login{Endpoints: conn.Endpoints, Token: conn.Token, CA: cmp.Or(conn.CA, conn.Login.CA), Insecure: conn.Insecure})
		if err := saveLogins(conn.Logins); err != nil {
			return fmt.Errorf("saving the token: %w", err)
		}
		a.Tell("Logged in to %s. The token is saved in %s.\n", where, conn.Logins.Path)
		if a.Getenv("TESD_TOKEN") != "" {
			a.Tell("TESD_TOKEN is set and takes precedence over the saved token.\n")
		}
		return nil
	})
}

// readToken reads a token from standard input. On a terminal, it prompts and does not echo.
func readToken(a *cli.App, where string) (string, error) {
	read := func() ([]byte, error) { return io.ReadAll(io.LimitReader(a.Stdin, 1<<16)) }
	if file, ok := a.Stdin.(*os.File); ok {
		fd := int(file.Fd())
		if state, err := term.GetState(fd); err == nil {
			a.Tell("Token for %s: ", where)
			defer a.Tell("\n")
			defer term.Restore(fd, state) // also after Ctrl-C
			read = func() ([]byte, error) { return term.ReadPassword(fd) }
		}
	}
	text, err := a.Interruptible(read)
	if err == nil {
		text, _, err = textfile.Decode(text)
	}
	words := strings.Fields(string(text))
	if err != nil {
		return "", fmt.Errorf("reading the token: %w", err)
	} else if len(words) != 1 {
		return "", cli.Usagef("expected one token on standard input; \"tesd token create\" creates one")
	}
	return words[0], nil
}

// checkToken returns an error unless the cluster knows the token, whatever its rights.
func checkToken(ctx context.Context, r *cli.Remote) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	list, err := c.Tokens(ctx)
	switch {
	case wire.HasCode(err, client.CodeForbidden):
		return nil
	case wire.HasCode(err, client.CodeUnauthenticated):
		return cli.NewError(cli.ExitNotAllowed, "the token is unknown, expired or revoked; nothing was saved (UNAUTHENTICATED)")
	case err == nil && len(list.Tokens) == 1 && list.Tokens[0].Name == "anonymous":
		r.Tell("This cluster has no tokens yet, so it ignores this one.\n")
	}
	return err
}

// Logout returns the command that removes a saved token.
func Logout(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "logout [flags]",
		Short: "Remove a saved token",
		Long: `Removes the credentials that "tesd login" saved for the cluster that other
commands would use. The token stays valid until you revoke it with
"tesd token revoke".`,
		Example: `  tesd logout
  tesd logout --endpoints https://n1.example`,
	}
	r := a.RemoteCluster(c)
	cli.HideFlags(c, "output", "identity", "token-file", "ca-file", "insecure", "timeout")
	return a.Command(c, func(context.Context, []string) error {
		conn, err := r.Settings()
		if err != nil {
			return err
		}
		where := cli.Printable(strings.Join(conn.Endpoints, ", "))
		if !conn.Logins.Remove(conn.Endpoints) {
			a.Tell("Not logged in to %s.\n", where)
		} else if err := saveLogins(conn.Logins); err != nil {
			return fmt.Errorf("removing the token: %w", err)
		} else {
			a.Tell("Logged out of %s.\n", where)
		}
		for _, l := range conn.Logins.Logins {
			a.Tell("Still logged in to %s.\n", cli.Printable(strings.Join(l.Endpoints, ", ")))
		}
		return nil
	})
}

func saveLogins(f *logins.File) error {
	if f.Path == "" {
		return errors.New("neither XDG_CONFIG_HOME nor HOME is set to an absolute path")
	}
	path, err := cli.FileToReplace(f.Path)
	if err != nil {
		return err
	}
	if len(f.Logins) == 0 {
		return errors.Join(os.Remove(path), durable.SyncName(path))
	}
	text, err := cli.EncodeJSON(f, "  ")
	if err = cmp.Or(err, os.MkdirAll(filepath.Dir(f.Path), 0o700)); err != nil {
		return err
	}
	return cli.ReplaceFile(f.Path, text, 0o600)
}
