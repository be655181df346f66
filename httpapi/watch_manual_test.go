package httpapi_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/gorilla/websocket"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

// The tests in this file read the manual's pages about the API, and compare what they say with what a server sends.

// manualAfter returns the pages from the end of a text on.
func manualAfter(t *testing.T, text string) string {
	t.Helper()
	var pages string
	for _, name := range []string{"registry/api.md", "registry/watching.md", "reference/limits.md"} {
		page, err := os.ReadFile("../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		pages += string(page)
	}
	_, rest, found := strings.Cut(pages, text)
	if !found {
		t.Fatalf("the pages about the API lack %q", text)
	}
	return rest
}

// manualTable returns the table whose first column has a title. It maps the first cell of each row to the second.
func manualTable(t *testing.T, title string) map[string]string {
	t.Helper()
	table, _, _ := strings.Cut(manualAfter(t, "\n| "+title+" |"), "\n\n")
	rows := make(map[string]string)
	for _, line := range strings.Split(table, "\n")[2:] {
		cells := strings.Split(line, "|")
		rows[strings.Trim(cells[1], " `")] = cells[2]
	}
	return rows
}

// manualBlock returns the first block of code after a text.
func manualBlock(t *testing.T, text string) string {
	t.Helper()
	block := strings.Split(manualAfter(t, text), "```")[1]
	_, code, _ := strings.Cut(block, "\n")
	return code
}

// codeSpans returns the parts of a text that are in backquotes.
func codeSpans(text string) (spans []string) {
	for _, match := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(text, -1) {
		spans = append(spans, match[1])
	}
	return spans
}

// matchesExample reports whether text is like an example, in which … stands for any text within a line.
func matchesExample(example, text string) bool {
	return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(example), "…", ".*") + "$").MatchString(text)
}

// startWithApp starts a server that has the entity app, which was bumped in revision 2.
func startWithApp(t *testing.T, keep keepLast) *harness {
	t.Helper()
	h := startEmpty(t, newFakeNode(keep))
	h.addApp()
	return h
}

// frequentHeartbeats is only for tests that wait for a heartbeat or a check. It also shortens the time for which a client
// may be silent, which a test on a busy machine can exceed.
func frequentHeartbeats(cfg *httpapi.Config) { cfg.Heartbeat = 500 * time.Millisecond }

func (h *harness) addApp() {
	h.t.Helper()
	h.migrate("", `[{"id":"app","currentVersion":"1.0.0"}]`)
	h.bumpApp()
}

func (h *harness) bumpApp() {
	h.node.Apply(fsm.Entry{Stamp: firstStamp + 60_000, Commands: []fsm.Command{
		{Registry: defaultRegistry, Op: fsm.Bump{Scope: fsm.Patch, EntityID: "app"}},
	}})
}

// bumpUntilCompacted makes so many transactions that the history loses the first ones.
func (h *harness) bumpUntilCompacted() {
	for range 600 {
		h.bumpApp()
	}
	h.node.Reset()
}

// everyMessage makes a server send each type of message, with and without its optional fields.
func everyMessage(t *testing.T) (all []message) {
	h := startWithApp(t, keepAll)
	until := func(s *socket, kind string) {
		for {
			m := s.next()
			if all = append(all, m); m.kind() == kind {
				return
			}
		}
	}
	s, hello := h.dial("")
	all = append(all, hello)
	for _, step := range [][2]string{
		{`{"type":"ping"}`, "pong"},
		{`{"type":"refresh"}`, "refresh_response"},
		{`{"type":"bump","scope":"major","entityId":"app","reason":"why","ref":"abc"}`, "bump_response"},
		{`{"type":"bump","scope":"patch","entityId":"app","from":"1.0","requestId":"q"}`, "bump_response"},
		{`{"type":"bump","scope":"patch","entityId":"missing","requestId":"q"}`, "error"},
	} {
		s.send(step[0])
		until(s, step[1])
	}
	decodeAs[client.ReserveResponse](h.post("/version/reservations", `{"scope":"minor","entityId":"app"}`))
	h = startWith(t, h.node, frequentHeartbeats)
	for _, query := range []string{"?since=0&entity=app", "?since=0&entity=app&receipts=true"} {
		s, _ = h.dial(query)
		until(s, "ping")
	}

	h = startWithApp(t, keepLast(3))
	h.bumpUntilCompacted()
	s, _ = h.dial("?since=0")
	until(s, "error")
	return all
}

