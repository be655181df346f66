package peer

import (
	"context"
	"fmt"
)

// This file opens connections in advance, before any call needs them.

// KeepOpen reports whether the connections for the small and the large calls of a method are open.
// It starts to dial those that are not, and does not wait for them.
func (p *Port) KeepOpen(to Node, m Method) bool {
	const inAdvance = true
	small, _, _ := p.calls.findOrDial(callee{node: to, method: m}, inAdvance)
	large, _, _ := p.calls.findOrDial(callee{node: to, method: m, large: true}, inAdvance)
	return small != nil && large != nil
}

// confirm makes an empty call before the first use of a connection that was opened in advance, or
// has been silent. If the peer has vanished, the real call is then known not to be sent, as after a
// failed dial. [clientConn.watchSilence] bounds the wait.
func (c *clientConn) confirm(ctx context.Context) error {
	if !c.unconfirmed.Load() {
		return nil
	}
	number, done, err := c.send(ctx, methodHello, &struct{}{})
	if err != nil {
		return err
	}
	select {
	case o := <-done:
		if o.err != nil {
			return fmt.Errorf("%w: %w", errConnEnded, o.err)
		}
		c.unconfirmed.Store(false)
		return nil
	case <-ctx.Done():
		c.take(number)
		return ctx.Err()
	}
}
