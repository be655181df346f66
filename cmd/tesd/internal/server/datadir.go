package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// hasLostLog reports whether the data directory has files of a node, but no log.
func (o *options) hasLostLog() bool {
	const logFile = "raft.db"
	if info, err := os.Stat(filepath.Join(o.dataDir, logFile)); err == nil && info.Size() > 0 {
		return false
	}
	names := []string{logFile, "damaged-snapshots", cli.SettingsFile, "admin-token"}
	// A new node may find the folder of snapshots as an empty mount point. If it is not empty, opening the directory fails.
	if mayBeNew := len(o.cluster.Peers) > 0 || o.cluster.Join; !mayBeNew {
		names = append(names, "snapshots")
	}
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := os.Lstat(filepath.Join(o.dataDir, name))
		return err == nil
	})
}

// checkLog keeps a node that has lost its log from starting a new cluster. A node that has other peers waits to be added,
// as with --join, because those peers may have lost their logs too.
func (o *options) checkLog(log hclog.Logger) error {
	if !o.hasLostLog() {
		return nil
	}
	lost := fmt.Sprintf("%s has files of a node, but its log raft.db is missing or empty", o.dataDir)
	isOther := func(p cluster.Peer) bool { return p.ID != o.cluster.NodeID }
	if o.cluster.Join || slices.ContainsFunc(o.cluster.Peers, isOther) {
		o.cluster.Join = true
		log.Warn(lost, "advice", lostDataAdvice)
		return nil
	}
	return fmt.Errorf("%w: %s", cluster.ErrDiskFailed, lost)
}

const lostDataAdvice = `If the node's data is lost, do not start a new cluster, because that would hand out versions again. ` +
	`In docs/operations.md, follow "Replace a lost disk" if other nodes have the data, and "Disaster recovery" if none has.`

// withAdvice adds the way out to an error about the data directory.
func withAdvice(err error) error {
	_, isAboutFile := errors.AsType[*fs.PathError](err) // a port can be forbidden too
	switch {
	case isAboutFile && errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; the user who runs tesd must own the data directory and all files in it", err)
	case errors.Is(err, cluster.ErrDiskFailed):
		return fmt.Errorf("%w\n%s", err, lostDataAdvice)
	}
	return err
}
