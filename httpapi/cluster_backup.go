package httpapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi/internal/openapi"
)

// This file serves backups, and the bases and the log of a continuous backup.

const (
	backupType = "application/octet-stream" // the media type of a backup

	// backupDelay is how far a continuous backup may be behind before the status warns.
	backupDelay = 5 * time.Minute

	// forkMemory is how long the status warns of two histories after the last report of them, by the
	// progress of the backups. Another backup may be a few seconds ahead of the one that reports.
	forkMemory = 3 * time.Second
)

// A logSource is a [Node] that has a log.
type logSource interface {
	LogPosition(fsm.View) (cluster.LogPosition, error)
	ReadLog(context.Context, cluster.LogPosition) (cluster.LogPage, error)
	LogStored(ctx context.Context, end cluster.LogPosition, until time.Time, forked bool)
	HasSigned(cluster.LogPosition) bool
	CheckPosition(ctx context.Context, from cluster.LogPosition, followed string) error
}

var _ logSource = (*cluster.Node)(nil)

func (s *Server) logSource() (logSource, error) {
	if source, ok := s.node.(logSource); ok {
		return source, nil
	}
	return nil, &failure{code: client.CodeNotFound, message: "this server has no log"}
}

type backupRequest struct {
	options cluster.ReadOptions
	base    bool
}

func readBackup() handler {
	return handle[none](openapi.Operation{Tag: "cluster", Errors: readErrors}, parseBackup, (*call).backup)
}

func parseBackup(in *input) (r backupRequest) {
	r.options = in.consistency()
	r.base, _ = in.bool("base", "Send a base for /cluster/log instead: a line of JSON, the exact state, and the SHA-256 of both.")
	return r
}

// backup returns the whole state as of one moment: every registry with its history, and all idempotency
// keys. It does not block writes.
func (c *call) backup(r backupRequest) (*response, error) {
	view, err := c.read(r.options)
	if err != nil {
		return nil, err
	}
	write := view.WriteTo
	if r.base {
		if write, err = c.s.baseWriter(view); err != nil {
			return nil, err
		}
	}
	hash := view.StateHash()
	h := c.w.Header()
	h.Set("Tes-Applied-Index", strconv.FormatUint(view.Index(), 10))
	h.Set("Tes-State-Hash", hex.EncodeToString(hash[:]))
	return &response{contentType: backupType, stream: func(w io.Writer) error {
		size, err := write(w)
		c.s.log.Info("backup_sent", "actor", c.caller.Actor, "index", view.Index(), "bytes", size, "complete", err == nil, "requestId", c.id)
		if err != nil || r.base { // a base counts once its follower reports that it is stored
			return err
		}
		now := c.s.now()
		c.s.metrics.lastBackup.Set(float64(now.Unix()))
		if c.s.backupSent != nil {
			c.s.backupSent(now)
		}
		return nil
	}}, nil
}

// baseWriter returns a function that writes a view as a base. A base contains a snapshot. A backup would not do, because it
// lowers the feature level, so that the entries after it could have other results.
func (s *Server) baseWriter(view fsm.View) (func(io.Writer) (int64, error), error) {
	source, err := s.logSource()
	if err != nil {
		return nil, err
	}
	at, err := source.LogPosition(view)
	if err != nil {
		return nil, err
	}
	head := client.LogBase{LogPosition: client.LogPosition(at), Time: s.now().UnixMilli()}
	return func(w io.Writer) (int64, error) {
		sum := sha256.New()
		summed := io.MultiWriter(w, sum)
		if err := json.NewEncoder(summed).Encode(head); err != nil {
			return 0, err
		}
		size, err := view.WriteSnapshot(summed)
		if err == nil {
			_, err = w.Write(sum.Sum(nil))
		}
		return size, err
	}, nil
}

type logRequest struct {
	from        cluster.LogPosition
	storedUntil uint64 // the time up to which the caller has saved the log, in Unix milliseconds; 0 if unknown
	forked      bool
	followed    string
}

func readLog() handler {
	return handle[client.LogPage](openapi.Operation{Tag: "cluster", Errors: readErrors}, parseLog, (*call).logPage).with(provesRollbacks)
}

