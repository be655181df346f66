package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// gatedWriter blocks until open is closed.
type gatedWriter struct {
	open chan struct{}
	bytes.Buffer
}

func (w *gatedWriter) Write(p []byte) (int, error) {
	<-w.open
	return w.Buffer.Write(p)
}

// TestLogDoesNotWaitForItsReader checks that logging never blocks. While the output hangs, lines beyond the buffer's 64
// bytes are dropped, and their number is logged later.
func TestLogDoesNotWaitForItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &gatedWriter{open: make(chan struct{})}
		b := &logBuffer{out: out, size: 64}
		ctx, end := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			b.run(ctx, func(lost int) { fmt.Fprintf(b, "lost %d\n", lost) })
		}()
		fmt.Fprintln(b, "first")
		<-time.After(logFlushEvery)
		synctest.Wait() // the goroutine is writing, and blocked
		line := strings.Repeat("x", 31) + "\n"
		for range 5 { // two of them fit
			fmt.Fprint(b, line)
		}
		close(out.open)
		<-time.After(logFlushEvery)
		synctest.Wait()
		fmt.Fprintln(b, "last")
		end()
		<-done
		if got, want := out.String(), "first\n"+line+line+"lost 3\nlast\n"; got != want {
			t.Errorf("the log is %q, want %q", got, want)
		}
	})
}

// TestLogIsWrittenSoon checks that a single line is written within logFlushEvery, without waiting for the buffer to
// fill.
func TestLogIsWrittenSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &gatedWriter{open: make(chan struct{})}
		close(out.open)
		b := &logBuffer{out: out, size: 64}
		ctx, end := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			b.run(ctx, nil)
		}()
		fmt.Fprintln(b, "line")
		<-time.After(logFlushEvery)
		synctest.Wait()
		if out.String() != "line\n" {
			t.Errorf("after %v the log is %q", logFlushEvery, out.String())
		}
		end()
		<-done
	})
}

// crowdedListener fails to accept a connection because too many files are open.
type crowdedListener struct {
	net.Listener
	asked int
}

func (l *crowdedListener) Accept() (net.Conn, error) {
	if l.asked++; l.asked == 1 {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Err: syscall.EMFILE}
	}
	return nil, errors.New("closed")
}

// TestHTTPLog checks that the default log level shows that a server cannot accept connections, but
// not the errors of clients.
func TestHTTPLog(t *testing.T) {
	var out bytes.Buffer
	l := newHTTPLog(hclog.New(&hclog.LoggerOptions{Output: &out, Level: hclog.Info}))
	l.Print("http: TLS handshake error from 127.0.0.1:1: EOF")
	if out.Len() > 0 {
		t.Errorf("the error of a client is logged: %s", out.String())
	}
	server := &http.Server{ErrorLog: l}
	if err := server.Serve(&crowdedListener{Listener: &net.TCPListener{}}); err == nil {
		t.Error("the server ended without an error")
	}
	if text := out.String(); !strings.Contains(text, "[WARN]") || !strings.Contains(text, "too many open files") {
		t.Errorf("the failed accept is logged as %q", text)
	}
}
