package client

import (
	"context"
	"net/http"
	"net/url"
	"slices"
)

// A FreezeRequest freezes a registry.
type FreezeRequest struct {
	Reason string `json:"reason,omitzero" doc:"Shown to callers whose requests are refused. Up to 1 KiB."`

	General bool `json:"general,omitzero" doc:"Set the general freeze, as a restore does, and not the registry's own. Needs feature level 12; below it, every freeze is general."`
}

// An UnfreezeRequest unfreezes a registry.
type UnfreezeRequest struct {
	General bool `json:"general,omitzero" doc:"Lift only the general freeze, and keep the registry's own. Needs feature level 12."`
}

// A RegistryWriteResponse is the result of freezing, unfreezing or deleting a registry, which creates no transaction.
type RegistryWriteResponse struct {
	Success    bool   `json:"success" format:"true"`
	RegistryID string `json:"registryId" doc:"The registry that the request was for."`
	Revision   uint64 `json:"revision" doc:"That of the registry's latest transaction. This request makes none. It can be 0 if the request repeats a deletion."`

	// Replayed reports that this is the stored response to an earlier request with the same
	// idempotency key.
	Replayed bool `json:"-"`
}

func (r *RegistryWriteResponse) replayed() *bool { return &r.Replayed }

// Freeze makes the registry refuse new bumps and reservations with [CodeRegistryFrozen].
func (c *Client) Freeze(ctx context.Context, req FreezeRequest, options ...WriteOption) (*RegistryWriteResponse, error) {
	return write(ctx, c, http.MethodPost, "/freeze", req, notDryRun, options, (*RegistryWriteResponse).replayed)
}

// Unfreeze undoes [Client.Freeze]. It lifts both the general freeze and the registry's own.
func (c *Client) Unfreeze(ctx context.Context, options ...WriteOption) (*RegistryWriteResponse, error) {
	return write(ctx, c, http.MethodPost, "/unfreeze", nil, notDryRun, options, (*RegistryWriteResponse).replayed)
}

// UnfreezeGeneral lifts only the general freeze, which a restore or [FreezeRequest.General] has set.
func (c *Client) UnfreezeGeneral(ctx context.Context, options ...WriteOption) (*RegistryWriteResponse, error) {
	return write(ctx, c, http.MethodPost, "/unfreeze", UnfreezeRequest{General: true}, notDryRun, options, (*RegistryWriteResponse).replayed)
}

// DeleteRegistry deletes a registry with its history. The id can never be used again.
func (c *Client) DeleteRegistry(ctx context.Context, id string, options ...WriteOption) (*RegistryWriteResponse, error) {
	if id == "" {
		return nil, invalid("the registry id is empty")
	}
	// The route is not under the client's registry, so an option replaces the path that write builds.
	options = append(slices.Clip(options), func(call *call) { call.path = "/cluster/registries/" + url.PathEscape(id) })
	return write(ctx, c, http.MethodDelete, "", nil, notDryRun, options, (*RegistryWriteResponse).replayed)
}

// An AuditEntry records a change to a token, trust, signing key, member or registry.
type AuditEntry struct {
	Number    uint64 `json:"number" doc:"Counts from 1."`
	Timestamp int64  `json:"timestamp" doc:"When the entry was added, in Unix milliseconds."`
	Actor     string `json:"actor" doc:"Who made the change."`
	Action    string `json:"action" doc:"Such as token.revoke, node.add or registry.freeze."`
	Subject   string `json:"subject" doc:"The name or id of what changed."`
	Detail    string `json:"detail,omitzero" doc:"Depends on the action, such as a new token's permissions or the reason for a freeze."`
}

// An AuditResponse is the audit log.
type AuditResponse struct {
	Entries []AuditEntry `json:"entries" doc:"The latest 10,000, oldest first."`
}

// Audit reads the cluster's audit log.
func (c *Client) Audit(ctx context.Context, options ...ReadOption) (*AuditResponse, error) {
	return read[AuditResponse](ctx, c, "/cluster/audit", url.Values{}, options)
}
