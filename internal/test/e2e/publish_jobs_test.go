//go:build unix

package e2e_test

import (
	"cmp"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// This file runs the jobs of TestPublishUnderFaults. A job waits for the test at each of its steps: in prepare, around
// each push and upload, and before it gets the response to a write to the cluster. One of these steps has its fault.

// stepFunction defines a shell function that reports a step, and fails if the test says so. Outside a job it does nothing.
const stepFunction = `step() {
  [ -z "$JOB" ] || { printf 'GET /%s HTTP/1.0\r\nAuthorization: Bearer %s\r\n\r\n' "$1" "$JOB" >&3; read -r _ status _ <&3; [ "$status" = 200 ]; } 3<>"$STEPS"
}
`

const uploadScript = stepFunction + `step before-upload &&
step "upload?package=$TESD_ENTITY&version=$TESD_VERSION&rerun=$TESD_RERUN&tree=$(git rev-parse HEAD^{tree})"`

// stepsPerJob is about how many steps a job with two packages has.
const stepsPerJob = 16

type faultKind int

const (
	kill  faultKind = iota
	fail            // the step fails, or its response is lost
	pause           // the process stops until it is resumed
	hold            // the step takes until the job is resumed
)

type fault struct {
	kind faultKind
	step int // how many steps come before it
}

// A stage is what all projects share: the cluster behind proxies, and the server of the steps.
type stage struct {
	t       *testing.T
	cluster *e2e.Cluster
	env     []string
	jobs    sync.Map // by name

	pushing, plain, uploaded atomic.Int64

	faultsMu sync.Mutex
	faults   map[string]int // by step
}

func newStage(t *testing.T, c *e2e.Cluster) *stage {
	s := &stage{t: t, cluster: c, faults: make(map[string]int)}
	serve := func(h http.Handler) string {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	var endpoints []string
	for _, n := range c.Nodes {
		// This kind of proxy adds no X-Forwarded-For, which an open node would refuse.
		proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: n.HTTP}) }}
		proxy.ModifyResponse, proxy.ErrorLog = s.inspect, log.New(io.Discard, "", 0)
		endpoints = append(endpoints, "http://"+serve(proxy))
	}
	s.env = []string{
		"PATH=" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir(), "HOME=" + t.TempDir(), "GIT_CONFIG_NOSYSTEM=1",
		"GIT_AUTHOR_NAME=Ada", "GIT_AUTHOR_EMAIL=ada@example.com", "GIT_COMMITTER_NAME=Ada", "GIT_COMMITTER_EMAIL=ada@example.com",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=maintenance.auto", "GIT_CONFIG_VALUE_0=false",
		"TESD_ENDPOINTS=" + strings.Join(endpoints, ","), "TESD_LEASE=1s", "STEPS=/dev/tcp/" + strings.Replace(serve(s), ":", "/", 1),
	}
	return s
}

