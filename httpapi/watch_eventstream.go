package httpapi

import (
	"bufio"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
)

const (
	eventStream = "text/event-stream"

	// heartbeatComment is also at the start of a stream, so that a client knows at once that it can expect more.
	heartbeatComment = ": heartbeat\n"
)

// events returns the transactions of a registry as server-sent events. The guarantees are those of a
// WebSocket. The id of an event is its revision.
func (c *call) events(w watch) (*response, error) {
	n, _, err := c.openSession(w)
	if err != nil {
		return nil, err
	}
	if n.gap != nil || c.r.Method == http.MethodHead { // the stream below, which would close the session, will not run
		n.close()
	}
	if n.gap != nil {
		return nil, n.gap
	}
	c.w.Header().Set("Tes-Revision", strconv.FormatUint(n.watch.since, 10))
	c.w.Header().Set("X-Accel-Buffering", "no") // otherwise nginx buffers events until it has 4 KiB of them
	return &response{contentType: eventStream, stream: func(io.Writer) error {
		defer n.close()
		return n.stream()
	}}, nil
}

// stream writes events until the client leaves, the server stops, or the watch cannot continue here.
func (n *session) stream() error {
	ctx, cancel := context.WithCancel(n.call.r.Context())
	defer cancel()
	rc := http.NewResponseController(n.call.w)
	out := eventWriter{n: n, rc: rc, pace: &pace{set: rc.SetWriteDeadline}}
	defer context.AfterFunc(n.server.connections.life, func() {
		out.pace.end()
		cancel()
	})()
	// This has no data, so it is not an event, but the client learns from which revision it can resume.
	if _, err := fmt.Fprintf(out, ": %s\n%sid: %d\n\n", n.id, heartbeatComment, n.watch.since); err != nil {
		return err
	}
	err := n.deliver(ctx, nil, out) // a stream has no pending responses to flush
	switch {
	case isGap(err):
		text, err := json.Marshal(n.call.gapMessage(n.call.errorBody(err)))
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(out, "event: error\ndata: %s\n\n", text)
		return err
	case errors.Is(err, cluster.ErrNotReady), errors.Is(err, context.Canceled), errors.Is(err, errDeleted), isRefused(err):
		return nil // the client comes back, to another node if it knows one
	}
	return err
}

// errorStream returns an error as an event. A browser reconnects when a stream ends, but never after a status other than
// 200. After a gap it resumes from the current revision.
func (c *call) errorStream(body client.ErrorBody) *response {
	text := fmt.Sprintf("retry: %d\n", 1000*max(codeInfos[body.Code].retryAfter, 1))
	if r, ok := c.s.node.View().Registry(c.registry); ok && codeInfos[body.Code].status == http.StatusGone {
		text += fmt.Sprintf("id: %d\n", r.Revision())
	}
	message, err := json.Marshal(c.gapMessage(body))
	if err != nil {
		panic(err) // it consists of strings, which can be encoded
	}
	return &response{contentType: eventStream, body: fmt.Appendf(nil, "%sevent: error\ndata: %s\n\n", text, message)}
}

// eventWriter writes server-sent events.
type eventWriter struct {
	n    *session
	rc   *http.ResponseController
	pace *pace
}

// Write sends text at once. A client that accepts nothing for too long loses the connection.
func (e eventWriter) Write(text []byte) (written int, _ error) {
	for part := range slices.Chunk(text, partToFlush) {
		e.pace.extend(e.n.server.patience)
		if _, err := e.n.call.w.Write(part); err != nil {
			return written, err
		}
		if err := e.rc.Flush(); err != nil {
			return written, err
		}
		written += len(part)
	}
	return written, nil
}

// writeEvents sends the events together.
func (e eventWriter) writeEvents(events []*encodedEvent) error {
	return e.n.server.buffers.send(e, func(w *bufio.Writer) {
		for _, event := range events {
			fmt.Fprintf(w, "id: %d\nevent: %s\ndata: ", event.revision, event.name)
			w.Write(event.text)
			w.WriteString("\n\n")
		}
	})
}

// keepAlive writes a comment. The client of a stream cannot send a ping, so only silence tells it that the node hangs.
func (e eventWriter) keepAlive() error {
	_, err := io.WriteString(e, heartbeatComment+"\n")
	return err
}

// beat writes the current revision if events are filtered, so that the client can resume from there.
func (e eventWriter) beat() error {
	if !e.n.watch.filtered() {
		return nil
	}
	after := e.n.cursor.After()
	_, err := fmt.Fprintf(e, "id: %d\nevent: bookmark\ndata: {\"type\":\"bookmark\",\"revision\":%d}\n\n", after, after)
	return err
}

func (e eventWriter) evict() { e.pace.end() }
