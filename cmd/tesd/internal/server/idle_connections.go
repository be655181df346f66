package server

import (
	"container/list"
	"net"
	"net/http"
	"sync"
)

// maxIdleConnections bounds the file descriptors and memory that keep-alive connections can hold.
const maxIdleConnections = 4096

// limitIdle returns a hook for [http.Server.ConnState] that closes the longest idle connection when more than limit are
// idle. Refusing new connections instead would let one client lock out all others.
func limitIdle(limit int) func(net.Conn, http.ConnState) {
	var (
		mu       sync.Mutex
		idle     list.List // oldest first
		elements = make(map[net.Conn]*list.Element)
	)
	return func(c net.Conn, state http.ConnState) {
		mu.Lock()
		defer mu.Unlock()
		if e := elements[c]; e != nil {
			idle.Remove(e)
			delete(elements, c)
		}
		if state == http.StateIdle {
			elements[c] = idle.PushBack(c)
		}
		if idle.Len() > limit {
			oldest := idle.Remove(idle.Front()).(net.Conn)
			delete(elements, oldest)
			go oldest.Close() // closing a TLS connection can block
		}
	}
}
