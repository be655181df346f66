package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/auth/certs"
)

// TestCertificates checks that each common mistake with TLS gets an error in plain words.
func TestCertificates(t *testing.T) {
	ca, config := newAuthority(t)
	trusted, err := certs.Authorities(ca)
	if err != nil {
		t.Fatal(err)
	}
	serve := func(start func(*httptest.Server)) string {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Tes-Request-Id", "r1")
			io.WriteString(w, `{}`)
		}))
		server.TLS = config
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		start(server)
		t.Cleanup(server.Close)
		_, address, _ := strings.Cut(server.URL, "://")
		return address
	}
	secure, plain := serve((*httptest.Server).StartTLS), serve((*httptest.Server).Start)
	for name, c := range map[string]struct {
		endpoint string
		config   *tls.Config
		want     string // in the error; none if empty
	}{
		"right": {endpoint: "https://" + secure, config: &tls.Config{RootCAs: trusted}, want: ""},
		"an unknown authority": {
			endpoint: "https://" + secure,
			config:   &tls.Config{RootCAs: x509.NewCertPool()},
			want:     "its certificate is from an authority that this client does not trust",
		},
		"another host": {
			endpoint: "https://" + strings.Replace(secure, "127.0.0.1", "localhost", 1),
			config:   &tls.Config{RootCAs: trusted},
			want:     "its certificate is valid for 127.0.0.1, not for localhost",
		},
		"expired": {
			endpoint: "https://" + secure,
			config:   &tls.Config{RootCAs: trusted, Time: func() time.Time { return time.Now().AddDate(2, 0, 0) }},
			want:     "its certificate is valid from ",
		},
		"plain HTTP to TLS": {
			endpoint: "http://" + secure, config: &tls.Config{}, want: "the server uses TLS; use an https:// endpoint",
		},
		"TLS to plain HTTP": {
			endpoint: "https://" + plain,
			config:   &tls.Config{},
			want:     "the server does not use TLS; use an http:// endpoint",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			one, err := client.New([]string{c.endpoint}, client.WithTLS(c.config))
			if err != nil {
				t.Fatal(err)
			}
			_, err = one.Health(t.Context())
			if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
	if _, err := client.New([]string{secure}, client.WithTLS(&tls.Config{}), client.WithHTTPClient(http.DefaultClient)); err == nil {
		t.Error("WithTLS and WithHTTPClient are accepted together")
	}
}

// TestWatchFollowsCAFile checks that a running watch picks up a changed CA file, and that the client then distrusts the old CA.
// After the first event, the server switches to a certificate of a new CA and disconnects. The file is emptied at the first failed
// handshake, and gets the new CA at the second.
func TestWatchFollowsCAFile(t *testing.T) {
	srv, bumpTimes := serverAtRevision1(t)
	target, err := url.Parse(srv.URL)
	if err != nil {
		t.Fatal(err)
	}
	oldCA, oldConfig := newAuthority(t)
	newCA, newConfig := newAuthority(t)
	var config atomic.Pointer[tls.Config]
	config.Store(oldConfig)
	disconnect := make(chan struct{})
	proxy := httputil.NewSingleHostReverseProxy(target)
	front := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		go func() {
			select {
			case <-disconnect:
				cancel()
			case <-ctx.Done():
			}
		}()
		proxy.ServeHTTP(w, r.WithContext(ctx))
	}))
	front.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return config.Load(), nil }}
	front.Config.ErrorLog = log.New(io.Discard, "", 0)
	front.StartTLS()
	defer front.Close()

	file := filepath.Join(t.TempDir(), "ca.pem")
	write := func(pem []byte) {
		if err := os.WriteFile(file, pem, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(oldCA)
	t.Setenv("TESD_ENDPOINTS", front.URL)
	t.Setenv("TESD_CA_FILE", file)
	c, err := client.NewFromEnv()
	if err != nil {
		t.Fatal(err)
	}
	refusals := 0
	trouble := func(err error) {
		if _, untrusted := errors.AsType[x509.UnknownAuthorityError](err); !untrusted {
			return
		}
		switch refusals++; refusals {
		case 1:
			write(nil) // as in the middle of a copy
		case 2:
			write(newCA)
			bumpTimes(1)
		default:
			t.Fatal("the watch keeps the old CA")
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for e, err := range c.Watch(ctx, client.WatchOptions{Trouble: trouble}) {
		if err != nil {
			t.Fatal(err)
		} else if e.Revision == 2 {
			break
		}
		config.Store(newConfig)
		disconnect <- struct{}{}
	}
	if refusals != 2 {
		t.Errorf("the watch refused the new certificate %d times, want twice", refusals)
	}

	config.Store(oldConfig)
	if _, err := c.Health(t.Context()); err == nil || !strings.Contains(err.Error(), "does not trust") {
		t.Errorf("with a certificate of the old CA: %v", err)
	}
}

// newAuthority returns the certificate of a new CA, and the configuration of a server on loopback that this CA has certified.
func newAuthority(t *testing.T) (pem []byte, server *tls.Config) {
	t.Helper()
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	node, err := authority.NewNode("n1", []string{"127.0.0.1"})
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(node.Cert, node.Key)
	if err != nil {
		t.Fatal(err)
	}
	return authority.Cert, &tls.Config{Certificates: []tls.Certificate{pair}}
}
