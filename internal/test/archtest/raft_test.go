package archtest

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/mod/modfile"
)

const (
	raftModule = "github.com/hashicorp/raft"

	// checkedRaft is the version in whose source somebody has checked raftAssumptions.
	//
	// It must never be below v1.7.1, because pre-vote in v1.7.0 can leave two of three nodes without a leader (hashicorp/raft
	// issues 605 and 606). v1.8.0 does not build with raft-boltdb v2.3.1 (hashicorp/raft-boltdb issues 66 and 67).
	checkedRaft = "v1.7.3"
)

// raftAssumptions lists what package cluster takes for granted, although the library does not promise it.
const raftAssumptions = `
Votes (cluster/internal/disk/stable.go, decision 0018; TestVoteReachesTheDisk, TestCrashDuringAVote)
  - persistVote writes LastVoteTerm and then LastVoteCand, under these names.
  - A node stores a new term before it votes in that term or acknowledges its leader.

Writing while replicating (cluster/internal/disk/overlap.go, decision 0037; TestLeaderLosesItsWrite, TestSoleVoterWritesFirst)
  - A leader's commit index advances only through its own match, the response to an append or a snapshot, and a new configuration.
  - Every append goes through Transport.AppendEntries once the transport has refused the pipeline.

Sending (cluster/internal/peer/transport.go, decision 0022; TestLeftoverIsNotCommitted, TestFormerLeaderSendsNothing)
  - Only a heartbeat has neither a previous entry nor entries.
  - A node adopts a new term before it changes any older entries.

Receiving (cluster/internal/peer/inbox.go, decision 0022; TestRequestsInAnyOrder, TestAppendArrivesAfterASnapshot)
  - The main goroutine handles one request at a time, and responds only when it has finished.
  - An append whose previous entry is 0 is compared with nothing but its term, wherever its entries begin.
  - AppliedIndex covers only committed entries, and an install reports a success only once the state has been replaced.
  - After an install, the old log stays, and the next append removes conflicting entries before it stores any.

Reads (cluster/read.go, decisions 0002 and 0003; TestDeposedLeaderReads, TestHeartbeatsTakeTheirTurn)
  - Without the fast path for heartbeats, only the main goroutine changes the term, and never lowers it.

Snapshots (cluster/internal/disk/snapshots.go, decision 0018; TestFallbackNeedsTheSameEntries, TestPowerLostAtEverySync)
  - A snapshot is a directory named TERM-INDEX-TIME with meta.json and state.bin, and its name ends in .tmp until it is complete.
  - Closing a snapshot syncs both files and the directory above.

Failures (cluster/internal/disk/log.go, decision 0018; TestEveryOperationFails, TestFuturesCanBeAbandoned)
  - Shutdown completes after a store has ended one of the library's goroutines with runtime.Goexit.
  - A future has a field ShutdownCh that ends the wait for it.
`

// TestRaftVersion fails when hashicorp/raft is upgraded or replaced. Tests can show that an assumption is broken, but not
// that it holds, so somebody must read the library's changes.
func TestRaftVersion(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	file, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	var used string
	for _, required := range file.Require {
		if required.Mod.Path == raftModule {
			used = required.Mod.Version
		}
	}
	for _, replaced := range file.Replace {
		if replaced.Old.Path == raftModule {
			used = replaced.New.String()
		}
	}
	if used != checkedRaft {
		t.Errorf("go.mod selects %q for %s, but tesd was checked against %s. Follow docs/decisions/0001, "+
			"check these assumptions in the new source, and then change checkedRaft:\n%s", used, raftModule, checkedRaft, raftAssumptions)
	}
}
