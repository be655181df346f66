package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/nodesettings"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/durable"
)

// lostLogFile marks a data directory whose log was lost. The node creates a new log while it waits to be added, so its next
// start could not tell otherwise.
const lostLogFile = "lost-log"

// hasLostLog reports whether the data directory has files of a node, but no log.
func (o *options) hasLostLog() bool {
	const logFile = "raft.db"
	if info, err := os.Stat(filepath.Join(o.dataDir, logFile)); err == nil && info.Size() > 0 {
		return false
	}
	names := []string{logFile, lostLogFile, "damaged-snapshots", nodesettings.FileName, adminTokenFile}
	// A new node may find the folder of snapshots as an empty mount point. If it is not empty, opening the directory fails.
	if len(o.cluster.Peers) == 0 && !o.cluster.Join {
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
	marker := filepath.Join(o.dataDir, lostLogFile)
	if !o.hasLostLog() {
		if _, err := os.Lstat(marker); err == nil {
			o.cluster.Join = true // it has no effect once the node is a member again
		}
		return nil
	}
	lost := fmt.Sprintf("%s contains a node's files, but its log raft.db is missing or empty", o.dataDir)
	const startOver = "You can empty the directory to start over, but only if it has never stored a version."
	isOther := func(p cluster.Peer) bool { return p.ID != o.cluster.NodeID }
	if o.cluster.Join || slices.ContainsFunc(o.cluster.Peers, isOther) {
		o.cluster.Join = true
		log.Warn(lost, "advice", lostDataAdvice+" "+startOver)
		return os.WriteFile(marker, nil, 0o600)
	}
	return fmt.Errorf("%w: %s\n%s", cluster.ErrDiskFailed, lost, startOver)
}

// rescue saves the last copy of a cluster's state as a backup in the data directory. It does not
// create that directory again, because its volume may be gone.
func rescue(dir string, view fsm.View, log hclog.Logger) {
	path := filepath.Join(dir, fmt.Sprintf("rescue-%d.backup", view.Index()))
	err := durable.ReplaceFile(path, func(f *os.File) error {
		_, err := view.WriteTo(f)
		return err
	})
	if err != nil {
		log.Error("rescue_failed", "error", err)
		return
	}
	log.Warn("rescue_saved", "file", path)
}

const lostDataAdvice = `If the node's data is lost, do not start a new cluster, because that would hand out the same versions again. ` +
	`In docs/cluster/operations.md, follow "Replace a lost disk" if other nodes have the data, or "Disaster recovery" if none do.`

const fullDiskAdvice = "The disk is full. Free some space without touching the data directory, and start the node again."

// withAdvice adds the way out to an error about the data directory.
func withAdvice(err error) error {
	_, isAboutFile := errors.AsType[*fs.PathError](err) // a port can be forbidden too
	switch {
	case isAboutFile && errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; the user who runs tesd must own the data directory and all files in it", err)
	case isOutOfSpace(err):
		return fmt.Errorf("%w\n%s", err, fullDiskAdvice)
	case errors.Is(err, cluster.ErrDiskFailed):
		return fmt.Errorf("%w\n%s", err, lostDataAdvice)
	}
	return err
}

// isOutOfSpace goes by the text of an error, because raft and bbolt do not wrap all errors of the system.
func isOutOfSpace(err error) bool {
	text := fmt.Sprint(err)
	return strings.Contains(text, syscall.ENOSPC.Error()) || strings.Contains(text, syscall.EDQUOT.Error())
}

// checkStart validates how the node gets its cluster: from --init, --peers, --join or the data
// directory. There is no default, so that a missing volume never starts a second cluster.
func (o *options) checkStart(all settings) error {
	peers := all.named("peers").text != ""
	switch {
	case o.init && (peers || o.cluster.Join):
		return errors.New("--init creates a single-node cluster and cannot be combined with --peers or --join")
	case o.init:
		o.cluster.MustBeNew = true
		o.cluster.Peers = []cluster.Peer{{ID: o.cluster.NodeID, Address: o.cluster.RaftAddress}}
	case !peers && !o.cluster.Join && o.dataDir != "":
		return o.checkRestart(all.named("node-id"))
	}
	return nil
}

// checkRestart validates a start that relies on the data directory alone. If the node has no id, the cause is in the directory.
func (o *options) checkRestart(nodeID *setting) error {
	nodeID.required = false
	settingsFile := filepath.Join(o.dataDir, nodesettings.FileName)
	_, err := os.Stat(settingsFile)
	switch {
	case o.hasLostLog(): // checkLog reports it
		return nil
	case !cluster.IsDataDir(o.dataDir):
		return fmt.Errorf("%s is empty or not a data directory; check that its volume is mounted, or use --init or --peers to create a cluster, or --join to join one", o.dataDir)
	case nodeID.text != "":
		return nil
	case errors.Is(err, fs.ErrPermission):
		return withAdvice(fmt.Errorf("reading the data directory: %w", err))
	}
	return fmt.Errorf("--node-id is required, because it cannot be read from %s; start the node once with all its flags", settingsFile)
}
