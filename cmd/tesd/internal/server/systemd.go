package server

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/tesd/tesd/cluster"
)

// notifyEvery is far below the unit's WatchdogSec, so that a busy machine does not trip the watchdog.
const notifyEvery = time.Second

// notify sends systemd watchdog pings and the node's readiness until ctx is done. See sd_notify(3).
//
// An unready node still counts as alive, because a restart restores neither quorum nor disk space. A node
// with a hung disk exits by itself after 8 s; the watchdog is for one that cannot.
func (m *member) notify(ctx context.Context) error {
	systemd, err := net.Dial("unixgram", m.notifyAt)
	if err != nil {
		return fmt.Errorf("connecting to systemd: %w", err)
	}
	defer systemd.Close()
	tell := func(state string) {
		err := systemd.SetWriteDeadline(time.Now().Add(notifyEvery))
		if err == nil {
			_, err = systemd.Write([]byte(state))
		}
		if err != nil {
			m.log.Warn("cannot notify systemd", "error", err)
		}
	}
	for ctx.Err() == nil {
		state := "WATCHDOG=1\nREADY=1\nSTATUS=Ready."
		checks := m.node.Ready()
		if i := slices.IndexFunc(checks, func(c cluster.Check) bool { return !c.OK }); i >= 0 {
			state = "WATCHDOG=1\nSTATUS=Not ready: " + checks[i].Detail
		}
		tell(state)
		select {
		case <-time.After(notifyEvery):
		case <-ctx.Done():
		}
	}
	tell("STOPPING=1\nSTATUS=Stopping.")
	return nil
}
