package certs_test

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/auth/certs"
	"github.com/tesd/tesd/internal/test/testenv"
)

// files are the certificates of a node in a directory.
type files struct {
	t *testing.T
	certs.Files
}

func newFiles(t *testing.T, authority certs.PEM) *files {
	dir := t.TempDir()
	f := &files{t, certs.Files{Cert: filepath.Join(dir, "crt"), Key: filepath.Join(dir, "key"), CA: filepath.Join(dir, "ca")}}
	f.write(f.CA, authority.Cert)
	return f
}

func (f *files) write(path string, text []byte) {
	f.t.Helper()
	if err := os.WriteFile(path, text, 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func (f *files) put(node certs.PEM) {
	f.t.Helper()
	f.write(f.Cert, node.Cert)
	f.write(f.Key, node.Key)
}

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// TestLoad checks that node n1 loads a matching certificate, key and authority, and that each mix-up of files gets a
// helpful error.
func TestLoad(t *testing.T) {
	made := must[certs.PEM](t)
	authority, other := made(certs.NewAuthority()), made(certs.NewAuthority())
	n1, n2 := made(authority.NewNode("n1", nil)), made(authority.NewNode("n2", nil))
	for name, c := range map[string]struct {
		cert, key, ca []byte
		want          string // in the error; none if empty
	}{
		"right":                  {cert: n1.Cert, key: n1.Key, ca: authority.Cert, want: ""},
		"two authorities":        {cert: n1.Cert, key: n1.Key, ca: append(other.Cert, authority.Cert...), want: ""},
		"the key of another one": {cert: n1.Cert, key: n2.Key, ca: authority.Cert, want: "private key does not match"},
		"that of another node":   {cert: n2.Cert, key: n2.Key, ca: authority.Cert, want: "names node n2, not n1"},
		"another authority":      {cert: n1.Cert, key: n1.Key, ca: other.Cert, want: "unknown authority"},
		"the authority's own":    {cert: authority.Cert, key: authority.Key, ca: authority.Cert, want: "names node tesd authority"},
		"a key as the authority": {cert: n1.Cert, key: n1.Key, ca: authority.Key, want: "has a PRIVATE KEY"},
		"no authority":           {cert: n1.Cert, key: n1.Key, ca: []byte("x"), want: "has no certificate in PEM format"},
		// The error names the two files, of which the first is called crt.
		"key and certificate mix": {cert: n1.Key, key: n1.Cert, ca: authority.Cert, want: "crt with "},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFiles(t, certs.PEM{Cert: c.ca})
			f.put(certs.PEM{Cert: c.cert, Key: c.key})
			_, err := certs.Load(f.Files, "n1")
			if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// TestReload checks that a keeper picks up a new certificate, keeps its old one if the file is broken, and warns of
// expiry.
func TestReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		made := must[certs.PEM](t)
		authority := made(certs.NewAuthority())
		f := newFiles(t, authority)
		f.put(made(authority.NewNode("n1", nil)))
		k := must[*certs.Keeper](t)(certs.Load(f.Files, "n1"))
		var reloads []error // the result of each attempt to load changed files
		ctx, stop := context.WithCancel(t.Context())
		go k.Follow(ctx, func(err error) { reloads = append(reloads, err) })

		// shown waits until the keeper has looked at the files, and returns its certificate.
		shown := func() *tls.Certificate {
			<-time.After(10 * time.Second)
			synctest.Wait()
			cert, _ := k.Current()
			return cert
		}
		first := shown()
		f.write(f.Cert, []byte("broken"))
		if shown() != first || len(reloads) != 1 || reloads[0] == nil || !strings.Contains(k.Warning(), "keeps its old certificate") {
			t.Errorf("with a broken file: reloads %v, warning %q", reloads, k.Warning())
		}
		f.put(made(authority.NewNode("n1", nil)))
		second := shown()
		if second == first || len(reloads) != 2 || reloads[1] != nil || k.Warning() != "" {
			t.Errorf("with a new certificate: reloads %v, warning %q", reloads, k.Warning())
		}

		// The certificate expires after about a year.
		stop()
		<-time.After(340 * 24 * time.Hour)
		if !strings.Contains(k.Warning(), "expires on ") {
			t.Errorf("before it expires: warning %q", k.Warning())
		}
		<-time.After(30 * 24 * time.Hour)
		if !strings.Contains(k.Warning(), "has expired on ") {
			t.Errorf("after it expired: warning %q", k.Warning())
		}

		// The authority lasts longer, and has a warning of its own in its last 30 days.
		if k.CAWarning() != "" || !k.CAUntil().After(k.Until()) {
			t.Errorf("the CA is valid until %v, with the warning %q", k.CAUntil(), k.CAWarning())
		}
		<-time.After(time.Until(k.CAUntil()) - 29*24*time.Hour)
		if want := f.CA + " trusts, expires on "; !strings.Contains(k.CAWarning(), want) {
			t.Errorf("before the CA expires: warning %q", k.CAWarning())
		}
	})
}

// TestDeferTo checks that if the HTTP and raft ports share their files, the HTTP port takes a new certificate only when
// the raft port would. Only the raft port has a CA to check it against.
func TestDeferTo(t *testing.T) {
	testenv.SkipOnWindows(t, "symbolic links")
	for name, shared := range map[string]bool{"links to the same files": true, "files of its own": false} {
		synctest.Test(t, func(t *testing.T) {
			made := must[certs.PEM](t)
			authority, other := made(certs.NewAuthority()), made(certs.NewAuthority())
			raftFiles, httpFiles := newFiles(t, authority), newFiles(t, authority)
			raftFiles.put(made(authority.NewNode("n1", nil)))
			if shared {
				if err := errors.Join(os.Symlink(raftFiles.Cert, httpFiles.Cert), os.Symlink(raftFiles.Key, httpFiles.Key)); err != nil {
					t.Fatal(err)
				}
			}
			httpFiles.put(made(authority.NewNode("n1", nil)))
			httpFiles.CA = ""
			http := must[*certs.Keeper](t)(certs.Load(httpFiles.Files, ""))
			http.DeferTo(must[*certs.Keeper](t)(certs.Load(raftFiles.Files, "n1")))
			told := make(chan error)
			go http.Follow(t.Context(), func(err error) { told <- err })

			// A certificate from an unknown CA is refused if and only if the files are shared.
			raftFiles.put(made(other.NewNode("n1", nil)))
			httpFiles.put(made(other.NewNode("n1", nil)))
			if err := <-told; (err != nil) != shared {
				t.Fatalf("%s: the result of the change is %v", name, err)
			}

			// It is accepted once that CA is trusted.
			raftFiles.write(raftFiles.CA, append(authority.Cert, other.Cert...))
			if shared {
				if err := <-told; err != nil {
					t.Errorf("%s: once the CA is trusted: %v", name, err)
				}
			}
		})
	}
}
