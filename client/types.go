package client

import "encoding/json"

// A Scope is the part of a version that a bump raises.
type Scope string

// The scopes, with what a bump makes of 1.2.3.
const (
	Major Scope = "major" // 2.0.0
	Minor Scope = "minor" // 1.3.0
	Patch Scope = "patch" // 1.2.4

	Premajor   Scope = "premajor"   // 2.0.0-0, and with the preid "rc" 2.0.0-rc.0
	Preminor   Scope = "preminor"   // 1.3.0-0
	Prepatch   Scope = "prepatch"   // 1.2.4-0
	Prerelease Scope = "prerelease" // 1.2.4-0; and of 1.3.0-rc.0 it makes 1.3.0-rc.1
	Release    Scope = "release"    // an error; of 1.3.0-rc.1 it makes 1.3.0

	Next Scope = "next" // 1.2.4; the smallest step of any scheme
)

// An Entity is something that has a version.
type Entity struct {
	ID              string `json:"id"`
	Type            string `json:"type"` // global, component, api-scope, cli-tool or documentation
	CurrentVersion  string `json:"currentVersion"`
	UpdateStrategy  string `json:"updateStrategy"` // linked-to-parent or independent
	ParentVersionID string `json:"parentVersionId,omitzero"`

	// Files are the places that contain the version. Nil is sent as an empty list.
	Files []File `json:"files"`

	DisplayInUI       bool   `json:"displayInUi"`
	DisplayName       string `json:"displayName"`
	Description       string `json:"description,omitzero"`
	APIEndpointPrefix string `json:"apiEndpointPrefix,omitzero"`
	CLICommandName    string `json:"cliCommandName,omitzero"`

	DependsOn []Dependency `json:"dependsOn,omitzero"`

	// Scheme is semver, counter, numeric, pep440 or calver:FORMAT. Responses leave it empty for semver. In a put or an
	// apply, an empty Scheme keeps the entity's scheme.
	Scheme string `json:"scheme,omitzero"`

	// Group names the entities that share one version. In a put or an apply, nil keeps the group and "" clears it.
	Group *string `json:"group,omitzero"`
}

// A Dependency makes an entity follow another one: when that moves far enough, this one moves by a patch.
type Dependency struct {
	ID   string `json:"id"`
	From string `json:"from,omitzero"` // the smallest step of the other that counts: patch, minor or major; empty for patch
}

// withFiles replaces a list of files that is nil by an empty one.
func (e Entity) withFiles() Entity {
	if e.Files == nil {
		e.Files = []File{}
	}
	return e
}

// A File says where a file contains the version of an entity.
type File struct {
	Path           string `json:"path"`
	Pattern        string `json:"pattern"` // RE2; its first group is the version
	Replacement    string `json:"replacement"`
	Description    string `json:"description"`
	DefaultVersion string `json:"defaultVersion,omitzero"`
	Required       bool   `json:"required,omitzero"`
	From           string `json:"from,omitzero"` // the smallest step that changes it: patch, minor or major; empty for all
}

// A BumpRequest asks for one bump, or for the reservation of its versions.
type BumpRequest struct {
	Scope Scope `json:"scope,omitzero" or:"version"` // or is for the server: one of both fields is required

	// EntityID names the entity to raise. Empty means every entity of the registry, except for [Client.BumpEntity].
	EntityID string `json:"entityId,omitzero"`

	// DryRun returns what the bump would do, without doing it. In a batch, set it on the batch instead.
	DryRun bool `json:"dryRun,omitzero"`

	// Cascade says whether the bump also raises linked children. Nil means yes, except with a Version; new(false) raises
	// only the entity.
	Cascade *bool `json:"cascade,omitzero"`

	// ExpectedVersion makes the cluster refuse the bump if the entity has another version, unless it is empty.
	ExpectedVersion string `json:"expectedVersion,omitzero"`

	// Reason is free text of at most 1 KiB. The receipt signs it too.
	Reason string `json:"reason,omitzero"`

	// Preid is what pre-releases are called, such as "rc". It goes with the scopes that make them.
	Preid string `json:"preid,omitzero"`

	// Version is the exact version for the entity, instead of a Scope.
	Version string `json:"version,omitzero"`

	// Ref is the git commit or the artifact digest that the version stands for. The receipt signs it too.
	Ref string `json:"ref,omitzero"`

	// From is the version to count from instead of the current one, or a release line such as 1.4.x.
	From string `json:"from,omitzero"`

	// Once returns the version of an earlier identical bump with the same Ref instead of allocating another.
	Once bool `json:"once,omitzero"`

	// Targets bumps several entities in one plan, instead of EntityID. It is a pointer to keep BumpRequest comparable.
	Targets *[]Target `json:"targets,omitzero"`
}

