package job

import (
	"os"
	"slices"
	"syscall"
	"time"
)

// A process is a live entry of the process table.
type process struct {
	pid, parent int
	marked      bool // its environment has the job's marker
}

// A tree tracks the processes of a command.
type tree struct {
	root   *os.Process
	exited chan struct{} // closed when root has been waited for
	marker string
	pids   []int // of the last scan, so that a process is not lost when its parent exits
}

func (t *tree) rootExited() bool {
	select {
	case <-t.exited:
		return true
	default:
		return false
	}
}

// scan returns the live processes. Parents come first: a shell that outlived its child would start the next step.
func (t *tree) scan() []int {
	table := processes(t.marker)
	known, children := make(map[int]bool), make(map[int][]int)
	for _, p := range table {
		known[p.pid] = p.marked || slices.Contains(t.pids, p.pid)
		children[p.parent] = append(children[p.parent], p.pid)
	}
	t.pids = nil
	var visit func(pid int)
	visit = func(pid int) {
		if !slices.Contains(t.pids, pid) {
			t.pids = append(t.pids, pid)
			for _, child := range children[pid] {
				visit(child)
			}
		}
	}
	if !t.rootExited() {
		visit(t.root.Pid)
	}
	for _, p := range table {
		if known[p.pid] && !known[p.parent] {
			visit(p.pid)
		}
	}
	return t.pids
}

// empty reports whether all processes have exited. It scans twice, because a scan can miss one that is in fork or exec.
func (t *tree) empty() bool {
	if len(t.scan()) > 0 {
		return false
	}
	time.Sleep(pollInterval)
	return len(t.scan()) == 0
}

// stop forwards first and any further signals, and waits until the tree is empty. It reports false if some processes
// survive SIGKILL, as those of another user do.
func (t *tree) stop(first os.Signal, further <-chan os.Signal, grace time.Duration) bool {
	terminated := make(map[int]bool)
	forward := func(s os.Signal) {
		if fromKeyboard(s) { // the terminal has sent it to the command, too
			return
		}
		for _, pid := range t.scan() {
			send(pid, s.(syscall.Signal))
			terminated[pid] = s == syscall.SIGTERM
		}
	}
	forward(first)
	for deadline := time.Now().Add(grace); !t.empty(); {
		overdue := time.Since(deadline)
		for _, pid := range t.pids {
			if overdue >= 0 {
				send(pid, syscall.SIGKILL)
			} else if t.rootExited() && !terminated[pid] { // a shell's background processes ignore SIGINT
				send(pid, syscall.SIGTERM)
				terminated[pid] = true
			}
		}
		if overdue > time.Second {
			return false
		}
		select {
		case s := <-further:
			forward(s)
		case <-time.After(pollInterval):
		}
	}
	return true
}
