package cli

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli/logins"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/auth/certs"
	"github.com/tesd/tesd/internal/auth/jobtoken"
	"github.com/tesd/tesd/internal/text/pemfile"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/text/textfile"
	"github.com/tesd/tesd/internal/transport"
)

// DefaultEndpoints are the nodes that the Procfile and "tesd dev" start.
const DefaultEndpoints = "http://127.0.0.1:8001,http://127.0.0.1:8002,http://127.0.0.1:8003"

// Connection says where a command connects, and as whom. Each setting comes from the first of these that has it: a flag,
// the environment, tesd.yaml, a saved login.
type Connection struct {
	Endpoints       []string
	Registry        string
	Token, Identity string // at most one is set; neither comes from a login
	CA              string
	Insecure        bool

	caFile string // the file that CA was read from, if any
	file   string // the tesd.yaml that the endpoints come from, if any
	Logins *logins.File
	Login  logins.Login // the one that applies, if any
}

// Settings collects the settings, without deciding yet which credentials may be sent.
func (r *Remote) Settings() (c Connection, err error) {
	if r.AllRegistries && r.RegistryFlag != "" {
		return c, Usagef("--all-registries and --registry are mutually exclusive")
	}
	c.Registry = cmp.Or(r.RegistryFlag, r.Getenv("TESD_REGISTRY"))
	if list := cmp.Or(r.endpoints, r.Getenv("TESD_ENDPOINTS")); list != "" {
		for endpoint := range strings.SplitSeq(list, ",") {
			c.Endpoints = append(c.Endpoints, strings.TrimSpace(endpoint))
		}
	}
	if c.Endpoints == nil || c.Registry == "" {
		file, err := config.Find(r.Dir)
		if err != nil {
			return c, err
		}
		if err := r.checkMisnamed(file.Misnamed, c.Registry); err != nil {
			return c, err
		}
		c.Registry = cmp.Or(c.Registry, file.Registry)
		if c.Endpoints == nil && len(file.Endpoints) > 0 {
			c.Endpoints, c.file = file.Endpoints, file.Path
		}
	}
	if c.Logins, err = logins.Load(r.Getenv); err != nil {
		return c, err
	}
	if c.Login = c.Logins.Find(c.Endpoints); c.Endpoints == nil {
		c.Endpoints = c.Login.Endpoints
	}
	if c.Endpoints == nil {
		c.Endpoints = strings.Split(DefaultEndpoints, ",")
		r.namesNoCluster = true
	}
	inherited, _ := strconv.ParseBool(r.Getenv("TESD_INSECURE_TOKEN")) // TESD_INSECURE is a setting of "tesd serve"
	c.Insecure = r.insecure || inherited && !r.Given("insecure")
	if c.caFile = cmp.Or(r.caFile, r.Getenv("TESD_CA_FILE")); c.caFile != "" {
		if err := CheckValue(c.caFile); err != nil {
			return c, Usagef("--ca-file %q: %v", c.caFile, err)
		}
		pem, err := r.readText(c.caFile, "CA certificate")
		if err != nil {
			return c, err
		}
		c.CA = string(pemfile.Separate(pem))
	}
	c.Token, c.Identity, err = r.credentials()
	return c, err
}

// NamesCluster reports whether the environment, tesd.yaml or a login names endpoints. Settings that
// cannot be read count too, so that the command which connects reports their error.
func (a *App) NamesCluster() bool {
	r := &Remote{App: a, Given: func(string) bool { return false }}
	r.Settings() // sets namesNoCluster
	return !a.namesNoCluster
}