// A Target is one entity of a bump or reservation that names several. Its fields are those of [BumpRequest].
type Target struct {
	EntityID string `json:"entityId"`
	Scope    Scope  `json:"scope,omitzero" or:"version"`
	Version  string `json:"version,omitzero"`
	Preid    string `json:"preid,omitzero"`
	From     string `json:"from,omitzero"`
}

// A Change is what one transaction did to one entity.
type Change struct {
	EntityID    string  `json:"entityId"`
	OldVersion  *string `json:"oldVersion"` // null when the transaction created the entity
	NewVersion  *string `json:"newVersion"` // null when it removed the entity
	DisplayName string  `json:"displayName"`

	// Cause is the entity that brought this one along, if the registry had dependencies. It is empty for an entity that
	// the request named.
	Cause string `json:"cause,omitzero"`
}

// A BumpResponse is the result of a bump, and of what ends a reservation or takes a bump back. After a dry run TransactionID, Signature, KeyID and Timestamp are empty, and
// Revision is the revision that the plan is based on.
type BumpResponse struct {
	Success       bool     `json:"success"`
	DryRun        bool     `json:"dryRun"`
	RegistryID    string   `json:"registryId"`
	Revision      uint64   `json:"revision"`
	TransactionID string   `json:"transactionId,omitzero"`
	Bumped        []Entity `json:"bumped"` // the raised entities after the bump
	Changes       []Change `json:"changes"`
	Signature     string   `json:"signature,omitzero"`
	KeyID         string   `json:"keyId,omitzero"`
	Timestamp     int64    `json:"timestamp,omitzero"` // Unix milliseconds
	HSL           string   `json:"hsl"`

	// Reserved are the versions of the reservation that was committed or abandoned. Changes has only what moved.
	Reserved []Change `json:"reserved,omitzero"`

	// Allocated lists every allocated version. It is set only if some of them are not in Changes.
	Allocated []Change `json:"allocated,omitzero"`

	// Replayed says that the cluster already knew this idempotency key and repeated its first response. That was
	// to an earlier call, or to an attempt of this call whose response was lost.
	Replayed bool `json:"-"`
}

// A BatchRequest asks for several bumps in one transaction: all or none. Each sees the changes of those before it.
type BatchRequest struct {
	Requests []BumpRequest `json:"requests"`
	DryRun   bool          `json:"dryRun,omitzero"`
}

// A BatchResult is what one request of a batch did.
type BatchResult struct {
	Bumped    []Entity `json:"bumped"`
	Changes   []Change `json:"changes"`
	Allocated []Change `json:"allocated,omitzero"` // as in BumpResponse
}

// A BatchResponse is the result of a batch, with one item in Results for each request. The other fields are those of
// [BumpResponse].
type BatchResponse struct {
	Success       bool          `json:"success"`
	DryRun        bool          `json:"dryRun"`
	RegistryID    string        `json:"registryId"`
	Revision      uint64        `json:"revision"`
	TransactionID string        `json:"transactionId,omitzero"`
	Results       []BatchResult `json:"results"`
	Signature     string        `json:"signature,omitzero"`
	KeyID         string        `json:"keyId,omitzero"`
	Timestamp     int64         `json:"timestamp,omitzero"` // Unix milliseconds
	HSL           string        `json:"hsl"`

	Replayed bool `json:"-"` // as in BumpResponse
}

// A ReserveResponse is a new reservation, or what a dry run would reserve. After a dry run, Reservation and the fields of
// the receipt are empty, as in a [BumpResponse].
type ReserveResponse struct {
	Success       bool     `json:"success"`
	DryRun        bool     `json:"dryRun"`
	Reservation   uint64   `json:"reservation,omitzero"` // its number, for [Client.Commit]
	RegistryID    string   `json:"registryId"`
	Revision      uint64   `json:"revision"`
	Reserved      []Change `json:"reserved"` // the named entity first
	TransactionID string   `json:"transactionId,omitzero"`
	Signature     string   `json:"signature,omitzero"`
	KeyID         string   `json:"keyId,omitzero"`
	Timestamp     int64    `json:"timestamp,omitzero"` // Unix milliseconds

	Replayed bool `json:"-"` // as in BumpResponse
}

