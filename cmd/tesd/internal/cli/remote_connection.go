package cli

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli/logins"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/auth/certs"
	"github.com/tesd/tesd/internal/auth/jobtoken"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/text/textfile"
	"github.com/tesd/tesd/internal/transport"
)

// DefaultEndpoints are the nodes that the Procfile and "tesd dev" start.
const DefaultEndpoints = "http://127.0.0.1:8001,http://127.0.0.1:8002,http://127.0.0.1:8003"

// connection says where a command connects, and as whom. Each setting comes from the first of these that has it: a flag,
// the environment, tesd.yaml, a saved login.
type connection struct {
	endpoints       []string
	registry        string
	token, identity string // at most one is set; neither comes from a login
	caFile, ca      string
	insecure        bool

	file   string // the tesd.yaml that the endpoints come from, if any
	logins *logins.File
	login  logins.Login // the one that applies, if any
}

// settings collects the settings, without deciding yet which credentials may be sent.
func (r *Remote) settings() (c connection, err error) {
	if r.allRegistries && r.registry != "" {
		return c, Usagef("--all-registries and --registry are mutually exclusive")
	}
	c.registry = cmp.Or(r.registry, r.Getenv("TESD_REGISTRY"))
	if list := cmp.Or(r.endpoints, r.Getenv("TESD_ENDPOINTS")); list != "" {
		for endpoint := range strings.SplitSeq(list, ",") {
			c.endpoints = append(c.endpoints, strings.TrimSpace(endpoint))
		}
	}
	if c.endpoints == nil || c.registry == "" {
		file, err := config.Find(r.Dir)
		if err != nil {
			return c, err
		}
		if err := r.checkMisnamed(file.Misnamed, c.registry); err != nil {
			return c, err
		}
		c.registry = cmp.Or(c.registry, file.Registry)
		if c.endpoints == nil && len(file.Endpoints) > 0 {
			c.endpoints, c.file = file.Endpoints, file.Path
		}
	}
	if c.logins, err = logins.Load(r.Getenv); err != nil {
		return c, err
	}
	if c.login = c.logins.Find(c.endpoints); c.endpoints == nil {
		c.endpoints = c.login.Endpoints
	}
	if c.endpoints == nil {
		c.endpoints = strings.Split(DefaultEndpoints, ",")
		r.namesNoCluster = true
	}
	inherited, _ := strconv.ParseBool(r.Getenv("TESD_INSECURE_TOKEN")) // TESD_INSECURE is a setting of "tesd serve"
	c.insecure = r.insecure || inherited && !r.Given("insecure")
	if c.caFile = cmp.Or(r.caFile, r.Getenv("TESD_CA_FILE")); c.caFile != "" {
		if err := CheckValue(c.caFile); err != nil {
			return c, Usagef("--ca-file %q: %v", c.caFile, err)
		}
		pem, err := r.readText(c.caFile, "CA certificate")
		if err != nil {
			return c, err
		}
		c.ca = string(textfile.SeparatePEM(pem))
	}
	c.token, c.identity, err = r.credentials()
	return c, err
}

// credentials returns the token or the CI identity that the flags or the environment supply.
func (r *Remote) credentials() (token, identity string, err error) {
	switch token = strings.TrimSpace(strings.TrimPrefix(r.Getenv("TESD_TOKEN"), textfile.ByteOrderMark)); {
	case r.identity != "" && r.tokenFile != "":
		return "", "", Usagef("--identity and --token-file are mutually exclusive")
	case r.tokenFile != "":
		text, err := r.readText(r.tokenFile, "token")
		if err != nil {
			return "", "", err
		}
		if token = strings.TrimSpace(string(text)); token == "" {
			return "", "", Usagef("the file %s does not contain a token", r.tokenFile)
		}
		return token, "", nil
	case r.identity != "" || token == "":
		return "", cmp.Or(r.identity, r.Getenv("TESD_IDENTITY")), nil
	}
	return token, "", nil
}

// resolve returns the connection of a command. Anyone can edit the tesd.yaml of a checkout, so credentials never go to an
// endpoint that only that file names. A saved token goes only to the endpoints that it was saved for.
func (r *Remote) resolve() (connection, error) {
	c, err := r.settings()
	switch covered := c.login.Covered(c.endpoints); {
	case err != nil, len(covered) == len(c.endpoints):
	case c.file == "":
		c.login = logins.Login{}
	case len(covered) > 0:
		c.endpoints = covered
	case c.token != "" || c.identity != "":
		r.Tell("tesd: not sending your token to endpoints that are listed only in %s. If you trust them, run \"tesd login\" or set TESD_ENDPOINTS=%s\n",
			Printable(c.file), Printable(phrase.ShellQuote(strings.Join(c.endpoints, ","))))
		r.Tell("%s\n", Printable(r.describeToken(c)))
		c.token, c.identity = "", ""
	}
	return c, err
}

