package client

import (
	"context"
	"net/url"
)

// A Source says where a release or a record comes from. An entity belongs to the repository of its first source.
type Source struct {
	Repository string `json:"repository,omitzero" doc:"Its URL. Credentials are removed."`
	Branch     string `json:"branch,omitzero" doc:"Releases of one branch exclude each other if they share an entity."`
	Commit     string `json:"commit" doc:"The git commit that the release or record starts from."`
	Side       bool   `json:"side,omitzero" doc:"The branch is not the default one, so its pre-releases do not become current."`
	Checked    uint64 `json:"checked,omitzero" doc:"The revision up to which the caller has found the owners to be its own repository, whatever their URL."`
	TakeOver   bool   `json:"takeOver,omitzero" doc:"Replace owners that have another URL."`
}

// A Claim makes a reservation a release: the cluster then keeps its source, its leases and its progress.
type Claim struct {
	Source      Source `json:"source" doc:"The repository, branch and commit that are being released."`
	Arguments   string `json:"arguments,omitzero" doc:"Tells apart the releases of one commit."`
	Basis       uint64 `json:"basis" doc:"The revision from before the caller read what its plan is based on."`
	Run         string `json:"run" doc:"A random name for the process that holds the lease."`
	LeaseMillis uint64 `json:"leaseMillis" doc:"How long the lease lasts without a renewal: between a second and a day."`
	URL         string `json:"url,omitzero" doc:"The CI job of the run. Credentials are removed. Needs feature level 8."`
}

// A ReserveRequest is the body of a reservation. [Client.StartRun] sends it with a claim.
type ReserveRequest struct {
	BumpRequest
	Claim *Claim `json:"claim,omitzero" doc:"Makes the reservation a release."`
}

// A JoinRequest gives another run a lease on a release; see [Client.JoinRun].
type JoinRequest struct {
	Run         string `json:"run" doc:"A random name for the process that holds the lease."`
	LeaseMillis uint64 `json:"leaseMillis" doc:"How long the lease lasts without a renewal: between a second and a day."`
	URL         string `json:"url,omitzero" doc:"The CI job of the run. Credentials are removed. Needs feature level 8."`
}

// A RenewRequest renews the lease of a run; see [Run.Confirm].
type RenewRequest struct {
	Run string `json:"run" doc:"The name under which the process got its lease, in a claim or a join."`
}

// A ProgressRequest reports how far a release has got; see [Run.Report].
type ProgressRequest struct {
	Commit  string   `json:"commit" doc:"The release commit."`
	Tree    string   `json:"tree" doc:"Its tree. All reports of a release must have the same."`
	Uploads []Upload `json:"uploads,omitzero" doc:"The reserved versions that are now in their package indexes. They add to those of earlier reports."`
}

// An Upload says that a reserved version is in its package index.
type Upload struct {
	EntityID string `json:"entityId" doc:"The entity whose package was uploaded."`
	Version  string `json:"version" doc:"The version that the release has reserved for it."`
	Command  string `json:"command" doc:"A salted digest of the command that has uploaded it, up to 256 bytes."`
}

// A ReleaseState is what the cluster knows about a reservation that was made with a [Claim].
type ReleaseState struct {
	Source       Source   `json:"source" doc:"The repository, branch and commit that are being released."`
	Arguments    string   `json:"arguments,omitzero" doc:"Those of the claim, which tell apart the releases of one commit."`
	Commit       string   `json:"commit,omitzero" doc:"The first release commit that was reported."`
	Tree         string   `json:"tree,omitzero" doc:"The tree that all uploads come from. Absent before the first report."`
	Uploads      []Upload `json:"uploads,omitzero" doc:"The versions that its runs have reported as uploaded."`
	SupersededBy uint64   `json:"supersededBy,omitzero" doc:"The reservation that has taken its place on the branch."`
	Runs         []string `json:"runs,omitzero" doc:"The runs that hold a lease, oldest lease first."`

	Status  ReleaseStatus `json:"status,omitzero" format:"running|failed|overtaken|abandoned|superseded|freed|committed" doc:"A failed release still needs somebody. It is overtaken once each version was recorded or a higher one was released, and abandoned once a person has abandoned it."`
	Failure *Failure      `json:"failure,omitzero" doc:"Where a run has failed since the last join. Absent if the job was killed, and after the commit."`
	URL     string        `json:"url,omitzero" doc:"The CI job that has the failure, or else that of the latest run. Absent after the commit."`
}

// An Owner is a repository, and the entities that it got in one transaction.
type Owner struct {
	Repository string   `json:"repository,omitzero" doc:"The URL of the repository. Absent if it had none."`
	Commit     string   `json:"commit" doc:"The commit of the release or record that made it the owner."`
	Revision   uint64   `json:"revision" doc:"The transaction that made it the owner."`
	Entities   []string `json:"entities" doc:"The ids of the entities that it owns, sorted. Deleted entities keep their owner."`
}

// An OwnersResponse lists the owners of a registry's entities.
type OwnersResponse struct {
	Revision uint64  `json:"revision" doc:"That of the registry; 0 if it does not exist."`
	Owners   []Owner `json:"owners" doc:"One item for each transaction that has set an owner, so a repository can appear repeatedly."`
}

// Owners lists the repositories that own entities.
func (c *Client) Owners(ctx context.Context, options ...ReadOption) (*OwnersResponse, error) {
	return read[OwnersResponse](ctx, c, c.path("/owners"), url.Values{}, options)
}
