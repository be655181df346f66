package server

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/nodesettings"
	"github.com/tesd/tesd/httpapi"
)

// options holds the parsed settings of a node.
type options struct {
	cluster       cluster.Config
	api           httpapi.Config
	dataDir       string
	http          string // the address that the HTTP server listens on
	httpAdvertise string // the address or URL at which others reach it; empty if it is the same
	memory        uint64 // the bytes that the node may use; 0 if unknown
	registryFile  string
	signingKeyEnv string
	logJSON       bool
	logLevel      hclog.Level
	init          bool
	open          bool
	insecure      bool
	newAdminToken bool
	security      security
	misspelled    []string // warnings about environment variables
}

// A setting of "tesd serve" is the flag --name, the environment variable TESD_NAME, and the key
// "name" in the configuration file.
type setting struct {
	name     string
	kind     string // what kind of value it takes, for the help
	fallback string // the default, or "" for none
	required bool
	remember bool // saved in the data directory for later starts
	help     string
	set      func(text string) error // parses a value and stores it in the options

	text   string // the value, found by resolve
	origin string // where the value comes from: "flag", "env TESD_NAME", "file PATH", "tls-dir" or "default"
}

type settings []setting

// named returns the setting with the given name, which must exist.
func (all settings) named(name string) *setting {
	return &all[slices.IndexFunc(all, func(s setting) bool { return s.name == name })]
}

