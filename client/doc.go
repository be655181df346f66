// Package client bumps, releases and watches versions in a tesd cluster, and verifies offline what the cluster has signed.
//
// Its types are those of the HTTP API, and the methods of a [Client] are named after the routes that they call. Package clienttest
// has a server for your tests. docs/registry/go-client.md in the repository is a guide with complete programs.
//
// # Bumping
//
// Create a client with the URLs of the nodes, such as "http://127.0.0.1:8001". [Client.Bump] then gives an entity, and
// everything that is linked to it, its next version:
//
//	c, err := client.New(endpoints)
//	if err != nil {
//		log.Fatal(err)
//	}
//	resp, err := c.Bump(ctx, client.BumpRequest{Scope: client.Minor, EntityID: "global:shop"})
//	if err != nil {
//		log.Fatal(err)
//	}
//	for _, entity := range resp.Bumped {
//		fmt.Println(entity.ID, entity.CurrentVersion)
//	}
//
// An empty id is an error; [Client.BumpAll] bumps every entity. [Client.Put] creates an entity,
// [Client.Entity] reads one, and [Client.Revert] undoes a bump.
//
// # Releases
//
// A bump makes a version current immediately, even if publishing then fails. [Client.Release] reserves the version, calls
// a function that publishes it, and then commits it. A rerun with the same key gets the same version, so build the key from the
// entity and an id that stays the same across reruns:
//
//	req := client.BumpRequest{Scope: client.Patch, EntityID: "component:search"}
//	publish := func(ctx context.Context, r *client.ReserveResponse) error {
//		return upload(ctx, r.Version())
//	}
//	if _, err := c.Release(ctx, req, client.ReleaseOptions{Key: pipelineID + "/search"}, publish); err != nil {
//		log.Fatal(err)
//	}
//
// If the cluster is unreachable at the commit, Release keeps retrying, and its [*ReleaseError] names the reservation to commit
// manually. [Client.Reserve], [Client.Commit] and [Client.Abandon] are the individual steps. [Client.Releases] and [Client.At]
// query past versions.
//
// # Watching
//
// [Client.Watch] yields each transaction once and in order. It resumes at another endpoint if its node fails, hangs or has no
// leader. To miss nothing when your program restarts, store the ClusterID of [Client.Health] and the revision of each event, and
// start from there. The error [ErrGap] then tells you to read the registry again, for example after a restore.
// This loop prints the new versions of bumps and releases, but not created or recorded ones:
//
//	for event, err := range c.Watch(ctx, client.WatchOptions{ClusterID: clusterID, Since: lastRevision}) {
//		if err != nil {
//			log.Fatal(err)
//		}
//		versions := event.NewVersions()
//		for _, v := range versions {
//			fmt.Println(event.Revision, v.EntityID, *v.NewVersion)
//		}
//		if len(versions) > 0 {
//			break // remove this line to keep watching
//		}
//	}
//
// # Retries
//
// The client retries a failed call at the other nodes, and never applies a write twice.
//
// Every write to a registry has an idempotency key, which all its attempts share. It is random unless you set it
// with [IdempotencyKey]. The cluster applies each key once and returns the same response to repeats for at least
// 24 hours, with Replayed set. So a retry is safe even if an earlier attempt was applied and its response was
// lost. A dry run is not a write, and ignores the key.
//
// A random key protects one call. If a write must happen once however often a process starts, derive the key from
// the job. The cluster refuses the same key with another request to that registry:
// [CodeIdempotencyKeyReused].
//
// [Error.Outcome] reports whether a failed write was applied. [OutcomeRejected] and [OutcomeNotApplied] are certain.
// After [OutcomeUnknown], send the write again with [Error.IdempotencyKey], from any process: the response tells
// what happened. If the cluster can no longer return the first result, as in a deleted registry, the outcome stays unknown.
// The exception is [Client.Reserve], whose key is deleted with its registry, so that a new call is rejected.
//
//	resp, err := c.Bump(ctx, req)
//	if failed, ok := errors.AsType[*client.Error](err); ok && failed.Outcome == client.OutcomeUnknown {
//		resp, err = c.Bump(ctx, req, client.IdempotencyKey(failed.IdempotencyKey))
//	}
//	if err != nil {
//		log.Fatal(err)
//	}
//	fmt.Println("revision", resp.Revision)
//
// [IfMatch], and ExpectedVersion in a [BumpRequest], make a write depend on what was read before it. The cluster looks
// up the key first, so a repeat gets the first response even if the registry has changed since.
//
// # Errors
//
// A call that fails returns an [*Error]. Use [errors.Is] with its class:
// [ErrInvalid], [ErrNotAllowed], [ErrNotFound], [ErrConflict], [ErrUnavailable] or [ErrUnknownOutcome]. Use
// [Error.Code] for one specific reason. Messages are for people. Details and Validation list validation
// errors by JSON path and by entity. RequestID identifies the request in the server's log.
//
// If no attempt succeeds, the error has what tesd responded last, and Others has the endpoints without a response from
// tesd. The text says both and what ended the call, for example "tesd at http://n1: NO_LEADER: the cluster has no leader;
// http://n2: connection refused; gave up: context deadline exceeded". [errors.Is] finds [context.DeadlineExceeded],
// [context.Canceled] and the error of the connection in it.
//
// # Endpoints
//
// The endpoints of a client are the base URLs of the nodes. Without a scheme, an endpoint on loopback uses http:// and
// any other https://. Every node serves every request, so one endpoint is enough; with all of them the client survives
// the loss of nodes. It does not discover other nodes. A call starts with the endpoint that last responded and moves on
// to the next one if that fails.
//
// In a pipeline, [NewFromEnv] takes the endpoints, the registry, the credentials and the CA from the variables that the
// command line reads.
//
// A response is from tesd only if it has the header Tes-Request-Id. The client ignores others, such as the pages of
// proxies, and tries the next endpoint.
//
// A client uses one registry: the default registry of the cluster, unless [WithRegistry] names another. Create
// one client for each registry. [WithHTTPClient] lets them share connections, and sets TLS and credentials.
//
// # Timeouts
//
// A call lasts until its context or the client's timeout ([WithTimeout], 15 s by default) expires. Until then
// the client retries failed connections and the statuses 429, 502, 503 and 504.
//
//   - If every endpoint refuses the connection, or only other servers respond, a client that has never reached tesd gives up
//     after 1.5 s. One that has reached it assumes that the cluster is restarting.
//   - It tries the next endpoint at once. After a round over all endpoints, and after a 429, it waits: for a random
//     time with a limit that doubles from 10 ms to 1 s, or for the Retry-After of the servers if that is longer. If
//     the call would time out first, it returns immediately.
//   - An attempt gets half of the time that is left, at least 2.5 s and at most 30 s, so that a node that hangs
//     does not use up the call. A large body gets more: the time counts from the last 256 KiB that were sent or
//     received, and for each MiB that was sent the cluster gets 2 s more.
//   - After 150 ms without a response, it probes /livez. If the endpoint stays silent while another one answers, it
//     moves on, about 350 ms into the attempt. Large bodies and membership changes are sent only after such a probe.
//   - Each address of a host gets 1 s to accept the connection, and the next one is tried after
//     300 ms. A DNS lookup may take the whole attempt, unless another endpoint answers a probe.
//   - A write that all endpoints have temporarily refused is not retried in the last 2.5 s, because its outcome could
//     become unknown.
//   - [Client.Health], [Client.Cluster], [Client.Ready] and [Client.Backup] ask each endpoint at most once and do not
//     wait. A backup may take any time, as long as data keeps arriving.
//   - [Client.AddNode], [Client.RemoveNode] and [Client.TransferLeadership] are not retried once they may have been
//     applied. The exception is an error from a gateway, which the client takes to mean that no node was reached.
//
// # Consistency
//
// Reads are linearizable by default: a read sees every write that was acknowledged before it began, on
// every node. This requires a leader. These options relax it:
//
//   - [MinRevision] waits until the node has a revision. Use the revision of your own write to read what you
//     wrote, or the last revision that you read so that reads never go back.
//   - [MaxStale] reads the state of a node if it is known to be recent enough.
//   - [Stale] reads the state of a node, however old, even if the node is partitioned.
//
// Each response has the revision that it describes. Each page of [Client.Entities] and [Client.Events] is a read
// of its own.
//
// # Verification
//
// The cluster signs each transaction, and each contains the hash of the one before. [Client.Receipt], or a
// [Client.History] with Receipts, returns what was signed, and a [Verifier] checks it offline. With a signing key or a
// public key it detects forgery, otherwise only corruption. Keep its result as [Verifier.Seen], to notice later if the history
// was replaced.
package client
