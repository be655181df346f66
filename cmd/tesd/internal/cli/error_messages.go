package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/transport"
	"github.com/tesd/tesd/internal/wire"
)

// exit prints the error of a command, if there is one, and returns the exit code.
func (a *App) exit(command *cobra.Command, err error) int {
	if err == nil {
		return ExitDone
	}
	if !a.started { // it is from cobra, and may have several lines
		message := strings.ReplaceAll(strings.TrimSpace(err.Error()), "\n\n", "; ")
		if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
			message = fmt.Sprintf("--%s %q is %s", invalid.GetFlag().Name, invalid.GetValue(), invalidValue(invalid))
		} else if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
			message += suggestFlag(command, unknown.GetSpecifiedName())
		}
		err = Usagef("%s", strings.Join(strings.Fields(message), " "))
	}
	if refused, ok := errors.AsType[*client.Error](err); ok {
		a.Tell("%s", refusalText(withFlagNames(refused, command.Flags())))
		if a.mayBeRerunAfterDeletion(command, refused) {
			a.Tell("If the registry has been deleted, an earlier run with this idempotency key may have been applied before that.\n")
		}
		if a.mayWantOffline(command, refused) {
			a.Tell("If this repository releases without a cluster, pass --offline.\n")
		}
	} else if errors.Is(err, context.Canceled) {
		a.Tell("tesd: interrupted\n")
	} else {
		a.Tell("tesd: %s\n", Printable(a.escape(err.Error()), '\n', '\t'))
	}
	_, fromJob := errors.AsType[*jobError](err)
	if advice := a.TokenAdvice(err); advice != "" && !fromJob {
		a.Tell("%s\n", strings.TrimSpace(advice))
	}
	if e, ok := errors.AsType[*codeError](err); ok && e.code == ExitUsage && !fromJob {
		if !command.HasSubCommands() {
			a.Tell("Usage: %s\n", command.UseLine())
		}
		a.Tell("Run '%s --help' for usage.\n", command.CommandPath())
	}
	return ExitCode(err)
}

// TokenAdvice returns a line break and a line to append to an error about the token, and "" for other errors. The line says where
// the token came from, or how to pass one.
func (a *App) TokenAdvice(err error) string {
	origin, _ := a.tokenOrigin.Load().(string)
	isAboutToken := ExitCode(err) == ExitNotAllowed || errors.Is(err, transport.ErrCleartextToken)
	switch {
	case isAboutToken && origin != "":
		return "\n" + Printable(origin)
	case wire.HasCode(err, client.CodeUnauthenticated):
		return "\n" + `Run "tesd login", or pass a token in TESD_TOKEN or --token-file. "tesd token create" creates one.`
	}
	return ""
}

// mayBeRerunAfterDeletion reports whether a write with the user's idempotency key was rejected for lack of its registry. That says
// nothing about earlier runs if a read before the write has failed, or if the key was that of a reservation.
func (a *App) mayBeRerunAfterDeletion(command *cobra.Command, e *client.Error) bool {
	flag := command.Flags().Lookup("idempotency-key")
	hasKey := flag != nil && (flag.Changed || a.Getenv("TESD_IDEMPOTENCY_KEY") != "")
	return hasKey && e.Code == client.CodeRegistryNotFound && e.Outcome == client.OutcomeRejected
}

// mayWantOffline reports whether a command that can work without a cluster has failed because the user may have none. If a
// named cluster is merely down, --offline would be bad advice, because that cluster may have given the versions to another job.
func (a *App) mayWantOffline(command *cobra.Command, e *client.Error) bool {
	unanswered := e.Status == 0 && ExitCode(e) == ExitUnavailable
	return unanswered && a.namesNoCluster && command.Flags().Lookup("offline") != nil
}

