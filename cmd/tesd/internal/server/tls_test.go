package server

import (
	"cmp"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/nodesettings"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/auth/certs"
	"github.com/tesd/tesd/internal/node/solo"
)

// TestOpenWarning checks that a node warns as long as other machines can change everything without a token.
func TestOpenWarning(t *testing.T) {
	n := solo.New(solo.Config{ClusterID: "c", Registry: "r", Key: make([]byte, 32), Now: time.Now})
	public, local := options{security: security{public: true}}, options{}
	guarded := options{security: security{public: true}, api: httpapi.Config{NeedsGrant: true}}
	if public.openWarning(n.View()) == "" || local.openWarning(n.View()) != "" || guarded.openWarning(n.View()) != "" {
		t.Error("an open cluster: want a warning if other machines can use it, and only then")
	}

	// Close the cluster, so that every caller needs a token.
	for _, op := range []fsm.Op{
		fsm.AllowAccess{Grant: fsm.Grant{Name: "root", Secret: fsm.Hash{1}, Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}},
		fsm.RevokeAccess{Name: fsm.Anonymous},
	} {
		if result, err := n.Propose(t.Context(), fsm.Command{Op: op}); err != nil || result.Refusal != nil {
			t.Fatal(err, result.Refusal)
		}
	}
	if warning := public.openWarning(n.View()); warning != "" {
		t.Errorf("a closed cluster: %s", warning)
	}
}

// TestPublicAddresses checks that a node knows whether other machines reach its HTTP port, also through a proxy.
//
// The node listens on loopback, which is the default, so only http-advertise can make it public.
func TestPublicAddresses(t *testing.T) {
	for advertised, public := range map[string]bool{"": false, "http://localhost:8001": false, "https://n1.example": true} {
		given := map[string]string{"node-id": "n1", "data-dir": "data", "peers": "n1=127.0.0.1:9001", "http-advertise": advertised}
		var o options
		all := o.settings()
		for i := range all {
			all[i].text = cmp.Or(given[all[i].name], all[i].fallback)
		}
		if err := o.parse(t.Context(), all, func(string) string { return "" }); err != nil || o.security.public != public {
			t.Errorf("%q: public is %v, want %v; error %v", advertised, o.security.public, public, err)
		}
	}
}

