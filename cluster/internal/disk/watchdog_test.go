package disk

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestWatchdogWaitsWhilePagesArrive runs a read that gets pages from the disk for 20 s, and then hangs.
func TestWatchdogWaitsWhilePagesArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var faults atomic.Int64
		d, err := New(&Storage{Log: raft.NewInmemStore(), pageFaults: faults.Load})
		if err != nil {
			t.Fatal(err)
		}
		go d.Watch(t.Context())
		began := time.Now()
		err = d.call(operation{what: "reading"}, func() error {
			for d.Err() == nil && time.Since(began) < 20*time.Second {
				faults.Add(1)
				time.Sleep(10 * time.Millisecond)
			}
			<-d.Failed()
			return d.Err()
		})
		if took := time.Since(began); !errors.Is(err, ErrFailed) || took.Round(time.Second) != 28*time.Second {
			t.Errorf("the read ended with %v after %v, want a failed disk 8 s after the last page", err, took)
		}
	})
}
