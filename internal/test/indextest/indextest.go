// Package indextest runs package indexes on loopback, for tests with the real package managers.
package indextest

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// An Index is a running package index.
type Index struct {
	URL   string
	Token string // the one in Environ

	// Environ is the whole environment of a package manager that uses this index and can reach no other.
	Environ []string

	// LoggedOut is like Environ, but has no credentials.
	LoggedOut []string

	interceptor atomic.Pointer[Interceptor]
}

// An Interceptor sees each request before the index does. It reports whether it has answered.
type Interceptor func(w http.ResponseWriter, r *http.Request) bool

// Intercept replaces the interceptor. Nil removes it.
func (x *Index) Intercept(i Interceptor) { x.interceptor.Store(&i) }

// RequireLogin replaces the interceptor with one that refuses every request without the token.
func (x *Index) RequireLogin() {
	x.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		_, password, _ := r.BasicAuth()
		if password == x.Token || strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ") == x.Token {
			return false
		}
		Refuse(w, r, http.StatusUnauthorized, "You must be logged in.")
		return true
	})
}

func serve(t testing.TB, token string, h http.Handler) *Index {
	x := &Index{Token: token}
	x.Intercept(nil)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if intercept := *x.interceptor.Load(); intercept == nil || !intercept(w, r) {
			h.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	x.URL = server.URL
	return x
}

// newHome returns the confined environment of a user whose home folder has only the given files.
func newHome(t testing.TB, files map[string]string) []string {
	home := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(home, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return testenv.Confine(t, home)
}
