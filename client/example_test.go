package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// startShop starts a server that replaces the cluster in the examples. It has a shop, a cart that is linked to it, and an
// independent search. In a test, use clienttest.New(t).
func startShop() *clienttest.Server {
	srv := clienttest.New(inExample{})
	srv.Seed(
		client.Entity{ID: "global:shop", Type: "global", CurrentVersion: "1.4.2", UpdateStrategy: "independent", DisplayName: "Shop"},
		client.Entity{ID: "component:cart", Type: "component", CurrentVersion: "0.3.0", UpdateStrategy: "linked-to-parent",
			ParentVersionID: "global:shop", DisplayName: "Cart"},
		client.Entity{ID: "component:search", Type: "component", CurrentVersion: "2.0.1", UpdateStrategy: "independent",
			ParentVersionID: "global:shop", DisplayName: "Search"},
	)
	return srv
}

// inExample replaces the testing.TB of a server, which examples do not have.
type inExample struct{ testing.TB }

func (inExample) Helper()                           {}
func (inExample) Cleanup(func())                    {} // each example closes its server
func (inExample) Logf(format string, args ...any)   { log.Printf(format, args...) }
func (inExample) Fatalf(format string, args ...any) { log.Fatalf(format, args...) }

// Connect to a cluster and bump an entity with everything linked to it.
func Example() {
	srv := startShop() // replaces a cluster
	defer srv.Close()

	endpoints := []string{srv.URL} // list all nodes, because one may be down
	ctx := context.Background()

	c, err := client.New(endpoints)
	if err != nil {
		log.Fatal(err)
	}
	resp, err := c.Bump(ctx, client.BumpRequest{Scope: client.Minor, EntityID: "global:shop"})
	if err != nil {
		log.Fatal(err)
	}
	for _, entity := range resp.Bumped {
		fmt.Println(entity.ID, entity.CurrentVersion)
	}

	// Output:
	// global:shop 1.5.0
	// component:cart 0.4.0
}

// Make a version current only after it has been published.
func ExampleClient_Release() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()
	const pipelineID = "4711"
	upload := func(_ context.Context, version string) error {
		fmt.Println("uploading", version, "while", srv.Version("component:search"), "is current")
		return nil
	}

	req := client.BumpRequest{Scope: client.Patch, EntityID: "component:search"}
	publish := func(ctx context.Context, r *client.ReserveResponse) error {
		return upload(ctx, r.Version())
	}
	if _, err := c.Release(ctx, req, client.ReleaseOptions{Key: pipelineID + "/search"}, publish); err != nil {
		log.Fatal(err)
	}
	fmt.Println(srv.Version("component:search"), "is current")

	// Output:
	// uploading 2.0.2 while 2.0.1 is current
	// 2.0.2 is current
}

// Find out what happened to a write whose response was lost.
func ExampleClient_BumpEntity_unknownOutcome() {
	srv := startShop()
	defer srv.Close()
	srv.LoseAnswers(1)
	srv.FailNext(2, client.CodeNoLeader) // the first call gives up during this outage
	c, ctx := srv.Client(client.WithTimeout(900*time.Millisecond)), context.Background()
	req := client.BumpRequest{Scope: client.Minor, EntityID: "global:shop"}

	resp, err := c.Bump(ctx, req)
	if failed, ok := errors.AsType[*client.Error](err); ok && failed.Outcome == client.OutcomeUnknown {
		resp, err = c.Bump(ctx, req, client.IdempotencyKey(failed.IdempotencyKey))
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("revision", resp.Revision)
	fmt.Println("the shop is at", srv.Version("global:shop"))

	// Output:
	// revision 2
	// the shop is at 1.5.0
}

// Show what a bump would do, and do it only if nothing has changed since.
func ExampleClient_BumpEntity_dryRun() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()

	req := client.BumpRequest{Scope: client.Major, EntityID: "global:shop", DryRun: true}
	plan, err := c.Bump(ctx, req)
	if err != nil {
		log.Fatal(err)
	}
	for _, change := range plan.Changes {
		fmt.Println("would raise", change.EntityID, "to", *change.NewVersion)
	}

	req.DryRun = false
	resp, err := c.Bump(ctx, req, client.IfMatch(plan.Revision))
	if err != nil {
		log.Fatal(err) // errors.Is(err, client.ErrConflict): the plan is out of date
	}
	fmt.Println("raised", len(resp.Changes))

	// Output:
	// would raise global:shop to 2.0.0
	// would raise component:cart to 1.0.0
	// raised 2
}

