package archtest

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/mod/modfile"
)

const (
	raftModule = "github.com/hashicorp/raft"

	// checkedRaft is the version in whose source somebody has checked docs/contributing/raft.md.
	//
	// It must never be below v1.7.1, because pre-vote in v1.7.0 can leave two of three nodes without a leader (hashicorp/raft
	// issues 605 and 606). v1.8.0 does not build with raft-boltdb v2.3.1 (hashicorp/raft-boltdb issues 66 and 67).
	checkedRaft = "v1.7.3"
)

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
			"check each assumption of docs/contributing/raft.md in the new source, and then change checkedRaft", used, raftModule, checkedRaft)
	}
}
