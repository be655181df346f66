package e2e

import (
	"os/exec"
	"strings"
	"sync"
	"time"
)

// Follow runs "tesd backup --follow" with all nodes as its endpoints, until stop is called or the test ends.
func (c *Cluster) Follow(binary, dir string, flags ...string) (stop func()) {
	c.t.Helper()
	var endpoints []string
	for _, n := range c.Nodes {
		endpoints = append(endpoints, n.URL)
	}
	cmd := exec.Command(binary, append([]string{"backup", "--follow", dir, "--endpoints", strings.Join(endpoints, ",")}, flags...)...)
	cmd.Stderr = c.t.Output()
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	c.t.Cleanup(stop)
	return stop
}

// AwaitBackup waits until the first node reports that the continuous backup has every write so far.
func (c *Cluster) AwaitBackup() {
	c.t.Helper()
	began := time.Now().UnixMilli()
	c.Wait("the backup has not caught up", time.Minute, func() bool {
		status, err := c.Client(c.Nodes[0]).Cluster(c.t.Context())
		return err == nil && status.BackupCompleteUntil > began
	})
}
