package httpapi

import (
	"cmp"
	"strings"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Package cluster decides whether the state is full, and why. This file decides which names the caller learns from that.

// A boundedNode is a [Node] that limits the size of its state, as [cluster.Node] does.
type boundedNode interface {
	Room(fsm.View) cluster.Room
}

var _ boundedNode = (*cluster.Node)(nil)

// room compares a view with the cluster's limit. It returns the zero value if the node does not support limits.
func (s *Server) room(view fsm.View) cluster.Room {
	if node, ok := s.node.(boundedNode); ok {
		return node.Room(view)
	}
	return cluster.Room{}
}

// audience lets a caller learn the registries that it may read, and the name of its own token. An administrator learns all.
func (c *call) audience() cluster.Audience {
	own, _, _ := strings.Cut(c.caller.Actor, ":") // the actor of a trust is NAME:SUBJECT
	isAdmin := c.may(fsm.VerbAdmin, wholeCluster) == nil
	return cluster.Audience{
		Registry: func(id string) bool { return c.may(fsm.VerbRead, id) == nil },
		Token:    func(name string) bool { return isAdmin || name == own },
	}
}

// explainFull replaces the leader's refusal of a full cluster, which names no registry or token, with one for this caller.
// It keeps the leader's if this node does not know yet that the state is full.
func (c *call) explainFull(refusal error) error {
	if !c.s.room(c.s.node.View()).Full() { // this node may lack the entry that filled the state
		if _, err := c.s.readNewest(c.r.Context()); err != nil {
			return refusal
		}
	}
	view := c.s.node.View()
	return cmp.Or(c.s.room(view).Err(view, c.audience()), refusal)
}

// dryRunWarning says why the real run of a command that was planned on view may differ, or returns "".
func (c *call) dryRunWarning(view fsm.View, cmd fsm.Command) string {
	var reasons []string
	if room := c.s.room(view); room.Full() && view.Grows(cmd) {
		reasons = append(reasons, "a real run would be refused, because "+room.Err(view, c.audience()).Error())
	}
	if cmd.Key != "" { // looking it up would let any reader make the node scan millions of keys
		reasons = append(reasons, phrase.DryRunIgnoresKey)
	}
	return strings.Join(reasons, "; ")
}
