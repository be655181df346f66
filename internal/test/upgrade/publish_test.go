//go:build unix

package upgrade_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// TestPublishAcrossUpgrade checks that this build finishes a "tesd publish" that the released build has left unfinished, with the
// same version and without a second release commit. It does so after the upgrade, and for the last release also while the
// cluster has nodes of both builds. Each repository starts at 1.0.0 with an unreleased fix, so that version is 1.0.1.
func TestPublishAcrossUpgrade(t *testing.T) { forEachRelease(t, testPublishAcrossUpgrade) }

func testPublishAcrossUpgrade(t *testing.T, b *builds) {
	const claimLevel = 7 // of 0.3.0
	if b.level < claimLevel {
		t.Skip("this build refuses to finish what the release has begun")
	}
	c := e2e.New(t, b.old)
	interrupt := func(name string) (all []*repository) {
		for _, how := range []struct {
			name, script string
			freshClone   bool
		}{
			{name: "failed", script: "exit 1", freshClone: false},
			{name: "failed-clone", script: "exit 1", freshClone: true},
			{name: "killed", script: "kill -KILL $PPID; exit 1", freshClone: false},
			{name: "killed-clone", script: "kill -KILL $PPID; exit 1", freshClone: true},
		} {
			r := newRepository(t, c, name+"-"+how.name)
			if out, err := r.publish(b.old, how.script); err == nil {
				t.Fatalf("%s: the interrupted run succeeded:\n%s", r.registry, out)
			}
			if how.freshClone {
				r.clone()
			}
			all = append(all, r)
		}
		return all
	}
	afterUpgrade := interrupt("upgraded")

	if b.isLast() {
		duringUpgrade := interrupt("mixed")
		restartWith(t, c, c.Nodes[0], b.current)
		for _, r := range duringUpgrade {
			r.release(b.current, "1.0.1")
		}

		// The two builds take turns in one repository.
		r := duringUpgrade[0]
		r.fix()
		r.release(b.old, "1.0.2")
		r.fix()
		r.release(b.current, "1.0.3")
		runOld(t, c, "verify --history --registry "+r.registry)
	}

	stopAll(t, c)
	startAll(t, c, b.current)
	for _, r := range afterUpgrade {
		r.release(b.current, "1.0.1")
	}
	r := afterUpgrade[0]
	r.fix()
	r.release(b.current, "1.0.2")
	run(t, c, b.current, "verify --history --registry "+r.registry)
	c.Status() // fails unless all nodes reach the same state
}

// A repository is an npm workspace with a remote and a registry of its own. Its package app pins its package lib.
type repository struct {
	t        *testing.T
	cluster  *e2e.Cluster
	registry string
	remote   string
	dir      string // the current clone
}

// newRepository returns a clone in which version 1.0.0 is tagged and lib has an unreleased fix.
func newRepository(t *testing.T, c *e2e.Cluster, registry string) *repository {
	r := &repository{t: t, cluster: c, registry: registry, remote: t.TempDir()}
	r.sh("git init -q --bare -b main " + r.remote)
	r.clone()
	r.sh(`mkdir lib app
		echo '{"private": true, "workspaces": ["lib", "app"]}' > package.json
		echo '{"name": "lib", "version": "1.0.0"}' > lib/package.json
		echo '{"name": "app", "version": "1.0.0", "dependencies": {"lib": "1.0.0"}}' > app/package.json
		git checkout -q -B main && git add . && git commit -q -m "chore: start"
		git tag -m lib lib@1.0.0 && git tag -m app app@1.0.0`)
	r.fix()
	return r
}

func (r *repository) clone() {
	r.dir = r.t.TempDir()
	r.sh("git clone -q " + r.remote + " .")
}

func (r *repository) fix() {
	r.sh(`echo fix >> lib/index.js && git add . && git commit -q -m "fix: repair lib" && git push -q --follow-tags origin main`)
}

func (r *repository) command(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(r.t.Context(), name, args...)
	cmd.Dir = r.dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + r.remote, "TMPDIR=" + r.cluster.Dir(), "GIT_CONFIG_NOSYSTEM=1",
		"GIT_AUTHOR_NAME=CI", "GIT_AUTHOR_EMAIL=ci@example.com", "GIT_COMMITTER_NAME=CI", "GIT_COMMITTER_EMAIL=ci@example.com",
		"TESD_ENDPOINTS=" + r.cluster.Nodes[0].URL, "TESD_REGISTRY=" + r.registry, "UPLOADS=" + r.uploads(),
	}
	return cmd
}

func (r *repository) sh(script string) string {
	r.t.Helper()
	out, err := r.command("sh", "-ec", script).CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s: %s: %v\n%s", r.registry, script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// uploads is the file that stands in for a package index.
func (r *repository) uploads() string { return filepath.Join(r.remote, "uploads") }

// publish always gives tesd the same command, as a pipeline does. The command first runs fault, and then uploads.
func (r *repository) publish(binary, fault string) ([]byte, error) {
	cmd := r.command(binary, "publish", "--each", "--", "sh", "-c", `eval "$FAULT"; echo "$TESD_ENTITY@$TESD_VERSION" >> "$UPLOADS"`)
	cmd.Env = append(cmd.Env, "FAULT="+fault)
	return cmd.CombinedOutput()
}

// release publishes without a fault. Both packages must be uploaded, tagged and released with the given version.
func (r *repository) release(binary, version string) {
	r.t.Helper()
	if out, err := r.publish(binary, ""); err != nil {
		r.t.Fatalf("%s: publish: %v\n%s", r.registry, err, out)
	}
	want := []string{"lib@" + version, "app@" + version}
	for what, script := range map[string]string{
		"uploads": `cat "$UPLOADS" && rm "$UPLOADS"`,
		"tags":    "git tag --points-at HEAD --sort=-refname",
	} {
		if diff := cmp.Diff(want, strings.Fields(r.sh(script))); diff != "" {
			r.t.Errorf("%s: %s (-want +got):\n%s", r.registry, what, diff)
		}
	}
	if got := r.sh("git log -2 --format=%s | tail -1"); got != "fix: repair lib" {
		r.t.Errorf("%s: the release commit follows %q, not the fix", r.registry, got)
	}
	for _, entity := range []string{"lib", "app"} {
		if got := ledger(r.t, r.cluster.Nodes[0], r.registry, entity)[0]; got.Version != version || got.State != "released" {
			r.t.Errorf("%s: the highest version of %s is %s (%s), want %s", r.registry, entity, got.Version, got.State, version)
		}
	}
	cl, err := client.New([]string{r.cluster.Nodes[0].URL}, client.WithRegistry(r.registry))
	if err != nil {
		r.t.Fatal(err)
	}
	for open, err := range cl.Reservations(r.t.Context(), client.ReservationOptions{}) {
		r.t.Errorf("%s: reservation %d is still open (%v)", r.registry, open.Reservation, err)
	}
}
