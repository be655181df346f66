package oidc

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/fsm"
)

// TestSlowIssuers checks that fetching the keys of a slow issuer is given up after fetchTime, and that the next requests fail at
// once instead of waiting again. So three requests take fetchTime in all.
func TestSlowIssuers(t *testing.T) {
	const token = "eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJodHRwOi8vMTI3LjAuMC4xIn0.AAAA" // of the issuer http://127.0.0.1
	trusts := []*fsm.Grant{{Name: "slow", Trust: &fsm.Trust{Issuer: "http://127.0.0.1"}}}
	for name, respond := range map[string]func(net.Conn){
		"silent": func(net.Conn) {},
		"one byte a second": func(c net.Conn) {
			_, err := io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
			for err == nil {
				time.Sleep(time.Second)
				_, err = c.Write([]byte(" "))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := New(hclog.NewNullLogger(), time.Now)
				s.client.Transport.(*http.Transport).DialContext = func(context.Context, string, string) (net.Conn, error) {
					ours, theirs := net.Pipe()
					go func() {
						if _, err := http.ReadRequest(bufio.NewReader(theirs)); err == nil {
							respond(theirs)
						}
					}()
					return ours, nil
				}
				began := time.Now()
				for range 3 {
					if _, err := s.Identify(t.Context(), token, trusts); !errors.Is(err, ErrNoKeys) {
						t.Error(err)
					}
				}
				if took := time.Since(began); took != fetchTime {
					t.Errorf("three requests waited for %v", took)
				}
				time.Sleep(time.Second) // until the issuer notices that nobody listens
			})
		})
	}
}
