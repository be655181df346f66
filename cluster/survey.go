package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	surveyEvery = 5 * time.Second

	// surveyTimeout is the least time that a regular round allows for a reply. The first call to a distant voter takes four
	// round trips with TLS, which can be longer than the election timeout.
	surveyTimeout = 2 * time.Second

	// reportLife is how long a voter's report stays valid. It is long enough to cover a restart of that voter, or a few lost replies.
	reportLife = 30 * time.Second
)

// survey regularly asks the other voters for their statuses. Followers do that too, so that a new leader has the reports
// before its first entry, and so that each node can warn if its own clock is wrong.
type survey struct {
	roster          *roster
	electionTimeout time.Duration
	clock           *clockGuard
	bound           *stateBound

	mu      sync.Mutex
	reports map[raft.ServerID]report // the last one of each other voter; none was older than reportLife at the last round
	ready   int                      // other voters that were ready in the last round
	isAlone bool                     // this node was the only voter in the last round
}

// A report is the status of another voter.
type report struct {
	Status
	received time.Time
	limit    stateLimit // as of that time, because the sizes of two states are comparable only at the same time
}

// run conducts rounds with a pause of surveyEvery between them, until ctx is done.
func (s *survey) run(ctx context.Context, c *consensus) {
	for ; ctx.Err() == nil; pause(ctx, surveyEvery) {
		s.round(ctx, c, max(s.electionTimeout, surveyTimeout))
	}
}

// beforeLeading conducts a round unless the clock has been checked already. In a running cluster it returns at once, so the
// successor of a dead leader does not wait for that leader's reply.
func (s *survey) beforeLeading(ctx context.Context, c *consensus) {
	if !s.clock.isChecked() {
		s.round(ctx, c, s.electionTimeout)
	}
}

// round polls all other voters, and passes their reports to the state bound and the clock guard. A voter that does not
// respond keeps its previous report for up to reportLife.
func (s *survey) round(ctx context.Context, c *consensus, timeout time.Duration) {
	voters := c.voters() // none until a joining node has received the configuration
	others := except(voters, c.self)
	replies := askEach(others, func(voter raft.Server) *report {
		reply := s.roster.askWithin(ctx, voter, timeout)
		if reply.ID != voter.ID {
			return nil
		}
		return &report{Status: reply.Status, received: time.Now()}
	})
	own := s.roster.ownStatus() // without the lock, because it calls tolerance

	s.mu.Lock()
	defer s.mu.Unlock()
	earlier := s.reports
	s.reports = make(map[raft.ServerID]report)
	s.ready = 0
	s.isAlone = len(voters) == 1 && voters[0].ID == c.self
	for i, voter := range others {
		if reply := replies[i]; reply != nil {
			reply.limit = limitOf(reply.Status, own)
			s.reports[voter.ID] = *reply
			if reply.Ready() {
				s.ready++
			}
		} else if old, ok := earlier[voter.ID]; ok && time.Since(old.received) < reportLife {
			s.reports[voter.ID] = old
		}
	}
	s.bound.update(s.reports, isMember(voters, c.self))
	if !s.isCutOff() { // a node that is cut off must not forget that its clock is wrong
		s.clock.check(s.reports)
	}
}

// isCutOff reports whether the cluster may have other voters, but none has replied recently. The caller must hold s.mu.
func (s *survey) isCutOff() bool { return len(s.reports) == 0 && !s.isAlone }

// tolerance returns how many of the voters may fail before writes stop, assuming that this node is a ready voter.
func (s *survey) tolerance(voters int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	ready := min(s.ready+1, voters) // a voter may have been removed since the last round
	majority := voters/2 + 1
	return max(ready-majority, 0)
}
