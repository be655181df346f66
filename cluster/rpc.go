package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
)

// RPC methods. The numbers are part of the wire format, so add new methods at the end. JSON messages may
// gain fields; compact ones may not.
const (
	methodPropose peer.Method = iota + 1
	methodReadIndex
	methodTerm
	methodStatus
	methodProbe
	methodState
	methodChange
	methodBackup
)

type (
	// proposeCall forwards commands from a follower to the leader. The slices are parallel.
	proposeCall struct {
		To       raft.ServerID // the presumed leader; its address may now belong to another cluster
		From     string        // node id
		Commands [][]byte      // encoded as in the log
		Reach    []int         // how many entities each command may change
		Requests []string      // ids of the requests, for the leader's log messages
	}
	proposeReply struct{ Outcomes []forwardedOutcome }

	// forwardedOutcome is the outcome of one command at the leader.
	forwardedOutcome struct {
		Result []byte // by fsm.EncodeResult, if Code is codeNone
		Code   errorCode
		Detail string
	}

	// readIndexCall requests a read index. Term is the sender's term, sampled after the reads arrived.
	readIndexCall struct {
		From raft.ServerID
		Term uint64
	}
	readIndexReply struct {
		Index  uint64
		Code   errorCode
		Detail string
	}

	termCall struct{}
	// termReply, statusReply and stateReply identify the responder, in case the address was reused.
	termReply struct {
		ID   raft.ServerID
		Term uint64
	}

	// statusCall names the server that the caller expects.
	statusCall struct {
		To raft.ServerID `json:",omitempty"`
	}
	statusReply struct {
		ID         raft.ServerID
		Status     Status
		Supersedes []string `json:",omitempty"` // see [Node.supersededClusters]; only if the caller expects another server
		Lineage    lineage  `json:",omitzero"`  // likewise

		Stalled time.Duration `json:",omitzero"` // see [writePath]
	}

	// probeCall asks for a node's identity. Decider is the caller if it is trying to bootstrap.
	probeCall struct {
		Decider        instance
		RequiresTokens bool `json:",omitzero"` // in the cluster that the caller would create
	}
	probeReply struct {
		Self        instance
		Joining     string     // the id of a node that refuses to bootstrap; it sets only RequiresTokens too
		Initialised bool       // it is, or was, a member of a cluster
		Founders    []instance // set if it is an initial voter
		ClusterID   string     // empty until it knows
		Members     []raft.Server
		KnowsLeader bool `json:"Led"` // it may lead itself

		RequiresTokens bool `json:",omitzero"` // as in probeCall
	}

	// stateCall asks a voter for its state hash at a log index. The first release omits From and Hash.
	stateCall struct {
		Index uint64
		From  raft.ServerID
		Hash  fsm.Hash
	}
	stateReply struct {
		ID        raft.ServerID
		ClusterID string
		Format    int // of the hash, see [fsm.StateHashFormat]
		Index     uint64
		Hash      fsm.Hash
		Known     bool // the node has the hash at the index
		Term      uint64
		Leads     bool // the node leads Term
	}

	// backupCall passes on what a continuous backup has told the caller; see [Node.LogStored].
	backupCall struct {
		End      LogPosition
		Complete int64
		Forked   bool
	}

	// changeCall asks the leader to change the membership.
	changeCall struct {
		To      raft.ServerID // the presumed leader
		Kind    changeKind
		NodeID  string
		Address string     // of the raft port of an added node
		Replace bool       // the added node takes the place of a lost one with the same id
		Caller  fsm.Caller // see [Origin]
	}
	changeReply struct {
		Code   errorCode `json:"Fault"`
		Detail string
	}
)

// open decodes the result or the error that the leader sent.
func (o *forwardedOutcome) open() (fsm.Result, error) {
	if err := o.Code.err(o.Detail); err != nil {
		return fsm.Result{}, err
	}
	result, err := fsm.DecodeResult(o.Result)
	if err != nil {
		return fsm.Result{}, unknown(fmt.Errorf("reading the result that the leader sent: %w", err))
	}
	return result, nil
}

