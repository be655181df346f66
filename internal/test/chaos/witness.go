package chaos

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

// A witness checks every route that reads. It makes a write that the route must show, and then asks a random node.
// Users check the order of all reads and writes, but through only one route.
type witness struct {
	team
	transport *http.Transport
}

// A sighting is a request whose response must show an acknowledged write.
type sighting struct {
	operation string // of the route, as in the OpenAPI document
	path      string
	want      string // a part of the response
}

const witnessRegistry = "witness"

// startWitness starts the witness of a run with users over HTTP. The returned function stops it.
func (r *run) startWitness() (finish func()) {
	if r.o.Web == 0 {
		return func() {}
	}
	w := &witness{
		team:      team{run: r, rng: rand.New(rand.NewPCG(r.o.Seed, 600)), registry: witnessRegistry},
		transport: r.transport("witness"),
	}
	ctx, stop := context.WithCancel(context.Background())
	var group sync.WaitGroup
	group.Go(func() {
		defer w.transport.CloseIdleConnections()
		const maxRounds = 100
		for round := 0; round < maxRounds && ctx.Err() == nil; pause(ctx, upTo(w.rng, 20*w.unit)) {
			if w.node(w.Nodes[0]).View().Level() < fsm.MaxLevel { // some routes do not exist yet
				continue
			}
			round++
			if err := w.round(fmt.Sprintf("round-%03d", round)); err != nil {
				r.fail("witness: %w", err)
				return
			}
		}
	})
	return func() {
		stop()
		group.Wait()
	}
}

// round makes one write of each kind. All of them contain the name of the round.
func (w *witness) round(name string) error {
	const own = "/registries/" + witnessRegistry + "/version/"
	entity := fsm.Entity{ID: name, DisplayName: name, Type: fsm.TypeComponent, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent}
	revision, err := w.write("put "+name, fsm.Put{Entity: entity})
	if err != nil {
		return err
	}
	w.look(
		sighting{"entity", own + "entities/" + name, name},
		sighting{"registry", own + "registry", name},
		sighting{"history", own + "history?last=1", name},
		sighting{"receipt", own + "receipts/last", name},
		sighting{"at", own + fmt.Sprint("at?point=", revision), name},
		sighting{"releases", own + "releases", name},
		sighting{"registries", "/registries", fmt.Sprintf(`"registryId":%q,"revision":%d`, witnessRegistry, revision)},
		sighting{"allEntities", "/entities?q=" + name, name},
		sighting{"allReleases", "/releases?limit=1000&registry=" + witnessRegistry, name},
	)

	source := fsm.Source{Repository: "https://example.com/" + name, Commit: strings.Repeat("a", 40)}
	if _, err := w.write("record "+name, fsm.Record{Versions: []fsm.Recorded{{EntityID: name, Version: "1.1.0"}}, Source: &source}); err != nil {
		return err
	}
	w.look(sighting{"owners", own + "owners", name})

	details := fsm.Details{Commit: source.Commit, Requires: []fsm.Requirement{{Package: fsm.Package{Ecosystem: "npm", Name: name}}}}
	if _, err := w.write("describe "+name, fsm.Describe{Versions: []fsm.Described{{EntityID: name, Version: "1.1.0", Details: details}}}); err != nil {
		return err
	}
	w.look(sighting{"dependents", "/dependents?name=" + name, name})

	product := entity
	product.ID = "product-" + name
	if _, err := w.write("put "+product.ID, fsm.Put{Entity: product}); err != nil {
		return err
	}
	contents := fsm.Contents{{EntityID: name, Version: "1.1.0"}}
	if _, err := w.write("bump "+product.ID, fsm.Bump{EntityID: product.ID, Scope: fsm.Minor, Ref: source.Commit, Contents: &contents}); err != nil {
		return err
	}
	w.look(
		sighting{"containing", own + "containing?component=" + name + "@1.1.0", product.ID},
		sighting{"compare", own + "compare?from=" + product.ID + "@1.0.0&to=" + product.ID + "@1.1.0", product.ID},
	)

	reservation, err := w.write("reserve "+name, fsm.Reserve{Bump: fsm.Bump{EntityID: name, Scope: fsm.Patch}})
	if err != nil {
		return err
	}
	w.look(
		sighting{"reservation", own + fmt.Sprint("reservations/", reservation), name},
		sighting{"reservations", own + "reservations", name},
		sighting{"allReservations", "/reservations?entityId=" + name, name},
	)
	return w.grants(name)
}