// TestManualListsFieldsOfMessages checks that the manual lists exactly the fields that the node sends in each type of
// message.
func TestManualListsFieldsOfMessages(t *testing.T) {
	t.Parallel()
	byType := make(map[string][]message)
	for _, m := range everyMessage(t) {
		byType[m.kind()] = append(byType[m.kind()], m)
	}

	// As in the manual, a question mark follows a field that only some messages of a type have.
	sent := make(map[string][]string)
	for kind, messages := range byType {
		counts := make(map[string]int)
		for _, m := range messages {
			for field := range m {
				counts[field]++
			}
		}
		delete(counts, "type")
		sent[kind] = nil
		for field, count := range counts {
			if count < len(messages) {
				field += "?"
			}
			sent[kind] = append(sent[kind], field)
		}
		slices.Sort(sent[kind])
	}
	documented := make(map[string][]string)
	for kind, fields := range manualTable(t, "from the node") {
		documented[kind] = slices.Sorted(slices.Values(codeSpans(fields)))
	}
	if diff := cmp.Diff(documented, sent); diff != "" {
		t.Errorf("fields (-manual +server):\n%s", diff)
	}

	// The manual also gives the fixed status of two types.
	sentence, _, _ := strings.Cut(manualAfter(t, "It is always the text "), ".")
	spans := codeSpans(sentence) // a status and a type, in turn
	for pair := range slices.Chunk(spans, 2) {
		for _, m := range byType[pair[1]] {
			if status, _ := json.Marshal(m["status"]); string(status) != pair[0] {
				t.Errorf("%s has the status %s, but the manual says %s", pair[1], status, pair[0])
			}
		}
	}
	if len(spans) != 4 {
		t.Errorf("the manual does not give the status of both types: %s", sentence)
	}
}

// TestManualListsMessagesToNode checks that the node accepts each message that the manual lists, with all of its fields.
func TestManualListsMessagesToNode(t *testing.T) {
	h := startWithApp(t, keepAll)
	for kind, fields := range manualTable(t, "to the node") {
		m := message{"type": kind}
		for _, field := range codeSpans(fields) {
			m[strings.TrimSuffix(field, "?")] = "text"
		}
		if kind == "bump" {
			m["scope"], m["entityId"] = "patch", "app"
		}
		text, _ := json.Marshal(m)
		s, _ := h.dial("")
		s.send(string(text))

		// The error for this invalid message marks the end of the replies.
		s.send(`{"type":"invalid","requestId":"last"}`)
		for got := s.next(); got["requestId"] != "last"; got = s.next() {
			if got.kind() == "error" {
				t.Errorf("%s got %v", text, got)
			}
		}
	}
}

