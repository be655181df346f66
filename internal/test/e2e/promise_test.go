package e2e_test

import (
	"bufio"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
	"golang.org/x/sync/errgroup"
)

var (
	promiseJobs   = flag.Int("promise.jobs", testenv.Scale(40, 80, 400), "number of jobs in TestPromise")
	promiseBinary = flag.String("promise.binary", "", "tesd binary for TestPromise (default built from this checkout)")
	promiseSeed   = flag.Uint64("promise.seed", 1, "seed of TestPromise")
)

// TestPromise has real release processes upload to a stand-in package index while leaders are killed. No two releases
// may upload the same version, and a run that exits with 0 must have its version uploaded and committed.
func TestPromise(t *testing.T) {
	t.Parallel()
	jobs := *promiseJobs
	p := &promise{t: t, binary: cmp.Or(*promiseBinary, binary), uploads: make(map[string]string)}
	p.cluster = e2e.New(t, p.binary)
	createHotEntity(t, p.cluster)
	index := httptest.NewServer(p)
	defer index.Close()
	p.env = []string{"TMPDIR=" + t.TempDir(), "INDEX=/dev/tcp/" + strings.Replace(index.Listener.Addr().String(), ":", "/", 1)}

	var group errgroup.Group
	group.SetLimit(8)
	defer group.Wait()
	random, kills := rand.New(rand.NewPCG(*promiseSeed, 0)), 0
	var down *e2e.Node
	for n, kind := range random.Perm(jobs) { // every combination of scenario and flags occurs equally often
		all := scenarios()
		j := &pipeline{promise: p, name: fmt.Sprint("job-", n), reuse: kind&1 != 0, keyed: kind&2 != 0}
		again := random.IntN(2) == 0
		group.Go(func() error {
			all[kind/4%len(all)](j)
			if again {
				j.succeed(j.start())
			}
			return nil
		})
		switch n % 100 {
		case 20:
			p.cluster.Ready()
			down = p.cluster.Leader()
			p.cluster.Kill(down)
			kills++
		case 35:
			p.cluster.Start(down)
		}
	}
	group.Wait()

	committed := make(map[string]string) // release by version
	for r, err := range p.cluster.Client().Reservations(t.Context(), client.ReservationOptions{State: "committed"}) {
		if err != nil {
			t.Fatal(err)
		}
		committed[*r.Reserved[0].NewVersion] = r.Reason
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.successes {
		if p.uploads[s.version] != s.release || committed[s.version] != s.release {
			t.Errorf("%s exited with 0, but %s was uploaded by %q and committed by %q", s.release, s.version, p.uploads[s.version], committed[s.version])
		}
	}
	if len(p.successes) < jobs/3 || jobs >= 40 && p.freed == 0 {
		t.Error("too few jobs succeeded or freed a version to prove anything")
	}
	t.Logf("%d jobs in %d runs, %d leaders killed: %d runs succeeded, %d versions uploaded, %d freed",
		jobs, p.runs, kills, len(p.successes), len(p.uploads), p.freed)
}

// scenarios returns what can happen to a job. Half of the jobs are rerun afterwards.
func scenarios() []func(*pipeline) {
	interrupt := func(s syscall.Signal, uploaded bool) func(*pipeline) {
		return func(j *pipeline) {
			r := j.start()
			if uploaded {
				r.do(upload)
			}
			r.cmd.Process.Signal(s)
			r.cmd.Wait()
			r.do(upload) // if the uploader has survived
			j.finish(r)
		}
	}
	twice := func(first, second func(*pipeline, *releaseRun)) func(*pipeline) {
		return func(j *pipeline) {
			a, b := j.start(), j.start()
			first(j, a)
			second(j, b)
		}
	}
	return []func(*pipeline){
		func(j *pipeline) { j.succeed(j.start()) },
		func(j *pipeline) { j.fail(j.start()) },
		interrupt(syscall.SIGTERM, false),
		interrupt(syscall.SIGTERM, true),
		interrupt(syscall.SIGKILL, false),
		func(j *pipeline) { // the uploader is killed
			r := j.start()
			r.do(upload)
			r.do(`sh -c 'kill -9 $PPID'`)
			j.finish(r)
		},
		func(j *pipeline) { // a rerun fails after the first run has uploaded
			interrupt(syscall.SIGKILL, true)(j)
			j.fail(j.start())
		},
		twice((*pipeline).succeed, (*pipeline).succeed),
		twice((*pipeline).succeed, (*pipeline).fail),
		twice((*pipeline).fail, (*pipeline).succeed),
	}
}

// upload sends the version to the index and waits for the response.
const upload = `{ printf 'PUT /?version=%s&release=%s HTTP/1.0\r\n\r\n' "$TESD_VERSION" "$RELEASE" >&3; read -r _ <&3; } 3<>"$INDEX"`

// A promise is the package index and the outcomes of TestPromise.
type promise struct {
	t       *testing.T
	binary  string
	cluster *e2e.Cluster
	env     []string

	mu          sync.Mutex
	uploads     map[string]string // release by version
	successes   []success
	runs, freed int
}

type success struct{ release, version string }

func (p *promise) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	version, release := r.FormValue("version"), r.FormValue("release")
	if other, ok := p.uploads[version]; ok && other != release {
		p.t.Errorf("%s and %s both uploaded %s", other, release, version)
	}
	p.uploads[version] = release
}

