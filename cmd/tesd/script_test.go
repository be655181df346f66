package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestScripts runs the scripts in testdata/script, one for each command. They use the command line
// like a user, against a fake cluster or the real node at $EMPTY. The node at $LEVEL10 still
// allows the merges that earlier releases have stored. The scripts' own commands are:
//
//	tesd ARGS…     runs tesd, which must exit with 0; its input is the file that $STDIN names
//	exits N ARGS…  runs tesd, which must exit with N
//	timed N ARGS…  is like exits, for a command with a short timeout; see runInVirtualTime
//	asked          prints the requests that the fake got since the last "asked"
//	alter FROM TO OLD NEW  copies a file, and replaces the first OLD in it with NEW
func TestScripts(t *testing.T) {
	t.Parallel()
	journal, err := filepath.Abs("testdata/journal-0.11.6")
	if err != nil {
		t.Fatal(err)
	}
	continuous, err := filepath.Abs("internal/archive/testdata/format1")
	if err != nil {
		t.Fatal(err)
	}
	runScripts(t, testscript.Params{
		Dir:                 "testdata/script",
		RequireExplicitExec: true,
		Setup: func(e *testscript.Env) error {
			tb := e.T().(testing.TB)
			if slices.Contains(slowCommandScripts(), tb.Name()) {
				testenv.SkipUnlessWide(tb)
			}
			up := newFake(tb)
			// Nobody listens at the local end of a connection, and nobody else gets its port.
			down, err := net.Dial("tcp", up.Listener.Addr().String())
			if err != nil {
				return err
			}
			e.Defer(func() { down.Close() })
			e.Values["fake"] = up
			e.Values["test"] = e.T().(scriptTest).T
			e.Setenv("EMPTY", clienttest.New(tb, clienttest.WithClock(noon)).URL)
			e.Setenv("LEVEL10", newNodeAtLevel(tb, fsm.GuardLevel, noon))
			e.Setenv("TESD", commandName)
			e.Setenv("UP", up.URL)
			e.Setenv("DOWN", "http://"+down.LocalAddr().String())
			e.Setenv("OTHER", newOther(tb))
			e.Setenv("TESD_ENDPOINTS", up.URL)
			e.Setenv("CONTINUOUS", continuous)
			e.Setenv("JOURNAL", journal)
			e.Setenv("KEY", fakeKey)
			e.Setenv("CR", "\r")
			e.Setenv("WATCHED", newWatched(tb))
			var lines, receipts [][]byte // the transactions of a history as JSON
			for _, event := range chain("r").Events {
				line, err := json.Marshal(event)
				receipt, err2 := json.Marshal(client.Receipt{RegistryID: "r", Revision: event.Revision, Payload: event.Payload,
					Hash: event.Hash, Signature: event.Signature, KeyID: event.KeyID})
				if err := errors.Join(err, err2); err != nil {
					return err
				}
				lines, receipts = append(lines, line), append(receipts, receipt)
			}
			array := func(elements ...[]byte) []byte { return fmt.Appendf(nil, "[%s]", bytes.Join(elements, []byte(","))) }
			return errors.Join(
				os.WriteFile(e.WorkDir+"/receipt.json", receipts[0], 0o600),
				os.WriteFile(e.WorkDir+"/receipts.json", array(receipts[0], receipts[1]), 0o600),
				os.WriteFile(e.WorkDir+"/lines.json", bytes.Join(lines, []byte("\n")), 0o600),
				os.WriteFile(e.WorkDir+"/filtered.json", array(lines[0], lines[2]), 0o600),
				os.WriteFile(e.WorkDir+"/k.key", []byte(fakeKey), 0o600),
				os.WriteFile(e.WorkDir+"/newline.key", []byte(fakeKey+"\n"), 0o600),
				os.WriteFile(e.WorkDir+"/example-registry.json", exampleRegistry, 0o600))
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"tesd": func(ts *testscript.TestScript, neg bool, args []string) {
				if neg {
					ts.Fatalf("use exits with an exit code")
				}
				runScript(ts, 0, args)
			},
			"exits": func(ts *testscript.TestScript, neg bool, args []string) {
				want, err := strconv.Atoi(args[0])
				ts.Check(err)
				runScript(ts, want, args[1:])
			},
			"timed": func(ts *testscript.TestScript, neg bool, args []string) {
				want, err := strconv.Atoi(args[0])
				ts.Check(err)
				runInVirtualTime(ts, want, args[1:])
			},
			"alter": func(ts *testscript.TestScript, neg bool, args []string) {
				text := ts.ReadFile(args[0])
				if !strings.Contains(text, args[2]) {
					ts.Fatalf("%s does not contain %s", args[0], args[2])
				}
				ts.Check(os.WriteFile(ts.MkAbs(args[1]), []byte(strings.Replace(text, args[2], args[3], 1)), 0o600))
			},
			"asked": func(ts *testscript.TestScript, neg bool, args []string) {
				_, err := ts.Stdout().Write([]byte(ts.Value("fake").(*fake).asked()))
				ts.Check(err)
			},
		},
	})
}