// credentials returns the token or the CI identity that the flags or the environment supply.
func (r *Remote) credentials() (token, identity string, err error) {
	switch token = strings.TrimSpace(strings.TrimPrefix(r.Getenv("TESD_TOKEN"), textfile.ByteOrderMark)); {
	case r.Identity != "" && r.TokenFile != "":
		return "", "", Usagef("--identity and --token-file are mutually exclusive")
	case r.TokenFile != "":
		text, err := r.readText(r.TokenFile, "token")
		if err != nil {
			return "", "", err
		}
		if token = strings.TrimSpace(string(text)); token == "" {
			return "", "", Usagef("the file %s does not contain a token", r.TokenFile)
		}
		return token, "", nil
	case r.Identity != "" || token == "":
		return "", cmp.Or(r.Identity, r.Getenv("TESD_IDENTITY")), nil
	}
	return token, "", nil
}

// resolve returns the connection of a command. Anyone can edit the tesd.yaml of a checkout, so credentials never go to an
// endpoint that only that file names. A saved token goes only to the endpoints that it was saved for.
func (r *Remote) resolve() (Connection, error) {
	c, err := r.Settings()
	switch covered := c.Login.Covered(c.Endpoints); {
	case err != nil, len(covered) == len(c.Endpoints):
	case c.file == "":
		c.Login = logins.Login{}
	case len(covered) > 0:
		c.Endpoints = covered
	case c.Token != "" || c.Identity != "":
		r.Tell("tesd: not sending your token to endpoints that are listed only in %s. If you trust them, run \"tesd login\" or set TESD_ENDPOINTS=%s\n",
			Printable(c.file), Printable(phrase.ShellQuote(strings.Join(c.Endpoints, ","))))
		r.Tell("%s\n", Printable(r.describeToken(c)))
		c.Token, c.Identity = "", ""
	}
	return c, err
}

// UseConnection makes the command use c instead of the connection that its settings describe.
func (r *Remote) UseConnection(c Connection) {
	r.connection = func() (Connection, error) { return c, nil }
}

// Endpoints returns the URLs of the nodes.
func (r *Remote) Endpoints() []string {
	c, _ := r.connection() // client reports the error
	return c.Endpoints
}

// RegistryID returns the selected registry, or "" for the default one.
func (r *Remote) RegistryID() string {
	c, _ := r.connection() // client reports the error
	return c.Registry
}

// SecurityOptions returns the client options for the credentials and the CA.
func (r *Remote) SecurityOptions() (options []client.Option, err error) {
	c, err := r.connection()
	if err != nil {
		return nil, err
	}
	r.tokenOrigin.Store(r.describeToken(c))
	if c.Insecure || c.Login.Insecure {
		options = append(options, client.WithInsecure())
	}
	if c.Identity != "" {
		source, err := jobtoken.Source("--identity", c.Identity, r.Getenv)
		if err != nil {
			return nil, Usagef("%v", err)
		}
		options = append(options, client.WithTokenSource(source))
	} else if token := cmp.Or(c.Token, c.Login.Token); token != "" {
		if err := transport.CheckToken(token); err != nil { // a watch would retry forever
			return nil, NewError(ExitUnavailable, err.Error()+"\n"+r.describeToken(c))
		}
		options = append(options, client.WithToken(token))
	}
	if c.caFile == "" && c.Login.CA == "" {
		return options, nil
	}
	pool, err := certs.Authorities([]byte(cmp.Or(c.CA, c.Login.CA)))
	if err != nil {
		return nil, fmt.Errorf("reading the CA certificate: %s: %w", cmp.Or(c.caFile, c.Logins.Path), err)
	}
	if c.caFile == "" || c.caFile == "-" {
		return append(options, client.WithTLS(&tls.Config{RootCAs: pool})), nil
	}
	return append(options, client.WithHTTPClient(transport.NewClientForCAFile(c.caFile, pool, readAuthorities))), nil
}

// readAuthorities reads a CA file again, in any encoding.
func readAuthorities(path string) (*x509.CertPool, error) {
	pem, err := textfile.ReadPEM(path)
	if err != nil {
		return nil, err
	}
	return certs.Authorities(pem)
}

