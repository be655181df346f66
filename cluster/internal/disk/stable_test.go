package disk_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
)

// recordedStable records the keys that are written to a stable store.
type recordedStable struct {
	raft.StableStore
	keys []string
}

func (s *recordedStable) Set(key, value []byte) error {
	s.keys = append(s.keys, string(key))
	return s.StableStore.Set(key, value)
}

// TestVoteReachesTheDisk checks that a vote that raft casts is on the disk, and that the term of the
// vote is written last. It also fails if the library changes the order of a vote's two writes, on
// which [disk.Disk.RaftStable] relies. The node could then vote twice in one term.
func TestVoteReachesTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := raft.NewInmemStore()
		stable := &recordedStable{StableStore: store}
		d := mustNew(t, &disk.Storage{Log: store, Stable: stable, Snapshots: raft.NewInmemSnapshotStore()})
		if err := d.Bootstrap(members("n1")); err != nil {
			t.Fatal(err)
		}
		config := raft.DefaultConfig()
		config.LocalID = "n1"
		config.LogOutput = t.Output()
		_, transport := raft.NewInmemTransport("n1:9000")
		r, err := raft.NewRaft(config, &raft.MockFSM{}, d, d.RaftStable(), raft.NewInmemSnapshotStore(), transport)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { r.Shutdown().Error() }()
		<-r.LeaderCh()
		want := []string{"CurrentTerm", "LastVoteCand", "LastVoteTerm"}
		if got := slices.Compact(stable.keys); !slices.Equal(got, want) {
			t.Errorf("the election wrote %v, want %v", got, want)
		}
		if term, err := d.GetUint64([]byte("LastVoteTerm")); err != nil || term != r.CurrentTerm() {
			t.Errorf("the node has voted in term %d, but its disk has a vote in term %d (%v)", r.CurrentTerm(), term, err)
		}
		if candidate, err := d.Get([]byte("LastVoteCand")); err != nil || string(candidate) != "n1:9000" {
			t.Errorf("the node has voted for itself, but its disk has a vote for %q (%v)", candidate, err)
		}
	})
}
