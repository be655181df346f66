package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestLogNamesSlowPackage checks that the log names a package while its command still runs. The
// command reads its input, which only ends once the log has that line.
func TestLogNamesSlowPackage(t *testing.T) {
	testenv.Need(t, "git")
	t.Parallel()
	dir, environ := t.TempDir(), append(gitEnviron(), "PATH="+os.Getenv("PATH"))
	setUp := exec.Command("sh", "-ec", `git init -q -b main
		echo '{"name": "oak", "version": "1.0.0"}' > package.json
		git add . && git commit -qm start && git tag v1.0.0`)
	setUp.Dir, setUp.Env = dir, environ
	if output, err := setUp.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	input, feed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer input.Close()
	defer feed.Close()
	log := &awaitingLog{line: "tesd: still publishing oak@1.0.1 (1 of 1)\n", onLine: feed}
	var stdout bytes.Buffer
	a := &cli.App{Dir: dir, Environ: environ, Stdin: input, Stdout: &stdout, Stderr: log, SlowTask: time.Millisecond}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	code := a.Run(ctx, commands(a), []string{"publish", "patch", "--offline", "--each", "--", "cat"})

	if code != cli.ExitDone || strings.Contains(stdout.String(), "still") {
		t.Errorf("the exit code is %d, the output is\n%s\nand the log is\n%s\nwant %q in the log", code, &stdout, &log.text, log.line)
	}
}

// An awaitingLog closes something as soon as it has a line.
type awaitingLog struct {
	line   string
	onLine io.Closer

	mu   sync.Mutex
	text strings.Builder
}

func (l *awaitingLog) Write(text []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if string(text) == l.line {
		l.onLine.Close()
	}
	return l.text.Write(text)
}
