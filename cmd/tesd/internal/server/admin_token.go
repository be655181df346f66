package server

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// adminTokenFile is the file in the data directory to which a node writes a new admin token.
const adminTokenFile = "admin-token"

// requiresTokens reports whether a cluster that this node creates requires tokens. Loopback is no
// reason to leave it open, because a proxy can make any request look local.
func (o *options) requiresTokens() bool {
	return o.security.keepers["http"] != nil || !o.open && !o.insecure
}

// isOpen reports whether this node lets callers without a token administer the cluster.
func (o *options) isOpen(view fsm.View) bool {
	isShutOut := o.api.NeedsGrant && !view.HasGrant(fsm.Anonymous)
	anonymous := fsm.Caller{Actor: fsm.Anonymous}
	return view.Founded() && !isShutOut && view.Authorize(anonymous, 0, fsm.VerbAdmin, "") == nil
}

// warnIfOpen waits until the node knows the access of its cluster, and warns if that is open.
func (o *options) warnIfOpen(ctx context.Context, m *member) {
	if allReady(ctx, []*member{m}) && o.isOpen(m.node.View()) {
		const warning = `any program that reaches the HTTP port can change the registry, until the token "anonymous" is revoked`
		m.log.Warn(warning, "http", m.listener.Addr().String())
	}
}

// newAdmin generates an admin token and writes it to admin-token in the data directory.
func newAdmin(dataDir, name string, log hclog.Logger) (fsm.Grant, error) {
	token, path := "tesd_"+rand.Text(), filepath.Join(dataDir, adminTokenFile)
	if err := cli.ReplaceDataFile(path, []byte(token+"\n")); err != nil {
		return fsm.Grant{}, fmt.Errorf("writing the admin token: %w", err)
	}
	if absolute, err := filepath.Abs(path); err == nil { // the reader of the log may be in another folder
		path = absolute
	}
	usage := "export TESD_TOKEN=$(cat " + phrase.ShellQuote(path) + ")"
	log.Warn("admin_token_written", "file", path, "tokenName", name, "usage", usage)
	return fsm.Grant{Name: name, Secret: sha256.Sum256([]byte(token)), Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}, nil
}

// removeUnknownAdmin removes admin-token if the cluster does not know its token. A leader writes the
// file before it founds the cluster, so that no crash can lose the token. If it fails in between,
// the next leader writes another one.
func (m *member) removeUnknownAdmin(ctx context.Context, dataDir string) {
	if !allReady(ctx, []*member{m}) {
		return
	}
	path := filepath.Join(dataDir, adminTokenFile)
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return
	}
	token, err := os.ReadFile(path)
	if err != nil {
		return
	}
	view, err := m.node.Read(ctx, cluster.ReadOptions{Mode: cluster.Linearizable})
	if err != nil {
		return
	}
	if _, isKnown := view.Identify(sha256.Sum256(bytes.TrimSpace(token))); !isKnown && os.Remove(path) == nil {
		m.log.Warn("removed admin-token, because the cluster does not know its token", "file", path)
	}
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
			m.log.Info("admin_added", "tokenName", grant.Name)
			return nil
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return nil
		}
	}
}
