package memnet

import (
	"syscall"
	"time"
)

// Cut holds back everything that from sends to to, until Heal. Nothing fails, and what had arrived before can still
// be read. Neither host can dial the other.
func (n *Network) Cut(from, to string) {
	n.rewire(func() { n.cut[link{hostOf(from), hostOf(to)}] = true })
}

// Heal undoes Cut: what was held back arrives at once, in order.
func (n *Network) Heal(from, to string) {
	n.rewire(func() { delete(n.cut, link{hostOf(from), hostOf(to)}) })
}

// Isolate cuts a host off from all others, in both directions. It does not change what Cut does: a link works if it
// is not cut and neither host is isolated.
func (n *Network) Isolate(host string) {
	n.rewire(func() { n.isolated[hostOf(host)] = true })
}

// Rejoin undoes Isolate.
func (n *Network) Rejoin(host string) {
	n.rewire(func() { delete(n.isolated, hostOf(host)) })
}

// DropLarge loses each later write of more than size bytes from one host to the other, as a tunnel
// with a wrong MTU does, until HealAll. Nothing behind such a write arrives either, and the writer
// gets ETIMEDOUT after five seconds, as a node does on Linux. Other connections keep working.
func (n *Network) DropLarge(from, to string, size int) {
	n.rewire(func() { n.largest[link{hostOf(from), hostOf(to)}] = size })
}

// HealAll undoes every Cut, Isolate and DropLarge. Delays stay.
func (n *Network) HealAll() {
	n.rewire(func() {
		clear(n.cut)
		clear(n.isolated)
		clear(n.largest)
	})
}

// Delay delays each later write from one host to the other by what delay returns; nil ends it. A write never
// overtakes an earlier one of its connection. The network calls one delay at a time, so links may share random
// numbers. delay must not use the network.
func (n *Network) Delay(from, to string, delay func() time.Duration) {
	n.rewire(func() { n.delays[link{hostOf(from), hostOf(to)}] = delay })
}

// Limit makes the line of a host slow: the host sends so many bytes a second, to all others together.
// Everything that it sends waits in one queue. 0 ends the limit.
func (n *Network) Limit(host string, bytesPerSecond int) {
	n.rewire(func() { n.lines[hostOf(host)] = &line{rate: bytesPerSecond} })
}

// line is the connection of a host to the network.
type line struct {
	rate int       // bytes a second; 0 for unlimited
	free time.Time // when all is sent that waits
}

// send returns how long so many bytes need to leave the host.
func (l *line) send(size int) time.Duration {
	if l == nil || l.rate == 0 {
		return 0
	}
	if now := time.Now(); l.free.Before(now) {
		l.free = now
	}
	l.free = l.free.Add(time.Duration(size) * time.Second / time.Duration(l.rate))
	return time.Until(l.free)
}

// Reset breaks all connections between two hosts, even over a cut link: what was on the way is lost, and both ends
// get ECONNRESET at once. It returns how many connections it broke.
func (n *Network) Reset(a, b string) (broken int) {
	way := link{hostOf(a), hostOf(b)}
	n.rewire(func() {
		for _, c := range n.conns {
			if c.in.link == way || c.in.link == way.back() {
				if c.in.end == nil {
					broken++
				}
				c.in.sever(syscall.ECONNRESET)
			}
		}
	})
	return (broken + 1) / 2 // each has two ends, of which one may be closed
}

// Forget lets all connections between two hosts die silently, as when a firewall between two
// proxies loses its state. Writes succeed, but nothing more arrives, not even the end of a stream.
// New connections work. Forget reports whether it found a connection.
func (n *Network) Forget(a, b string) (found bool) {
	way := link{hostOf(a), hostOf(b)}
	n.rewire(func() {
		for _, c := range n.conns {
			if !c.in.lost && (c.in.link == way || c.in.link == way.back()) {
				c.in.lost = true
				c.in.flight = nil
				found = true
			}
		}
	})
	return found
}

// Held returns how many bytes are on the way from one host to the other, because of a cut or a delay.
func (n *Network) Held(from, to string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	held := 0
	for _, c := range n.conns {
		if c.in.link == (link{hostOf(from), hostOf(to)}) {
			c.in.settle()
			held += c.in.unread - len(c.in.arrived)
		}
	}
	return held
}

// rewire changes the links. What is due by now still arrives, and then everyone who waits looks again.
func (n *Network) rewire(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		c.in.settle()
	}
	change()
	for _, c := range n.conns {
		c.in.changed.raise()
	}
	n.changed.raise()
}

func (n *Network) blocked(l link) bool {
	return n.cut[l] || l.from != l.to && (n.isolated[l.from] || n.isolated[l.to])
}

func (n *Network) delay(l link) time.Duration {
	if delay := n.delays[l]; delay != nil {
		return delay()
	}
	return 0
}
