// Package loopback finds free ports for processes that tests and benchmarks start. No two claims have the same port
// at the same time, not even claims of different processes, and the system gives the ports to nobody else.
package loopback

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
)

// Ports is a claim to TCP ports of the loopback interface. Release it when nobody will listen there any more.
type Ports struct {
	Addresses []string // host:port
	marks     []net.PacketConn
}

// Claim finds n free ports. A UDP socket with the same number marks each port as taken, since the process that it is
// for has to listen on the port itself.
func Claim(n int) (*Ports, error) {
	// Browsers and Node's fetch refuse some ports, of which 10080 is the highest. Linux gives ports
	// above this range to connections (ip_local_port_range).
	const lowest, highest = 10_081, 32_000
	p := &Ports{}
	for range 1000 {
		address := fmt.Sprintf("127.0.0.1:%d", lowest+rand.IntN(highest-lowest))
		mark, err := net.ListenPacket("udp", address)
		if err != nil {
			continue // it is claimed
		}
		l, err := net.Listen("tcp", address)
		if err != nil {
			mark.Close()
			continue // another program listens there
		}
		l.Close()
		p.marks = append(p.marks, mark)
		if p.Addresses = append(p.Addresses, address); len(p.Addresses) == n {
			return p, nil
		}
	}
	p.Release()
	return nil, errors.New("there are no free ports on loopback")
}

// Release gives the ports back.
func (p *Ports) Release() {
	for _, mark := range p.marks {
		mark.Close()
	}
	p.marks = nil
}
