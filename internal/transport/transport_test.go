package transport_test

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/test/dnstest"
	"github.com/tesd/tesd/internal/transport"
)

// TestDialOutlastsSlowLookup checks that the second which a host gets does not include its lookup.
// The first query is lost, and the answer to its repeat takes five seconds.
func TestDialOutlastsSlowLookup(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	var queries atomic.Int32
	dnstest.Install(t, func(string) {
		if queries.Add(1) == 1 {
			<-time.After(time.Minute)
		}
		<-time.After(5 * time.Second)
	})

	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		conn, err := transport.Of(transport.NewClient(nil)).DialContext(t.Context(), "tcp", "n1.test:"+port)
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		if took := time.Since(began); took != 6*time.Second {
			t.Errorf("the dial took %v, want 6s", took)
		}
		<-time.After(2 * time.Minute) // until all lookups have ended
	})
}