// Version returns the reserved version of the entity that the request named.
func (r *ReserveResponse) Version() string {
	if len(r.Reserved) == 0 || r.Reserved[0].NewVersion == nil {
		return "" // not from tesd
	}
	return *r.Reserved[0].NewVersion
}

// A CommitRequest describes the commit of a reservation.
type CommitRequest struct {
	Ref    string `json:"ref,omitzero"`    // as in BumpRequest
	Reason string `json:"reason,omitzero"` // as in BumpRequest
}

// An AbandonRequest describes why a reservation is not committed.
type AbandonRequest struct {
	// Reuse states that nothing was published. Then the versions can be given again, and nobody can commit the
	// reservation.
	Reuse bool `json:"reuse,omitzero"`

	Reason string `json:"reason,omitzero"` // as in BumpRequest

	// Exclusive, with Reuse, fails with [CodeReservationShared] if the reservation's idempotency key was ever replayed.
	Exclusive bool `json:"exclusive,omitzero"`
}

// A RevertRequest asks to take back a bump, a batch, a commit or another revert.
type RevertRequest struct {
	Revision uint64 `json:"revision"` // of the transaction

	// Rest leaves entities alone that have moved since. Without it, they make the request fail with [CodeVersionConflict].
	Rest bool `json:"rest,omitzero"`

	// Reuse states that nothing was published, so that the versions can be given again. Such a revert is final.
	Reuse bool `json:"reuse,omitzero"`

	Reason string `json:"reason,omitzero"` // as in BumpRequest
	DryRun bool   `json:"dryRun,omitzero"` // as in BumpRequest
}

// A Reservation is what became of reserved versions.
type Reservation struct {
	Reservation uint64   `json:"reservation"` // its number: the revision that made it
	State       string   `json:"state"`       // open, committed, abandoned or reverted
	Actor       string   `json:"actor"`
	Ref         string   `json:"ref"`              // of the commit, or else of the reservation
	Reason      string   `json:"reason"`           // of the end, or else of the reservation
	Since       int64    `json:"since"`            // Unix milliseconds
	EndedAt     int64    `json:"endedAt,omitzero"` // Unix milliseconds; of the last commit or abandon
	Reserved    []Change `json:"reserved"`

	// TransactionID identifies the reservation even after a restore, which can reuse its number. Older nodes omit it.
	TransactionID string `json:"transactionId,omitzero"`
}

// A ReservationsResponse is one page of a registry's reservations, oldest first.
type ReservationsResponse struct {
	Reservations []Reservation `json:"reservations"`
	Revision     uint64        `json:"revision"` // of the registry

	// Next is the After of the next page. It is 0 on the last page.
	Next uint64 `json:"next,omitzero"`
}

// A RegistryResponse is a registry at one revision. Its entities are sorted by id.
type RegistryResponse struct {
	RegistryID string   `json:"registryId"`
	Revision   uint64   `json:"revision"`
	Lifecycle  string   `json:"lifecycle"` // CREATED, RUNNING, TERMINATED, BLOCKED or ERROR
	Entities   []Entity `json:"entities"`
	HSL        string   `json:"hsl"`

	// Next is the After of the next page. It is empty on the last page.
	Next string `json:"next,omitzero"`
}

// An EntityResponse is an entity at one revision of the registry.
type EntityResponse struct {
	Entity   Entity `json:"entity"`
	Revision uint64 `json:"revision"`
}

// An Event is a committed transaction.
type Event struct {
	Revision      uint64   `json:"revision"`
	Kind          string   `json:"kind"` // bump, batch, migrate, put, delete, reserve, commit, abandon or revert
	TransactionID string   `json:"transactionId"`
	Timestamp     int64    `json:"timestamp"` // Unix milliseconds
	Actor         string   `json:"actor"`
	Changes       []Change `json:"changes"`
	Signature     string   `json:"signature"`
	KeyID         string   `json:"keyId"`
	HSL           string   `json:"hsl"`
	Reason        string   `json:"reason,omitzero"`    // of the request; a batch can have several, separated by "; "
	Ref           string   `json:"ref,omitzero"`       // in the same way
	Reserved      []Change `json:"reserved,omitzero"`  // of a reservation and of its end; Changes has only what moved
	Allocated     []Change `json:"allocated,omitzero"` // as in BumpResponse

	// These are those of the transaction's [Receipt]. They are set only on request.
	Payload         string `json:"payload,omitzero"`
	Hash            string `json:"hash,omitzero"`
	PublicSignature string `json:"publicSignature,omitzero"`
}

