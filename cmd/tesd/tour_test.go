//go:build unix

package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/loopback"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestTour checks that the commands and the WebSocket client in the tour of the cluster print what the page shows.
func TestTour(t *testing.T) {
	testenv.SkipUnlessLong(t)
	testenv.Need(t, "bash", "curl", "jq", "node")
	t.Parallel()
	r, relocate, log := startProcfile(t)

	tour := relocate(r.source("docs/registry/cluster-tour.md"))
	commands, want := session(tour)
	shell := r.shell(strings.Join(commands, ""))
	shell.Dir = "../.."
	out, err := shell.CombinedOutput()
	if err != nil || !matchesPage(normalizeOutput(strings.Join(want, "")), []byte(normalizeOutput(string(out)))) {
		t.Errorf("the tour printed (%v)\n%s\nwant\n%s\ngoreman printed\n%s", err, out, strings.Join(want, ""), log)
	}

	r.write("watch.js", codeBlocks(tour, "js")[0])
	out, err = r.shell("node watch.js").Output()
	if want := codeBlocks(tour, "json")[0] + "…\n"; err != nil || !matchesPage(want, out) {
		t.Errorf("the WebSocket client printed (%v)\n%s\nwant\n%s", err, out, want)
	}
}

// TestGoremanOutlivesItsNodes checks that each node can be killed and restarted twice, while a
// client keeps getting consecutive versions.
func TestGoremanOutlivesItsNodes(t *testing.T) {
	testenv.SkipUnlessLong(t)
	testenv.Need(t, "bash")
	t.Parallel()
	r, relocate, log := startProcfile(t)
	tesd(t, r.env, "create", "build", "0", "--scheme", "counter")

	ctx, stop := context.WithCancel(t.Context())
	bumped := make(chan struct{})
	var bumper sync.WaitGroup
	defer bumper.Wait()
	defer stop()
	bumper.Go(func() {
		defer close(bumped)
		args := []string{"bump", "next", "build", "-o", "version", "--timeout", "1m"}
		for want := 1; ctx.Err() == nil; want++ {
			var stdout, stderr strings.Builder
			run(t.Context(), args, r.env, nil, &stdout, &stderr)
			if stdout.String() != fmt.Sprintln(want) {
				t.Errorf("bump %d printed %q\n%s", want, &stdout, &stderr)
				return
			}
			select {
			case bumped <- struct{}{}:
			default:
			}
		}
	})

	for round := 1; round <= 2; round++ {
		for _, n := range []string{"1", "2", "3"} {
			r.want(r.shell(relocate(`kill -9 "$(cat bin/n`+n+`/pid)"`)), 0, "")
			log.await(t, fmt.Sprintf(`(?s)(Terminating node%s.*){%d}`, n, round))
			for range 2 { // the first bump may have begun before the kill
				if _, ok := <-bumped; !ok {
					t.Fatalf("writes stopped without n%s in round %d:\n%s", n, round, log)
				}
			}
			command := "go tool goreman run start node" + n
			if round == 2 { // by now, the process "hints" has seen every node run
				log.await(t, "n"+n+" has stopped.*"+command)
			}
			restart := r.shell(command)
			restart.Dir = "../.."
			r.want(restart, 0, "")
			ready := fmt.Sprintf(`(?s)(Starting node%[1]s.*){%d}ready: url=http://127.0.0.1:800%[1]s`, n, round+1)
			log.awaitWithin(t, relocate(ready), 5*time.Minute)
		}
	}
}

// TestSecondGoreman checks that a second goreman names the busy ports, and leaves the pid files of
// the running nodes alone.
func TestSecondGoreman(t *testing.T) {
	testenv.SkipUnlessLong(t)
	testenv.Need(t, "bash")
	t.Parallel()
	r, relocate, _ := startProcfile(t)
	r.want(r.shell("cat bin/n?/pid > pids"), 0, "")

	second := startGoreman(t, r)

	for _, n := range []string{"1", "2", "3"} {
		second.await(t, relocate("n"+n+" cannot start, because 127.0.0.1:800"+n+" is in use"))
		second.await(t, "Terminating node"+n)
	}
	r.want(r.shell("cat bin/n?/pid | diff pids -"), 0, "")
}

// startProcfile has the real goreman run a copy of the Procfile, and waits until the nodes are
// ready. The copy has free ports and a temporary directory, and relocate puts those into a text.
func startProcfile(t *testing.T) (r *runner, relocate func(string) string, log *transcript) {
	ports, err := loopback.Claim(7) // HTTP and raft for three nodes, and one for goreman
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ports.Release)
	r = &runner{t: t, dir: t.TempDir()}
	moved := []string{"scripts/", r.dir + "/procfile-"} // the copies have no execute bits
	for _, path := range []string{"data/", "bin/n", "bin/$id"} {
		moved = append(moved, path, r.dir+"/"+path)
	}
	for i, port := range []string{"8001", "8002", "8003", "9001", "9002", "9003"} {
		moved = append(moved, "127.0.0.1:"+port, ports.Addresses[i])
	}
	relocate = strings.NewReplacer(moved...).Replace
	_, controlPort, _ := net.SplitHostPort(ports.Addresses[6])
	r.env = []string{
		"TESD_ENDPOINTS=" + strings.Join(ports.Addresses[:3], ","), "GOREMAN_RPC_PORT=" + controlPort,
		"PATH=" + r.dir + ":" + os.Getenv("PATH"), "TESD_FORCE_TTY=120", "GORACE=atexit_sleep_ms=0",
	}
	r.program("tesd", "exec "+commandName+` "$@"`)
	r.write("Procfile", relocate(r.source("Procfile")))
	for _, script := range []string{"hints", "node"} {
		r.write("procfile-"+script, relocate(r.source("scripts/"+script)))
	}

	log = startGoreman(t, r)
	for _, address := range ports.Addresses[:3] {
		log.awaitWithin(t, `\[INFO\]  tesd: ready: url=http://`+address, 5*time.Minute) // it may have to build everything
	}
	return r, relocate, log
}

// startGoreman runs the Procfile in the directory of a runner until the test ends.
func startGoreman(t *testing.T, r *runner) *transcript {
	path, err := exec.Command("go", "tool", "-n", "goreman").Output() // so that the signal reaches goreman itself
	if err != nil {
		t.Fatal(err)
	}
	log := newTranscript()
	goreman := exec.Command(strings.TrimSpace(string(path)), "-f", filepath.Join(r.dir, "Procfile"), "start")
	goreman.Dir, goreman.Env = "../..", slices.Concat(os.Environ(), r.env)
	goreman.Stdout, goreman.Stderr = log, log
	if err := goreman.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		goreman.Process.Signal(syscall.SIGINT)
		if err := goreman.Wait(); err != nil {
			t.Errorf("goreman ended with %v", err)
		}
	})
	return log
}

// normalizeOutput removes what depends on the machine from the output of commands: the width of columns, and notes about slow calls.
func normalizeOutput(output string) string {
	output = regexp.MustCompile(`(?m)^Waiting for .*\n`).ReplaceAllString(output, "")
	return regexp.MustCompile(` +`).ReplaceAllString(output, " ")
}
