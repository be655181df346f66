package fsm

import "github.com/tesd/tesd/fsm/internal/codec"

// Replay returns the result that an encoded command would get now, provided that its idempotency
// key already has a result. It changes nothing. If ok is false, only applying the command tells its
// result. That includes a repeated [Reserve], which changes its reservation.
func (m *Machine) Replay(command []byte) (result Result, ok bool) {
	if !m.mayReplay(command) {
		return Result{}, false
	}
	c, err := DecodeCommand(command)
	if err != nil {
		return Result{}, false
	}
	if _, ofRegistry := c.Op.(registryOp); !ofRegistry || !c.usesKey() {
		return Result{}, false
	}
	name, _ := m.keyNameFor(&c, c.requestHash(c.Op.appendRequest(nil)))
	if _, ofReservation := m.reservationKeys[name]; ofReservation || !m.hasKey(name) {
		return Result{}, false
	}
	// With such a key, applyOnce only checks the command and reads the stored result.
	err = catchReadFailure(func() { result = m.apply(&c) })
	return result, err == nil
}

// mayReplay reports whether the key of an encoded command is known under either name. It reads only
// the start of the command, so a large one with a new key costs nothing.
func (m *Machine) mayReplay(command []byte) bool {
	d := codec.Decoder{Buf: command}
	d.Byte() // the kind
	c := Command{Registry: d.String(), Actor: d.String(), Key: d.String()}
	return m.hasKey(nameOfKey(c.Key)) || m.hasKey(scopedNameOfKey(&c))
}

// usesKey reports whether a command to a registry is applied only once. A renewal ignores its key,
// because a replay would not extend the lease.
func (c *Command) usesKey() bool { return c.Key != "" && c.Kind() != kindRenew }