// invalidValue says what is wrong with the value of a flag.
func invalidValue(e *pflag.InvalidValueError) string {
	switch e.GetFlag().Value.Type() {
	case "duration":
		return "not a duration such as 30s or 5m"
	case "int":
		return "not a whole number"
	case "uint16":
		return "not a number from 0 to 65535"
	case "uint64":
		return "not a non-negative integer"
	case "bool":
		return "not true or false"
	}
	return e.Unwrap().Error() // our own types of flags say what they accept
}

// escape makes the user's arguments printable where they appear in a message, and keeps the message's own line breaks.
func (a *App) escape(message string) string {
	for _, arg := range slices.Concat(a.Args, a.Environ) {
		_, value, _ := strings.Cut(arg, "=")
		for _, name := range []string{arg, value} {
			if strings.TrimSpace(name) != "" {
				message = strings.ReplaceAll(message, name, Printable(name))
			}
		}
	}
	return message
}

// unknownRouteAdvice says why a node may not know a route. Behind a proxy, an endpoint can have a
// path such as /tesd, so only a path that looks like a route counts as a mistake.
func unknownRouteAdvice(endpoint string) string {
	if u, err := url.Parse(endpoint); err == nil {
		if route := regexp.MustCompile(`/(version|registries)(/.*)?$`).FindString(u.Path); route != "" {
			return fmt.Sprintf("Remove %s from the endpoint, because tesd adds the route itself.\n", Printable(route))
		}
	}
	return "The node may be running an older release of tesd that does not support this feature.\n"
}

// refusalText formats a failed call with its details and advice.
func refusalText(e *client.Error) string {
	var b strings.Builder
	fmt.Fprintf(&b, "tesd: %s\n", Printable(ReasonOf(e)))
	for _, d := range e.Details {
		if line := cmp.Or(d.Path, "request") + ": " + d.Message; line != e.Message && d.Message != e.Message {
			fmt.Fprintf(&b, "  %s\n", Printable(line))
		}
	}
	if e.Validation != nil {
		for _, row := range FindingRows(*e.Validation) {
			fmt.Fprintf(&b, "  %s\n", Printable(strings.Join(row, "  ")))
		}
	}
	if e.RequestID != "" {
		fmt.Fprintf(&b, "  request %s at %s\n", Printable(e.RequestID), e.Endpoint)
	}
	for _, other := range e.Others {
		fmt.Fprintf(&b, "  %s\n", Printable(ReasonOf(other)))
	}
	if e.Replayed && e.Outcome != client.OutcomeUnknown {
		fmt.Fprintf(&b, "This is the stored response to an earlier request with the idempotency key %s. To try again, use a new key.\n", phrase.ShellQuote(e.IdempotencyKey))
	}
	_, untrusted := errors.AsType[x509.UnknownAuthorityError](e)
	_, badCertificate := errors.AsType[*tls.CertificateVerificationError](e)
	wrongProtocol := errors.Is(e, http.ErrSchemeMismatch) ||
		strings.HasPrefix(e.Message, transport.NeedsTLS) || strings.HasPrefix(e.Message, transport.IsRaftPort)
	switch {
	case e.Endpoint == "" || errors.Is(e, context.Canceled):
	case untrusted:
		b.WriteString("If the cluster uses a private CA, pass its certificate with --ca-file or TESD_CA_FILE.\n")
	case badCertificate, wrongProtocol: // a server has responded, and the reason says what to correct
	case e.Status == 0 && transport.Proxy(http.DefaultClient, e.Endpoint) != "":
		b.WriteString("That proxy is set in HTTPS_PROXY or HTTP_PROXY. To bypass it, add the nodes' hosts to NO_PROXY.\n")
	case e.Status == 0 && strings.HasPrefix(e.Message, "no response after"): // a node without a leader waits before it refuses
		b.WriteString("No node responded in time. Run \"tesd status\" to see whether the cluster has a leader, or raise --timeout.\n")
	case e.Status == 0:
		b.WriteString("No node responded. Start a local cluster with \"tesd dev\", or point --endpoints or TESD_ENDPOINTS at an existing one.\n")
	case e.Code == client.CodeNoLeader:
		b.WriteString("Run \"tesd status\" to see which nodes to start. In the meantime, you can read with --stale from the nodes that stayed up.\n")
	case e.Code == client.CodeNotFound && e.Context.Operation == "route": // no route matched
		b.WriteString(unknownRouteAdvice(e.Endpoint))
	}
	switch {
	case e.Outcome != client.OutcomeUnknown:
	case e.Code == client.CodeRegistryNotFound:
		b.WriteString("It may have been applied, if the registry has been deleted since.\n")
	case e.Code == client.CodePayloadTooLarge, e.Code == client.CodeRegistryInvalid, e.Code == client.CodeReservationNotFound:
		b.WriteString("It may have been applied. To find out, run \"tesd history\".\n") // a retry would be refused too
	case e.IdempotencyKey == "":
		b.WriteString("It may have been applied. It is safe to retry.\n")
	default:
		fmt.Fprintf(&b, "It may have been applied. To find out, repeat the command within 24 hours with\n  --idempotency-key %s\n",
			phrase.ShellQuote(e.IdempotencyKey))
	}
	return b.String()
}

