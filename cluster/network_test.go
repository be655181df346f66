package cluster_test

import (
	"net"
	"os"
	"sync/atomic"
	"syscall"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// behindGate puts every node of a cluster behind a gate, and seeds the cluster.
func behindGate(g *clustertest.Gate) func(*cluster.Config) {
	return func(cfg *cluster.Config) {
		seeded(cfg)
		g.Install(cfg)
	}
}

// scarce is a network on which one accept fails, as if too many files were open.
type scarce struct {
	cluster.Network
	left *atomic.Int32
}

func (s scarce) Listen(address string) (net.Listener, error) {
	l, err := s.Network.Listen(address)
	return scarceListener{l, s.left}, err
}

type scarceListener struct {
	net.Listener
	left *atomic.Int32
}

func (l scarceListener) Accept() (net.Conn, error) {
	if l.left.Add(-1) == 0 {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Err: os.NewSyscallError("accept4", syscall.EMFILE)}
	}
	return l.Listener.Accept()
}
