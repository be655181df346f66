package peer

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/internal/test/memnet"
)

// resolvingHost is the network as the host n1 sees it.
type resolvingHost struct{ *memnet.Network }

func (h resolvingHost) Dial(ctx context.Context, address string) (net.Conn, error) {
	return h.Network.Dial(ctx, "n1", address)
}

func (h resolvingHost) LookupPeer(ctx context.Context, name string) ([]string, error) {
	return h.Lookup(ctx, name)
}

// servePortAt serves a port until the test ends, and counts the raft hellos that it reads.
func servePortAt(t *testing.T, network *memnet.Network, id raft.ServerID, address string) (*Port, *atomic.Int32) {
	hellos := new(atomic.Int32)
	p, err := Listen(Config{
		ID: id, Listen: address, Network: resolvingHost{network}, Logger: hclog.NewNullLogger(),
		Dialed: func(raft.ServerID) { hellos.Add(1) },
	})
	if err != nil {
		t.Fatal(err)
	}
	go p.Serve()
	t.Cleanup(func() { p.Close() })
	return p, hellos
}

// TestUnlistedNames checks which answers of DNS make a name unlisted after it was found once.
func TestUnlistedNames(t *testing.T) {
	found, down := memnet.DNS{}, memnet.DNS{Down: true}
	notFound := memnet.DNS{Records: map[string][]string{"n2": nil}}
	late := func(dns memnet.DNS) memnet.DNS {
		dns.Delay = 1500 * time.Millisecond
		return dns
	}
	for name, test := range map[string]struct {
		answers  []memnet.DNS // for one lookup in each second
		unlisted bool
	}{
		"DNS is down":                  {answers: []memnet.DNS{down}},
		"the name is not found":        {answers: []memnet.DNS{notFound}, unlisted: true},
		"DNS fails after the denial":   {answers: []memnet.DNS{notFound, down}, unlisted: true},
		"the name returns":             {answers: []memnet.DNS{notFound, found}},
		"older addresses arrive late":  {answers: []memnet.DNS{late(found), notFound, down}, unlisted: true},
		"an older denial arrives late": {answers: []memnet.DNS{late(notFound), found, down}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memnet.New()
				p, _ := servePortAt(t, network, "n1@a", "n1:9000")
				n2 := Node{ID: "n2@a", Address: "n2:9000"}
				to, err := p.routeTo(t.Context(), n2)

				for _, dns := range test.answers {
					<-time.After(time.Second)
					network.SetDNS(dns)
					to, err = p.routeTo(t.Context(), n2)
				}

				if err != nil || to.unlisted != test.unlisted {
					t.Errorf("got unlisted: %t and the error %v, want unlisted: %t", to.unlisted, err, test.unlisted)
				}
			})
		})
	}
}

// TestOneOfTwoAddressesIsReused checks that a node at one remembered address does not vouch for a
// stranger at the other. The two connections of a dial reach different addresses.
func TestOneOfTwoAddressesIsReused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		p, _ := servePortAt(t, network, "n1@a", "n1:9000")
		servePortAt(t, network, "n2@a", "kept:9000")
		_, hellosToStranger := servePortAt(t, network, "n2@b", "reused:9000")
		raftDial := t.Context()
		to := route{ID: "n2@a", unlisted: true}
		to.reach = func(ctx context.Context, _ string) (net.Conn, error) {
			if ctx == raftDial {
				return network.Dial(ctx, "n1", "reused:9000")
			}
			return network.Dial(ctx, "n1", "kept:9000")
		}

		_, err := p.dialUnlisted(raftDial, to, []byte("R\x04n2@a"))
		synctest.Wait()

		if !errors.Is(err, errAddressReused) || hellosToStranger.Load() != 0 {
			t.Errorf("got %v after %d hellos to the stranger, want %q after none", err, hellosToStranger.Load(), errAddressReused)
		}
	})
}
