// Package nodesettings has the settings of a node on which "tesd restore" and "tesd serve" must
// agree.
package nodesettings

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// These are the defaults of a single-node cluster.
const (
	DefaultNodeID      = "n1"
	DefaultRaftAddress = "127.0.0.1:9001"
)

// FileName is the file in a data directory that holds the settings.
const FileName = "settings.json"

// Save stores settings in a data directory, so that "tesd serve" needs only --data-dir.
func Save(dataDir string, values map[string]string) error {
	text, _ := json.MarshalIndent(values, "", "  ") // cannot fail for strings
	return cli.ReplaceDataFile(filepath.Join(dataDir, FileName), append(text, '\n'))
}

// ParsePeers parses the value of --peers, such as n1=127.0.0.1:9001,n2=127.0.0.1:9002.
func ParsePeers(s string) ([]cluster.Peer, error) {
	var peers []cluster.Peer
	for part := range strings.SplitSeq(s, ",") {
		id, address, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok || id == "" || address == "" {
			return nil, fmt.Errorf("%q is not id=host:port", part)
		}
		peers = append(peers, cluster.Peer{ID: id, Address: address})
	}
	return peers, nil
}
