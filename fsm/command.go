package fsm

import (
	"fmt"

	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/digest"
)

// Command is one request to the registry: who asks, under which conditions, and for what.
type Command struct {
	// Registry is the id of the registry. It is empty for commands on the whole cluster, such as
	// [Genesis], [Lead] and [Upgrade].
	Registry string

	// Actor names the caller, as [Caller.Actor] does, or is "anonymous".
	Actor string

	// Key is the idempotency key, if any.
	Key string

	// IfMatch, if not nil, is the revision that the registry must have.
	IfMatch *uint64

	Op Op

	// Grant is the number of the grant that the actor authenticated with, see [Caller]; 0 for a caller without a token.
	Grant uint64
}

// Caller returns the sender of the command.
func (c *Command) Caller() Caller { return Caller{Actor: c.Actor, Grant: c.Grant} }

// An Op is the operation of a command, such as [Bump] or [Put]. There is one type for each [Kind].
type Op interface {
	kind() Kind
	check(c *checker) // reports validation errors that need no state
	encode(e *codec.Encoder)

	// appendRequest appends the request as canonical JSON, with defaults filled in. Receipts contain these bytes,
	// and their hash identifies the request behind an idempotency key. A field that a later level added must
	// therefore be omitted when it is unset, so that a request from before the upgrade produces the same bytes. A
	// command that has no fields, or does not use idempotency keys, appends nothing.
	appendRequest(dst []byte) []byte
}

// A registryOp changes one registry. It may also implement [entityOp], [namingOp], [reachingOp] and [planningOp].
type registryOp interface {
	// execute either refuses the command, or calls d.begin, makes its changes and returns d.commit().
	execute(d *draft) (Result, *Refusal)
}

// A clusterOp changes the state outside the registries.
type clusterOp interface {
	administer(m *Machine, c *Command) *Refusal
}

// An entityOp is about a single entity.
type entityOp interface{ entityID() string }

// Kind returns the kind of the command.
func (c *Command) Kind() Kind { return c.Op.kind() }

// EntityID returns the entity that the command names, or "" if it does not name one.
func (c *Command) EntityID() string {
	if op, ok := c.Op.(entityOp); ok {
		return op.entityID()
	}
	return ""
}

// Check returns the validation errors that do not depend on the state. The machine refuses
// such a command with INVALID_REQUEST.
func (c *Command) Check() []Problem { return c.checkWith(checker{}) }

// checkWith is Check with a checker that may have the rules of a lower feature level.
// The registry, the key and the actor are not fields of the request body, so their problems have no path.
func (c *Command) checkWith(ch checker) []Problem {
	if c.Kind().spec().target != onCluster {
		ch.err("", CheckRegistryID(c.Registry))
	}
	if c.Key != "" {
		ch.err("", CheckKey(c.Key))
	}
	ch.text("", c.Actor, MaxText)
	c.Op.check(&ch)
	return ch.problems
}

// EncodeCommand appends the command in the binary form that the log contains and nodes send each other.
func EncodeCommand(dst []byte, c Command) []byte { return c.encode(dst).Buf }

// The flags of an encoded Command.
const (
	commandHasIfMatch codec.Flags = 1 << iota
	commandHasGrant

	commandFlags codec.Flags = 1<<iota - 1 // all of them
)

// encode returns the encoder, which holds both the bytes and the feature level needed to read them.
func (c *Command) encode(dst []byte) codec.Encoder {
	e := codec.Encoder{Buf: dst, Level: uint64(c.Kind().spec().needs)}
	if dst == nil {
		e.Buf = make([]byte, 0, 64+len(c.Registry)+len(c.Actor)+len(c.Key)) // enough for most bumps
	}
	e.Byte(byte(c.Kind()))
	e.String(c.Registry)
	e.String(c.Actor)
	e.String(c.Key)
	hasGrant := e.Since(callersHaveGrants, c.Grant != 0)
	e.Flags(commandHasIfMatch.If(c.IfMatch != nil), commandHasGrant.If(hasGrant))
	if c.IfMatch != nil {
		e.Uint(*c.IfMatch)
	}
	if hasGrant {
		e.Uint(c.Grant)
	}
	c.Op.encode(&e)
	return e
}

// DecodeCommand reads what [EncodeCommand] wrote. It returns [ErrNewerFormat] for a command that this
// build does not know.
func DecodeCommand(b []byte) (Command, error) {
	d := codec.Decoder{Buf: b}
	kind := Kind(d.Byte())
	// The strings of a bump share one allocation. Other commands cannot do that: the state retains their strings,
	// and each string would keep the whole command in memory.
	if kind == KindBump {
		d.Text = string(b)
	}
	c := Command{
		Registry: d.String(),
		Actor:    d.String(),
		Key:      d.String(),
	}
	flags := d.Flags(commandFlags)
	if flags.Has(commandHasIfMatch) {
		c.IfMatch = new(d.Uint())
	}
	if flags.Has(commandHasGrant) {
		c.Grant = d.Uint()
	}
	if decode := kind.spec().decode; decode != nil {
		c.Op = decode(&d)
	} else if len(b) > 0 { // an empty command is not newer but malformed, as Finish reports
		return Command{}, fmt.Errorf("unknown command type %d: %w", kind, ErrNewerFormat)
	}
	if op, ok := c.Op.(Upgrade); ok && !op.isSupported() {
		return Command{}, fmt.Errorf("an upgrade to level %d, and this build supports level %d: %w", op.Level, MaxLevel, ErrNewerFormat)
	}
	if err := d.Finish(); err != nil {
		return Command{}, fmt.Errorf("decoding a %v command: %w", kind, err)
	}
	return c, nil
}

// requestHash returns a hash of what the command asks for, so that an idempotency key cannot be reused for something else. request
// is the result of appendRequest, which lacks the conditions IfMatch and CreateOnly.
//
// The contents of a reservation do not count, because the rerun of a failed job must get its version even if its pins have changed.
func (c *Command) requestHash(request []byte) (hash [16]byte) {
	if reserve, ok := c.Op.(Reserve); ok && reserve.Bump.Contents != nil {
		reserve.Bump.Contents = nil
		request = reserve.appendRequest(nil)
	}
	d := digest.New("tesd request").Uint(uint64(c.Kind())).String(c.Registry).Bool(c.IfMatch != nil)
	if c.IfMatch != nil {
		d = d.Uint(*c.IfMatch)
	}
	put, isPut := c.Op.(Put)
	sum := d.Bool(isPut && put.CreateOnly).Bytes(request).Hash()
	copy(hash[:], sum[:])
	return hash
}