// handleCall dispatches an RPC. from is the node id in the caller's certificate, or "" without TLS.
func (n *Node) handleCall(from string, m peer.Method, request []byte) (any, error) {
	c := n.started()
	switch m {
	case methodPropose:
		return peer.Handle(request, func(call proposeCall) proposeReply { return proposeReply{n.proposeForwarded(from, call)} })
	case methodStatus:
		return peer.Handle(request, n.reportStatus)
	case methodProbe:
		return peer.Handle(request, n.probed)
	case methodChange:
		return peer.Handle(request, func(call changeCall) changeReply { return n.membership.serve(n.life, c, from, call) })
	}
	if c == nil { // the remaining methods need raft
		return nil, errNotLeader
	}
	switch m {
	case methodReadIndex:
		return peer.Handle(request, func(call readIndexCall) readIndexReply { return c.reads.serveForwarded(n.life, call) })
	case methodTerm:
		return peer.Handle(request, func(termCall) termReply { return termReply{ID: c.self, Term: c.raft.CurrentTerm()} })
	case methodState:
		return peer.Handle(request, func(call stateCall) stateReply { return n.divergence.serve(n.life, c, call) })
	case methodBackup:
		return peer.Handle(request, func(call backupCall) struct{} {
			if c.acceptsFrom(from) {
				n.hearBackup(n.life, call)
			}
			return struct{}{}
		})
	}
	return nil, errors.New("unknown RPC method")
}

// Messages on the request path have a compact encoding.
var _, _, _, _, _, _ peer.Compact = (*proposeCall)(nil), (*proposeReply)(nil), (*readIndexCall)(nil), (*readIndexReply)(nil),
	(*termCall)(nil), (*termReply)(nil)

// Size implements [peer.Sized], so that large commands do not hold up small ones. The other fields are too small to count.
func (c *proposeCall) Size() (size int) {
	for _, command := range c.Commands {
		size += len(command)
	}
	return size
}

// Encode appends the call. Numbers are varints, and a string or a command follows its length:
//
//	To | From | count | count × (command | reach | request id)
func (c *proposeCall) Encode(dst []byte) []byte {
	dst = peer.AppendString(dst, c.To)
	dst = peer.AppendString(dst, c.From)
	dst = binary.AppendUvarint(dst, uint64(len(c.Commands)))
	for i, command := range c.Commands {
		dst = peer.AppendString(dst, command)
		dst = binary.AppendUvarint(dst, uint64(c.Reach[i]))
		dst = peer.AppendString(dst, c.Requests[i])
	}
	return dst
}

func (c *proposeCall) Decode(d *peer.Decoder) {
	c.To = raft.ServerID(d.String())
	c.From = d.String()
	n := d.UintMax(fsm.MaxCommands)
	c.Commands = make([][]byte, n)
	c.Reach = make([]int, n)
	c.Requests = make([]string, n)
	for i := range n {
		c.Commands[i] = d.Bytes()
		c.Reach[i] = int(d.UintMax(math.MaxInt32))
		c.Requests[i] = d.String()
	}
}

// Encode appends the reply:
//
//	count | count × (code, one byte | detail | result)
func (r *proposeReply) Encode(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(r.Outcomes)))
	for i := range r.Outcomes {
		o := &r.Outcomes[i]
		dst = append(dst, byte(o.Code))
		dst = peer.AppendString(dst, o.Detail)
		dst = peer.AppendString(dst, o.Result)
	}
	return dst
}

func (r *proposeReply) Decode(d *peer.Decoder) {
	r.Outcomes = make([]forwardedOutcome, d.UintMax(fsm.MaxCommands))
	for i := range r.Outcomes {
		o := &r.Outcomes[i]
		o.Code = errorCode(d.Byte())
		o.Detail = d.String()
		o.Result = d.Bytes()
	}
}

func (c *readIndexCall) Encode(dst []byte) []byte {
	dst = peer.AppendString(dst, c.From)
	return binary.AppendUvarint(dst, c.Term)
}

func (c *readIndexCall) Decode(d *peer.Decoder) {
	c.From = raft.ServerID(d.String())
	c.Term = d.Uint()
}

func (r *readIndexReply) Encode(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, r.Index)
	dst = append(dst, byte(r.Code))
	return peer.AppendString(dst, r.Detail)
}

func (r *readIndexReply) Decode(d *peer.Decoder) {
	r.Index = d.Uint()
	r.Code = errorCode(d.Byte())
	r.Detail = d.String()
}

func (*termCall) Encode(dst []byte) []byte { return dst }
func (*termCall) Decode(*peer.Decoder)     {}

func (r *termReply) Encode(dst []byte) []byte {
	dst = peer.AppendString(dst, r.ID)
	return binary.AppendUvarint(dst, r.Term)
}

func (r *termReply) Decode(d *peer.Decoder) {
	r.ID = raft.ServerID(d.String())
	r.Term = d.Uint()
}