// jobOf returns the job that has sent a request. A cluster without tokens ignores them, so a token can name the job.
func (s *stage) jobOf(r *http.Request) *publishJob {
	j, _ := s.jobs.Load(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	return j.(*publishJob)
}

// inspect makes a step of each write that the cluster has accepted.
func (s *stage) inspect(resp *http.Response) error {
	if resp.Request.Method != http.MethodPost || resp.StatusCode != http.StatusOK {
		return nil
	}
	j, name := s.jobOf(resp.Request), path.Base(resp.Request.URL.Path)
	if name == "renew" {
		j.confirmed.Store(true)
		return nil
	}
	defer j.confirmed.Store(false)
	if !j.step(name) {
		return io.ErrUnexpectedEOF
	}
	return nil
}

// ServeHTTP serves stepFunction.
func (s *stage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	j, name := s.jobOf(r), path.Base(r.URL.Path)
	if name != "before-upload" {
		defer j.confirmed.Store(false)
	}
	ok := name != "upload" || j.project.upload(j, r.FormValue("package"), r.FormValue("version"), r.FormValue("tree"), r.FormValue("rerun") == "1")
	if !j.step(name) || !ok {
		w.WriteHeader(http.StatusConflict)
	}
}

func (s *stage) registry(id string) *client.Client {
	var endpoints []string
	for _, n := range s.cluster.Nodes {
		endpoints = append(endpoints, n.URL)
	}
	c, err := client.New(endpoints, client.WithRegistry(id))
	s.must(err)
	return c
}

func (s *stage) must(err error) {
	if err != nil {
		s.t.Error(err)
		runtime.Goexit() // t.Fatal is only for the test's goroutine
	}
}

// sh runs a script in a folder of the project, and returns its output.
func (p *project) sh(dir, script string) string {
	var stderr strings.Builder
	cmd := exec.CommandContext(p.t.Context(), "sh", "-c", script)
	cmd.Dir, cmd.Env, cmd.Stderr = filepath.Join(p.dir, dir), p.env, &stderr
	out, err := cmd.Output()
	if err != nil {
		p.errorf("%s: %v\n%s", script, err, &stderr)
		runtime.Goexit()
	}
	return strings.TrimSpace(string(out))
}

// A checkout is a clone of a project.
type checkout struct{ dir, branch string }

func (p *project) clone(branch, commit string) checkout {
	c := checkout{fmt.Sprint("clone-", p.clones.Add(1)), branch}
	p.sh(".", fmt.Sprintf("git clone -q --no-local --template= -b %s remote.git %s && git -C %[2]s reset -q --hard %s", branch, c.dir, commit))
	return c
}

// A publishJob is a "tesd publish" process.
type publishJob struct {
	checkout
	project *project
	name    string
	fault   *fault // nil for none
	cmd     *exec.Cmd
	output  jobOutput

	steps     atomic.Int64
	confirmed atomic.Bool // it has renewed its lease since its previous step

	interrupted, waiting, resumed, exited chan struct{}
}

// jobOutput collects the output of a job, and notices when the job waits for another one.
type jobOutput struct {
	text    strings.Builder
	waiting func()
}

func (o *jobOutput) String() string { return o.text.String() }

func (o *jobOutput) Write(b []byte) (int, error) {
	if o.text.Write(b); strings.Contains(o.String(), "waiting for") {
		o.waiting()
	}
	return len(b), nil
}

func (p *project) start(c checkout, f *fault) *publishJob {
	j := &publishJob{
		checkout: c, project: p, name: fmt.Sprint(p.name, "-job-", p.clones.Add(1)), fault: f,
		interrupted: make(chan struct{}), waiting: make(chan struct{}), resumed: make(chan struct{}), exited: make(chan struct{}),
	}
	j.output.waiting = sync.OnceFunc(func() { close(j.waiting) })
	p.jobs.Store(j.name, j)
	args := []string{
		"publish", "--wait=2m", fmt.Sprint("--push=", p.push),
		"--command-sets-dist-tags", // the stand-in index has none
		"--each", "--", "bash", "-c", uploadScript,
	}
	j.cmd = exec.CommandContext(p.t.Context(), cmp.Or(*publishBinary, binary), args...)
	j.cmd.Dir, j.cmd.Stdout, j.cmd.Stderr = filepath.Join(p.dir, c.dir), &j.output, &j.output
	j.cmd.Env = append([]string{"JOB=" + j.name, "TESD_TOKEN=" + j.name, "TESD_REGISTRY=" + p.name}, p.env...)
	p.must(j.cmd.Start())
	go func() {
		defer close(j.exited)
		j.cmd.Wait() // the exit code tells
		p.logf("%s in %s of %s has exited with %d:\n%s", j.name, c.dir, c.branch, j.cmd.ProcessState.ExitCode(), &j.output)
		if !p.push && j.cmd.ProcessState.Success() {
			p.sh(c.dir, "git push -q --follow-tags || true")
		}
	}()
	return j
}

// step injects the fault if it is due, and reports whether the step succeeds.
func (j *publishJob) step(name string) bool {
	if n := int(j.steps.Add(1)) - 1; j.fault == nil || n != j.fault.step {
		return true
	}
	p := j.project
	p.logf("%s: %s at step %d, %s", j.name, [...]string{"killed", "failing", "paused", "held"}[j.fault.kind], j.fault.step, name)
	p.faultsMu.Lock()
	p.faults[name]++
	p.faultsMu.Unlock()
	switch j.fault.kind {
	case kill:
		j.cmd.Process.Kill()
		return false
	case fail:
		return false
	case pause:
		j.cmd.Process.Signal(syscall.SIGSTOP)
		defer j.cmd.Process.Signal(syscall.SIGCONT)
	}
	close(j.interrupted)
	select {
	case <-j.resumed:
	case <-p.t.Context().Done():
	}
	return true
}

func (j *publishJob) resume() { close(j.resumed) }

// await returns when an event has happened, or the job has exited.
func (j *publishJob) await(event chan struct{}) {
	select {
	case <-event:
	case <-j.exited:
	}
}

// wait returns the exit code.
func (j *publishJob) wait() int {
	<-j.exited
	return j.cmd.ProcessState.ExitCode()
}
