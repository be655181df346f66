package chaos

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/historycheck"
)

// direct reaches nodes in the same process. HTTP would cost more than all the rest.
type direct struct{ *run }

func (r direct) release() {}

func (r direct) propose(ctx context.Context, n *clustertest.Node, c fsm.Command) (result fsm.Result, signature string, err error) {
	node := r.node(n)
	result, err = node.Propose(ctx, c)
	if t := result.Transaction; err == nil && t != nil && result.Revision%8 == 0 {
		if key, err := node.SigningKey(t.KeyID); err == nil { // the node may have no key now
			signature = key.Sign(t.Payload())
		}
	}
	return result, signature, err
}

func (r direct) read(ctx context.Context, n *clustertest.Node, o cluster.ReadOptions, ids [2]string) (revision uint64, saw []historycheck.Seen, err error) {
	view, err := r.node(n).Read(ctx, o)
	if err != nil {
		return 0, nil, err
	}
	registry, _ := view.Registry(clustertest.Registry)
	for _, id := range ids {
		e, _ := registry.Entity(id)
		saw = append(saw, historycheck.Seen{Entity: id, Version: e.CurrentVersion, Name: e.DisplayName})
	}
	return registry.Revision(), saw, nil
}

// web reaches nodes over HTTP.
type web struct{ *http.Transport }

func newWeb(r *run, user int) web { return web{r.transport("web-" + strconv.Itoa(user))} }

func (w web) release() { w.CloseIdleConnections() }

// response has the fields of all responses that matter here.
type response struct {
	Revision      uint64
	TransactionID string
	Changes       []fsm.Change
	Results       []struct{ Changes []fsm.Change }
	Signature     string
	Entity        client.Entity
	Error         client.ErrorBody
}

// call makes one attempt. If a reused connection breaks, net/http silently sends a request with an idempotency key
// again. The result then describes only the last copy, so call counts the connections.
func (w web) call(ctx context.Context, n *clustertest.Node, method, path string, header http.Header, body any) (r response, err error) {
	content, err := json.Marshal(body)
	if err != nil {
		return r, err
	}
	var conns atomic.Int32
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { conns.Add(1) }})
	req, err := http.NewRequestWithContext(ctx, method, "http://"+n.ID+httpPort+"/version/"+path, bytes.NewReader(content))
	if err != nil {
		return r, err
	}
	if body == nil {
		req.Body, req.ContentLength = http.NoBody, 0
	}
	req.Header = header
	req.Header.Set("Content-Type", "application/json")
	resp, err := w.RoundTrip(req)
	if err == nil {
		defer resp.Body.Close()
		err = json.NewDecoder(resp.Body).Decode(&r)
	}
	turnedAway := err == nil && r.Error.Outcome == client.OutcomeNotApplied
	switch {
	case conns.Load() == 0, conns.Load() == 1 && turnedAway:
		return r, cluster.ErrNoLeader
	case err != nil, turnedAway, r.Error.Outcome == client.OutcomeUnknown:
		return r, cluster.ErrUnknownOutcome
	}
	return r, nil
}

func (w web) propose(ctx context.Context, n *clustertest.Node, c fsm.Command) (result fsm.Result, signature string, err error) {
	header := make(http.Header)
	if c.Key != "" {
		header.Set("Idempotency-Key", c.Key)
	}
	if c.IfMatch != nil {
		header.Set("If-Match", fmt.Sprintf(`"%d"`, *c.IfMatch))
	}
	method, path, body := httpRequest(c.Op)
	r, err := w.call(ctx, n, method, path, header, body)
	switch code := fsm.Code(r.Error.Code); {
	case err != nil:
		return result, "", err
	case code == fsm.CodeRevisionMismatch, code == fsm.CodeVersionConflict:
		// The message says what was found, such as: registry "r" is at revision 3, not 2.
		is, _, _ := strings.Cut(r.Error.Message, ", not ")
		actual := strings.Trim(is[strings.LastIndexByte(is, ' ')+1:], `"`)
		return fsm.Result{Refusal: &fsm.Refusal{Code: code, EntityID: r.Error.Context.EntityID, Actual: actual}}, "", nil
	case code != "": // the requests of users give no other reason to refuse them
		return result, "", fmt.Errorf("%+v", r.Error)
	}
	for _, one := range r.Results {
		r.Changes = append(r.Changes, one.Changes...)
	}
	return fsm.Result{Revision: r.Revision, Transaction: &fsm.Transaction{ID: r.TransactionID, Changes: r.Changes}}, r.Signature, nil
}

// httpRequest returns an operation as the API takes it.
func httpRequest(op fsm.Op) (method, path string, body any) {
	bump := func(b fsm.Bump) client.BumpRequest {
		return client.BumpRequest{
			Scope: [...]client.Scope{"", client.Major, client.Minor, client.Patch}[b.Scope], EntityID: b.EntityID, Cascade: &b.Cascade,
			ExpectedVersion: b.ExpectedVersion, Reason: b.Reason,
		}
	}
	switch op := op.(type) {
	case fsm.Put:
		return http.MethodPut, "entities/" + op.Entity.ID, struct {
			client.Entity
			CurrentVersion string `json:"currentVersion,omitzero"` // without it, the entity keeps its version
		}{client.Entity{
			ID: op.Entity.ID, Type: string(op.Entity.Type), UpdateStrategy: string(op.Entity.UpdateStrategy),
			ParentVersionID: op.Entity.ParentVersionID, DisplayName: op.Entity.DisplayName, Files: []client.File{},
		}, op.Entity.CurrentVersion}
	case fsm.Delete:
		return http.MethodDelete, "entities/" + op.EntityID, nil
	case fsm.Bump:
		return http.MethodPost, "bump", bump(op)
	case fsm.Batch:
		var batch client.BatchRequest
		for _, b := range op.Requests {
			batch.Requests = append(batch.Requests, bump(b))
		}
		return http.MethodPost, "batch", batch
	}
	panic(fmt.Sprintf("users do not ask for %T", op))
}

// read reads the second entity, which others may ask for less often.
func (w web) read(ctx context.Context, n *clustertest.Node, o cluster.ReadOptions, ids [2]string) (revision uint64, saw []historycheck.Seen, err error) {
	query := url.Values{}
	if o.Mode == cluster.Stale {
		query.Set("consistency", "stale")
	}
	if o.MaxStale > 0 {
		query.Set("max_stale", o.MaxStale.String())
	}
	if o.MinRevision > 0 && o.Mode == cluster.Stale { // over HTTP, it would make the read stale
		query.Set("min_revision", strconv.FormatUint(o.MinRevision, 10))
	}
	r, err := w.call(ctx, n, http.MethodGet, "entities/"+ids[1]+"?"+query.Encode(), make(http.Header), nil)
	switch {
	case errors.Is(err, cluster.ErrUnknownOutcome), r.Error.Code == client.CodeEntityNotFound && o.Mode == cluster.Stale:
		return 0, nil, cluster.ErrNotReady // the read failed, or the state is from before the entity
	case err == nil && r.Error.Code != "":
		err = fmt.Errorf("%+v", r.Error)
	}
	return r.Revision, []historycheck.Seen{{Entity: ids[1], Version: r.Entity.CurrentVersion, Name: r.Entity.DisplayName}}, err
}
