package main

import (
	"net/http"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// TestLaterStartsOfANode checks that --init cannot stay in a service's definition, and that a start
// with only the data directory remembers under which names the node is open, until they are withdrawn.
func TestLaterStartsOfANode(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), freeAddress(t)
	first := []string{"serve", "--init", "--open", "--data-dir", dir, "--http", address, "--raft", freeAddress(t),
		"--election-timeout", "100ms", "--allowed-origins", "http://versions.example"}
	node := start(t, nil, first...)
	node.log.await(t, `"@message":"ready"`)
	node.stop()

	wantOutput(t, nil, first, cli.ExitFailed, "start the node without --init")

	restart := []string{"serve", "--data-dir", dir, "--election-timeout", "100ms"}
	wantStatus := func(host string, want int) {
		t.Helper()
		request, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+address+"/cluster", nil)
		mustDo(t, err)
		request.Host, request.Close = host, true
		resp, err := http.DefaultClient.Do(request)
		mustDo(t, err)
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("a request for %s gets %s, want %d", host, resp.Status, want)
		}
	}
	node = start(t, nil, restart...)
	node.log.await(t, `"@message":"ready"`)
	wantStatus("versions.example", 200)
	wantStatus("localhost", 200)
	wantStatus("192.0.2.1", 403)
	node.stop()

	start(t, nil, append(restart, "--allowed-origins", "none")...).log.await(t, `"@message":"ready"`)
	wantStatus("versions.example", 403)
}