// Bump several entities in one transaction, each with its own scope: all or none.
func ExampleClient_Batch() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()

	resp, err := c.Batch(ctx, client.BatchRequest{Requests: []client.BumpRequest{
		{Scope: client.Patch, EntityID: "component:cart"},
		{Scope: client.Minor, EntityID: "component:search", ExpectedVersion: "2.0.1"},
	}})
	if err != nil {
		log.Fatal(err)
	}
	for _, result := range resp.Results {
		for _, entity := range result.Bumped {
			fmt.Println(entity.ID, entity.CurrentVersion)
		}
	}

	_, err = c.Batch(ctx, client.BatchRequest{Requests: []client.BumpRequest{
		{Scope: client.Patch, EntityID: "component:cart"},
		{Scope: client.Patch, EntityID: "component:basket"},
	}})
	if refused, ok := errors.AsType[*client.Error](err); ok {
		fmt.Println(refused.Code)
		for _, detail := range refused.Details {
			fmt.Println("caused by", detail.Path)
		}
	}
	fmt.Println("the cart is still at", srv.Version("component:cart"))

	// Output:
	// component:cart 0.3.1
	// component:search 2.1.0
	// ENTITY_NOT_FOUND
	// caused by requests[1]
	// the cart is still at 0.3.1
}

// Read an entity, as recent as needed.
func ExampleClient_Entity() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()

	bumped, err := c.Bump(ctx, client.BumpRequest{Scope: client.Patch, EntityID: "component:search"})
	if err != nil {
		log.Fatal(err)
	}
	for _, options := range [][]client.ReadOption{
		nil,                                   // everything that was acknowledged before: linearizable
		{client.MinRevision(bumped.Revision)}, // at least what this process has written
		{client.MaxStale(2 * time.Second)},    // at most two seconds old
		{client.Stale()},                      // whatever the node has, even if it is cut off
	} {
		resp, err := c.Entity(ctx, "component:search", options...)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(resp.Entity.CurrentVersion, "at revision", resp.Revision)
	}

	// Output:
	// 2.0.2 at revision 2
	// 2.0.2 at revision 2
	// 2.0.2 at revision 2
	// 2.0.2 at revision 2
}

// List the components. The loop reads one page after the other.
func ExampleClient_Entities() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()

	for entity, err := range c.Entities(ctx, client.RegistryOptions{Type: "component"}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(entity.DisplayName, entity.CurrentVersion)
	}

	// Output:
	// Cart 0.3.0
	// Search 2.0.1
}

// Read the history, oldest transaction first. The loop reads one page after the other.
func ExampleClient_Events() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()
	if _, err := c.Bump(ctx, client.BumpRequest{Scope: client.Patch, EntityID: "component:search"}); err != nil {
		log.Fatal(err)
	}

	for event, err := range c.Events(ctx, client.HistoryOptions{EntityID: "component:search"}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(event.Revision, event.Kind, event.Actor)
	}

	// Output:
	// 1 migrate anonymous
	// 2 bump anonymous
}

// Create an entity, change everything but its version, and delete it.
func ExampleClient_Put() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()

	docs := client.Entity{ID: "docs:guide", CurrentVersion: "1.0.0", DisplayInUI: true}
	if _, err := c.Put(ctx, docs, client.CreateOnly()); err != nil {
		log.Fatal(err) // errors.Is(err, client.ErrConflict): it exists already
	}
	docs.DisplayName, docs.CurrentVersion = "Shop guide", "" // which keeps the version
	put, err := c.Put(ctx, docs)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(put.Entity.DisplayName, put.Entity.CurrentVersion)
	gone, err := c.Delete(ctx, "docs:guide")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("removed at", *gone.Changes[0].OldVersion)

	// Output:
	// Shop guide 1.0.0
	// removed at 1.0.0
}

