// Package progress shows what a long command is doing. A terminal gets a status line such as
// "packing ui (12 of 30)", and a log gets a line for each task that turns out to be slow.
package progress

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mattn/go-runewidth"
)

// The status line stands below the cursor, which stays where the last output has left it. So the
// line never touches a partial line, nor a question that ssh or sudo writes to the terminal.
const (
	erase = "\x1b[J"                        // from the cursor to the end of the screen
	below = "\x1bD\x1bM\x1b7\x1bD\r%s\x1b8" // make room, save the cursor, go down, write, and return
)

// A Meter shows the running tasks on a stream. All other output of the process to that stream must
// pass through [Meter.Write]. A Meter is safe for concurrent use, and a nil one shows no tasks.
type Meter struct {
	Out       io.Writer
	Printable func(string) string // makes a name safe to show
	Slow      time.Duration       // after which a log names a task; zero means never

	// Columns returns the width of the terminal, or 0 if that cannot move its cursor, and so serves
	// as a log. It is nil unless Out is a terminal.
	Columns func() int

	mu      sync.Mutex
	running []*task       // oldest first
	isShown bool          // the terminal has the status line
	pauses  int           // nothing is shown unless this is 0
	held    *bytes.Buffer // not nil during [Meter.Hold]
}

// A Step is one kind of work, which is done once for each of several things.
type Step struct {
	meter                 *Meter
	verb                  string
	total, started, ended int
}

// A task is the work of a step on one thing.
type task struct {
	step *Step
	name string
}

// Step returns a step with a verb such as "packing", and the number of its tasks.
func (m *Meter) Step(verb string, total int) *Step { return &Step{meter: m, verb: verb, total: total} }

// Start shows work that has no parts, such as "pushing", until end is called.
func (m *Meter) Start(text string) (end func()) { return m.Step(text, 0).Start("") }

// Start shows the task for one thing until end is called.
func (s *Step) Start(name string) (end func()) {
	m := s.meter
	if m == nil {
		return func() {}
	}
	t := &task{step: s, name: m.Printable(name)}
	var number int
	m.update(func() {
		s.started++
		number = s.started
		m.running = append(m.running, t)
	})
	timer := time.AfterFunc(m.Slow, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.Slow > 0 && m.width() == 0 && m.pauses == 0 && slices.Contains(m.running, t) {
			fmt.Fprintf(m.Out, "tesd: still %s%s\n", t, s.count(number))
		}
	})
	return func() {
		timer.Stop()
		m.update(func() {
			s.ended++
			m.running = slices.DeleteFunc(m.running, func(other *task) bool { return other == t })
		})
	}
}

func (t *task) String() string { return strings.TrimSpace(t.step.verb + " " + t.name) }

func (s *Step) count(number int) string {
	if s.total == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d of %d)", number, s.total)
}

// Write writes other output above the status line.
func (m *Meter) Write(text []byte) (n int, err error) {
	m.update(func() {
		if m.held != nil {
			n, err = m.held.Write(text)
		} else {
			n, err = m.Out.Write(text)
		}
	})
	return n, err
}

// OnTerminal reports whether the meter writes to a terminal.
func (m *Meter) OnTerminal() bool { return m != nil && m.Columns != nil }

// Pause leaves the terminal to another program until resume is called. The newest task stays as an
// ordinary line, which heads the output of that program. A log is not paused.
func (m *Meter) Pause() (resume func()) {
	return m.pause(func() {
		if n := len(m.running); n > 0 {
			t := m.running[n-1]
			fmt.Fprintf(m.Out, "tesd: %s%s\n", t, t.step.count(t.step.started))
		}
	}, func() {})
}

// Hold is like [Meter.Pause] for a program that asks a question while other tasks go on. It writes
// no heading, and delays all output until resume is called. Two calls must not overlap.
func (m *Meter) Hold() (resume func()) {
	return m.pause(func() { m.held = new(bytes.Buffer) }, func() {
		m.held.WriteTo(m.Out)
		m.held = nil
	})
}

// Stop erases the status line for good, because a signal may end the process at any moment.
func (m *Meter) Stop() { m.update(func() { m.pauses++ }) }

func (m *Meter) pause(before, after func()) (resume func()) {
	if !m.OnTerminal() {
		return func() {}
	}
	m.update(func() {
		m.pauses++
		before()
	})
	return func() {
		m.update(func() {
			m.pauses--
			after()
		})
	}
}

// update erases the status line, makes a change, and draws the line again. Nothing else draws, so a
// terminal is left alone while a single program runs.
func (m *Meter) update(change func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isShown {
		io.WriteString(m.Out, erase)
	}
	change()
	width := m.width()
	m.isShown = width > 0 && m.pauses == 0 && len(m.running) > 0
	if m.isShown {
		fmt.Fprintf(m.Out, below, m.status(width-1)) // some terminals wrap at the last column
	}
}

func (m *Meter) width() int {
	if m.Columns == nil {
		return 0
	}
	return m.Columns()
}

// status describes the newest step by its oldest task, which is the slowest. A narrow window keeps
// the count if it can.
func (m *Meter) status(width int) string {
	step := m.running[len(m.running)-1].step
	oldest := m.running[slices.IndexFunc(m.running, func(t *task) bool { return t.step == step })]
	count := step.count(step.ended + 1)
	line := runewidth.Truncate(oldest.String(), max(1, width-len(count)), "…") + count
	return runewidth.Truncate(line, width, "")
}