// Receipt returns the receipt of an event that has one. The event does not know its registry.
func (e *Event) Receipt(registryID string) Receipt {
	return Receipt{
		RegistryID: registryID, Revision: e.Revision, Payload: e.Payload, Hash: e.Hash, Signature: e.Signature, KeyID: e.KeyID,
		PublicSignature: e.PublicSignature,
	}
}

// A HistoryResponse is one page of a registry's transactions, oldest first.
type HistoryResponse struct {
	Events         []Event `json:"events"`
	Revision       uint64  `json:"revision"`       // of the registry
	OldestRevision uint64  `json:"oldestRevision"` // the oldest in the history

	// Next is the After of the next page. It is 0 on the last page.
	Next uint64 `json:"next,omitzero"`
}

// A Receipt is the signed record of one transaction. A [Verifier] checks it without a server.
type Receipt struct {
	RegistryID string `json:"registryId"`
	Revision   uint64 `json:"revision"`
	Payload    string `json:"payload"`   // the exact bytes that are signed: canonical JSON
	Hash       string `json:"hash"`      // hex SHA-256 of the payload
	Signature  string `json:"signature"` // hex HMAC-SHA256 of the payload
	KeyID      string `json:"keyId"`

	// PublicSignature is the Ed25519 signature of the payload in base64. It is empty if the signing key has fewer than 32
	// bytes.
	PublicSignature string `json:"publicSignature,omitzero"`
}

// A PublicKey checks public signatures.
type PublicKey struct {
	KeyID     string `json:"keyId"`
	Algorithm string `json:"algorithm"` // Ed25519
	PublicKey []byte `json:"publicKey"` // 32 bytes, in base64
}

// A KeysResponse lists the public keys of the cluster, the current one first. Signing keys with fewer than 32 bytes have
// none.
type KeysResponse struct {
	Keys []PublicKey `json:"keys"`
}

// A RotateKeyRequest makes the cluster sign with its next key.
type RotateKeyRequest struct {
	Force bool `json:"force,omitzero"` // although some nodes do not have it
}

// An EntityWriteResponse is the result of a put or a delete. A put that changes nothing makes no transaction: then
// Changes, TransactionID, Signature, KeyID and Timestamp are empty, and Revision is that of the registry.
type EntityWriteResponse struct {
	Success       bool     `json:"success"`
	RegistryID    string   `json:"registryId"`
	Revision      uint64   `json:"revision"`
	TransactionID string   `json:"transactionId,omitzero"`
	Entity        *Entity  `json:"entity,omitzero"` // after a put
	Changes       []Change `json:"changes"`
	Signature     string   `json:"signature,omitzero"`
	KeyID         string   `json:"keyId,omitzero"`
	Timestamp     int64    `json:"timestamp,omitzero"` // Unix milliseconds
	HSL           string   `json:"hsl"`

	Replayed bool `json:"-"` // as in BumpResponse
}

// A RegistrySummary describes a registry in a list.
type RegistrySummary struct {
	RegistryID string `json:"registryId"`
	Revision   uint64 `json:"revision"`
	Entities   int    `json:"entities"`  // their number
	Lifecycle  string `json:"lifecycle"` // as in RegistryResponse
}

// A RegistriesResponse lists the registries of a cluster, sorted by id.
type RegistriesResponse struct {
	Registries []RegistrySummary `json:"registries"`
}

// A MigrateRequest asks for the one-time import of an existing registry.
type MigrateRequest struct {
	Source   string   `json:"source"`
	Entities []Entity `json:"entities"`
}