// ConnectOnlyTo replaces the connection with one to the default registry of an endpoint, without any credentials.
func (r *Remote) ConnectOnlyTo(endpoint string) {
	r.connection = func() (connection, error) { return connection{endpoints: []string{endpoint}}, nil }
}

// endpointList returns the URLs of the nodes.
func (r *Remote) endpointList() []string {
	c, _ := r.connection() // client reports the error
	return c.endpoints
}

// RegistryID returns the selected registry, or "" for the default one.
func (r *Remote) RegistryID() string {
	c, _ := r.connection() // client reports the error
	return c.registry
}

// security returns the client options for the credentials and the CA.
func (r *Remote) security() (options []client.Option, err error) {
	c, err := r.connection()
	if err != nil {
		return nil, err
	}
	r.tokenOrigin.Store(r.describeToken(c))
	if c.insecure || c.login.Insecure {
		options = append(options, client.WithInsecure())
	}
	if c.identity != "" {
		source, err := jobtoken.Source("--identity", c.identity, r.Getenv)
		if err != nil {
			return nil, Usagef("%v", err)
		}
		options = append(options, client.WithTokenSource(source))
	} else if token := cmp.Or(c.token, c.login.Token); token != "" {
		if err := transport.CheckToken(token); err != nil { // a watch would retry forever
			return nil, NewError(ExitUnavailable, err.Error()+"\n"+r.describeToken(c))
		}
		options = append(options, client.WithToken(token))
	}
	if c.caFile == "" && c.login.CA == "" {
		return options, nil
	}
	pool, err := certs.Authorities([]byte(cmp.Or(c.ca, c.login.CA)))
	if err != nil {
		return nil, fmt.Errorf("reading the CA certificate: %s: %w", cmp.Or(c.caFile, c.logins.Path), err)
	}
	if c.caFile == "" || c.caFile == "-" {
		return append(options, client.WithTLS(&tls.Config{RootCAs: pool})), nil
	}
	return append(options, client.WithHTTPClient(transport.NewClientForCAFile(c.caFile, pool))), nil
}

// describeToken says where the token of a connection came from, in complete sentences. It returns "" if there is no token.
func (r *Remote) describeToken(c connection) string {
	var origin string
	switch {
	case c.identity != "":
		origin = "the CI job, because --identity or TESD_IDENTITY is set"
	case c.token == "" && c.login.Token == "":
		return ""
	case c.token == "":
		origin = "the login that is saved in " + c.logins.Path + `. To replace it, run "tesd login"`
	case r.tokenFile == "-":
		origin = "standard input"
	case r.tokenFile != "":
		origin = "the file " + r.tokenFile
	case c.login.Token != "":
		origin = "TESD_TOKEN, which takes precedence over your saved login"
	default:
		origin = "TESD_TOKEN"
	}
	text := "The token came from " + origin + "."
	if strings.ContainsAny(c.token, `"'`) || strings.Contains(c.token, "TOKEN=") {
		text += " It contains quotes or a variable name. Pass only the token itself."
	}
	return text
}

// environ returns the variables that give a nested tesd the same connection in any directory. It finds a saved login itself.
func (r *Remote) environ() ([]string, error) {
	c, err := r.connection()
	if err == nil && c.caFile != "" {
		c.caFile, err = filepath.Abs(c.caFile)
	}
	return []string{
		"TESD_ENDPOINTS=" + strings.Join(c.endpoints, ","),
		"TESD_REGISTRY=" + cmp.Or(c.registry, client.DefaultRegistry),
		"TESD_CA_FILE=" + c.caFile,
		"TESD_TOKEN=" + c.token,
		"TESD_IDENTITY=" + c.identity,
		"TESD_INSECURE_TOKEN=" + strconv.FormatBool(c.insecure),
	}, err
}

// checkMisnamed returns an error if the command would use another registry than a tesd.yml names, and otherwise warns of
// that file. file may be nil. chosen is the registry of the flag or the environment.
func (r *Remote) checkMisnamed(file *config.Misnamed, chosen string) error {
	needsRegistry := chosen == "" && !r.ignoresRegistry && !r.allRegistries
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
