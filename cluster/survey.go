package cluster

import (
	"context"
	"slices"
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

	// These bound how long a new leader waits to find out whether its cluster is superseded; see [survey.beforeLeading].
	firstRoundGrace   = 500 * time.Millisecond
	secondLookTimeout = 100 * time.Millisecond
)

// survey regularly asks the other voters for their statuses. Followers do that too, so that a new leader has the reports
// before its first entry, and so that each node can warn if its own clock is wrong.
type survey struct {
	roster          *roster
	electionTimeout time.Duration
	clock           *clockGuard
	bound           *stateBound
	sightings       *sightings
	bootstrap       *bootstrapper
	firstRound      chan struct{} // run closes it when its first round has ended

	mu      sync.Mutex
	reports map[raft.ServerID]report // the last one of each other voter; none was older than reportLife at the last round
	absent  []raft.ServerID          // voters that did not reply in the last round
	ready   int                      // other voters that were ready in the last round
	isAlone bool                     // this node was the only voter in the last round
}

// A report is the status of another voter.
type report struct {
	Status
	received time.Time
	limit    stateLimit // as of that time, because the sizes of two states are comparable only at the same time
}

// vouchesFor reports whether r, which may be nil, is from a leader that has the given number of
// voters and has found all of them ready. Only then is its tolerance the greatest possible.
func (r *report) vouchesFor(voters int) bool {
	spare := (voters - 1) / 2
	return r != nil && r.Voters == voters && spare > 0 && r.FailureTolerance == spare
}

// run conducts rounds with a pause of surveyEvery between them, until ctx is done.
func (s *survey) run(ctx context.Context, c *consensus) {
	timeout := max(s.electionTimeout, surveyTimeout)
	s.round(ctx, c, timeout)
	close(s.firstRound)
	for pause(ctx, surveyEvery); ctx.Err() == nil; pause(ctx, surveyEvery) {
		s.round(ctx, c, timeout)
	}
}

// beforeLeading makes sure that a new leader has checked its clock, and has looked for a restored cluster in the place of its voters.
//
// In a running cluster, it asks only the voters that were absent from the last round, so a failover does not wait for the reply of
// the dead leader. After a start, or if all of them were absent, it conducts a whole round. It then allows a little more time for
// a slow reply to the first regular round.
func (s *survey) beforeLeading(ctx context.Context, c *consensus) {
	absent := s.absentAmong(c.voters())
	wasCutOff := len(absent) > 0 && len(absent) == len(c.voters())-1
	if s.clock.isChecked() && !wasCutOff {
		s.ask(ctx, absent, secondLookTimeout)
		return
	}
	s.round(ctx, c, s.electionTimeout)
	select {
	case <-s.firstRound:
	case <-time.After(firstRoundGrace):
	}
}

// absentAmong returns those of the voters that did not reply in the last round. It modifies the list.
func (s *survey) absentAmong(voters []raft.Server) []raft.Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(voters, func(voter raft.Server) bool { return !slices.Contains(s.absent, voter.ID) })
}

// ask returns the reports of voters, with nil for each one that does not reply. It notes at once who replies in their place.
func (s *survey) ask(ctx context.Context, voters []raft.Server, timeout time.Duration) []*report {
	return askEach(voters, func(voter raft.Server) *report {
		reply := s.roster.askWithin(ctx, voter, timeout)
		if reply.ID != voter.ID {
			s.sightings.note(voter.Address, reply)
			s.bootstrap.noteLineage(reply.Lineage)
			return nil
		}
		return &report{Status: reply.Status, received: time.Now()}
	})
}

// round polls all other voters, and passes their reports to the state bound and the clock guard. A voter that does not
// respond keeps its previous report for up to reportLife.
func (s *survey) round(ctx context.Context, c *consensus, timeout time.Duration) {
	voters := c.voters() // none until a joining node has received the configuration
	others := except(voters, c.self)
	for _, server := range except(c.servers(), c.self) {
		if server.Suffrage != raft.Voter {
			s.roster.ask(server) // only to learn whether it is slow
		}
	}
	replies := s.ask(ctx, others, timeout)
	allAreUp := slices.ContainsFunc(replies, func(r *report) bool { return r.vouchesFor(len(voters)) })

	s.mu.Lock()
	defer s.mu.Unlock()
	earlier := s.reports
	s.reports = make(map[raft.ServerID]report)
	s.absent = nil
	s.ready = 0
	s.isAlone = len(voters) == 1 && voters[0].ID == c.self
	for i, voter := range others {
		if reply := replies[i]; reply != nil {
			reply.limit = limitOf(reply.Status)
			s.reports[voter.ID] = *reply
			if reply.Ready() {
				s.ready++
			}
			continue
		}
		s.absent = append(s.absent, voter.ID)
		s.roster.contacts.noteAbsent(voter.ID, allAreUp && isMember(voters, c.self))
		if old, ok := earlier[voter.ID]; ok && time.Since(old.received) < reportLife {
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
