package entity

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// responder responds to the requests of a client without a network.
type responder func() (status int, body string)

func (r responder) RoundTrip(req *http.Request) (*http.Response, error) {
	status, body := r()
	header := http.Header{"Tes-Request-Id": {"r1"}}
	return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(body)), Request: req}, nil
}

// TestWaitPauses checks that "tesd get --wait" doubles its pauses from 250 ms to two seconds, and says once what it
// waits for.
func TestWaitPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		var at []time.Duration
		c, err := client.New([]string{"http://n1"}, client.WithHTTPClient(&http.Client{Transport: responder(func() (int, string) {
			at = append(at, time.Since(begin))
			return http.StatusOK, `{"entity":{"id":"a","currentVersion":"1.3.0"},"revision":7}`
		})}))
		if err != nil {
			t.Fatal(err)
		}
		var told bytes.Buffer
		r := &cli.Remote{App: &cli.App{Stderr: &told}}
		_, err = waitFor(t.Context(), r, c, "a", ">=1.4", 9*time.Second)
		if cli.ExitCode(err) != cli.ExitUnavailable {
			t.Errorf("the error is %v", err)
		}
		const ms = time.Millisecond
		if diff := cmp.Diff([]time.Duration{0, 250 * ms, 750 * ms, 1750 * ms, 3750 * ms, 5750 * ms, 7750 * ms}, at); diff != "" {
			t.Errorf("the times of the reads (-want +got):\n%s", diff)
		}
		if want := "Waiting up to 9s: a has version 1.3.0, not >=1.4.\n"; told.String() != want {
			t.Errorf("the messages are %q, want %q", &told, want)
		}
	})
}

// TestInterruptedWait checks that an interruption is not reported as a version that came too late.
func TestInterruptedWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := client.New([]string{"http://n1"}, client.WithHTTPClient(&http.Client{Transport: responder(func() (int, string) {
			return http.StatusOK, `{"entity":{"id":"a","currentVersion":"1.3.0"},"revision":7}`
		})}))
		if err != nil {
			t.Fatal(err)
		}
		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, interrupt)
		r := &cli.Remote{App: &cli.App{Stderr: io.Discard}}
		if _, err := waitFor(ctx, r, c, "a", ">=1.4", time.Minute); !errors.Is(err, context.Canceled) {
			t.Errorf("the error is %v", err)
		}
	})
}