// settings returns the settings of a node, which store their values in o. No other place defines
// them. Help, --print-config and docs/reference/configuration.md list them in this order.
func (o *options) settings() settings {
	return settings{
		{name: "node-id", kind: "id", required: true, remember: true, set: store(&o.cluster.NodeID, text),
			help: "name of this node in the cluster"},
		{name: "data-dir", kind: "dir", required: true, set: store(&o.dataDir, text),
			help: "data directory; created if it does not exist"},
		{name: "http", kind: "address", fallback: "127.0.0.1:8001", remember: true, set: store(&o.http, text),
			help: "host:port of the HTTP API"},
		{name: "http-advertise", kind: "address|URL", remember: true, set: store(&o.httpAdvertise, advertisedHTTP),
			help: "advertised address of the HTTP API, such as https://n1.example; derived from http by default"},
		{name: "allowed-origins", kind: "URL,...", remember: true, set: store(&o.api.AllowedOrigins, origins),
			help: "browser origins to allow besides the cluster's own nodes, such as https://ci.example; requests without a token may also use their host names; \"none\" withdraws the remembered ones"},
		{name: "raft", kind: "address", fallback: nodesettings.DefaultRaftAddress, remember: true, set: store(&o.cluster.RaftListen, text),
			help: "host:port for peer connections"},
		{name: "raft-advertise", kind: "address", remember: true, set: store(&o.cluster.RaftAddress, advertisedRaft),
			help: "host:port that peers dial; defaults to raft, or to this node's entry in peers if raft is a wildcard"},
		{name: "peers", kind: "id=address,...", set: store(&o.cluster.Peers, nodesettings.ParsePeers),
			help: "initial voters and their raft addresses; must be the same on every node"},
		{name: "init", kind: "bool", fallback: "false", set: store(&o.init, trueOrFalse),
			help: "create a single-node cluster in an empty data directory, and refuse any other; node-id defaults to n1"},
		{name: "join", kind: "bool", fallback: "false", set: store(&o.cluster.Join, trueOrFalse),
			help: "if the data directory is empty, wait to be added to an existing cluster and never bootstrap one"},
		{name: "tls-dir", kind: "dir", set: cli.CheckValue,
			help: "directory containing NODE-ID.crt, NODE-ID.key and ca.crt from tesd cert; supplies the next six settings, so that both ports require TLS"},
		{name: "tls-cert", kind: "file", remember: true, set: store(&o.security.http.Cert, text),
			help: "PEM certificate for the HTTP API; reloaded when it changes"},
		{name: "tls-key", kind: "file", remember: true, set: store(&o.security.http.Key, text),
			help: "private key for tls-cert"},
		{name: "raft-tls-cert", kind: "file", remember: true, set: store(&o.security.raft.Cert, text),
			help: "certificate for peer connections; needs the node-id as common name, and both serverAuth and clientAuth"},
		{name: "raft-tls-key", kind: "file", remember: true, set: store(&o.security.raft.Key, text),
			help: "private key for raft-tls-cert"},
		{name: "raft-tls-ca", kind: "file", remember: true, set: store(&o.security.raft.CA, text),
			help: "CA certificates for verifying peers"},
		{name: "raft-tls-required", kind: "bool", remember: true, set: store(&o.cluster.RequireTLS, trueOrFalse),
			help: "refuse nodes without a certificate; raft-tls-cert implies it, so set it to false until all nodes have one"},
		{name: "registry-file", kind: "file", set: store(&o.registryFile, text),
			help: "registry to import into a new cluster"},
		{name: "registry-id", kind: "id", fallback: "tes-registry-v1", remember: true, set: store(&o.cluster.RegistryID, text),
			help: "id of the default registry; cannot change after the first start"},
		{name: "history-keep", kind: "N", fallback: "0", remember: true, set: store(&o.cluster.HistoryKeep, wholeNumber[uint64](math.MaxUint64)),
			help: "number of transactions to keep per registry, in addition to those whose idempotency key is still remembered; " +
				"0 keeps all; after the first start, only a restore can change it"},
		{name: "memory", kind: "size", fallback: autoLimit, set: store(&o.memory, memorySize), // before state-limit, which depends on it
			help: "memory that the node may use, such as 2GiB; auto detects the limit of the container, systemd unit or machine"},
		{name: "state-limit", kind: "size", fallback: autoLimit, set: store(&o.cluster.StateLimit, o.stateLimit),
			help: "in-memory state size, such as 2GiB, at which new versions are refused; auto derives it from the node's memory, and 0 means no limit"},
		{name: "signing-key-env", kind: "name", fallback: cli.DefaultKeyEnv, remember: true, set: store(&o.signingKeyEnv, text),
			help: "environment variable that holds the signing key; the same name with _NEXT appended holds the next key"},
		{name: "cache-ttl", kind: "duration", fallback: "60s", set: store(&o.api.CacheTTL, duration),
			help: "how long unused responses stay in the cache"},
		{name: "alarm-timeout", kind: "duration", fallback: "5m", set: store(&o.api.AlarmTimeout, duration),
			help: "time without transactions after which a registry is considered idle (TERMINATED in the API)"},
		{name: "election-timeout", kind: "duration", fallback: "500ms", set: store(&o.cluster.Timing.Heartbeat, electionTimeout),
			help: "time without a leader before a node starts an election; use the same value on every node; increase it for slow disks"},
		{name: "max-websocket-connections", kind: "N", fallback: "100", set: store(&o.api.MaxConnections, wholeNumber[int](math.MaxInt32)),
			help: "maximum number of watchers on this node, across WebSockets and event streams"},
		{name: "token-rate", kind: "N", fallback: "20000", set: store(&o.api.TokenRate, wholeNumber[int](math.MaxInt32)),
			help: "requests per second allowed for each token on this node; 0 means the default"},
		{name: "log-format", kind: "json|text", fallback: "json", set: store(&o.logJSON, logFormat),
			help: "format of the log, which goes to standard error"},
		{name: "log-level", kind: "trace|debug|info|warn|error", fallback: "info", set: store(&o.logLevel, logLevel),
			help: "lowest level to log"},
		{name: "open", kind: "bool", fallback: "false", set: store(&o.open, trueOrFalse),
			help: "without TLS, create a cluster that requires no token; has no effect on a cluster that exists"},
		{name: "insecure", kind: "bool", fallback: "false", set: store(&o.insecure, trueOrFalse),
			help: "allow non-loopback addresses without TLS, and leave anonymous its full access there; implies open; with tls-cert, also accept plain HTTP"},
		{name: configName, kind: "file", set: func(string) error { return nil },
			help: "configuration file: a JSON or YAML object whose keys are the names of these flags"},
	}
}

// configName is the last setting, and the only one that cannot be in the configuration file.
const configName = "config"

// defaultOptions returns the options of a node without any settings.
func defaultOptions() (o options, err error) {
	for _, s := range o.settings() {
		if s.fallback != "" {
			err = errors.Join(err, s.set(s.fallback))
		}
	}
	return o, err
}