// A MigrateResponse is the result of an import. Migrated is false if the registry already had transactions; then
// the import did nothing.
type MigrateResponse struct {
	Migrated         bool        `json:"migrated"`
	RegistryID       string      `json:"registryId"`
	Revision         uint64      `json:"revision"`
	EntitiesMigrated int         `json:"entitiesMigrated"`
	Validation       *Validation `json:"validation,omitzero"`
	TransactionID    string      `json:"transactionId,omitzero"`
	Timestamp        int64       `json:"timestamp,omitzero"` // Unix milliseconds
	Signature        string      `json:"signature,omitzero"`
	KeyID            string      `json:"keyId,omitzero"`

	Replayed bool `json:"-"` // as in BumpResponse
}

// An ApplyRequest makes a registry match a list of entities. The versions of entities that exist stay.
type ApplyRequest struct {
	Entities []Entity `json:"entities"`
	Prune    bool     `json:"prune,omitzero"` // delete the entities that are not in the list
	DryRun   bool     `json:"dryRun,omitzero"`
}

// An ApplyResponse says what an apply changed, by the ids of the entities. If nothing changed there is no transaction:
// then TransactionID and the fields after it are empty. After a dry run they are empty, too.
type ApplyResponse struct {
	Success       bool     `json:"success"`
	DryRun        bool     `json:"dryRun"`
	RegistryID    string   `json:"registryId"`
	Revision      uint64   `json:"revision"`
	Created       []string `json:"created"`
	Updated       []string `json:"updated"`
	Deleted       []string `json:"deleted"`
	Unchanged     int      `json:"unchanged"` // how many entities of the list were as they should be
	TransactionID string   `json:"transactionId,omitzero"`
	Signature     string   `json:"signature,omitzero"`
	KeyID         string   `json:"keyId,omitzero"`
	Timestamp     int64    `json:"timestamp,omitzero"` // Unix milliseconds
	HSL           string   `json:"hsl"`

	Replayed bool `json:"-"` // as in BumpResponse
}

// A Finding is an error, a warning or a remark about an entity.
type Finding struct {
	Code     string `json:"code"`
	EntityID string `json:"entityId"`
	Message  string `json:"message"`
}

// A Validation has the findings about a whole registry. Only errors make the registry invalid.
type Validation struct {
	Valid    bool      `json:"valid"`
	Errors   []Finding `json:"errors"`
	Warnings []Finding `json:"warnings"`
	Info     []Finding `json:"info"`
}

// MarshalJSON writes lists without findings as [], not as null.
func (v Validation) MarshalJSON() ([]byte, error) {
	type plain Validation // without this method
	for _, list := range []*[]Finding{&v.Errors, &v.Warnings, &v.Info} {
		if *list == nil {
			*list = []Finding{}
		}
	}
	return json.Marshal(plain(v))
}

// Health is the state of a node, as the node itself sees it.
type Health struct {
	Status     string `json:"status"`
	Lifecycle  string `json:"lifecycle"` // as in RegistryResponse
	ThreadID   string `json:"threadId"`
	RegistryID string `json:"registryId"`
	Revision   uint64 `json:"revision"`
	Node       string `json:"node"`
	Role       string `json:"role"` // leader, follower, candidate or nonvoter
	ClusterID  string `json:"clusterId"`
	HSL        string `json:"hsl"`
}

// A NodeRequest asks to add a node to the cluster.
type NodeRequest struct {
	ID      string `json:"id"`
	Address string `json:"address"` // host:port for raft

	// Replace says that the node replaces a member with the same id that has lost its disk.
	Replace bool `json:"replace,omitzero"`
}

// A TransferRequest asks the leader to hand over to another node.
type TransferRequest struct {
	To string `json:"to,omitzero"` // node id; empty for the voter with the most recent log
}

// A ClusterStatus is the state of the cluster, as one node sees it.
type ClusterStatus struct {
	ClusterID string       `json:"clusterId"`
	Leader    string       `json:"leader"` // node id; empty if the node knows no leader
	Term      uint64       `json:"term"`
	Nodes     []NodeStatus `json:"nodes"`
	Node      string       `json:"node,omitzero"`  // id of the node that sent this
	Level     uint64       `json:"level,omitzero"` // of the state; it rises when all nodes run a newer release

	// Connections are the watchers of the node that sent this.
	Connections []Connection `json:"connections,omitzero"`
}

