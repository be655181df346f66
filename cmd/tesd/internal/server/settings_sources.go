package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// checkStart validates how the node gets its cluster: from --init, --peers, --join or the data
// directory. There is no default, so that a missing volume never starts a second cluster.
func (o *options) checkStart(all settings) error {
	peers := all.named("peers").text != ""
	switch {
	case o.init && (peers || o.cluster.Join):
		return errors.New("--init creates a single-node cluster and cannot be combined with --peers or --join")
	case o.init:
		o.cluster.Peers = []cluster.Peer{{ID: o.cluster.NodeID, Address: o.cluster.RaftAddress}}
	case !peers && !o.cluster.Join && o.dataDir != "":
		return o.checkRestart(all.named("node-id"))
	}
	return nil
}

// checkRestart validates a start that relies on the data directory alone. If the node has no id, the cause is in the directory.
func (o *options) checkRestart(nodeID *setting) error {
	nodeID.required = false
	settingsFile := filepath.Join(o.dataDir, cli.SettingsFile)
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

// remembered returns the settings that a later start reads from the data directory.
func (o *options) remembered(all settings) map[string]string {
	values := map[string]string{"node-id": o.cluster.NodeID}
	if o.cluster.RaftAddress != o.cluster.RaftListen { // it may come from --peers
		values["raft-advertise"] = o.cluster.RaftAddress
	}
	for _, s := range all {
		if !s.remember || s.text == s.fallback {
			continue
		}
		values[s.name] = s.text
		if abs, err := filepath.Abs(s.text); s.kind == "file" && err == nil {
			values[s.name] = abs
		}
	}
	return values
}

// recall fills in the settings that were not given, if the node starts without --peers.
func (all settings) recall(a *cli.App) error {
	dir := all.named("data-dir").text
	if dir == "" || all.named("peers").text != "" {
		return nil
	}
	if init, _ := trueOrFalse(all.named("init").text); init && all.named("node-id").text == "" {
		all.named("node-id").text = cli.DefaultNodeID
	}
	path := filepath.Join(dir, cli.SettingsFile)
	if _, err := os.Stat(path); err != nil { // opening the directory reports any real error
		return nil
	}
	values, err := readConfigFile(a, path, all)
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w; remove that file, and start the node once with all its flags", err)
	}
	for i, s := range all {
		if s.remember && s.origin == "default" && values[s.name] != "" {
			all[i].text, all[i].origin = values[s.name], "file "+path
		}
	}
	return withAdvice(err)
}