// ReasonOf returns the error of a call as one line.
func ReasonOf(e *client.Error) string {
	message := e.Message
	switch {
	case message == "" && e.Status != 0:
		message = fmt.Sprintf("the server responded with status %d", e.Status)
	case message == "":
		message = "the call failed"
	case e.Status == 0 && e.Endpoint != "":
		message = e.Endpoint + ": " + message
	}
	if e.Code != "" {
		message += " (" + string(e.Code) + ")"
	}
	return message
}

// suggestID looks for an entity or registry like the one that was not found. It gives up after a second, and ignores errors.
func suggestID(ctx context.Context, c *client.Client, registry string, e *client.Error) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var ids []string
	switch {
	case e.Context.RenamedTo != "": // the message already names the new id
		return ""
	case e.Code == client.CodeEntityNotFound && e.Context.EntityID != "":
		for entity, err := range c.Entities(ctx, client.RegistryOptions{Limit: 10 * wire.MaxPage}, client.Stale()) {
			if err == nil {
				ids = append(ids, entity.ID)
			}
		}
		if id, _, isRelease := wire.SplitRelease(e.Context.EntityID); isRelease && slices.Contains(ids, id) {
			return "; for a release, run: " + phrase.Tesd("show", []string{e.Context.EntityID})
		}
		return cmp.Or(otherRegistry(ctx, c, e.Context.EntityID), phrase.DidYouMean(e.Context.EntityID, ids))
	case e.Code == client.CodeRegistryNotFound:
		if resp, err := c.Registries(ctx, client.Stale()); err == nil {
			for _, r := range resp.Registries {
				ids = append(ids, r.RegistryID)
			}
		}
	}
	return phrase.DidYouMean(registry, ids)
}

// otherRegistry names the registry in which a repository has last released an entity, unless that is the client's own.
func otherRegistry(ctx context.Context, c *client.Client, id string) string {
	own, err := c.Registry(ctx, client.RegistryOptions{Limit: 1}, client.Stale())
	if err != nil {
		return ""
	}
	o := client.AllReleasesOptions{EntityID: id, Limit: 1}
	for v, err := range c.AllReleases(ctx, o, client.Stale()) {
		if published := err == nil && v.Commit != ""; published && v.RegistryID != own.RegistryID {
			return fmt.Sprintf("; did you mean --registry %s?", v.RegistryID)
		}
	}
	return ""
}

// FindingRows returns a row for each finding, errors first.
func FindingRows(v client.Validation) [][]string {
	var rows [][]string
	add := func(severity string, findings []client.Finding) {
		for _, f := range findings {
			rows = append(rows, []string{severity, f.Code, cmp.Or(f.EntityID, "-"), f.Message})
		}
	}
	add("error", v.Errors)
	add("warning", v.Warnings)
	add("info", v.Info)
	return rows
}
