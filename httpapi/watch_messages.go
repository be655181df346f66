package httpapi

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"

	"github.com/gorilla/websocket"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// Messages to a client.
type (
	helloMessage struct {
		Type         string `json:"type"`
		ConnectionID string `json:"connectionId"`
		ClusterID    string `json:"clusterId"`
		RegistryID   string `json:"registryId"`
		Revision     uint64 `json:"revision"` // the events begin after it
		Node         string `json:"node"`
		HeartbeatMS  int64  `json:"heartbeatMs"`
		ThreadID     string `json:"threadId"`
		Channel      string `json:"channel"`
	}
	bookmarkMessage struct {
		Type     string `json:"type"`
		Revision uint64 `json:"revision"` // everything up to it was sent
	}
	pingMessage struct {
		Type      string `json:"type"`
		Timestamp int64  `json:"timestamp"`
	}
	gapMessage struct {
		Type           string           `json:"type"`
		Status         string           `json:"status"`
		Code           client.Code      `json:"code"`
		OldestRevision uint64           `json:"oldestRevision,omitzero"`
		Error          client.ErrorBody `json:"error"`
	}
	errorMessage struct {
		Type      string           `json:"type"`
		RequestID string           `json:"requestId,omitzero"`
		Status    string           `json:"status"`
		Error     client.ErrorBody `json:"error"`
	}
	pongMessage struct {
		Type string `json:"type"`
	}
	bumpResponseMessage struct {
		Type      string         `json:"type"`
		RequestID string         `json:"requestId,omitzero"`
		Status    string         `json:"status"`
		Data      jsontext.Value `json:"data"`
	}
)

// respond handles one message from the client. An error ends the connection.
func (n *socket) respond(text []byte) error {
	var f wire.Faults
	m := n.server.reader.ReadMessage(text, &f)
	if err := invalidRequest(&f); err != nil {
		err = n.sendError(m.RequestID, n.call.errorBody(err))
		n.invalidMessages++
		if n.invalidMessages >= maxInvalidMessages {
			return protocolError{code: websocket.ClosePolicyViolation, text: "too many invalid messages"}
		}
		return err
	}
	if m.Type == "refresh" || m.Type == "bump" {
		leave, err := n.call.enterQuota()
		if err != nil {
			return n.sendError(m.RequestID, n.call.errorBody(err))
		}
		defer leave()
	}
	switch m.Type {
	case "ping":
		return n.send(pongMessage{"pong"})
	case "refresh":
		message, err := n.refresh()
		if err != nil {
			return n.sendError(m.RequestID, n.call.errorBody(err))
		}
		return n.sendParts(message)
	case "bump":
		return n.bump(&m)
	}
	return nil // a pong
}

// send writes one message to the outbox.
func (n *socket) send(message any) error {
	text, err := json.Marshal(message, jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return fmt.Errorf("encoding a message: %w", err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.out.add(newFrame(finalFrame|websocket.TextMessage, text))
	return nil
}

func (n *socket) sendError(requestID string, body client.ErrorBody) error {
	return n.send(errorMessage{Type: "error", RequestID: requestID, Status: "ERROR", Error: body})
}

// refresh returns a message with the whole registry. It comes from a linearizable read, so it may be ahead of the
// events.
func (n *socket) refresh() (nextPart, error) {
	view, err := n.call.read(cluster.ReadOptions{Mode: cluster.Linearizable})
	if err != nil {
		return nil, err
	}
	r, ok := view.Registry(n.call.registry)
	if !ok {
		return nil, unknownRegistry(n.call.registry)
	}
	tail := fmt.Sprintf(`],"revision":%d,"lifecycle":"%s","hsl":"%s","threadId":"%s","channel":"%s"`,
		r.Revision(), n.server.lifecycle(r), wire.SuccessColour, threadID, channel)
	return n.server.entityParts(r, filter{}, `{"type":"refresh_response","entities":[`, tail), nil
}

// sendParts writes one message to the outbox, with a frame for each part. The client must take each part before the next
// is encoded. Events wait meanwhile.
func (n *socket) sendParts(next nextPart) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for opcode := byte(websocket.TextMessage); ; opcode = continuationFrame {
		part, last, err := next()
		if err != nil {
			return err
		}
		if last {
			n.out.add(newFrame(finalFrame|opcode, part))
			return nil
		}
		n.out.add(newFrame(opcode, part))
		if err := n.out.flush(n.server.patience); err != nil {
			return err
		}
	}
}

// bump does the same as a bump over HTTP.
func (n *socket) bump(m *wire.Message) error {
	c := &call{
		s: n.server, w: noResponse{}, r: n.call.r, id: n.server.newRequestID(), operation: "bump", traits: failsAsBump, registry: n.call.registry,
		entityID: m.Bump.EntityID, protocol: "WEBSOCKET", caller: n.call.caller, admittedTo: fsm.VerbBump,
	}
	defer c.releaseMemory()
	cmd := command{
		Command: fsm.Command{Registry: c.registry, Actor: c.caller.Actor, Grant: c.caller.Grant, Key: m.Key, Op: m.Bump},
		dryRun:  m.DryRun,
	}
	in := input{c: c}
	in.checkCommand(&cmd.Command)
	in.noteWrite(cmd)
	err := in.finish()
	var done wire.Result
	if err == nil {
		done, err = c.allocate(cmd)
	}
	if err != nil {
		return n.sendError(m.RequestID, c.errorBody(c.reviewRefusal(err)))
	}
	return n.send(bumpResponseMessage{Type: "bump_response", RequestID: m.RequestID, Status: "BUMPED", Data: done.JSON(nil)})
}

// noResponse is a ResponseWriter for a bump over a WebSocket. It absorbs the headers that the handler sets.
type noResponse http.Header

func (h noResponse) Header() http.Header     { return http.Header(h) }
func (noResponse) Write([]byte) (int, error) { return 0, errors.ErrUnsupported }
func (noResponse) WriteHeader(int)           {}

// gapMessage returns the message for a watch that cannot start, or cannot resume from its revision.
func (c *call) gapMessage(body client.ErrorBody) gapMessage {
	m := gapMessage{Type: "error", Status: "ERROR", Code: body.Code, Error: body}
	if r, ok := c.s.node.View().Registry(c.registry); ok && body.Code == client.CodeRevisionCompacted {
		m.OldestRevision = r.OldestRevision()
	}
	return m
}
