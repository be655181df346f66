package cluster

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// raftLog rate-limits raft's logger, which repeats itself several times a second while a node is down.
// Messages with the same text and first value are logged once per repeatAfter.
type raftLog struct {
	hclog.Logger

	mu     sync.Mutex
	logged map[string]time.Time // when, by message and first value
}

const repeatAfter = time.Minute

func newRaftLog(l hclog.Logger) *raftLog {
	return &raftLog{Logger: l, logged: make(map[string]time.Time)}
}

func (l *raftLog) Info(message string, details ...any)  { l.limit(l.Logger.Info, message, details) }
func (l *raftLog) Warn(message string, details ...any)  { l.limit(l.Logger.Warn, message, details) }
func (l *raftLog) Error(message string, details ...any) { l.limit(l.Logger.Error, message, details) }

func (l *raftLog) limit(log func(string, ...any), message string, details []any) {
	firstKeyAndValue := details[:min(len(details), 2)]
	if l.isNew(fmt.Sprint(message, firstKeyAndValue)) {
		log(message, describeNodes(details)...)
	}
}

// describeNodes replaces a *raft.Raft with its description. It has no exported fields, so a JSON log would show it as {}.
func describeNodes(details []any) []any {
	described := slices.Clone(details)
	for i, value := range details {
		if node, ok := value.(*raft.Raft); ok {
			described[i] = node.String()
		}
	}
	return described
}

// isNew reports whether a message has not been logged within repeatAfter. If so, it records the message and forgets expired ones.
func (l *raftLog) isNew(message string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if at, ok := l.logged[message]; ok && now.Sub(at) < repeatAfter {
		return false
	}
	for m, at := range l.logged {
		if now.Sub(at) >= repeatAfter {
			delete(l.logged, m)
		}
	}
	l.logged[message] = now
	return true
}
