package indextest

import (
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
)

const pythonToken = "python-token-of-the-test"

// Python starts an index with the simple API below /simple/, and uploads at /upload/. Poetry knows it as "local".
func Python(t testing.TB) *Index {
	p := &pythonIndex{files: make(map[string][]byte)}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /simple/{$}", p.listProjects)
	mux.HandleFunc("GET /simple/{project}/", p.listFiles)
	mux.HandleFunc("GET /files/{name}", p.download)
	mux.HandleFunc("POST /upload/", p.upload)
	x := serve(t, pythonToken, mux)
	settings := []string{
		"UV_DEFAULT_INDEX=" + x.URL + "/simple/", "UV_PUBLISH_URL=" + x.URL + "/upload/", "UV_PYTHON_DOWNLOADS=never", "UV_HTTP_RETRIES=0",
		"POETRY_REPOSITORIES_LOCAL_URL=" + x.URL + "/upload/", "POETRY_KEYRING_ENABLED=false", "POETRY_VIRTUALENVS_CREATE=false",
	}
	x.LoggedOut = append(newHome(t, nil), settings...)
	x.Environ = append(newHome(t, nil), append(settings, "UV_PUBLISH_TOKEN="+pythonToken, "POETRY_PYPI_TOKEN_LOCAL="+pythonToken)...)
	return x
}

type pythonIndex struct {
	mu    sync.Mutex
	files map[string][]byte
}

// projectOf returns the normalized name of the project that a file belongs to.
func projectOf(file string) string {
	name, _, _ := strings.Cut(file, "-")
	return strings.ReplaceAll(name, "_", "-")
}

func (p *pythonIndex) listProjects(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w.Header().Set("Content-Type", "text/html")
	for name := range p.files {
		fmt.Fprintf(w, "<a href=\"%s/\">%[1]s</a>\n", projectOf(name))
	}
}

func (p *pythonIndex) listFiles(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(p.files)), func(name string) bool { return projectOf(name) != r.PathValue("project") })
	if len(names) == 0 {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "text/html")
	for _, name := range names {
		fmt.Fprintf(w, "<a href=\"/files/%s#sha256=%x\">%[1]s</a>\n", name, sha256.Sum256(p.files[name]))
	}
}

func (p *pythonIndex) download(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w.Write(p.files[r.PathValue("name")])
}

func (p *pythonIndex) upload(w http.ResponseWriter, r *http.Request) {
	if _, password, _ := r.BasicAuth(); password != pythonToken {
		http.Error(w, "Invalid authentication information", http.StatusForbidden)
		return
	}
	file, header, err := r.FormFile("content")
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.files[header.Filename] != nil {
		http.Error(w, "File already exists", http.StatusBadRequest)
		return
	}
	p.files[header.Filename], _ = io.ReadAll(file)
}
