package cluster_test

import (
	"bytes"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestDeadNodeInTheLog: a node is down for two minutes. The others say once that it does not answer and
// once that it answers again, and what raft repeats meanwhile does not fill their logs.
func TestDeadNodeInTheLog(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log syncBuffer
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &log})
		})
		c.Ready()
		down := c.Follower()
		log.take()
		c.Crash(down)
		<-time.After(2 * time.Minute)
		during := log.take()
		if n := strings.Count(during, "node_silent: node="+down.ID); n != 1 {
			t.Errorf("the log says %d times that the node does not answer", n)
		}
		if !regexp.MustCompile(`lastContact="?[\d-]+T[\d:.Z+-]+"?\n`).MatchString(during) {
			t.Errorf("the last contact is not a time of RFC 3339:\n%s", during)
		}
		if n := strings.Count(during, "\n"); n > 30 {
			t.Errorf("%d lines in two minutes:\n%s", n, during)
		}
		c.Start(down)
		c.Ready()
		<-time.After(time.Second)
		if after := log.take(); strings.Count(after, "node_answers: node="+down.ID) != 1 {
			t.Errorf("the log does not say once that the node answers again:\n%s", after)
		}
		c.Stop(down)
		if stopping := log.take(); strings.Contains(stopping, "failed to decode") {
			t.Errorf("a node that stops logs errors:\n%s", stopping)
		}
	})
}

// TestJSONLogHasNoEmptyObjects checks that the values that raft logs during an election appear as text in a JSON log,
// and not as {}.
func TestJSONLogHasNoEmptyObjects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log syncBuffer
		c := clustertest.New(t, 3, func(cfg *cluster.Config) {
			seeded(cfg)
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, JSONFormat: true, Level: hclog.Trace})
		})
		c.Ready()
		c.Crash(c.Leader())
		c.Ready()
		lines := log.take()
		if !strings.Contains(lines, `"leader":"Node at `) || strings.Contains(lines, `":{}`) {
			t.Errorf("the log must describe the leader, and have no empty object:\n%s", lines)
		}
	})
}

type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

// take returns what was written since the last call.
func (s *syncBuffer) take() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.b.Reset()
	return s.b.String()
}
