package e2e_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A team releases from a registry and a checkout of its own. It fails the test if it gets a published version again.
type team struct {
	t        *testing.T
	registry string
	client   *client.Client
	random   *rand.Rand

	requests  []client.BumpRequest
	published map[string]bool
	// What survives the cluster: the registry file, input for git update-ref, and the package index.
	file, tags, index string
}

// release publishes the next version of an entity, which it creates on first use.
func (m *team) release(req client.BumpRequest) {
	id := req.EntityID
	if !m.published[id] {
		e := client.Entity{ID: id, Type: "component", UpdateStrategy: "independent", DisplayName: id, Scheme: "semver", CurrentVersion: "1.0.0"}
		switch id {
		case "app:build":
			e.Scheme, e.CurrentVersion = "counter", "1"
		case "wheel":
			e.Scheme = "pep440"
		}
		if _, err := m.client.Put(m.t.Context(), e); err != nil {
			m.t.Fatalf("%s: %v", m.registry, err)
		}
		m.published[id] = true
		m.file += fmt.Sprintf("- {id: %q, scheme: %s, currentVersion: %q}\n", id, e.Scheme, e.CurrentVersion)
	}
	r, err := m.client.Reserve(m.t.Context(), req)
	if err == nil && m.random.IntN(4) > 0 { // otherwise the job dies after publishing
		_, err = m.client.Commit(m.t.Context(), r.Reservation, client.CommitRequest{})
	}
	if err != nil {
		m.t.Fatalf("%s: %+v: %v", m.registry, req, err)
	}
	line := id + " " + r.Version() + "\n"
	if m.published[line] {
		m.t.Errorf("%s: allocated again: %s", m.registry, line)
	}
	m.published[line] = true
	if id == "app" && m.random.IntN(3) > 0 {
		m.tags += "create refs/tags/v" + r.Version() + " HEAD\n"
	} else if id != "app:build" { // nobody has a list of build numbers
		m.index += line
	}
}

// taggedVersions returns the versions that only the tags show, in the format of the index.
func (m *team) taggedVersions() string {
	return strings.NewReplacer("create refs/tags/v", "app ", " HEAD", "").Replace(m.tags)
}

// work makes n random releases.
func (m *team) work(n int) {
	for range n {
		req := []client.BumpRequest{
			{Scope: client.Patch}, {Scope: client.Minor}, {Scope: client.Major}, {Scope: "preminor", Preid: "rc"}, {Scope: client.Patch, From: "1.0.x"},
		}[m.random.IntN(5)]
		if req.EntityID = []string{"app", "app", "wheel", "app:build"}[m.random.IntN(4)]; req.EntityID == "app:build" {
			req = nextBuild()
		}
		m.requests = append(m.requests, req)
		m.release(req)
	}
}

func nextBuild() client.BumpRequest {
	return client.BumpRequest{EntityID: "app:build", Scope: client.Next}
}

// A disaster is a cluster with a backup, and teams that have released before and after it. Each seed is a team. They share
// one cluster, because starting it is the expensive part.
type disaster struct {
	runbook
	teams []*team
}

func newDisaster(t *testing.T) disaster {
	c := e2e.New(t, binary)
	d, n1 := disaster{runbook: runbook{t, c, c.Dir()}}, c.Nodes[0]
	for seed := range testenv.Scale(16, 16, 100) {
		m := &team{t: t, registry: fmt.Sprint("seed", seed), random: rand.New(rand.NewPCG(uint64(seed), 0)), published: map[string]bool{}}
		var err error
		if m.client, err = client.New([]string{n1.URL}, client.WithRegistry(m.registry), client.WithHTTPClient(c.HTTP())); err != nil {
			t.Fatal(err)
		}
		m.work(seed % 4 * 2) // every fourth registry is not in the backup
		d.teams = append(d.teams, m)
	}
	d.run("Take a backup", "tesd backup", n1)
	for _, m := range d.teams {
		m.work(8)
		m.release(nextBuild())
	}
	return d
}

// restore loses all nodes, and starts new ones after the restore below a heading of the manual, with a part of it replaced.
func (d disaster) restore(heading, part, replacement string) {
	c := d.c
	c.Kill(c.Nodes...)
	for _, n := range c.Nodes {
		n.DataDir += "-volume"
		if err := os.MkdirAll(filepath.Join(n.DataDir, "lost+found"), 0o700); err != nil {
			d.t.Fatal(err)
		}
	}
	d.shell("touch env\n" + strings.Replace(d.local(heading, "tesd restore", c.Nodes[0]), part, replacement, 1))
	for _, n := range c.Nodes {
		c.Start(n)
	}
	c.Ready()
	if _, code := c.Run("bump", "patch", d.teams[1].requests[0].EntityID, "--registry", d.teams[1].registry); code != exitConflict {
		d.t.Errorf("a bump of a frozen registry exited with %d, want 4", code)
	}
	if out, _ := c.Run("status"); !strings.Contains(out, "registries are frozen") || !strings.Contains(out, "first record") {
		d.t.Errorf("the status does not say that the registries are frozen, and what to do first:\n%s", out)
	}
}

