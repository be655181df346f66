package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/oidc"
	"github.com/tesd/tesd/internal/auth/signing"
	"github.com/tesd/tesd/internal/node/admission"
	"github.com/tesd/tesd/internal/node/feed"
	"github.com/tesd/tesd/internal/wire"
	"golang.org/x/sync/semaphore"
)

// Node is the server's view of the cluster. Its methods may be called concurrently and at any time, even before the
// cluster is bootstrapped. They return the errors of package cluster.
type Node interface {
	// Propose replicates and applies a command. A refusal by the state machine is part of the result.
	Propose(context.Context, fsm.Command) (fsm.Result, error)
	// Read returns a state that is as fresh as the options ask for.
	Read(context.Context, cluster.ReadOptions) (fsm.View, error)
	// View returns this node's local state without blocking.
	View() fsm.View
	// Sign signs with the current key. The server does not use it: it signs with the key that a receipt names.
	Sign(payload []byte) (string, error)
	// SigningKey returns the key with an id, which signs the receipts that name it.
	SigningKey(id string) (*signing.Key, error)
	// SigningKeys returns all keys with which the cluster has signed, the current one first.
	SigningKeys() ([]*signing.Key, error)
	// KeyRotation returns the command that makes the cluster sign with the next key.
	KeyRotation(ctx context.Context, force bool) (fsm.RotateKey, error)
	// Status returns what this node knows about itself without blocking.
	Status() cluster.Status
	// Leader and TakesWrites are cheap accessors for the parts of Status that every read needs.
	Leader() string
	TakesWrites() bool
	// Members asks all nodes of the cluster for their status, in a bounded time.
	Members(context.Context) []cluster.Member
	// AddNode adds a node to the cluster.
	AddNode(ctx context.Context, id, address string, replace bool) error
	// RemoveNode removes a node from the cluster.
	RemoveNode(ctx context.Context, id string) error
	// TransferLeadership makes a node the leader; any other one if the id is empty.
	TransferLeadership(ctx context.Context, id string) error
	// Feed returns the transactions of this node, as it applies them.
	Feed() *feed.Feed
	// Ready returns the checks of this node's readiness without blocking.
	Ready() []cluster.Check
}

// Logger receives a message followed by key-value pairs. It must not block. hclog.Logger implements it.
type Logger interface {
	IsInfo() bool // IsInfo reports whether info messages are logged.
	Info(msg string, args ...any)
	Warn(msg string, args ...any)
	Error(msg string, args ...any)
}

// Config configures a [Server]. The fields without a default are required.
type Config struct {
	Node Node

	// DefaultRegistry is the registry that the routes below /version use.
	DefaultRegistry string

	// AlarmTimeout is how long a registry can go without a transaction before it is
	// reported as TERMINATED.
	AlarmTimeout time.Duration

	Log Logger

	// Issuers checks the tokens of OIDC issuers. If it is nil, the server accepts only
	// its own tokens.
	Issuers *oidc.Issuers

	// AllowedOrigins lists the origins of other servers whose web pages may use this one, such as
	// "https://ci.example". Requests without a token may also name their hosts.
	AllowedOrigins []string

	// NeedsGrant gives callers without a token only what a grant for anonymous allows. Otherwise
	// they may do everything until there is such a grant.
	NeedsGrant bool

	// LocalOnly says that callers without a token may do everything only because the node is on
	// loopback. Until there is a grant for anonymous, they must then use a loopback name, or a host
	// of AllowedOrigins.
	LocalOnly bool

	// BackupSent, if not nil, is called after each complete backup; see [cluster.Node.BackupSent].
	BackupSent func(at time.Time)

	// CacheTTL is how long an encoded registry that nobody reads stays in memory. The
	// default is 60 s.
	CacheTTL time.Duration

	// Memory is the same budget as [cluster.Config.Memory]. If it is nil, there is no limit.
	Memory *admission.Budget

	// TokenRate is how many requests per second one token may make to this server. The
	// default is 20,000.
	TokenRate int

	// TokenAtOnce is how many requests of one token are served concurrently. The default is 256.
	TokenAtOnce int

	// MaxConnections is how many clients can watch at once.
	MaxConnections int

	// Heartbeat is how often a watching client gets a heartbeat. The default is 30 s.
	Heartbeat time.Duration

	// Patience is how long a watching client may go without accepting data. The default is 5 s.
	Patience time.Duration

	// Version identifies this build in metrics and the OpenAPI document. The default is "(devel)".
	Version string

	// Now is the clock for expiry, lifecycles and durations. The default is [time.Now].
	Now func() time.Time

	// NewRequestID returns an id for a request that has none. The default returns 128 random bits.
	NewRequestID func() string
}