// A Connection is a WebSocket or an event stream.
type Connection struct {
	ID            string `json:"id"`
	RegistryID    string `json:"registryId"`
	RemoteAddress string `json:"remoteAddress"` // host:port
	ConnectedAt   int64  `json:"connectedAt"`   // Unix milliseconds
	LastActivity  int64  `json:"lastActivity"`  // Unix milliseconds; when the client last sent something
	Revision      uint64 `json:"revision"`      // the last that was sent
}

// A NodeStatus is the state of one node. Fields are nil if the node could not be reached.
type NodeStatus struct {
	ID           string  `json:"id"`
	Address      string  `json:"address"` // host:port for raft
	HTTPAddress  *string `json:"httpAddress"`
	Voter        bool    `json:"voter"`
	Role         *string `json:"role"` // as in Health
	Reachable    bool    `json:"reachable"`
	CommitIndex  *uint64 `json:"commitIndex"`
	AppliedIndex *uint64 `json:"appliedIndex"`
	StateHash    *string `json:"stateHash"`        // of the state at AppliedIndex
	Ready        *bool   `json:"ready"`            // to serve requests, as /readyz says; also nil from the first release
	Problem      string  `json:"problem,omitzero"` // what is wrong with the node and what to do
	Warning      string  `json:"warning,omitzero"` // what is not safe although the node works, and what to do, one a line
}

// A TokenRequest creates a token. The cluster knows only the hash of its secret.
type TokenRequest struct {
	Name      string   `json:"name"`
	SHA256    string   `json:"sha256,omitzero"`    // of the secret, in hex; empty for the token "anonymous"
	Allow     []string `json:"allow"`              // read, bump, write or admin; bump:GLOB and write:GLOB limit it to entities
	Registry  string   `json:"registry,omitzero"`  // a glob; empty for all
	ExpiresAt int64    `json:"expiresAt,omitzero"` // Unix milliseconds; 0 for never
}

// A Token says what its bearer may do. The token "anonymous" is that of callers without one.
type Token struct {
	Name      string   `json:"name"`
	Allow     []string `json:"allow"`
	Registry  string   `json:"registry,omitzero"`
	ExpiresAt int64    `json:"expiresAt,omitzero"`
	CreatedAt int64    `json:"createdAt,omitzero"` // Unix milliseconds
	CreatedBy string   `json:"createdBy,omitzero"` // an actor
}

// A TokensResponse lists tokens by name.
type TokensResponse struct {
	Tokens []Token `json:"tokens"`
}

// A TrustRequest accepts the tokens of an OIDC issuer that have an audience and whose claims match.
type TrustRequest struct {
	Name     string   `json:"name"`
	Issuer   string   `json:"issuer"` // a URL
	Audience string   `json:"audience"`
	Claims   []string `json:"claims"` // each is NAME=GLOB
	Allow    []string `json:"allow"`  // as in TokenRequest
	Registry string   `json:"registry,omitzero"`
}

// A Trust says what callers with a token of an OIDC issuer may do.
type Trust struct {
	TrustRequest
	CreatedAt int64  `json:"createdAt"` // Unix milliseconds
	CreatedBy string `json:"createdBy"` // an actor
}

// A TrustsResponse lists trusts by name.
type TrustsResponse struct {
	Trusts []Trust `json:"trusts"`
}

// An ErrorResponse is the body of every response that is not a success. Calls return it as an [*Error].
type ErrorResponse struct {
	Success bool      `json:"success"` // always false
	Error   ErrorBody `json:"error"`
}

// An ErrorBody says what failed and what became of the request.
type ErrorBody struct {
	Code       Code         `json:"code"`
	Message    string       `json:"message"`
	Context    ErrorContext `json:"context"`
	Details    []Detail     `json:"details,omitzero"`
	Validation *Validation  `json:"validation,omitzero"`
	Outcome    Outcome      `json:"outcome"`
	HSL        string       `json:"hsl"`
}

// An ErrorContext says where it failed.
type ErrorContext struct {
	Domain    string `json:"domain"` // VERSION_MANAGEMENT
	Scope     string `json:"scope"`  // HTTP, WEBSOCKET or CLUSTER
	Operation string `json:"operation"`
	EntityID  string `json:"entityId,omitzero"`
	RequestID string `json:"requestId"` // as in the server's log
}

// A Detail is one fault of a request, with its JSON path.
type Detail struct {
	Path    string `json:"path"`
	Message string `json:"message"`
}
