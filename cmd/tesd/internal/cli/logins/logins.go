// Package logins stores the credentials that "tesd login" saves.
package logins

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/tesd/tesd/internal/text/hostname"
	"github.com/tesd/tesd/internal/text/textfile"
)

// A Login is a token and the only endpoints that it may be sent to.
type Login struct {
	Endpoints []string `json:"endpoints"`
	Token     string   `json:"token"`
	CA        string   `json:"ca,omitzero"`       // PEM; empty for the system's CAs
	Insecure  bool     `json:"insecure,omitzero"` // the token may be sent over plain HTTP
}

// Covered returns those of the endpoints that the login was saved for.
func (l Login) Covered(endpoints []string) []string {
	return slices.DeleteFunc(slices.Clone(endpoints), func(endpoint string) bool {
		return !slices.ContainsFunc(l.Endpoints, func(saved string) bool { return canonical(saved) == canonical(endpoint) })
	})
}

// canonical adds the scheme that the client assumes, and removes trailing slashes.
func canonical(endpoint string) string {
	endpoint = strings.TrimRight(endpoint, "/")
	if strings.Contains(endpoint, "://") {
		return endpoint
	}
	if u, err := url.Parse("//" + endpoint); err == nil && hostname.IsLoopback(u.Hostname()) {
		return "http://" + endpoint
	}
	return "https://" + endpoint
}

// File is the user's list of logins, most recent first.
type File struct {
	Path   string  `json:"-"` // empty if the user has no configuration directory
	Logins []Login `json:"logins"`
}

// Load reads the user's logins. A file that is missing, or belongs to another user as under sudo, has none.
func Load(getenv func(string) string) (*File, error) {
	dirs := []string{getenv("XDG_CONFIG_HOME"), getenv("APPDATA"), filepath.Join(getenv("HOME"), ".config")}
	i := slices.IndexFunc(dirs, filepath.IsAbs) // a relative one could be supplied by a checkout
	if i < 0 {
		return &File{}, nil
	}
	f := &File{Path: filepath.Join(dirs[i], "tesd", "logins.json")}
	text, err := textfile.Read(f.Path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return f, nil
	} else if err == nil {
		err = json.Unmarshal(text, f)
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w; delete the file and log in again", f.Path, err)
	}
	return f, nil
}

// Find returns the login for any of the endpoints, or the most recent one if there are no endpoints. Without a match, it
// returns the zero Login.
func (f *File) Find(endpoints []string) Login {
	for _, l := range f.Logins {
		if len(endpoints) == 0 || len(l.Covered(endpoints)) > 0 {
			return l
		}
	}
	return Login{}
}

// Add adds a login, replacing those that share an endpoint with it.
func (f *File) Add(l Login) {
	f.Remove(l.Endpoints)
	f.Logins = slices.Insert(f.Logins, 0, l)
}

// Remove removes the logins for any of the endpoints, and reports whether there were any.
func (f *File) Remove(endpoints []string) bool {
	before := len(f.Logins)
	f.Logins = slices.DeleteFunc(f.Logins, func(l Login) bool { return len(l.Covered(endpoints)) > 0 })
	return len(f.Logins) < before
}