// writeCertificate writes n1.crt and n1.key, and returns the certificate of their new authority.
func writeCertificate(t *testing.T) (ca []byte) {
	t.Helper()
	authority, authorityErr := certs.NewAuthority()
	made, nodeErr := authority.NewNode("n1", nil)
	err := errors.Join(authorityErr, nodeErr, os.WriteFile("n1.crt", made.Cert, 0o600), os.WriteFile("n1.key", made.Key, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	return authority.Cert
}

// enterTLSDir changes to a new directory with n1.crt, n1.key and ca.crt.
func enterTLSDir(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := os.WriteFile("ca.crt", writeCertificate(t), 0o600); err != nil {
		t.Fatal(err)
	}
}

// parseFlags returns the options of the node n1 with more flags. It opens no port.
func parseFlags(t *testing.T, more string) (*options, error) {
	t.Helper()
	o, _, err := resolveFlags(t, more)
	return o, err
}

// resolveFlags is like parseFlags, but also returns the settings.
func resolveFlags(t *testing.T, more string) (*options, settings, error) {
	t.Helper()
	flags := new(cobra.Command).Flags()
	addFlags(flags)
	o, app := new(options), new(cli.App)
	all := o.settings()
	if err := flags.Parse(strings.Fields("--node-id n1 --data-dir data --init " + more)); err != nil {
		t.Fatal(err)
	}
	if err := resolve(app, all, flags); err != nil {
		t.Fatal(err)
	}
	return o, all, o.parse(t.Context(), all, app.Getenv)
}

// TestUnprotectedSettings checks that a node refuses settings that would leave a port with less
// protection than its operator expects.
func TestUnprotectedSettings(t *testing.T) {
	enterTLSDir(t)
	const raftFiles = "--raft-tls-cert n1.crt --raft-tls-key n1.key"
	for name, c := range map[string]struct{ flags, want string }{
		"public HTTP without TLS":        {flags: "--http 192.0.2.1:8001", want: "without TLS"},
		"public raft without TLS":        {flags: "--raft 192.0.2.1:9001 --tls-cert n1.crt --tls-key n1.key", want: "without TLS"},
		"no authority":                   {flags: raftFiles, want: "must be given together"},
		"another node's certificate":     {flags: raftFiles + " --raft-tls-ca ca.crt --node-id n2", want: "names node n1, not n2"},
		"TLS is required but not set up": {flags: "--raft-tls-required", want: "--raft-tls-required needs"},
	} {
		if _, err := parseFlags(t, c.flags); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got the error %v, want %q", name, err, c.want)
		}
	}
}

// TestRaftCertificateRequiresTLS checks that a node with a raft certificate refuses plain peers,
// unless it was told otherwise at this start or an earlier one.
func TestRaftCertificateRequiresTLS(t *testing.T) {
	const files, optional = "--raft-tls-cert n1.crt --raft-tls-key n1.key --raft-tls-ca ca.crt", " --raft-tls-required=false"
	for name, c := range map[string]struct {
		earlier, flags string
		want           bool
	}{
		"no certificate":                {want: false},
		"a certificate":                 {flags: files, want: true},
		"a remembered certificate":      {earlier: files, want: true},
		"turned off":                    {earlier: files, flags: optional, want: false},
		"remembered as turned off":      {earlier: files + optional, want: false},
		"turned on again":               {earlier: files + optional, flags: "--raft-tls-required", want: true},
		"turned on again by the folder": {earlier: files + optional, flags: "--tls-dir .", want: true},
	} {
		t.Run(name, func(t *testing.T) {
			enterTLSDir(t)
			earlier, all, err := resolveFlags(t, c.earlier)
			if err := errors.Join(err, os.Mkdir("data", 0o700), nodesettings.Save("data", earlier.remembered(all))); err != nil {
				t.Fatal(err)
			}

			o, err := parseFlags(t, c.flags)

			if err != nil || o.cluster.RequireTLS != c.want {
				t.Errorf("TLS is required: %t, want %t; error %v", o.cluster.RequireTLS, c.want, err)
			}
		})
	}
}

// TestTLSDirProtectsBothPorts checks that with --tls-dir, neither port accepts plaintext.
func TestTLSDirProtectsBothPorts(t *testing.T) {
	enterTLSDir(t)
	o, err := parseFlags(t, "--tls-dir .")
	if err != nil {
		t.Fatal(err)
	}
	if o.cluster.Credentials == nil || !o.cluster.RequireTLS {
		t.Errorf("the raft port has a certificate: %t, and requires TLS: %t; want both", o.cluster.Credentials != nil, o.cluster.RequireTLS)
	}

	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	web := &http.Server{Handler: http.NotFoundHandler(), ErrorLog: log.New(io.Discard, "", 0)}
	go web.Serve(o.security.listener(plain, o.insecure))
	defer web.Close()
	resp, err := http.Get("http://" + plain.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusBadRequest {
		t.Errorf("a request without TLS got %s, want 400", resp.Status)
	}
}

// TestHTTPRefusesForeignReplacement checks that with --tls-dir, the HTTP port does not switch to a
// certificate of an unknown authority.
func TestHTTPRefusesForeignReplacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		enterTLSDir(t)
		o, err := parseFlags(t, "--tls-dir .")
		if err != nil {
			t.Fatal(err)
		}
		writeCertificate(t)
		reloaded := make(chan error, 1)
		go o.security.keepers["http"].Follow(t.Context(), func(err error) { reloaded <- err })
		if err := <-reloaded; err == nil || !strings.Contains(err.Error(), "unknown authority") {
			t.Errorf("reloading gave the error %v, want an unknown authority", err)
		}
	})
}
