package cluster_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// TestPoisonStops: a node that cannot read an entry stops with the reason, and stops again after a
// restart. It never skips the entry.
func TestPoisonStops(t *testing.T) {
	damaged, err := fsm.JoinEntry(1, nil)
	if err != nil {
		t.Fatal(err)
	}
	damaged[len(damaged)-1]++
	for name, tc := range map[string]struct {
		entry []byte
		want  error
	}{
		"a newer format": {[]byte{99, 1, 2, 3}, fsm.ErrNewerFormat}, // the first byte is the format
		"damage":         {damaged, fsm.ErrChecksum},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 3, seeded)
				c.Ready()
				before := c.Agree().StateHash()
				c.Leader().Current().ApplyRaw(tc.entry)
				for range 2 { // as it comes, and after a restart
					// Without a majority the last one may not learn that the entry is committed.
					stopped := 0
					for _, n := range c.Nodes {
						err, ok := c.Ended(n, 10*time.Second)
						if !ok {
							c.Stop(n)
							continue
						}
						stopped++
						if !errors.Is(err, tc.want) {
							t.Errorf("%s stopped because of %v, want %v", n.ID, err, tc.want)
						}
					}
					if stopped < 2 {
						t.Errorf("%d nodes stopped, want a majority at least", stopped)
					}
					for _, n := range c.Nodes {
						if v := n.View(); v.Founded() && v.StateHash() != before {
							t.Errorf("%s went on after the entry", n.ID)
						}
						c.Start(n)
					}
				}
			})
		})
	}
}

// TestMalformedCommandGoesOn: an entry can be read, but one of its commands cannot. Every node
// refuses this command, and continues.
func TestMalformedCommandGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, seeded)
		c.Ready()
		entry, err := fsm.JoinEntry(1, [][]byte{{byte(fsm.KindBump), 0xff, 0xff}}) // ends within the length of its first string
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Leader().Current().ApplyRaw(entry); err != nil {
			t.Fatal(err)
		}
		mustBump(t, c.Nodes[0], "api:a", "after")
		if got := c.Agree().Malformed(); got != 1 {
			t.Errorf("%d malformed commands were counted, want 1", got)
		}
	})
}
