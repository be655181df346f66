package clustertest

import (
	"slices"
	"sync"
	"syscall"
)

// Disk is what the stores of a node are on. Its writes can fail and hang. Each change of the log or the stable store
// is a write, and so are the beginning, each part and the end of a snapshot. A disk is safe for concurrent use.
type Disk struct {
	mu     sync.Mutex
	writes int     // so far
	fails  int     // the write that fails, counted from 1; 0 for none
	landed bool    // that write reaches the store all the same
	err    error   // that it fails with
	failed string  // what it wrote to
	broken int     // faults in force that make writes to the log fail
	gates  []*gate // faults in force that make writes hang
	deaths int     // how many processes were killed; their hanging writes are lost

	errors, held int // writes to the log that failed, and writes that hung
}

// gate makes some writes hang until it is opened.
type gate struct {
	of   func(what string) bool
	open chan struct{}
}

// FailAt makes the nth write from now fail, counted from 1. If landed, it reaches the disk nevertheless.
func (d *Disk) FailAt(n int, landed bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fails, d.landed, d.err, d.failed = d.writes+n, landed, err, ""
}

// Failed returns what the write was to that failed since FailAt; "" if none did.
func (d *Disk) Failed() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failed
}

// Fail makes all writes to the log fail until mend is called.
func (d *Disk) Fail() (mend func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken++
	return sync.OnceFunc(func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.broken--
	})
}

// Hang makes writes hang until release is called. Then they reach the disk, unless their process was killed. of
// chooses them by what they write to: "log", "stable" or "snapshot". Under synctest, a hung write to "stable" can stop the
// virtual clock, because a node holds a mutex while it stores its identity.
func (d *Disk) Hang(of func(what string) bool) (release func()) {
	g := &gate{of, make(chan struct{})}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.gates = append(d.gates, g)
	return sync.OnceFunc(func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.gates = slices.DeleteFunc(d.gates, func(o *gate) bool { return o == g })
		close(g.open)
	})
}

// Stall makes writes to the log hang.
func (d *Disk) Stall() (resume func()) {
	return d.Hang(func(what string) bool { return what == "log" })
}

// Suffered returns how many writes to the log failed, and how many writes hung.
func (d *Disk) Suffered() (failed, held int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.errors, d.held
}

// write writes to what.
func (d *Disk) write(what string, do func() error) error {
	fails, landed, err := d.admit(what)
	switch {
	case err != nil:
		return err
	case !fails:
		return do()
	case landed:
		do() // whatever the result
	}
	return d.err
}

// admit waits until a write need not hang any more, and says what happens to it.
func (d *Disk) admit(what string) (fails, landed bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writes++
	if fails, landed = d.writes == d.fails, d.landed; fails {
		d.failed = what
	}
	deaths := d.deaths
	for waited := false; ; waited = true {
		i := slices.IndexFunc(d.gates, func(g *gate) bool { return g.of(what) })
		if i < 0 {
			break
		}
		if !waited {
			d.held++
		}
		g := d.gates[i]
		d.mu.Unlock()
		<-g.open
		d.mu.Lock()
	}
	if d.deaths > deaths {
		return false, false, errDead
	}
	if d.broken > 0 && what == "log" {
		d.errors++
		return false, false, syscall.EIO
	}
	return fails, landed, nil
}
