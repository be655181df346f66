package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A relay delays the traffic between three nodes, which needs no privileges. Each node advertises
// a port of the relay in place of its own. Unlike a real network, a relay accepts a connection at
// once, and has neither loss nor a congestion window.
type relay struct {
	listeners []net.Listener
	pids      [3]atomic.Int64    // of the nodes' processes
	oneWay    [3][3]atomic.Int64 // the delay between two nodes; zero until spreadOut
}

// listen opens a port in front of each node, and returns their addresses.
func (r *relay) listen(nodes []node) (addresses []string, err error) {
	if _, err := os.Stat("/proc/net/tcp"); err != nil {
		return nil, errors.New("delaying the traffic between nodes needs Linux")
	}
	for i, n := range nodes {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		r.listeners = append(r.listeners, l)
		addresses = append(addresses, l.Addr().String())
		go func() {
			for {
				conn, err := l.Accept()
				if err != nil {
					return
				}
				go r.serve(conn, i, n.peer)
			}
		}()
	}
	return addresses, nil
}

// close stops listening. The connections end with the nodes.
func (r *relay) close() {
	for _, l := range r.listeners {
		l.Close()
	}
}

// spreadOut arranges the nodes around the leader.
func (r *relay) spreadOut(l layout, leader int) {
	set := func(a, b int, roundTrip time.Duration) {
		r.oneWay[a][b].Store(int64(roundTrip / 2))
		r.oneWay[b][a].Store(int64(roundTrip / 2))
	}
	near, far := (leader+1)%3, (leader+2)%3
	set(leader, near, l.toNear)
	set(leader, far, l.toFar)
	set(near, far, l.betweenThem)
}

// serve passes a connection on to a node.
func (r *relay) serve(caller net.Conn, to int, address string) {
	defer caller.Close()
	from, ok := r.nodeOf(caller)
	if !ok {
		return
	}
	callee, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	var directions sync.WaitGroup
	directions.Go(func() { copyLate(callee, caller, &r.oneWay[from][to]) })
	directions.Go(func() { copyLate(caller, callee, &r.oneWay[to][from]) })
	directions.Wait()
}

// nodeOf returns the node whose process has opened a connection. It fails if that end is closed.
func (r *relay) nodeOf(caller net.Conn) (index int, ok bool) {
	socket := "socket:[" + inodeOfPeer(caller) + "]"
	for i := range r.pids {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", r.pids[i].Load()))
		for _, file := range files {
			if target, _ := os.Readlink(file); target == socket {
				return i, true
			}
		}
	}
	return 0, false
}

// inodeOfPeer returns the inode of the other end of a loopback connection, or "". In /proc/net/tcp,
// the addresses are the second and third field, and the inode is the tenth:
//
//	7: 0100007F:C350 0100007F:2329 01 00000000:00000000 00:00000000 00000000 1000 0 81234 ...
func inodeOfPeer(conn net.Conn) string {
	hasPort := func(field string, addr net.Addr) bool {
		return strings.HasSuffix(field, fmt.Sprintf(":%04X", addr.(*net.TCPAddr).Port))
	}
	table, _ := os.ReadFile("/proc/net/tcp")
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		if hasPort(fields[1], conn.RemoteAddr()) && hasPort(fields[2], conn.LocalAddr()) {
			return fields[9]
		}
	}
	return ""
}

// copyLate copies from src to dst with a delay, and then closes dst.
func copyLate(dst, src net.Conn, delay *atomic.Int64) {
	type chunk struct {
		due  time.Time
		data []byte
	}
	inFlight := make(chan chunk, 4096)
	go func() {
		defer close(inFlight)
		buffer := make([]byte, 64<<10)
		for {
			n, err := src.Read(buffer)
			if err != nil {
				return
			}
			inFlight <- chunk{due: time.Now().Add(time.Duration(delay.Load())), data: slices.Clone(buffer[:n])}
		}
	}()
	defer dst.Close()
	for c := range inFlight {
		time.Sleep(time.Until(c.due))
		_, _ = dst.Write(c.data) // after a failure, the other direction closes src
	}
}