// grants checks the routes that show the state of the whole cluster.
func (w *witness) grants(name string) error {
	read := []fsm.Rule{{Verb: fsm.VerbRead}}
	token := fsm.Grant{Name: "token-" + name, Rules: read, Secret: sha256.Sum256([]byte(name))}
	trust := fsm.Grant{Name: "trust-" + name, Rules: read, Trust: &fsm.Trust{
		Issuer: "https://example.com", Audience: "tesd", Claims: []fsm.Claim{{Name: "sub", Glob: name}},
	}}
	anonymous := fsm.Grant{Name: fsm.Anonymous, Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}, {Verb: fsm.VerbBump, Entities: name}}}
	for _, step := range []struct {
		grant     fsm.Grant
		sightings []sighting
	}{
		{token, []sighting{{"tokens", "/cluster/tokens", token.Name}, {"audit", "/cluster/audit", token.Name}}},
		{trust, []sighting{{"trusts", "/cluster/trusts", trust.Name}, {"backup", "/cluster/backup", trust.Name}}},
		{anonymous, []sighting{{"access", "/version/access", name}}},
	} {
		result, err := w.submit(fsm.Command{Actor: fsm.Anonymous, Op: fsm.AllowAccess{Grant: step.grant}})
		if err != nil {
			return err
		}
		// A grant has no idempotency key, so a repeat finds its own name taken.
		if result.Refusal != nil && result.Refusal.Code != fsm.CodeNameTaken {
			return fmt.Errorf("granting %s: %w", step.grant.Name, result.Refusal)
		}
		w.look(step.sightings...)
	}
	return nil
}

// write returns the revision of an acknowledged write.
func (w *witness) write(key string, op fsm.Op) (uint64, error) {
	result, err := w.send(key, op)
	if err == nil && result.Refusal != nil {
		err = fmt.Errorf("%s: %w", key, result.Refusal)
	}
	return result.Revision, err
}

// look sends requests at once, so that all of them closely follow the write. A node may be unavailable.
func (w *witness) look(sightings ...sighting) {
	var group sync.WaitGroup
	for _, s := range sightings {
		node := w.Nodes[w.rng.IntN(len(w.Nodes))].ID
		group.Go(func() {
			status, body, err := w.get("http://" + node + httpPort + s.path)
			if err != nil || status == http.StatusServiceUnavailable {
				return
			}
			w.count("read through "+s.operation, 1)
			if status != http.StatusOK || !strings.Contains(body, s.want) {
				w.fail("ordered: GET %s at %s lacks %s, which was acknowledged: %d %.200s", s.path, node, s.want, status, body)
			}
		})
	}
	group.Wait()
}

func (w *witness) get(url string) (status int, body string, err error) {
	resp, err := (&http.Client{Transport: w.transport, Timeout: 20 * w.unit}).Get(url)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(content), err
}

// A laggingNode has an outdated local state, although its reads are fresh. It exposes a route that waits for a fresh
// state and then answers from another one. Faults cannot do that, because no virtual time passes between those two steps.
type laggingNode struct {
	httpapi.Node

	mu    sync.Mutex
	local fsm.View
	since time.Time // when local was current; zero before the first read
}

// Read reads as the node does. At most once a second, it also brings the local state up to date.
func (n *laggingNode) Read(ctx context.Context, o cluster.ReadOptions) (fsm.View, error) {
	view, err := n.Node.Read(ctx, o)
	n.mu.Lock()
	defer n.mu.Unlock()
	if err == nil && time.Since(n.since) > time.Second {
		n.local, n.since = view, time.Now()
	}
	return view, err
}

// View returns the outdated state.
func (n *laggingNode) View() fsm.View {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.since.IsZero() {
		return n.Node.View()
	}
	return n.local
}