// newOther starts a server that is not tesd and returns its URL. To a path such as /404/json/… it responds with that
// status and type, and with the error of a missing entity.
func newOther(tb testing.TB) string {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		part := strings.Split(r.URL.Path, "/")
		status, _ := strconv.Atoi(part[1])
		w.Header().Set("Content-Type", "application/"+part[2])
		if part[2] == "html" {
			w.Header().Set("Content-Type", "text/html")
		}
		w.WriteHeader(status)
		io.WriteString(w, `{"error":{"code":"ENTITY_NOT_FOUND","message":"no such thing","outcome":"rejected"}}`)
	}))
	tb.Cleanup(srv.Close)
	return srv.URL
}

// noon is the clock of the real nodes.
func noon() time.Time { return time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC) }

// newWatched starts a node whose registry has three entities and four transactions, and returns
// its URL.
func newWatched(tb testing.TB) string {
	srv := clienttest.New(tb, clienttest.WithClock(noon))
	entity := func(id, kind string) client.Entity {
		return client.Entity{ID: id, Type: kind, CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: id}
	}
	srv.Seed(entity("global:shop", "global"), entity("component:a", "component"), entity("component:b", "component"))
	for _, id := range []string{"component:a", "global:shop", "component:b"} {
		if _, err := srv.Client().Bump(tb.Context(), client.BumpRequest{Scope: client.Minor, EntityID: id}); err != nil {
			tb.Fatal(err)
		}
	}
	return srv.URL
}

// runScript runs tesd, which must exit with the code want.
func runScript(ts *testscript.TestScript, want int, args []string) {
	if got := exitCodeOf(ts, args); got != want {
		ts.Fatalf("tesd exited with %d, not %d", got, want)
	}
}

// runInVirtualTime is like runScript, but the command's clock stands still while the command computes or waits for the fake.
// So even on a slow machine, each request gets its response before the timeout. The pauses between requests take no time.
// A request that the fake never answers would stop the clock forever, and so would one to a real node.
func runInVirtualTime(ts *testscript.TestScript, want int, args []string) {
	server := ts.Value("fake").(*fake).Config
	server.SetKeepAlivesEnabled(false) // an open connection would stop the clock forever
	defer server.SetKeepAlivesEnabled(true)
	var got int
	synctest.Test(ts.Value("test").(*testing.T), func(*testing.T) { got = exitCodeOf(ts, args) })
	if got != want {
		ts.Fatalf("tesd exited with %d, not %d", got, want)
	}
}

// exitCodeOf runs tesd with the arguments and the environment of a script.
func exitCodeOf(ts *testscript.TestScript, args []string) int {
	var env []string
	for _, name := range []string{
		"TESD_ENDPOINTS", "TESD_REGISTRY", "TESD_IDEMPOTENCY_KEY", "VERSION_SIGNING_KEY", "OTHER_KEY",
		"TESD_NODE_ID", "TESD_HTTP", "TESD_RAFT", "TESD_CONFIG", "TESD_CACHE_TTL", "TESD_PEERS", "TESD_DATA_DIR",
		"TESD_TOKEN", "TESD_FORCE_TTY", "XDG_CONFIG_HOME", "PATH", "TESD",
	} {
		env = append(env, name+"="+ts.Getenv(name))
	}
	stdin := ""
	if file := ts.Getenv("STDIN"); file != "" {
		stdin = ts.ReadFile(file)
	}
	for i, arg := range args { // the script has its own directory, but not its own process
		if slices.Contains([]string{".json", ".yaml", ".csv", ".key", ".backup", ".dir"}, filepath.Ext(arg)) {
			args[i] = ts.MkAbs(arg)
		}
	}
	a := &cli.App{Environ: env, Dir: ts.MkAbs("."), Stdin: strings.NewReader(stdin), Stdout: ts.Stdout(), Stderr: ts.Stderr()}
	return a.Run(context.Background(), commands(a), args)
}
