package indextest

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"sync"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

const cargoToken = "cargo-token-of-the-test"

// Cargo starts a sparse registry with the name "local", which is the default in its environment.
func Cargo(t testing.TB) *Index {
	testenv.Need(t, "cargo")
	r := &cargoRegistry{entries: make(map[string]string), archives: make(map[string][]byte)}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /index/config.json", func(w http.ResponseWriter, req *http.Request) {
		isPrivate := req.Header.Get("Authorization") != "" // Cargo sends a token here only after a refusal
		fmt.Fprintf(w, `{"dl": "http://%[1]s/download", "api": "http://%[1]s", "auth-required": %t}`, req.Host, isPrivate)
	})
	mux.HandleFunc("GET /index/", r.list)
	mux.HandleFunc("GET /download/{name}/{version}/download", r.download)
	mux.HandleFunc("PUT /api/v1/crates/new", r.publish)
	x := serve(t, cargoToken, mux)
	settings := []string{"CARGO_REGISTRIES_LOCAL_INDEX=sparse+" + x.URL + "/index/", "CARGO_REGISTRY_DEFAULT=local", "CARGO_NET_RETRY=0"}
	x.LoggedOut = append(newHome(t, nil), settings...)
	x.Environ = append(newHome(t, nil), append(settings, "CARGO_REGISTRIES_LOCAL_TOKEN="+cargoToken)...)
	return x
}

type cargoRegistry struct {
	mu       sync.Mutex
	entries  map[string]string // by name, one line for each version
	archives map[string][]byte // by NAME@VERSION
}

func (c *cargoRegistry) list(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if entries := c.entries[path.Base(r.URL.Path)]; entries != "" {
		io.WriteString(w, entries)
	} else {
		http.NotFound(w, r)
	}
}

func (c *cargoRegistry) download(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w.Write(c.archives[r.PathValue("name")+"@"+r.PathValue("version")])
}

// publish reads the metadata and the archive, each of which follows its length.
func (c *cargoRegistry) publish(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != cargoToken {
		http.Error(w, `{"errors": [{"detail": "invalid token"}]}`, http.StatusForbidden)
		return
	}
	body, _ := io.ReadAll(r.Body)
	end := 4 + binary.LittleEndian.Uint32(body)
	metadata, archive := body[4:end], body[end+4:]
	var crate struct {
		Name, Vers string
		Deps       []map[string]any
	}
	if err := json.Unmarshal(metadata, &crate); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	for _, d := range crate.Deps {
		d["req"] = d["version_req"]
	}
	entry, _ := json.Marshal(map[string]any{
		"name": crate.Name, "vers": crate.Vers, "deps": crate.Deps, "features": struct{}{}, "cksum": fmt.Sprintf("%x", sha256.Sum256(archive)),
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries[crate.Name] += string(entry) + "\n"
	c.archives[crate.Name+"@"+crate.Vers] = archive
	io.WriteString(w, "{}")
}
