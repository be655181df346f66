package chaos

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// TestResentWriteHasUnknownOutcome checks that a write is not taken for unapplied because only the copy that
// net/http has sent again was turned away.
func TestResentWriteHasUnknownOutcome(t *testing.T) {
	for name, staysDown := range map[string]bool{"the node stays down": true, "the node has no leader": false} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				if requests.Add(1) == 2 {
					panic(http.ErrAbortHandler) // the node crashes before it responds
				}
				io.WriteString(w, `{"error": {"outcome": "not_applied"}}`)
			}))
			defer server.Close()
			user := web{&http.Transport{MaxConnsPerHost: 1, DialContext: func(context.Context, string, string) (net.Conn, error) {
				if staysDown && requests.Load() == 2 {
					return nil, &net.OpError{Op: "dial", Err: errors.New("connection refused")}
				}
				return net.Dial("tcp", server.Listener.Addr().String())
			}}}
			defer user.release()

			for i, want := range []error{cluster.ErrNoLeader, cluster.ErrUnknownOutcome, cluster.ErrNoLeader} {
				header := http.Header{"Idempotency-Key": {"k"}}
				if _, err := user.call(t.Context(), &clustertest.Node{ID: "n1"}, http.MethodPost, "bump", header, "body"); !errors.Is(err, want) {
					t.Errorf("write %d: got %v; want %v", i+1, err, want)
				}
			}
		})
	}
}
