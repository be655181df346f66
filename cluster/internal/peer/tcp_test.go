package peer

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/test/dnstest"
)

// TestLookupDoesNotJoinAHungOne checks that the real network asks DNS again while an earlier lookup
// of the same name hangs.
func TestLookupDoesNotJoinAHungOne(t *testing.T) {
	var queries atomic.Int32
	dnstest.Install(t, func(string) {
		if queries.Add(1) == 1 {
			<-time.After(time.Minute)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		var network Resolver = TCP{}
		go network.LookupPeer(t.Context(), "n3.test")
		synctest.Wait()

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		ips, err := network.LookupPeer(ctx, "n3.test")

		if !slices.Equal(ips, []string{"127.0.0.1"}) {
			t.Errorf("the second lookup returned %v, %v; want 127.0.0.1", ips, err)
		}
		<-time.After(time.Minute) // until the first one has ended
	})
}