// Create another registry by importing entities into it.
func ExampleClient_Migrate() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(client.WithRegistry("billing")), context.Background()

	resp, err := c.Migrate(ctx, client.MigrateRequest{Source: "file:billing.json", Entities: []client.Entity{
		{ID: "global:billing", Type: "global", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: "Billing"},
	}})
	if err != nil {
		log.Fatal(err) // an *Error whose Validation lists the faults of the entities
	}
	fmt.Println(resp.EntitiesMigrated, "entity, revision", resp.Revision)

	// Output:
	// 1 entity, revision 1
}

// Write a backup to a file. "tesd restore" creates a new cluster from it.
func ExampleClient_Backup() {
	srv := startShop()
	defer srv.Close()

	f, err := os.CreateTemp("", "tesd-*.backup") // readable only by its owner
	if err != nil {
		log.Fatal(err)
	}
	defer os.Remove(f.Name()) // remove this line to keep the backup
	backup, err := srv.Client().Backup(context.Background(), f)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		log.Fatal(err) // discard what was written
	}
	fmt.Println("complete:", backup.Bytes > 0 && len(backup.StateHash) == 64)

	// Output:
	// complete: true
}

// Print the new versions of bumps and releases, each of them once. To miss nothing after a restart
// of the program, store the cluster's id and the last revision.
func ExampleClient_Watch() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()
	health, err := c.Health(ctx)
	if err != nil {
		log.Fatal(err)
	}
	clusterID, lastRevision := health.ClusterID, health.Revision

	// Somebody edits the search, which leaves it at 2.0.1, and then bumps it.
	search := client.Entity{ID: "component:search", CurrentVersion: "2.0.1", DisplayName: "Find"}
	if _, err := c.Put(ctx, search); err != nil {
		log.Fatal(err)
	}
	req := client.BumpRequest{Scope: client.Minor, EntityID: "component:search"}
	if _, err := c.Bump(ctx, req); err != nil {
		log.Fatal(err)
	}

	for event, err := range c.Watch(ctx, client.WatchOptions{ClusterID: clusterID, Since: lastRevision}) {
		if err != nil {
			log.Fatal(err)
		}
		versions := event.NewVersions()
		for _, v := range versions {
			fmt.Println(event.Revision, v.EntityID, *v.NewVersion)
		}
		if len(versions) > 0 {
			break // remove this line to keep watching
		}
	}

	// Output:
	// 3 component:search 2.1.0
}

// Recover from a gap, such as a restore: take a new position, and then list the released versions.
// In that order, nothing is missed, but a version can be both in the list and in the next watch.
func ExampleClient_Watch_gap() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()
	position := client.WatchOptions{ClusterID: "0123456789abcdef", Since: 7} // of a lost cluster
	handled := map[string]bool{"global:shop 1.4.2": true, "component:cart 0.3.0": true}

	for _, err := range c.Watch(ctx, position) {
		if errors.Is(err, client.ErrGap) {
			break
		} else if err != nil {
			log.Fatal(err)
		}
	}

	health, err := c.Health(ctx)
	if err != nil {
		log.Fatal(err)
	}
	position = client.WatchOptions{ClusterID: health.ClusterID, Since: health.Revision}
	for release, err := range c.Releases(ctx, client.ReleasesOptions{}) { // including hotfixes
		if err != nil {
			log.Fatal(err)
		}
		if name := release.EntityID + " " + release.Version; !handled[name] {
			handled[name] = true
			fmt.Println("missed", name)
		}
	}
	fmt.Println("watch again after revision", position.Since)

	// Output:
	// missed component:search 2.0.1
	// watch again after revision 1
}