// recordMissing enters what the teams' tags and indexes show, and moves their counters ahead.
func (d disaster) recordMissing() {
	const step = "5. Record the missing versions"

	// The first team has no checkout, and records the versions of one entity at a time.
	alone := d.teams[0]
	env := []string{"TESD_REGISTRY=" + alone.registry, "FILE=" + alone.file}
	d.shell(`printf %s "$FILE" > registry.yaml; tesd apply registry.yaml`, env...)
	for line := range strings.Lines(alone.index + alone.taggedVersions()) {
		d.shell(strings.Replace(d.block(step, "tesd record app 1.4.2"), "app 1.4.2 1.4.3 2.0.0", line, 1), env...)
	}

	const checkout = `mkdir -p checkouts/$REGISTRY; cd checkouts/$REGISTRY
		printf %s "$FILE" > registry.yaml; printf %s "$INDEX" > published.txt
		echo '{"name": "app", "version": "1.0.0"}' > package.json
		git init -q --template=; git add .; git -c user.name=t -c user.email=t@example.com commit -qm start
		printf %s "$TAGS" | git update-ref --stdin
	`
	for _, m := range d.teams[1:] {
		savedOnWindows := "\ufeff" + strings.ReplaceAll(m.index, "\n", " \r\n")
		d.shell(checkout, "REGISTRY="+m.registry, "FILE="+m.file, "INDEX="+savedOnWindows, "TAGS="+m.tags)
	}
	d.shell("{\n" + d.block("Record the versions of the release tool", "tesd record --tags") + "} > log; ! grep FAILED log")
	for _, m := range d.teams {
		d.shell(d.block(step, "tesd record app:build"), "TESD_REGISTRY="+m.registry)
	}
}

// resumeWithoutDuplicates unfreezes the registries, and repeats every request. None may get a version that was published before.
func (d disaster) resumeWithoutDuplicates() {
	d.shell(d.block("6. Resume", "tesd registry unfreeze"))
	for _, m := range d.teams {
		for _, req := range append(m.requests, nextBuild()) {
			m.release(req)
		}
	}
}

const continuous = "tesd-backup-follow"

// catchUpBackup runs the continuous backup until it has caught up.
func (d disaster) catchUpBackup() {
	stop := d.c.Follow(binary, filepath.Join(d.dir, continuous))
	d.c.AwaitBackup()
	stop()
}

// TestRunbookDisaster checks that no published version is handed out again after any of the manual's ways to recover.
// packaging/test runs the steps that need ssh and systemd.
//
// Each team releases in a registry of its own, so d.teams[2] has the registry seed2. The file tesd.backup was taken before their
// last releases. d.restore loses all nodes, and runs the manual's block under a heading with one text replaced by another.
func TestRunbookDisaster(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	const step3 = "3. Restore one node"
	t.Run("with a continuous backup", func(t *testing.T) {
		t.Parallel()
		d := newDisaster(t)
		d.catchUpBackup()
		d.teams[1].work(8)
		d.catchUpBackup()
		spare := d.c.Nodes[2] // the rehearsal takes its ports
		d.run("1. Save what is left", "tesd backup rescue.backup", spare)
		local := strings.NewReplacer("/var/lib/", "", "127.0.0.1:9101", spare.Raft, "127.0.0.1:8101", spare.HTTP)
		d.shell(local.Replace(d.block("Rehearse a recovery", "tesd restore")))
		d.c.Start(spare)
		d.restore(step3, "", "")
		d.resumeWithoutDuplicates()
	})
	t.Run("after a registry was deleted", func(t *testing.T) {
		t.Parallel()
		d := newDisaster(t)
		d.catchUpBackup()
		d.teams[1].work(4)
		versions := "tesd versions --all -o json --registry "
		victim, bystander := d.teams[1].registry, d.teams[2].registry
		d.shell(versions + victim + " > victim; tesd registry delete --yes " + victim)
		d.teams[2].work(4)
		d.shell(versions + bystander + " > bystander")
		d.catchUpBackup()
		d.shell(strings.NewReplacer("/var/lib/", "", "team", victim).Replace(d.block("1. Preview the undo", "tesd restore")))
		d.shell("mv " + continuous + " tesd-backup.before-undo")
		d.restore("3. Restore the registry", "team", victim)
		d.shell(versions + victim + " | diff victim -; " + versions + bystander + " | diff bystander -")
		d.resumeWithoutDuplicates()
	})
	for name, only := range map[string]string{"one registry goes back": "--only seed2", "the whole cluster goes back": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDisaster(t)
			d.catchUpBackup()
			before := time.Now().Format(time.RFC3339Nano)
			d.teams[1].release(nextBuild())
			rename := "tesd rename app:build build --registry seed2"
			d.shell(rename + "; tesd bump next build --registry seed2")
			d.catchUpBackup()
			local := strings.NewReplacer("/var/lib/", "", "--only team", only, "2026-12-29T02:06:20.108Z", before)
			d.shell(local.Replace(d.block("Take a registry back to an earlier time", "tesd restore")))
			d.shell("mv " + continuous + " tesd-backup.before-undo")
			d.restore("3. Restore the registry", "--only team", only+" --until "+before)
			d.shell("grep '^  tesd record' undo.txt > redo; sh -e redo")
			d.resumeWithoutDuplicates()
			d.shell(rename)
		})
	}
	t.Run("with only a file", func(t *testing.T) {
		t.Parallel()
		d := newDisaster(t)
		d.restore(step3, continuous, "tesd.backup")
		d.recordMissing()
		d.resumeWithoutDuplicates()
	})
}
