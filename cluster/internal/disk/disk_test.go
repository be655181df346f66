package disk_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
)

// wantFailed checks that an error is a failure of the disk that says all of texts.
func wantFailed(t *testing.T, err error, texts ...string) {
	t.Helper()
	if !errors.Is(err, disk.ErrFailed) {
		t.Fatalf("got %v, want a failure of the disk", err)
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("%q does not say %q", err, text)
		}
	}
}

// TestCallThatHangs lets a write and a listing hang: after 8 s the disk has failed. Whoever waits for
// the write gets the error, and nobody learns that it reaches the disk later.
func TestCallThatHangs(t *testing.T) {
	const listing = "listing the snapshots"
	for name, hang := range map[string]func(m *memory, d *disk.Disk, wait func()) error{
		"storing log entry 1": func(m *memory, d *disk.Disk, wait func()) error {
			m.onStore = wait
			return d.StoreLogs(entries(1, 1, 1))
		},
		listing: func(m *memory, d *disk.Disk, wait func()) error {
			m.onList = wait
			_, err := d.Snapshots()
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMemory()
			d := mustNew(t, m.storage())
			release, done, watched := make(chan struct{}), make(chan error, 1), make(chan error, 1)
			resume := sync.OnceFunc(func() { close(release) })
			defer resume()
			go func() { done <- hang(m, d, func() { <-release }) }()
			go func() { watched <- d.Watch(t.Context()) }()
			<-time.After(7950 * time.Millisecond)
			if err := d.Err(); err != nil || !d.Busy() {
				t.Errorf("%s: the disk failed early: %v", name, err)
			}
			<-time.After(100 * time.Millisecond)
			if len(watched) == 0 {
				t.Fatalf("%s: the watchdog has reported nothing after 8.05s", name)
			}
			wantFailed(t, <-watched, name, "did not return within 8s")
			if name != listing {
				if len(done) == 0 {
					t.Fatalf("%s: the caller still waits, although the disk has failed", name)
				}
				wantFailed(t, <-done, name)
			}
			resume()
			synctest.Wait()
			if last, _ := m.LastIndex(); last == 0 && name != listing || d.Busy() {
				t.Errorf("%s: the call has not returned", name)
			}
			wantFailed(t, d.SetUint64([]byte("n"), 1), name)
			synctest.Wait()
			if value, _ := m.Get([]byte("n")); value != nil {
				t.Errorf("%s: a later write has reached the failed disk", name)
			}
		})
	}
}

// TestFailureNeverReturnsToRaft checks that a failed disk ends the goroutine that stores a term or
// reads an entry. Raft would panic after an error, and use an unstored term after a success.
func TestFailureNeverReturnsToRaft(t *testing.T) {
	for name, call := range map[string]func(*disk.Disk) error{
		"storing a term":   func(d *disk.Disk) error { return d.RaftStable().SetUint64([]byte("CurrentTerm"), 2) },
		"reading an entry": func(d *disk.Disk) error { return d.RaftLog(d, noBackgroundWrites).GetLog(1, new(raft.Log)) },
	} {
		t.Run(name, func(t *testing.T) {
			d := mustNew(t, newMemory().storage())
			d.Abandon(errors.New("it was removed"))
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				err := call(d)
				t.Errorf("the call returned %v, want it to end its goroutine", err)
			}()
			<-ended
		})
	}
}

// TestFailureAtTheEndOfAWrite checks that a write is not acknowledged if the disk fails just as the
// store completes it.
func TestFailureAtTheEndOfAWrite(t *testing.T) {
	d := mustNew(t, newMemory().storage())
	d.OnWrite = func(fmt.Stringer, time.Duration) { d.Abandon(errors.New("it was removed")) }
	wantFailed(t, d.StoreLogs(entries(1, 1, 1)), "it was removed")
}

// TestCallThatWaitsForAProcessor checks that the watchdog does not blame the disk for a call that is ready to run. The ticks of
// 20 s follow each other on the only processor, as it seems to a call that waits behind a thousand busy goroutines.
func TestCallThatWaitsForAProcessor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	m := newMemory()
	d := mustNew(t, m.storage())
	begun := make(chan struct{})
	m.onList = func() {
		close(begun)
		for range 10 {
			runtime.Gosched() // the call loses its processor
		}
	}
	go d.Snapshots()
	<-begun

	for range 200 { // a tick stands for 100 ms, and a call counts as hung after 80
		d.Tick()
	}

	if err := d.Err(); err != nil {
		t.Errorf("a healthy disk has failed: %v", err)
	}
}

// TestValues checks that a value of the stable store reads as zero until it is written, and that a damaged one fails its
// checksum.
func TestValues(t *testing.T) {
	m := newMemory()
	d := mustNew(t, m.storage())
	key := []byte("key")
	if value, err := d.Get(key); value != nil || err != nil {
		t.Errorf("a value that was never written is %q, %v", value, err)
	}
	if n, err := d.GetUint64(key); n != 0 || err != nil {
		t.Errorf("a number that was never written is %d, %v", n, err)
	}
	if err := d.SetUint64(key, 7); err != nil {
		t.Fatal(err)
	}
	if n, err := d.GetUint64(key); n != 7 || err != nil {
		t.Errorf("the number is %d, %v", n, err)
	}
	raw, err := m.Get(key)
	if err != nil {
		t.Fatal(err)
	}
	raw[len(raw)-1]++
	if err := m.Set(key, raw); err != nil {
		t.Fatal(err)
	}
	_, err = d.Get(key)
	wantFailed(t, err, "reading key", "checksum")
}
