package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/httpapi"
)

// TestFairShare checks in virtual time that a busy token is paced only while another token is writing.
func TestFairShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, node: newFakeNode(0)}
		s, err := httpapi.New(httpapi.Config{Node: h.node, DefaultRegistry: defaultRegistry, AlarmTimeout: time.Minute, Log: &silent{}})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		send := func(n int, token, route, body string) time.Duration {
			start := time.Now()
			for range n {
				r, w := httptest.NewRequest("POST", "/version/"+route, strings.NewReader(body)), httptest.NewRecorder()
				r.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + token}}
				if s.Handler().ServeHTTP(w, r); w.Code != http.StatusOK {
					t.Fatalf("status %d: %s", w.Code, w.Body)
				}
			}
			return time.Since(start).Round(100 * time.Millisecond)
		}
		h.allow("noisy", "", 0, "bump")
		h.allow("quiet", "", 0, "bump", "write")
		send(1, "quiet", "migrate", `{"source":"test","entities":`+example()+`}`)
		for i, step := range []struct {
			n     int
			token string
			want  time.Duration
		}{
			{400, "noisy", 0},
			{10, "quiet", 0},
			{210, "noisy", time.Second},
			{1000, "noisy", time.Second}, // until the other token has been idle for two seconds
		} {
			if got := send(step.n, step.token, "bump", bumpMain); got != step.want {
				t.Errorf("step %d took %v, want %v", i, got, step.want)
			}
		}
	})
}
