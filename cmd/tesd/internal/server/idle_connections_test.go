package server

import (
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// TestLongestIdleConnectionIsClosed checks that a third idle connection closes the one that has been idle longest. That
// is number 1, because number 0 is active.
func TestLongestIdleConnectionIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		track := limitIdle(2)
		var conns [4]net.Conn
		for i := range conns {
			conns[i], _ = net.Pipe()
			track(conns[i], http.StateIdle)
			track(conns[0], http.StateActive)
		}
		synctest.Wait()
		for i, c := range conns {
			if closed := c.SetDeadline(time.Time{}) != nil; closed != (i == 1) {
				t.Errorf("connection %d: closed = %v", i, closed)
			}
		}
	})
}