// A pipeline is a job. With a key, all its runs are one release; without, each run is a release of its own.
type pipeline struct {
	*promise
	name         string
	reuse, keyed bool
	started      int
}

func (j *pipeline) start() *releaseRun {
	j.started++
	name, flags := fmt.Sprint(j.name, ".", j.started), []string{fmt.Sprint("--reuse=", j.reuse)}
	if j.keyed {
		name, flags = j.name, append(flags, "--idempotency-key", j.name)
	}
	return startRelease(j.t, j.cluster, j.binary, name, j.env, flags...)
}

func (j *pipeline) succeed(r *releaseRun) {
	r.do(upload)
	r.do("exit 0")
	j.finish(r)
}

func (j *pipeline) fail(r *releaseRun) {
	if !j.reuse { // --reuse asserts that this does not happen
		r.do(upload)
	}
	r.do("exit 1")
	j.finish(r)
}

func (j *pipeline) finish(r *releaseRun) {
	code, output := r.wait()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.runs++
	if code == 0 {
		j.successes = append(j.successes, success{r.name, regexp.MustCompile(`1\.0\.\d+`).FindString(output)})
	} else if strings.Contains(output, "The next release can get it") {
		j.freed++
	}
}

// A releaseRun is a "tesd release" process. Its command has a child process, which runs the steps that the test sends.
type releaseRun struct {
	name          string
	cmd           *exec.Cmd
	steps, output *os.File
	lines         *bufio.Reader // of output
	said          strings.Builder
}

// startRelease starts a patch release, and returns when its command is running or tesd has exited.
func startRelease(t *testing.T, c *e2e.Cluster, binary, name string, env []string, flags ...string) *releaseRun {
	const script = `(while echo ready; read -r step; do eval "$step" || exit; done; exit 1); exit $?`
	var endpoints []string
	for _, n := range c.Nodes {
		endpoints = append(endpoints, n.URL)
	}
	args := []string{"release", "patch", hot, "--reason", name, "--endpoints", strings.Join(endpoints, ",")}
	cmd := exec.CommandContext(t.Context(), binary, slices.Concat(args, flags, []string{"--", "bash", "-c", script})...)
	cmd.Env = slices.Concat(os.Environ(), env, []string{"RELEASE=" + name, "BINARY=" + binary})
	// Unlike those of exec.Cmd, these pipes stay open for a process that outlives tesd.
	stdin, steps, err1 := os.Pipe()
	output, stdout, err2 := os.Pipe()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, stdout
	if err := errors.Join(err1, err2, cmd.Start(), stdin.Close(), stdout.Close()); err != nil {
		t.Error(err)
		runtime.Goexit() // t.Fatal is only for the test's goroutine
	}
	r := &releaseRun{name: name, cmd: cmd, steps: steps, output: output, lines: bufio.NewReader(output)}
	r.await()
	return r
}

// do runs a step and waits for it. It does nothing if the command has exited.
func (r *releaseRun) do(step string) {
	fmt.Fprintln(r.steps, step)
	r.await()
}

func (r *releaseRun) await() {
	for {
		line, err := r.lines.ReadString('\n')
		if err != nil || line == "ready\n" {
			return
		}
		r.said.WriteString(line)
	}
}

// wait returns tesd's exit code and all output.
func (r *releaseRun) wait() (code int, output string) {
	r.steps.Close()
	io.Copy(&r.said, r.lines)
	r.output.Close()
	r.cmd.Wait()
	return r.cmd.ProcessState.ExitCode(), r.said.String()
}