// Use the class of an error, or its code.
func ExampleError() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()

	for _, req := range []client.BumpRequest{
		{Scope: client.Patch, EntityID: "component:basket"},
		{Scope: client.Patch, EntityID: "global:shop", ExpectedVersion: "1.4.1"},
		{Scope: "huge", EntityID: "global:shop"},
	} {
		_, err := c.Bump(ctx, req)
		if errors.Is(err, client.ErrConflict) {
			fmt.Println("somebody was faster")
		}
		failed, ok := errors.AsType[*client.Error](err)
		if !ok {
			continue // the bump has succeeded
		}
		switch failed.Code {
		case client.CodeEntityNotFound, client.CodeVersionConflict:
			fmt.Println(failed.Message)
		default:
			fmt.Println(failed.Code)
			for _, detail := range failed.Details {
				fmt.Println("check the field", detail.Path)
			}
		}
	}

	// Output:
	// entity "component:basket" does not exist in registry "tes-registry-v1"
	// somebody was faster
	// version of "global:shop" is "1.4.2", not "1.4.1"
	// INVALID_REQUEST
	// check the field scope
}

// Bump once, however often the job runs. Its first process gets no response, because the leader fails after it has
// applied the bump.
func ExampleIdempotencyKey() {
	srv := startShop()
	defer srv.Close()

	const job = "ci-4711" // the same for each process of this job, and different for other jobs
	run := func() (*client.BumpResponse, error) {
		c := srv.Client(client.WithTimeout(900 * time.Millisecond))
		req := client.BumpRequest{Scope: client.Minor, EntityID: "global:shop"}
		return c.Bump(context.Background(), req, client.IdempotencyKey(job))
	}

	srv.LoseAnswers(1)
	srv.FailNext(2, client.CodeNoLeader)
	_, err := run()
	fmt.Println("may be applied:", errors.Is(err, client.ErrUnknownOutcome))

	resp, err := run() // in another process, up to a day later
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("replayed:", resp.Replayed)
	fmt.Println("the shop is at", srv.Version("global:shop"))

	// Output:
	// may be applied: true
	// replayed: true
	// the shop is at 1.5.0
}

// Verify the receipt of a transaction offline.
func ExampleVerifier_VerifyReceipt() {
	srv := startShop()
	defer srv.Close()
	c := srv.Client()

	receipt, err := c.Receipt(context.Background(), 1)
	if err != nil {
		log.Fatal(err)
	}
	verifier := client.Verifier{Key: srv.SigningKey()}
	done, err := verifier.VerifyReceipt(*receipt)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("signed:", done.Signatures)

	receipt.Payload += " " // a small change
	_, err = verifier.VerifyReceipt(*receipt)
	fmt.Println(errors.Is(err, client.ErrVerification), err)

	// Output:
	// signed: true
	// true revision 1: verification failed: the hash is not that of the payload
}

// Verify that nothing in the history was changed, added or removed.
func ExampleVerifier_VerifyHistory() {
	srv := startShop()
	defer srv.Close()
	c, ctx := srv.Client(), context.Background()
	for range 3 {
		if _, err := c.Bump(ctx, client.BumpRequest{Scope: client.Patch, EntityID: "global:shop"}); err != nil {
			log.Fatal(err)
		}
	}

	var events []client.Event
	for event, err := range c.Events(ctx, client.HistoryOptions{Receipts: true}) {
		if err != nil {
			log.Fatal(err)
		}
		events = append(events, event)
	}
	done, err := client.Verifier{Key: srv.SigningKey()}.VerifyHistory(events)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("revisions", done.First, "to", done.Last, "- whole:", done.Complete)

	// Output: revisions 1 to 4 - whole: true
}

func ExampleChange_String() {
	fmt.Println([]client.Change{
		{EntityID: "app", OldVersion: new("1.0.0"), NewVersion: new("1.1.0")},
		{EntityID: "lib", NewVersion: new("0.1.0")},
	})
	// Output: [app 1.0.0 -> 1.1.0 lib (none) -> 0.1.0]
}