// parse parses and cross-checks the resolved settings, and returns all errors.
func (o *options) parse(ctx context.Context, all settings, getenv func(string) string) error {
	var errs []error
	for _, s := range all {
		if s.text != "" {
			if err := s.set(s.text); err != nil {
				errs = append(errs, s.invalid(err))
			}
		}
	}
	errs = append(errs, o.security.load(o)...)
	for _, s := range all {
		isListener := s.name == "http" || s.name == "raft"
		if isListener && cli.CheckValue(s.text) == nil { // otherwise already reported
			errs = append(errs, o.checkListener(ctx, s, all)...)
		}
	}
	o.advertise()
	if o.httpAdvertise != "" {
		address := hostPort(o.httpAdvertise)
		if err := cluster.CheckReachable(address, o.cluster.RaftAddress); err != nil {
			errs = append(errs, all.named("http-advertise").invalid(err))
		}
		if cluster.CheckReachable(address, "another.example:1") == nil { // a proxy forwards requests from other machines
			o.security.public = true
		}
	}
	o.api.NeedsGrant = o.security.public && !o.insecure
	errs = append(errs, o.checkStart(all))
	for _, s := range all {
		if s.text == "" && s.required {
			errs = append(errs, fmt.Errorf("--%s is required (or %s)", s.name, s.envName()))
		}
	}
	if o.cluster.NodeID != "" && (o.cluster.Peers != nil || all.named("peers").text == "") { // otherwise already reported
		o.cluster.Storage = new(cluster.Storage) // Validate wants one; openMember opens it
		if err := o.cluster.Validate(); err != nil {
			errs = append(errs, err)
		}
	}
	if key := getenv(o.signingKeyEnv); key != "" {
		o.cluster.SigningKey = []byte(key)
	}
	o.cluster.NextSigningKey = []byte(getenv(o.signingKeyEnv + cli.NextKeyEnv))
	return errors.Join(errs...)
}

// checkListener checks the address in the setting "http" or "raft". It notes in o.security whether other machines can reach it.
func (o *options) checkListener(ctx context.Context, s setting, all settings) (errs []error) {
	local, err := isLoopback(ctx, s.text, net.DefaultResolver.LookupNetIP)
	if s.name == "http" && !local {
		o.security.public = true
	}
	switch {
	case err != nil:
		errs = append(errs, s.invalid(err))
	case local:
	case all.named("tls-dir").text != "" && o.cluster.NodeID == "": // the fault is the missing id, which names the certificate
	case o.security.keepers[s.name] == nil && !o.insecure:
		errs = append(errs, s.invalid(errors.New("not a loopback address: it would be open to the network without TLS; "+
			"configure a certificate, or allow this with --insecure")))
	case o.security.keepers[s.name] == nil:
		o.security.exposed[s.name] = true
	}
	if s.name == "raft" && o.http == s.text && !strings.HasSuffix(s.text, ":0") {
		errs = append(errs, s.invalid(errors.New("must differ from --http")))
	}
	return errs
}

// invalid adds the name, the value and the origin of a setting to an error.
func (s setting) invalid(err error) error {
	return fmt.Errorf("--%s %q (%s): %w", s.name, s.text, s.origin, err)
}

// store returns a function that parses a text and stores the value in to.
func store[T any](to *T, parse func(string) (T, error)) func(string) error {
	return func(text string) error {
		v, err := parse(text)
		if err == nil {
			*to = v
		}
		return err
	}
}

// text parses a path or a name.
func text(s string) (string, error) { return s, cli.CheckValue(s) }

func wholeNumber[T int | uint64](limit uint64) func(string) (T, error) {
	return func(s string) (T, error) {
		n, err := strconv.ParseUint(s, 10, 64)
		if err != nil || n > limit {
			return 0, fmt.Errorf("must be an integer from 0 to %d", limit)
		}
		return T(n), nil
	}
}

func trueOrFalse(s string) (bool, error) {
	b, err := strconv.ParseBool(s)
	if err != nil {
		return false, errors.New("must be true or false")
	}
	return b, nil
}

func duration(s string) (time.Duration, error) {
	d, err := time.ParseDuration(s)
	switch {
	case err != nil:
		return 0, errors.New("must be a duration such as 90s or 5m")
	case d <= 0:
		return 0, errors.New("must be positive")
	}
	return d, nil
}

func electionTimeout(s string) (time.Duration, error) {
	d, err := duration(s)
	if err == nil && (d < 100*time.Millisecond || d > time.Minute) {
		return 0, errors.New("must be between 100ms and 1m")
	}
	return d, err
}

func logFormat(s string) (asJSON bool, err error) {
	if s != "json" && s != "text" {
		return false, errors.New("must be json or text")
	}
	return s == "json", nil
}

func logLevel(s string) (hclog.Level, error) {
	if !slices.Contains([]string{"trace", "debug", "info", "warn", "error"}, s) {
		return 0, errors.New("must be trace, debug, info, warn or error")
	}
	return hclog.LevelFromString(s), nil
}
