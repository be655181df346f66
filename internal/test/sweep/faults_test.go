package sweep

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// A call is the nth of its kind in a job. The order of all calls would not identify it, because some run in parallel.
type call struct {
	kind string // such as "git merge-base --all" or "forge GET /api/v3/repos/acme/ui"
	nth  int    // counted from 1
}

func (c call) String() string { return fmt.Sprintf("%s #%d", c.kind, c.nth) }

// isWrite reports whether a call changes something outside the job's clone.
func (c call) isWrite() bool {
	return slices.Contains([]string{"push", "publish", "POST", "PUT", "PATCH"}, strings.Fields(c.kind)[1])
}

// numberCalls returns the calls of a job, sorted by their kinds.
func numberCalls(kinds []string) (calls []call) {
	counts := make(map[string]int)
	for _, kind := range slices.Sorted(slices.Values(kinds)) {
		counts[kind]++
		calls = append(calls, call{kind, counts[kind]})
	}
	return calls
}

// A fault says which call fails, and how. The zero value fails none.
type fault struct {
	call
	mode string
}

// The modes of a fault.
const (
	once        = "once"
	lasting     = "lasting"      // the later calls of that kind fail too
	afterEffect = "after-effect" // the call does its work, but the answer is lost
)

// wrapper stands in for a program, whose name, path and exit code for failures it takes. It logs the kind of each call, and fails
// as its variables say. A call takes its number by creating a file, which is atomic.
const wrapper = `#!/bin/sh
classify() {
	while [ "$1" = -c ]; do shift 2; done
	kind="%[1]s $1"
	case $2 in */*) ;; -*) kind="$kind $2"; esac
}
classify "$@"
echo "$kind" >> "$WORLD/calls"
[ "$kind" = "$FAIL_KIND" ] || exec %[2]q "$@"
set -C
n=1
until { true > "$WORLD/call-$n"; } 2> /dev/null; do n=$((n + 1)); done
[ $n = "$FAIL_NTH" ] || { [ $n -gt "$FAIL_NTH" ] && [ "$FAIL_MODE" = lasting ]; } || exec %[2]q "$@"
[ "$FAIL_MODE" != after-effect ] || %[2]q "$@" > /dev/null 2>&1
echo 'fatal: a gremlin has got in' >&2
exit %[3]d
`

// A network does for requests what [wrapper] does for programs.
type network struct {
	mu    sync.Mutex
	fault fault
	kinds []string // of the requests since the last reset
	count int      // of those that have the kind of the fault
}

// reset sets the next fault, and returns the kinds of the requests so far.
func (n *network) reset(f fault) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	kinds := n.kinds
	n.fault = f
	n.kinds = nil
	n.count = 0
	return kinds
}

// admit logs a request, and returns the mode in which it fails, or "".
func (n *network) admit(kind string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.kinds = append(n.kinds, kind)
	if kind != n.fault.kind {
		return ""
	}
	n.count++
	if n.count == n.fault.nth || n.count > n.fault.nth && n.fault.mode == lasting {
		return n.fault.mode
	}
	return ""
}

// proxy returns an address that leads to a server through the network.
func (n *network) proxy(t *testing.T, name, address string) string {
	target, err := url.Parse(address)
	must(t, err)
	forward := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route := regexp.MustCompile(`[\w-]{20,}$`).ReplaceAllString(r.URL.Path, "ID")
		switch n.admit(name + " " + r.Method + " " + route) {
		case "":
			forward.ServeHTTP(w, r)
			return
		case afterEffect:
			forward.ServeHTTP(httptest.NewRecorder(), r)
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusTeapot)
		io.WriteString(w, `{"error": {"code": "GREMLIN", "message": "a gremlin has got in"}}`)
	}))
	t.Cleanup(server.Close)
	return server.URL
}