// describeToken says where the token of a connection came from, in complete sentences. It returns "" if there is no token.
func (r *Remote) describeToken(c Connection) string {
	var origin string
	switch {
	case c.Identity != "":
		origin = "the CI job, because --identity or TESD_IDENTITY is set"
	case c.Token == "" && c.Login.Token == "":
		return ""
	case c.Token == "":
		origin = "the login that is saved in " + c.Logins.Path + `. To replace it, run "tesd login"`
	case r.TokenFile == "-":
		origin = "standard input"
	case r.TokenFile != "":
		origin = "the file " + r.TokenFile
	case c.Login.Token != "":
		origin = "TESD_TOKEN, which takes precedence over your saved login"
	default:
		origin = "TESD_TOKEN"
	}
	text := "The token came from " + origin + "."
	if strings.ContainsAny(c.Token, `"'`) || strings.Contains(c.Token, "TOKEN=") {
		text += " It contains quotes or a variable name. Pass only the token itself."
	}
	return text
}

// ConnectionEnviron returns the variables that give a nested tesd the same connection in any directory. It finds a saved login itself.
func (r *Remote) ConnectionEnviron() ([]string, error) {
	c, err := r.connection()
	if err == nil && c.caFile != "" {
		c.caFile, err = filepath.Abs(c.caFile)
	}
	return []string{
		"TESD_ENDPOINTS=" + strings.Join(c.Endpoints, ","),
		"TESD_REGISTRY=" + cmp.Or(c.Registry, client.DefaultRegistry),
		"TESD_CA_FILE=" + c.caFile,
		"TESD_TOKEN=" + c.Token,
		"TESD_IDENTITY=" + c.Identity,
		"TESD_INSECURE_TOKEN=" + strconv.FormatBool(c.Insecure),
	}, err
}

// checkMisnamed returns an error if the command would use another registry than a tesd.yml names, and otherwise warns of
// that file. file may be nil. chosen is the registry of the flag or the environment.
func (r *Remote) checkMisnamed(file *config.Misnamed, chosen string) error {
	needsRegistry := chosen == "" && !r.IgnoresRegistry && !r.AllRegistries
	if needsRegistry && file != nil && file.Registry != "" && file.Registry != client.DefaultRegistry {
		return file
	}
	r.WarnMisnamed(file)
	return nil
}

// WarnMisnamed warns of a tesd.yml, once for each command. file may be nil.
func (a *App) WarnMisnamed(file *config.Misnamed) {
	if file != nil {
		a.misnamed.Do(func() { a.Tell("tesd: warning: %s\n", Printable(file.Error())) })
	}
}

// Suggest returns a command line for users to copy, which works on the same cluster and registry as this command.
func (r *Remote) Suggest(command string, args []string, flags ...string) string {
	return phrase.Tesd(command, args, slices.Concat(flags, r.TargetFlags())...)
}

// TargetFlags returns the flags that name the cluster and the registry of this command, for another command.
func (r *Remote) TargetFlags() (flags []string) {
	if r.endpoints != "" {
		flags = append(flags, "--endpoints", r.endpoints)
	}
	if id := r.RegistryID(); id != "" { // each registry has its own numbers
		flags = append(flags, "--registry", id)
	}
	return flags
}

// EnclosingReservation returns the reservation of the release that this process runs inside. It returns 0 if there is
// none, or if flags select another cluster or registry.
func (r *Remote) EnclosingReservation() uint64 {
	registry := func(id string) string { return cmp.Or(id, client.DefaultRegistry) }
	inherited := func(endpoint string) bool { return strings.Contains(r.Getenv("TESD_ENDPOINTS"), endpoint) }
	if r.Given("registry") && registry(r.RegistryID()) != registry(r.Getenv("TESD_REGISTRY")) ||
		r.Given("endpoints") && !slices.ContainsFunc(r.Endpoints(), inherited) {
		return 0
	}
	n, _ := strconv.ParseUint(r.Getenv("TESD_RESERVATION"), 10, 64)
	return n
}