func parseLog(in *input) (r logRequest) {
	var given bool
	r.from.ClusterID, given = in.param("cluster", "string", "The clusterId of the base.")
	in.require(given, "cluster")
	r.from.Index, given = in.uint("after", "revision", "The index of the base or of the previous page.")
	in.require(given, "after")
	r.from.Digest, given = in.param("digest", "string", "The digest of the base or of the previous page.")
	in.require(given, "digest")
	r.storedUntil, _ = in.uint("stored", "revision",
		"The last completeUntil that the caller has on its disk. Send it only with the end of the backup: it lets a cluster that has started take writes.")
	r.forked, _ = in.bool("forked", "The caller's directory also has a history that this cluster does not continue, for the status.")
	r.followed, _ = in.param("followed", "string", "The clusterId of an earlier base in the caller's directory.")
	return r
}

// logPage returns a page of the log. It is an ordinary response and not a stream, so a proxy may buffer it.
// It also records how far the caller's backup is complete, but never a time in the future.
func (c *call) logPage(r logRequest) (*response, error) {
	source, err := c.s.logSource()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), requestTimeout)
	defer cancel()
	stored := time.UnixMilli(int64(min(r.storedUntil, uint64(c.s.now().UnixMilli()))))
	if r.storedUntil > 0 {
		source.LogStored(ctx, r.from, stored, r.forked)
	}
	if r.followed != "" {
		if err := source.CheckPosition(ctx, r.from, r.followed); err != nil {
			return nil, err
		}
	}
	page, err := source.ReadLog(ctx, r.from)
	if err != nil {
		return nil, err
	}
	if err := c.may(fsm.VerbBackup, wholeCluster); err != nil { // the token may have been revoked during the wait
		return nil, err
	}
	if r.storedUntil > 0 {
		c.s.metrics.lastBackup.Set(float64(stored.Unix()))
	}
	resp := client.LogPage{Index: page.End.Index, Digest: page.End.Digest, StateHash: page.StateHash}
	resp.FromLeader = c.s.node.Leader() == c.s.nodeID
	for _, e := range page.Entries {
		resp.Entries = append(resp.Entries, client.LogEntry(e))
	}
	if !page.CompleteUntil.IsZero() {
		resp.CompleteUntil = page.CompleteUntil.UnixMilli()
	}
	return jsonResponse(resp)
}

// checkSignedPosition returns the error for a request for the log that may not have it. A rollback can
// take the backup's token with it, so a position with the cluster's signature may still prove one. The
// refusal would end the backup process, and so comes only once that question is settled.
func (c *call) checkSignedPosition(refusal error) error {
	code := failureOf(refusal).code
	source, hasLog := c.s.node.(logSource)
	if !hasLog || code != client.CodeUnauthenticated && code != client.CodeForbidden {
		return refusal
	}
	r := parseLog(newInput(c))
	if !source.HasSigned(r.from) {
		return refusal
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), requestTimeout)
	defer cancel()
	return cmp.Or(source.CheckPosition(ctx, r.from, r.followed), refusal)
}

// backupCompleteUntil returns the latest time that a continuous backup has reported to any member, or 0.
func backupCompleteUntil(members []cluster.Member) (until int64) {
	for _, m := range members {
		if m.Status != nil {
			until = max(until, m.Status.BackupComplete)
		}
	}
	return until
}

// backupWarning warns of a continuous backup that has fallen behind or is missing. A cluster without
// one gets no warning.
func backupWarning(members []cluster.Member, now time.Time) string {
	const advice = `Check that "tesd backup --follow" is running and can reach the cluster.`
	hasGivenUp := func(m cluster.Member) bool { return m.Status != nil && m.Status.HasBackup && !m.Status.HoldsWrites }
	until := backupCompleteUntil(members)
	switch behind := now.Sub(time.UnixMilli(until)); {
	case until == 0 && slices.ContainsFunc(members, hasGivenUp):
		return "The continuous backup has not connected since the nodes started, so a rollback would go unnoticed. " + advice
	case until > 0 && behind > backupDelay:
		return fmt.Sprintf("The continuous backup is %v behind. %s", behind.Round(time.Second), advice)
	}
	return ""
}

// forkWarning warns of a continuous backup that a restore may refuse.
func forkWarning(members []cluster.Member) string {
	since := max(backupCompleteUntil(members)-forkMemory.Milliseconds(), 0)
	if !slices.ContainsFunc(members, func(m cluster.Member) bool { return m.Status != nil && m.Status.BackupForked > since }) {
		return ""
	}
	return `The continuous backup has more than one history, so a restore may refuse it. ` +
		`Run "tesd backup --check" on its directory, which says whether you must choose one.`
}
