package httpapi

import (
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// The lifecycles of a registry, as this node sees it.
const (
	lifecycleError      = "ERROR"      // this node rejects writes, because its disk is full or its state has diverged
	lifecycleBlocked    = "BLOCKED"    // there is no quorum
	lifecycleCreated    = "CREATED"    // it has no entities
	lifecycleTerminated = "TERMINATED" // it had no transaction for the alarm timeout
	lifecycleRunning    = "RUNNING"
)

// lifecycle returns the first lifecycle that holds.
func (s *Server) lifecycle(r fsm.Registry) string {
	switch {
	case !s.node.TakesWrites():
		return lifecycleError
	case s.node.Leader() == "":
		return lifecycleBlocked
	case r.Len() == 0:
		return lifecycleCreated
	case s.now().Sub(time.UnixMilli(r.LastTimestamp())) >= s.alarmTimeout:
		return lifecycleTerminated
	}
	return lifecycleRunning
}

// health returns the state of this node, without asking others. Before the cluster is bootstrapped, the node cannot know
// which registries exist, so it reports none of them as missing.
func (c *call) health(none) (*response, error) {
	view, status := c.s.node.View(), c.s.node.Status()
	resp := client.Health{
		Status: "ok", ThreadID: threadID, RegistryID: c.registry, Node: c.s.nodeID, Role: string(status.Role),
		ClusterID: status.ClusterID, HSL: wire.SuccessColour,
	}
	r, ok := view.Registry(c.registry)
	switch {
	case ok:
		resp.Revision, resp.Lifecycle = r.Revision(), c.s.lifecycle(r)
	case view.Founded() && c.registry != c.s.defaultRegistry:
		return nil, unknownRegistry(c.registry)
	case status.StorageFull, status.Diverged:
		resp.Lifecycle = lifecycleError
	case status.Leader == "":
		resp.Lifecycle = lifecycleBlocked
	default:
		resp.Lifecycle = lifecycleCreated
	}
	return jsonResponse(resp)
}

// alive is the response to a successful probe.
type alive struct {
	Status string `json:"status" format:"ok" doc:"A constant. A failed check returns an error instead."`
}

func (c *call) livez(none) (*response, error) { return jsonResponse(alive{"ok"}) }

func parseVerbose(in *input) bool {
	text, given := in.param("verbose", "|true|false", "Return a line of text for each check. The value is optional.")
	if text != "" && text != "true" && text != "false" {
		in.Add("?verbose", "must be true or false")
	}
	return given && text != "false"
}

func (c *call) readyz(verbose bool) (*response, error) {
	checks := c.s.checks()
	resp := &response{body: []byte(`{"status":"ok"}`)}
	if why := failing(checks); len(why) > 0 {
		resp = c.errorResponse(&failure{code: client.CodeNotReady, message: "the node is not ready: " + strings.Join(why, "; ")})
	}
	if verbose {
		resp.contentType, resp.body = "text/plain; charset=utf-8", []byte(lines(checks))
	}
	return resp, nil
}

// checks returns the node's readiness checks, plus a failing one while the server is shutting down.
func (s *Server) checks() []cluster.Check {
	checks := s.node.Ready()
	if s.draining.Load() {
		checks = append(slices.Clone(checks), cluster.Check{Name: "shutdown", Detail: cluster.ErrShuttingDown.Error()})
	}
	return checks
}

// failing returns the name and the reason of each check that fails.
func failing(checks []cluster.Check) []string {
	var failing []string
	for _, check := range checks {
		if !check.OK {
			failing = append(failing, check.Name+": "+check.Detail)
		}
	}
	return failing
}

// lines returns a line for each check.
func lines(checks []cluster.Check) string {
	var lines strings.Builder
	for _, check := range checks {
		if check.OK {
			lines.WriteString("[+]" + check.Name + " ok\n")
		} else {
			lines.WriteString("[-]" + check.Name + ": " + strings.ReplaceAll(check.Detail, "\n", "; ") + "\n")
		}
	}
	return lines.String()
}
