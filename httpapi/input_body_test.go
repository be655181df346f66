package httpapi_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

// TestBodyOfARefusedRequest checks that the server keeps reading a body after an early refusal, so that a client which sends
// before it reads sees the status instead of a broken pipe. It does so only for a caller who may use the route, for up to 64 MiB
// (wire.MaxMigrateBody) and 10 seconds (requestTimeout). With pauses of 3 seconds, 3 MiB arrive in time.
func TestBodyOfARefusedRequest(t *testing.T) {
	for name, c := range map[string]struct {
		token      string
		overQuota  bool
		mebibytes  int
		pause      time.Duration // before each MiB
		wantStatus int
		wantSent   int // MiB
	}{
		"wrong content type": {token: "writer", mebibytes: 8, wantStatus: 415, wantSent: 8},
		"exhausted quota":    {token: "writer", overQuota: true, mebibytes: 8, wantStatus: 429, wantSent: 8},
		"too large":          {token: "writer", mebibytes: 100, wantStatus: 415, wantSent: 64},
		"too slow":           {token: "writer", mebibytes: 8, pause: 3 * time.Second, wantStatus: 415, wantSent: 3},
		"unknown token":      {token: "stranger", mebibytes: 8, wantStatus: 401, wantSent: 0},
		"no permission":      {token: "neighbor", mebibytes: 8, wantStatus: 403, wantSent: 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := startOnPipes(t, func(cfg *httpapi.Config) { cfg.TokenRate = 1 })
				h.grant("writer", "admin")
				h.grantInRegistries("neighbor", "other", "write")
				h.grantInRegistries(fsm.Anonymous, "other", "read")
				if c.overQuota {
					h.get("/version/registry", "Authorization: Bearer writer") // uses up the one request of this second
				}
				conn := h.connect()
				defer conn.Close()

				// The request has no Content-Type, so it gets a 415 unless its caller is refused first.
				// The response does not wait for the body.
				fmt.Fprintf(conn, "PUT /version/registry HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n",
					c.token, c.mebibytes<<20)
				resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
				if err != nil {
					t.Fatal(err)
				}
				io.Copy(io.Discard, resp.Body)
				sent, mebibyte := 0, make([]byte, 1<<20)
				for ; sent < c.mebibytes; sent++ {
					<-time.After(c.pause)
					if _, err := conn.Write(mebibyte); err != nil {
						break
					}
				}

				if resp.StatusCode != c.wantStatus || sent != c.wantSent {
					t.Errorf("got status %d and could send %d MiB, want %d and %d MiB", resp.StatusCode, sent, c.wantStatus, c.wantSent)
				}
			})
		})
	}
}

// TestChunkedBodyOverTheLimit checks that a client can also finish sending if only its body shows that it is too large.
func TestChunkedBodyOverTheLimit(t *testing.T) {
	t.Parallel()
	h := start(t)
	conn, err := net.Dial("tcp", strings.TrimPrefix(h.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	const size = 12 << 20
	_, err = fmt.Fprintf(conn, "POST /version/bump HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"+
		"%x\r\n%s\r\n0\r\n\r\n", size, strings.Repeat(" ", size))
	if err != nil {
		t.Fatalf("sending the body: %v", err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || resp.StatusCode != 413 {
		t.Errorf("got %v, %v, want status 413", resp, err)
	}
}
