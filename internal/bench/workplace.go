package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"
)

// A workplace is the directory for programs and data, and a description of the machine.
type workplace struct {
	dir     string
	machine string
}

// newWorkplace makes a directory in TMPDIR. It refuses one that is in memory, because writes are not durable there.
func newWorkplace() (workplace, error) {
	dir, err := os.MkdirTemp("", "tesd-bench-")
	if err != nil {
		return workplace{}, err
	}
	w := workplace{dir: dir}
	synced, err := timeSync(filepath.Join(dir, "sync"))
	if err == nil && synced < 10*time.Microsecond {
		err = fmt.Errorf("%s is in memory; set TMPDIR to a directory on a disk", os.TempDir())
	}
	if err != nil {
		w.remove()
		return w, err
	}
	cpuinfo, _ := os.ReadFile("/proc/cpuinfo") // Linux only
	model := regexp.MustCompile(`(?m)^model name\s*: (.*)$`).FindSubmatch(append(cpuinfo, "\nmodel name: unknown model"...))[1]
	commit, _ := exec.Command("git", "describe", "--always", "--dirty").Output() // fails outside a checkout
	w.machine = fmt.Sprintf("Commit %s, %s, %d cores (%s), %s; a 4 KiB fsync takes %v.",
		strings.TrimSpace(string(commit)), time.Now().Format(time.DateOnly), runtime.NumCPU(), model, runtime.Version(), synced.Round(time.Microsecond))
	return w, nil
}

func (w workplace) remove() { _ = os.RemoveAll(w.dir) }

// timeSync returns how long a write of 4 KiB to a file takes to be durable, at the median.
func timeSync(path string) (time.Duration, error) {
	file, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	var took []time.Duration
	for range 100 {
		if _, err := file.Write(make([]byte, 4096)); err != nil {
			return 0, err
		}
		begin := time.Now()
		if err := file.Sync(); err != nil {
			return 0, err
		}
		took = append(took, time.Since(begin))
	}
	return percentile(took, 50), nil
}

// build compiles a package of the Go module in a directory, and returns the path of the program.
func (w workplace) build(ctx context.Context, module, pkg string) (string, error) {
	path := filepath.Join(w.dir, filepath.Base(filepath.Dir(pkg))+"-"+filepath.Base(pkg))
	out, err := exec.CommandContext(ctx, "go", "build", "-C", module, "-buildvcs=false", "-o", path, pkg).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building %s: %w\n%s", pkg, err, out)
	}
	return path, nil
}