// The defaults of the fields of [Config].
const (
	defaultHeartbeat   = 30 * time.Second
	defaultPatience    = 5 * time.Second
	defaultCacheTTL    = 60 * time.Second
	defaultTokenRate   = 20_000
	defaultTokenAtOnce = 256
)

// Server serves HTTP requests. It is safe for concurrent use.
type Server struct {
	node            Node
	nodeID          string
	defaultRegistry string
	alarmTimeout    time.Duration
	log             Logger
	now             func() time.Time
	newRequestID    func() string
	backupSent      func(at time.Time) // may be nil

	heartbeat   time.Duration
	patience    time.Duration
	connections *connections
	buffers     writeBuffers
	watchBudget *feed.Budget

	origins          origins
	needsGrant       bool
	localOnly        bool
	headers          http.Header // of every response; never changed
	mux              *http.ServeMux
	reader           wire.Reader
	encodings        *encodings
	timelines        timelines
	quotas           *quotas
	memory           *admission.Budget
	issuers          *oidc.Issuers       // may be nil
	tokenLookupSlots chan struct{}       // limits how many unknown tokens are looked up at once
	slow             *semaphore.Weighted // the places for slow queries
	metrics          *metrics
	document         func() ([]byte, error) // returns the OpenAPI document, which is generated on first use
	pageAssets       func() (*pageAssets, error)
	draining         atomic.Bool

	knowsGrants atomic.Bool // see awaitGrants
}

// New returns the server of a node. It starts nothing.
func New(cfg Config) (*Server, error) {
	switch {
	case cfg.Node == nil:
		return nil, errors.New("a server needs a node")
	case cfg.Log == nil:
		return nil, errors.New("a server needs a log")
	case cfg.AlarmTimeout <= 0:
		return nil, fmt.Errorf("alarm timeout is %v, it must be positive", cfg.AlarmTimeout)
	}
	if err := fsm.CheckRegistryID(cfg.DefaultRegistry); err != nil {
		return nil, fmt.Errorf("checking the default registry: %w", err)
	}
	s := &Server{
		node: cfg.Node, nodeID: cfg.Node.Status().NodeID, defaultRegistry: cfg.DefaultRegistry,
		alarmTimeout: cfg.AlarmTimeout, log: cfg.Log, now: cfg.Now, newRequestID: cfg.NewRequestID, backupSent: cfg.BackupSent,
		heartbeat:        cmp.Or(cfg.Heartbeat, defaultHeartbeat),
		patience:         cmp.Or(cfg.Patience, defaultPatience),
		connections:      newConnections(cfg.MaxConnections),
		encodings:        newEncodings(cmp.Or(cfg.CacheTTL, defaultCacheTTL)),
		quotas:           newQuotas(cmp.Or(cfg.TokenRate, defaultTokenRate), cmp.Or(cfg.TokenAtOnce, defaultTokenAtOnce)),
		memory:           cmp.Or(cfg.Memory, new(admission.Budget)),
		issuers:          cfg.Issuers,
		needsGrant:       cfg.NeedsGrant,
		localOnly:        cfg.LocalOnly,
		tokenLookupSlots: make(chan struct{}, maxTokenLookups),
		slow:             semaphore.NewWeighted(slowQueries),
	}
	for _, origin := range cfg.AllowedOrigins {
		s.origins.allowed = append(s.origins.allowed, originOf(origin))
		s.origins.listedHosts = append(s.origins.listedHosts, hostOf(origin))
	}
	s.origins.ownHost = hostOf(cfg.Node.Status().HTTPAddress)
	s.headers = http.Header{"Tes-Node": {s.nodeID}, "Cache-Control": {"no-cache"}}
	s.watchBudget = feed.NewBudget(func() int64 { return s.memory.SoftRoom(s.node.View().Size()) })
	s.mux = newMux(s.serve)
	if s.now == nil {
		s.now = time.Now
	}
	if s.newRequestID == nil {
		s.newRequestID = randomID
	}
	version := cmp.Or(cfg.Version, "(devel)")
	s.metrics = newMetrics(s, version)
	s.document = sync.OnceValues(func() ([]byte, error) { return s.describe(version) })
	s.pageAssets = sync.OnceValues(newPageAssets)
	return s, nil
}

// randomID returns 128 random bits in hex. They need not be hard to guess.
func randomID() string { return fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64()) }

// Drain marks the node as not ready, and rejects all but node-local requests with SHUTTING_DOWN. It cannot be undone.
func (s *Server) Drain() { s.draining.Store(true) }

// Close disconnects all watchers, waiting about two seconds at most. Call [Server.Drain] first.
func (s *Server) Close() {
	s.connections.end()
	s.encodings.close()
}
