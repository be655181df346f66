package transport_test

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/test/dnstest"
	"github.com/tesd/tesd/internal/transport"
)

// TestDialOutlastsSlowLookup checks that the second which a host gets does not include its lookup.
func TestDialOutlastsSlowLookup(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	dnstest.Install(t, func(string) { <-time.After(5 * time.Second) })

	synctest.Test(t, func(t *testing.T) {
		conn, err := transport.Of(transport.NewClient(nil)).DialContext(t.Context(), "tcp", "n1.test:"+port)
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		<-time.After(5 * time.Second) // until the repeated lookups have ended
	})
}
