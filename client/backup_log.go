package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// A LogPosition identifies an entry of a cluster's log.
type LogPosition struct {
	ClusterID string `json:"clusterId"`
	Index     uint64 `json:"index"`
	Digest    string `json:"digest"`
}

// A LogBase is the first line of a base.
type LogBase struct {
	LogPosition

	// Time is when the base was taken, by the cluster's clock, in Unix milliseconds.
	Time int64 `json:"time"`
}

// A LogEntry is an entry of the log.
type LogEntry struct {
	Index uint64 `json:"index" doc:"Its place in the log. Entries without commands are left out."`
	Data  []byte `json:"data" doc:"Its commands in base64. Only a tesd that supports the cluster's feature level can read them."`
}

// A LogPage is a part of the log.
type LogPage struct {
	Entries       []LogEntry `json:"entries,omitzero" doc:"Committed entries, oldest first."`
	Index         uint64     `json:"index" doc:"The index at which the page ends."`
	Digest        string     `json:"digest" doc:"Identifies the entry at that index."`
	StateHash     string     `json:"stateHash,omitzero" doc:"The hash of the state at that index. Absent if the page is full."`
	CompleteUntil int64      `json:"completeUntil,omitzero" doc:"The log up to that index has every write that was acknowledged before this time, in Unix milliseconds. Absent if the node cannot tell."`
	FromLeader    bool       `json:"fromLeader,omitzero" doc:"The node is the leader, which has new entries first."`
}

// leaderSearchEvery is how often a [LogReader] tries all endpoints if none of them was the leader.
const leaderSearchEvery = time.Minute

// A LogReader reads what "tesd backup --follow" stores. It asks each endpoint at most once in a
// call. It is not safe for concurrent use.
type LogReader struct {
	// Forked makes [LogReader.Next] report that the caller's directory has more than one history,
	// of which the cluster's status then warns. Nodes before 0.14.0 refuse such a request.
	Forked bool

	// Followed, if set, makes [LogReader.Next] report that the caller followed the cluster with this id
	// before the one of the position. Nodes before 0.15.0 refuse such a request.
	Followed string

	c *Client // a copy, so that other calls do not change its endpoint

	searchBegan time.Time // when the last search for the leader began; zero once the leader has responded
	untried     int       // endpoints that are left in that search
}

// LogReader returns a new reader of the cluster's log. It needs the backup permission.
func (c *Client) LogReader() *LogReader {
	own := c.InRegistry("")
	own.slow = nil
	own.timeout += 2 * time.Second // an attempt gets half of it, and an idle node waits for a second
	return &LogReader{c: own}
}

// Base writes the state from which [LogReader.Next] continues: a [LogBase] as a line of JSON, a snapshot, and the SHA-256 of
// both. Discard the output on error. Each call begins at another endpoint, so a retry avoids a node that sent a bad copy.
func (r *LogReader) Base(ctx context.Context, w io.Writer) error {
	defer r.moveOn()
	call := call{path: "/cluster/backup", query: url.Values{"base": {"true"}}, once: true}
	call.stream = func(body io.Reader) error {
		_, err := io.Copy(w, body)
		return err
	}
	_, err := r.c.send(ctx, call)
	return err
}

// Next returns the entries after a position, and waits up to a second for one. If the position is the end of the caller's backup,
// stored is the last CompleteUntil that it has saved, and otherwise 0. If [CodeRevisionCompacted] or [CodeClusterChanged] persists, the caller needs a new base.
func (r *LogReader) Next(ctx context.Context, from LogPosition, stored int64) (*LogPage, error) {
	call := call{path: "/cluster/log", once: true, polls: true, query: url.Values{
		"cluster": {from.ClusterID},
		"after":   {strconv.FormatUint(from.Index, 10)},
		"digest":  {from.Digest},
		"stored":  {strconv.FormatInt(stored, 10)},
	}}
	if r.Forked {
		call.query.Set("forked", "true")
	}
	if r.Followed != "" {
		call.query.Set("followed", r.Followed)
	}
	var gone *Error
	call.onRefusal = func(e *Error) {
		if e.Status == http.StatusGone {
			e.retry = e.Code == CodeRevisionCompacted // another node may have kept more
			gone = e
		}
	}
	page, _, err := do[LogPage](ctx, r.c, call)
	switch {
	case err == nil:
		r.preferLeader(page)
	case gone != nil: // a later failure at another endpoint must not hide that the position is gone
		return nil, gone
	}
	return page, err
}

// preferLeader moves on to the next endpoint if a page came from a follower, because the leader has new entries first. It makes only
// one pass per leaderSearchEvery, since the leader may not be among the endpoints.
func (r *LogReader) preferLeader(page *LogPage) {
	if page.FromLeader {
		r.searchBegan = time.Time{}
		return
	}
	if time.Since(r.searchBegan) > leaderSearchEvery {
		r.searchBegan = time.Now()
		r.untried = len(r.c.endpoints) - 1
	}
	if r.untried > 0 {
		r.untried--
		r.moveOn()
	}
}

func (r *LogReader) moveOn() {
	r.c.preferred.Store((r.c.preferred.Load() + 1) % int64(len(r.c.endpoints)))
}
