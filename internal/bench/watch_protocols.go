package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/gorilla/websocket"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// A watchProtocol is how clients cause and receive the events of a system.
type watchProtocol interface {
	// write changes one entity.
	write(*conn) (revision int, err error)
	// open watches all entities after a revision, over a connection of its own that ends with the context.
	open(ctx context.Context, n node, after int) (nextEvent, error)
}

// nextEvent waits for an event, for up to eventTimeout.
type nextEvent func() (revision int, err error)

const eventTimeout = time.Minute

type tesdWatch struct{}

func (tesdWatch) write(c *conn) (int, error) {
	text, err := bump(c)
	if err != nil {
		return 0, err
	}
	var response struct{ Revision int }
	err = json.Unmarshal(text, &response)
	return response.Revision, err
}

func (tesdWatch) open(ctx context.Context, n node, after int) (nextEvent, error) {
	dialer := websocket.Dialer{Subprotocols: []string{"tes-subproto-v1"}, HandshakeTimeout: eventTimeout}
	ws, _, err := dialer.DialContext(ctx, fmt.Sprintf("ws://%s/version/ws?since=%d", n.api, after), nil)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = ws.Close() })
	start := make([]byte, 48) // of a message; decoding all of it would take CPU time from the servers
	return func() (int, error) {
		_ = ws.SetReadDeadline(time.Now().Add(eventTimeout)) // if this fails, so does the read
		for {
			_, message, err := ws.NextReader()
			if err != nil {
				return 0, err
			}
			length, _ := io.ReadFull(message, start) // a heartbeat is shorter
			if _, err := io.Copy(io.Discard, message); err != nil {
				return 0, err
			}
			if rest, ok := bytes.CutPrefix(start[:length], []byte(`{"type":"event","revision":`)); ok {
				revision, _, _ := bytes.Cut(rest, []byte(","))
				return strconv.Atoi(string(revision))
			}
		}
	}, nil
}

// applyEntities adds entities to tesd in one transaction.
func applyEntities(n node, count int) error {
	list := make([]string, count)
	for i := range list {
		list[i] = fmt.Sprintf(`{"id":"@team/service-%05d","currentVersion":"1.0.0"}`, i)
	}
	return call(n, "PUT", "/version/registry", `{"entities":[`+strings.Join(list, ",")+`]}`, nil)
}

type etcdWatch struct{}

func (etcdWatch) write(c *conn) (int, error) {
	text, err := c.do("POST", "/v3/kv/put", fmt.Sprintf(`{"key":"%s","value":"%s"}`, keyOf(rand.IntN(entities)), encode("1.0.1")))
	if err != nil {
		return 0, err
	}
	var response struct {
		Header struct {
			Revision int `json:",string"`
		}
	}
	err = json.Unmarshal(text, &response)
	return response.Header.Revision, err
}

func (etcdWatch) open(ctx context.Context, n node, after int) (nextEvent, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{n.api}})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = client.Close() })
	responses := client.Watch(ctx, "component:", clientv3.WithPrefix(), clientv3.WithRev(int64(after+1)))
	var events []*clientv3.Event
	return func() (int, error) {
		for len(events) == 0 {
			select {
			case response, ok := <-responses:
				if !ok || response.Err() != nil {
					return 0, cmp.Or(response.Err(), io.EOF)
				}
				events = response.Events
			case <-time.After(eventTimeout):
				return 0, errors.New("no event came")
			}
		}
		revision := events[0].Kv.ModRevision
		events = events[1:]
		return int(revision), nil
	}, nil
}