// TestManualShowsRealMessages checks that the manual's example of WebSocket messages matches what a node sends.
func TestManualShowsRealMessages(t *testing.T) {
	h := startWithApp(t, keepAll)
	var got strings.Builder
	for _, query := range []string{"?since=1", "?since=1&cluster=another"} {
		d := websocket.Dialer{Subprotocols: []string{"tes-subproto-v1"}}
		conn, _, err := d.Dial(strings.Replace(h.url, "http", "ws", 1)+"/version/ws"+query, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_, hello, _ := conn.ReadMessage()
		_, second, _ := conn.ReadMessage()

		// The example shows the greeting only once.
		if got.Len() == 0 {
			fmt.Fprintf(&got, "%s\n", hello)
		}
		fmt.Fprintf(&got, "%s\n", second)
	}
	if example := manualBlock(t, "## Messages"); !matchesExample(example, got.String()) {
		t.Errorf("the server sent\n%sbut the manual shows\n%s", &got, example)
	}
}

// TestManualShowsRealStream checks that the manual's example of server-sent events matches what a node sends, line by
// line.
func TestManualShowsRealStream(t *testing.T) {
	h := startWith(t, newFakeNode(keepAll), frequentHeartbeats)
	h.addApp()
	resp, err := http.Get(h.url + "/version/events?since=1")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.Header.Get("Tes-Cluster") != clusterID || resp.Header.Get("Tes-Revision") != "1" {
		t.Errorf("the headers are %v", resp.Header)
	}
	lines := bufio.NewReader(resp.Body)
	for example := range strings.Lines(manualBlock(t, "## Server-sent events")) {
		if line, err := lines.ReadString('\n'); !matchesExample(example, line) {
			t.Fatalf("the server sent %q (%v), but the manual shows %q", line, err, example)
		}
	}
}

// TestManualListsGaps checks that the manual lists exactly the reasons why a watch cannot resume, and that each is reported
// over a WebSocket, as an HTTP status and in an event stream.
func TestManualListsGaps(t *testing.T) {
	h := startWithApp(t, keepLast(3))
	h.bumpUntilCompacted() // the registry is then at revision 602
	queries := map[string][]string{
		"CLUSTER_CHANGED":    {"?cluster=old", "?cluster=old&since=0", "?cluster=old&since=602", "?cluster=old&since=9999"},
		"REVISION_COMPACTED": {"?since=0&cluster=" + clusterID},
		"REVISION_AHEAD":     {"?since=9999&cluster=" + clusterID},
	}
	wantSameKeys(t, manualTable(t, "gap"), queries)
	for code, queries := range queries {
		for _, query := range queries {
			s, hello := h.dial(query)
			if m := s.want("error"); m["code"] != code || hello["clusterId"] != clusterID {
				t.Errorf("%s: got %v and %v, want %s", query, hello, m, code)
			}
			s.wantClose(closeGap)
			h.get("/version/events"+query).wantFailure(410, client.Code(code))
			h.wantErrorStream("/version/events"+query, code)
		}
	}
	h.get("/registries/lost/version/events?since=1&cluster=old").wantFailure(410, client.CodeClusterChanged)

	// The manual's remedy works: read the registry, and watch from its revision.
	r := h.get("/version/registry")
	revision := decodeAs[client.RegistryResponse](r).Revision
	h.bumpApp()
	s, _ := h.dial(fmt.Sprintf("?since=%d&cluster=%s", revision, r.header.Get("Tes-Cluster")))
	if e := s.want("event"); e["revision"] != float64(revision+1) {
		t.Errorf("after revision %d came %v", revision, e)
	}
}

// wantErrorStream checks that a request that accepts an event stream gets an error as an event.
func (h *harness) wantErrorStream(path, code string) {
	h.t.Helper()
	r := h.get(path, "Accept: text/event-stream")
	want := fmt.Sprintf("event: error\ndata: {\"type\":\"error\",\"status\":\"ERROR\",\"code\":%q,", code)
	if r.status != 200 || !strings.Contains(r.body, want) {
		h.t.Errorf("%s: got %d %s, want an event with %s", path, r.status, r.body, code)
	}
}

func wantSameKeys[A, B any](t *testing.T, documented map[string]A, tested map[string]B) {
	t.Helper()
	if diff := cmp.Diff(slices.Sorted(maps.Keys(documented)), slices.Sorted(maps.Keys(tested))); diff != "" {
		t.Errorf("rows (-manual +test):\n%s", diff)
	}
}

// TestManualListsCloseCodes checks that the node closes a WebSocket with the code that the manual gives for each cause,
// and that every code in the manual has a test.
func TestManualListsCloseCodes(t *testing.T) {
	t.Parallel()
	failCheck := func(name string) func(*harness, *socket) {
		return func(h *harness, _ *socket) {
			h.node.set(func() { h.node.checks = []cluster.Check{{Name: name, Detail: "for this test"}} })
		}
	}
	type cause struct {
		code, words string // words are in the manual's reason
		provoke     func(*harness, *socket)
	}
	causes := []cause{
		{"4404", "registry was deleted", func(h *harness, _ *socket) { h.do("DELETE", "/cluster/registries/shop", "") }},
		{"4401", "revoked", func(h *harness, _ *socket) {
			h.grant("root", "admin")
			h.change(fsm.RevokeAccess{Name: fsm.Anonymous})
		}},
		{"1012", "stopping", func(h *harness, _ *socket) { go h.server.Close() }},
		{"1013", "removed", failCheck("member")},
		{"1013", "no leader", failCheck("leader")},
		{"1013", "behind", failCheck("applied")},
		{"1011", "internal error", func(h *harness, s *socket) {
			h.node.set(func() { h.node.panics = "for this test" })
			s.send(`{"type":"refresh"}`)
		}},
		{"1003", "binary", func(_ *harness, s *socket) { s.conn.WriteMessage(websocket.BinaryMessage, nil) }},
		{"1007", "UTF-8", func(_ *harness, s *socket) { s.send("\xff") }},
		{"1008", "ten invalid", func(_ *harness, s *socket) {
			for range 10 {
				s.send("{")
			}
		}},
		{"1009", "64 KiB", func(_ *harness, s *socket) { s.send(strings.Repeat(" ", 64<<10+1)) }},
	}
	documented := manualTable(t, "close code")
	tested := map[string]bool{"4410": true, "4408": true} // by TestManualListsGaps and TestSlowWatcher
	for _, c := range causes {
		tested[c.code] = true
		t.Run(c.words, func(t *testing.T) {
			t.Parallel()
			if !strings.Contains(documented[c.code], c.words) {
				t.Errorf("the manual gives %s the reason %q", c.code, documented[c.code])
			}
			h := startWith(t, newFakeNode(keepAll), func(cfg *httpapi.Config) {
				if c.code == "1013" {
					frequentHeartbeats(cfg)
				}
			})
			h.migrate("/registries/shop", example())
			d := websocket.Dialer{Subprotocols: []string{"tes-subproto-v1"}}
			conn, _, err := d.Dial(strings.Replace(h.url, "http", "ws", 1)+"/registries/shop/version/ws", nil)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			s := &socket{t, conn}
			s.want("hello")
			c.provoke(h, s)
			code, _ := strconv.Atoi(c.code)
			s.wantClose(code)
		})
	}
	wantSameKeys(t, documented, tested)
}

// TestManualListsRefusedWatches checks that each refusal that the manual lists has the documented status, both for a
// WebSocket and for an event stream.
func TestManualListsRefusedWatches(t *testing.T) {
	failReads := func(err error) func(*harness) { return func(h *harness) { h.node.readErr = err } }
	causes := map[string]struct {
		prefix, query, header string
		prepare               func(*harness)
	}{
		"INVALID_REQUEST": {query: "?since=x"},
		"UNAUTHENTICATED": {header: "Authorization: Bearer wrong", prepare: func(h *harness) { h.grant("root", "admin") }},
		"FORBIDDEN": {
			header:  "Authorization: Bearer other",
			prepare: func(h *harness) { h.grantInRegistries("other", "shop", "read") },
		},
		"REGISTRY_NOT_FOUND":   {prefix: "/registries/missing"},
		"NO_LEADER":            {prepare: failReads(cluster.ErrNoLeader)},
		"NOT_READY":            {prepare: failReads(cluster.ErrNotReady)},
		"SHUTTING_DOWN":        {prepare: func(h *harness) { h.server.Drain() }},
		"TOO_MANY_CONNECTIONS": {prepare: func(h *harness) { h.dial(""); h.dial(""); h.dial("") }},
	}
	statuses := make(map[string]int)
	for status, codes := range manualTable(t, "status") {
		for _, code := range codeSpans(codes) {
			statuses[code], _ = strconv.Atoi(status)
		}
	}
	wantSameKeys(t, statuses, causes)
	for code, c := range causes {
		t.Run(code, func(t *testing.T) {
			h := startWith(t, newFakeNode(keepAll), func(cfg *httpapi.Config) { cfg.MaxConnections = 3 })
			h.addApp()
			if c.prepare != nil {
				c.prepare(h)
			}
			status, events := statuses[code], c.prefix+"/version/events"+c.query
			h.get(c.prefix+"/version/ws"+c.query, append(upgradeHeaders(), c.header)...).wantFailure(status, client.Code(code))
			h.get(events, c.header).wantFailure(status, client.Code(code))

			// A client that asks for text/event-stream gets the temporary errors inside a stream.
			if status >= 410 {
				h.wantErrorStream(events, code)
			} else {
				h.get(events, c.header, "Accept: text/event-stream").wantFailure(status, client.Code(code))
			}
		})
	}
}

// TestManualShowsRealError checks that the manual's example of an error matches the response to a bump with a wrong
// expected version.
func TestManualShowsRealError(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	h.migrate("", `[{"id":"cli:berthsim","currentVersion":"0.9.1"}]`)
	r := h.post("/version/bump", `{"scope":"patch","entityId":"cli:berthsim","expectedVersion":"9.9.9"}`, "X-Request-Id: 2073")
	if example := strings.NewReplacer("\n ", "", "\n", "").Replace(manualBlock(t, "\n## Errors")); !matchesExample(example, r.body) {
		t.Errorf("the server sent\n%s\nbut the manual shows\n%s", r.body, example)
	}
}

// TestClientCommentsHaveStatuses compares the error codes of package client, and the statuses in their comments, with the
// server's description of itself. Every code that the manual names must be among them.
func TestClientCommentsHaveStatuses(t *testing.T) {
	pairs := func(pattern, text string) map[string]string {
		statuses := make(map[string]string)
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			statuses[match[1]] = match[2]
		}
		return statuses
	}
	source, err := os.ReadFile("../client/errors.go")
	if err != nil {
		t.Fatal(err)
	}
	served := pairs("`([A-Z_]+)`: status ([0-9]+)", start(t).get("/openapi.json").body)
	if diff := cmp.Diff(pairs(`Code = "([A-Z_]+)" +// ([0-9]+):`, string(source)), served); diff != "" {
		t.Errorf("statuses (-comments +server):\n%s", diff)
	}
	for code := range pairs("`([A-Z]+_[A-Z_]+)()`", manualAfter(t, "# HTTP API")) {
		if served[code] == "" && code != "VERSION_SIGNING_KEY" {
			t.Errorf("the manual names the code %s, which the server lacks", code)
		}
	}
}
