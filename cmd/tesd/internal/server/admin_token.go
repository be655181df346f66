package server

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
)

// newAdmin generates an admin token and writes it to admin-token in the data directory.
func newAdmin(dataDir, name string, log hclog.Logger) (fsm.Grant, error) {
	token, path := "tesd_"+rand.Text(), filepath.Join(dataDir, "admin-token")
	if err := cli.ReplaceDataFile(path, []byte(token+"\n")); err != nil {
		return fsm.Grant{}, fmt.Errorf("writing the admin token: %w", err)
	}
	log.Warn("admin_token_written", "file", path, "token", name)
	return fsm.Grant{Name: name, Secret: sha256.Sum256([]byte(token)), Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}, nil
}

// addAdmin creates another admin token as soon as the cluster accepts writes.
func (m *member) addAdmin(ctx context.Context, dataDir string) error {
	grant, err := newAdmin(dataDir, "admin-"+strings.ToLower(rand.Text()[:6]), m.log)
	if err != nil {
		return err
	}
	command := fsm.Command{Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: fsm.AllowAccess{Grant: grant}}
	for {
		result, err := m.node.Propose(ctx, command) // idempotent
		switch {
		case err == nil && result.Refusal != nil:
			return fmt.Errorf("adding an administrator: %w", result.Refusal)
		case err == nil:
			m.log.Info("admin_added", "token", grant.Name)
			return nil
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return nil
		}
	}
}
