package wire

import (
	"bytes"
	"fmt"
	"math"

	"github.com/go-json-experiment/json"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// The bodies of requests, where they differ from what package client sends. The OpenAPI document is made
// from these types.
type (
	// BatchInput is the body of a batch.
	BatchInput struct {
		Requests []BatchItem `json:"requests"`
		DryRun   bool        `json:"dryRun,omitzero"`
	}

	// BatchItem is one bump of a batch. Only the whole batch can be a dry run.
	BatchItem struct {
		client.BumpRequest
		DryRun bool `json:"-"`
	}

	// MigrateInput is the body of a migrate.
	MigrateInput struct {
		Entities []fsm.Entity `json:"entities"`
		Source   string       `json:"source"`
	}

	// ApplyInput is the body of an apply. An entity that exists keeps its version, so that can be absent.
	ApplyInput struct {
		Entities []EntityInput `json:"entities"`
		Prune    bool          `json:"prune,omitzero"`
		DryRun   bool          `json:"dryRun,omitzero"`
	}

	// EntityInput is the body of a put. Without a version, the entity keeps the stored one.
	EntityInput struct {
		fsm.Entity
		CurrentVersion string `json:"currentVersion,omitzero" doc:"Only to create the entity: the first version."`
	}
)

// MaxMigrateBody is how long the body of a migrate can be, in bytes.
const MaxMigrateBody = 64 << 20

// ReadBump reads the body of a bump, with defaults for absent fields. ok is false if the body is so
// faulty that there is nothing more to check.
func ReadBump(body []byte, f *Faults) (op fsm.Op, dryRun, ok bool) {
	var r client.BumpRequest
	if !decode(body, "", &r, f) {
		return nil, false, false
	}
	return bumpOf(&r), r.DryRun, true
}

// bumpOf returns the operation that a request asks for.
func bumpOf(r *client.BumpRequest) fsm.Bump {
	scope, err := fsm.ParseScope(string(r.Scope))
	if err != nil && r.Scope != "" {
		scope = math.MaxUint8 // which the check of the command reports
	}
	cascade := r.Version == ""
	if r.Cascade != nil {
		cascade = *r.Cascade
	}
	return fsm.Bump{
		Scope: scope, EntityID: r.EntityID, Cascade: cascade, ExpectedVersion: r.ExpectedVersion, Reason: r.Reason,
		Preid: r.Preid, Version: r.Version, Ref: r.Ref,
	}
}

// BumpRequest returns the request for an operation.
func BumpRequest(b fsm.Bump) client.BumpRequest {
	r := client.BumpRequest{
		EntityID: b.EntityID, Cascade: &b.Cascade, ExpectedVersion: b.ExpectedVersion, Reason: b.Reason,
		Preid: b.Preid, Version: b.Version, Ref: b.Ref,
	}
	if b.Version == "" {
		r.Scope = client.Scope(b.Scope.String())
	}
	return r
}

// ReadReserve reads the body of a reservation in the same way as [ReadBump].
func ReadReserve(body []byte, f *Faults) (op fsm.Op, dryRun, ok bool) {
	var r client.BumpRequest
	ok = decode(body, "", &r, f)
	return fsm.Reserve{Bump: bumpOf(&r)}, r.DryRun, ok
}

// ReadRevert reads the body of a revert in the same way as [ReadBump].
func ReadRevert(body []byte, f *Faults) (op fsm.Op, dryRun, ok bool) {
	var r client.RevertRequest
	ok = decode(body, "", &r, f)
	return fsm.Revert{Revision: r.Revision, Rest: r.Rest, Reuse: r.Reuse, Reason: r.Reason}, false, ok
}

// ReadCommit reads the body of a commit. The path has the reservation.
func ReadCommit(body []byte, f *Faults) (op fsm.Commit, ok bool) {
	var r client.CommitRequest
	ok = decode(body, "", &r, f)
	return fsm.Commit{Ref: r.Ref, Reason: r.Reason}, ok
}

// ReadAbandon reads the body of an abandon. The path has the reservation.
func ReadAbandon(body []byte, f *Faults) (op fsm.Abandon, ok bool) {
	var r client.AbandonRequest
	ok = decode(body, "", &r, f)
	return fsm.Abandon{Reuse: r.Reuse, Reason: r.Reason}, ok
}

// ReadBatch reads the body of a batch in the same way as [ReadBump].
func ReadBatch(body []byte, f *Faults) (op fsm.Op, dryRun, ok bool) {
	var b BatchInput
	if !decode(body, "", &b, f) {
		return nil, false, false
	}
	return batchOf(b.Requests), b.DryRun, true
}

// ReadBatchFile reads a file of bumps: the body of a batch, or only its array of requests.
func ReadBatchFile(text []byte, f *Faults) (op fsm.Op, dryRun, ok bool) {
	if !IsArray(text) {
		return ReadBatch(text, f)
	}
	var list []BatchItem
	if !decode(text, "requests", &list, f) {
		return nil, false, false
	}
	return batchOf(list), false, true
}

func batchOf(list []BatchItem) fsm.Batch {
	op := fsm.Batch{Requests: make([]fsm.Bump, len(list))}
	for i := range list {
		op.Requests[i] = bumpOf(&list[i].BumpRequest)
	}
	return op
}

// ReadMigrate reads the body of a migrate.
func ReadMigrate(body []byte, f *Faults) (op fsm.Op, dryRun, ok bool) {
	var b MigrateInput
	if !decode(body, "", &b, f) {
		return nil, false, false
	}
	return fsm.Migrate{Source: b.Source, Entities: b.Entities}, false, true
}

// ReadApply reads the body of an apply.
func ReadApply(body []byte, f *Faults) (op fsm.Op, dryRun, ok bool) {
	var b ApplyInput
	if !decode(body, "", &b, f) {
		return nil, false, false
	}
	a := fsm.Apply{Entities: make([]fsm.Entity, len(b.Entities)), Prune: b.Prune}
	for i := range b.Entities {
		a.Entities[i] = b.Entities[i].Entity
		a.Entities[i].CurrentVersion = b.Entities[i].CurrentVersion
	}
	return a, b.DryRun, true
}

// ReadPut reads the body of a put: one entity, whose version may be absent.
func ReadPut(body []byte, f *Faults) (op fsm.Put, ok bool) {
	var b EntityInput
	if !decode(body, "", &b, f) {
		return fsm.Put{}, false
	}
	b.Entity.CurrentVersion = b.CurrentVersion
	return fsm.Put{Entity: b.Entity}, true
}

// registryFile is a file with entities, or the response of a node for a registry. Only the entities count.
type registryFile struct {
	Entities   []fsm.Entity `json:"entities"`
	RegistryID string       `json:"registryId,omitzero" empty:"allowed"`
	Revision   int64        `json:"revision,omitzero"`
	Lifecycle  string       `json:"lifecycle,omitzero" empty:"allowed"`
	HSL        string       `json:"hsl,omitzero" empty:"allowed"`
	Next       *string      `json:"next,omitzero"`
}

// ReadRegistryFile reads the entities of a registry file and checks each by itself. The file is an array
// of entities, or an object with "entities" such as an export. The entities are valid only if there are
// no faults.
func ReadRegistryFile(text []byte, f *Faults) []fsm.Entity {
	var b registryFile
	var found Faults
	ok := false
	if IsArray(text) {
		ok = decode(text, "entities", &b.Entities, &found)
	} else if ok = decode(text, "", &b, &found); ok && found.has("id") && found.has("entities") {
		f.Add("", "is a single entity; put it into an array, or use \"tesd put\"")
		return nil
	}
	f.addAll(&found)
	if !ok {
		return b.Entities
	}
	if b.Next != nil {
		f.Add("next", "says that there are more entities: this is a page, not the registry")
		return nil
	}
	for i := range b.Entities {
		if f.Full() {
			break
		}
		for _, p := range b.Entities[i].Check() {
			f.Add(fmt.Sprintf("entities[%d].%s", i, p.Path), "%s", p.Message)
		}
	}
	return b.Entities
}

// IsArray reports whether a JSON text is an array.
func IsArray(text []byte) bool {
	return bytes.HasPrefix(bytes.TrimLeft(text, " \t\r\n"), []byte("["))
}

// ReadNode reads the body of a request to add a node. ok is as in [ReadBump].
func ReadNode(body []byte, f *Faults) (r client.NodeRequest, ok bool) {
	ok = decode(body, "", &r, f)
	return r, ok
}

// ReadToken reads the body of a request to create a token. ok is as in [ReadBump].
func ReadToken(body []byte, f *Faults) (r client.TokenRequest, ok bool) {
	ok = decode(body, "", &r, f)
	return r, ok
}

// ReadTrust reads the body of a request to add a trust. ok is as in [ReadBump].
func ReadTrust(body []byte, f *Faults) (r client.TrustRequest, ok bool) {
	ok = decode(body, "", &r, f)
	return r, ok
}

// ReadTransfer reads the body of a request to hand leadership over.
func ReadTransfer(body []byte, f *Faults) (r client.TransferRequest) {
	decode(body, "", &r, f)
	return r
}

// ReadRotateKey reads the body of a request to sign with the next key.
func ReadRotateKey(body []byte, f *Faults) (r client.RotateKeyRequest) {
	decode(body, "", &r, f)
	return r
}

// Message is what a client sends over a WebSocket.
type Message struct {
	Type      string   // ping, pong, refresh or bump
	RequestID string   // names the request in the response; "" for none
	Key       string   // idempotency key of a bump; "" for none
	Bump      fsm.Bump // with defaults for absent fields
	DryRun    bool
}

type (
	plainMessage struct {
		Type      string `json:"type"`
		RequestID string `json:"requestId,omitzero" empty:"allowed"`
		Timestamp int64  `json:"timestamp,omitzero"`
	}
	bumpMessage struct {
		Type      string `json:"type"`
		RequestID string `json:"requestId,omitzero"`
		Key       string `json:"idempotencyKey,omitzero"`
		client.BumpRequest
	}
)

// ReadMessage reads a message. If the message has faults, the result still has the type and the request's
// id where they could be read, for the response.
func ReadMessage(text []byte, f *Faults) Message {
	var head struct {
		Type      string `json:"type"`
		RequestID string `json:"requestId"`
	}
	_ = json.Unmarshal(bytes.TrimPrefix(text, []byte(ByteOrderMark)), &head) // decode reports the faults
	m := Message{Type: head.Type, RequestID: head.RequestID}
	if m.Type != "bump" {
		var b plainMessage
		if decode(text, "", &b, f) {
			switch b.Type {
			case "ping", "pong", "refresh":
			default:
				f.Add("type", "is not ping, pong, refresh or bump")
			}
		}
		return m
	}
	var b bumpMessage
	if !decode(text, "", &b, f) {
		return m
	}
	if b.Key != "" {
		if err := fsm.CheckKey(b.Key); err != nil {
			f.Add("idempotencyKey", "%v", err)
		}
	}
	m.Key, m.Bump, m.DryRun = b.Key, bumpOf(&b.BumpRequest), b.DryRun
	return m
}
