package backup

import (
	"encoding/hex"
	"strconv"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
)

// backupState is what backup and restore print about the state that they wrote.
type backupState struct {
	File         string           `json:"file,omitzero"`
	DataDir      string           `json:"dataDir,omitzero"`
	ClusterID    string           `json:"clusterId"`
	AppliedIndex uint64           `json:"appliedIndex"`
	StateHash    string           `json:"stateHash"`
	Registries   []backupRegistry `json:"registries"`

	DefaultRegistry string `json:"defaultRegistry"`
	KeyID           string `json:"keyId"`
	KeyIncluded     bool   `json:"keyIncluded"` // the cluster generated the signing key
	HistoryKeep     uint64 `json:"historyKeep"`
}

type backupRegistry struct {
	RegistryID string `json:"registryId"`
	Revision   uint64 `json:"revision"`
	Entities   int    `json:"entities"`
}

func newBackupState(view fsm.View) backupState {
	hash := view.StateHash()
	s := backupState{
		ClusterID: view.Cluster().ClusterID, AppliedIndex: view.Index(), StateHash: hex.EncodeToString(hash[:]),
		Registries: []backupRegistry{}, DefaultRegistry: view.Cluster().RegistryID,
		KeyID: view.Cluster().KeyID, KeyIncluded: view.Cluster().Key != nil, HistoryKeep: view.Cluster().HistoryKeep,
	}
	for r := range view.Registries() {
		s.Registries = append(s.Registries, backupRegistry{r.ID(), r.Revision(), r.Len()})
	}
	return s
}

func writeState(p *cli.Page, s backupState) {
	var rows [][]string
	for _, r := range s.Registries {
		rows = append(rows, []string{r.RegistryID, cli.Number(r.Revision), strconv.Itoa(r.Entities)})
	}
	p.Table([]string{"REGISTRY", "REVISION", "ENTITIES"}, rows)
	p.Gap()
	key := s.KeyID + ", which restored nodes need in " + cli.DefaultKeyEnv
	if s.KeyIncluded {
		key = s.KeyID + ", which the cluster generated; it is in the backup"
	}
	registry := ""
	if s.DefaultRegistry != client.DefaultRegistry {
		registry = s.DefaultRegistry + ", which restored nodes need as --registry-id"
	}
	keep := "0 (all transactions)"
	if s.HistoryKeep > 0 {
		keep = cli.Number(s.HistoryKeep)
	}
	p.Facts("cluster", s.ClusterID, "applied index", cli.Number(s.AppliedIndex), "state hash", s.StateHash,
		"signing key", key, "default registry", registry, "history-keep", keep)
}

// warnOfWrongKey warns if a restored node would not serve with the signing keys of this environment. It cannot be an
// error, because the nodes may have another environment.
func warnOfWrongKey(a *cli.App, s backupState) {
	key, next := a.Getenv(cli.DefaultKeyEnv), a.Getenv(cli.DefaultKeyEnv+cli.NextKeyEnv)
	if client.KeyID([]byte(key)) == s.KeyID || client.KeyID([]byte(next)) == s.KeyID {
		return
	}
	variable := cli.DefaultKeyEnv
	if key == "" && !s.KeyIncluded { // after a rotation, a node may have only the next key
		key, variable = next, cli.DefaultKeyEnv+cli.NextKeyEnv
	}
	if key == "" {
		return
	}
	advice := "Start the restored nodes with the key that was in use when the backup was taken. If it is lost, restore with --new-signing-key."
	if s.KeyIncluded {
		advice = "Start the restored nodes without that variable, because the backup contains its key."
	}
	a.Tell("tesd: warning: the backup needs the signing key %s, but %s contains the key %s. %s\n",
		cli.Printable(s.KeyID), variable, client.KeyID([]byte(key)), advice)
}
