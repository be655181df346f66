package httpapi

import (
	"errors"
	"fmt"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/oidc"
)

// A client gives up after a 401, and its user replaces the token. So a node that may have the wrong time responds with 503
// where the refusal depends on that time, and the client tries another node.

func clockFailure() error {
	return fmt.Errorf("%w: it cannot tell whether the token is valid now, because no other voter confirms its clock; try another node",
		cluster.ErrNotReady)
}

// doubtsExpiry reports whether the caller's token may only appear expired because this node's clock is ahead. There is
// no such doubt if the token had already expired at the time of the last log entry.
func (c *call) doubtsExpiry(view fsm.View, refusal *fsm.Refusal) bool {
	if refusal.Code != fsm.CodeUnauthenticated || c.caller.Grant == 0 { // an anonymous caller has no token to expire
		return false
	}
	earlier := view.Authorize(c.caller, view.Stamp(), fsm.VerbRead, wholeCluster)
	wasValid := earlier == nil || earlier.Code != fsm.CodeUnauthenticated
	return wasValid && c.s.node.Status().ClockDoubt.Ahead
}

// doubtsLifetime is doubtsExpiry for the error of an OIDC token, which can also be too new for a clock that is behind.
func (s *Server) doubtsLifetime(err error) bool {
	switch {
	case errors.Is(err, oidc.ErrExpired):
		return s.node.Status().ClockDoubt.Ahead
	case errors.Is(err, oidc.ErrNotYetValid):
		return s.node.Status().ClockDoubt.Behind
	}
	return false
}
