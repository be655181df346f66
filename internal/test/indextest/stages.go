package indextest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
)

// approvalHeader marks the upload with which [Stages.Approve] passes a version on to the index.
const approvalHeader = "Test-Approval"

// Stages simulates staged publishing in front of an npm index, for tokens that may only stage. The routes are those that
// the package managers call. The words of the refusals follow public reports, and were not seen on the public registry.
type Stages struct {
	mu      sync.Mutex
	pending []stage
	created int
}

// A stage is a version that awaits approval.
type stage struct {
	ID      string `json:"id"`
	Name    string `json:"packageName"`
	Version string `json:"version"`
	Tag     string `json:"tag"`
	Created string `json:"createdAt"` // Yarn insists on it

	archive []byte
	upload  *http.Request // that publishes it
}

func (s stage) spec() string { return s.Name + "@" + s.Version }

// Serve is the [Interceptor] that answers the routes of staging, and refuses direct uploads.
func (s *Stages) Serve(w http.ResponseWriter, r *http.Request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case r.Method == http.MethodPut && r.Header.Get(approvalHeader) == "":
		Refuse(w, r, http.StatusForbidden, "E_STAGE_REQUIRED")
	case !strings.HasPrefix(r.URL.Path, "/-/stage"):
		return false
	case r.Header.Get("Authorization") == "":
		Refuse(w, r, http.StatusUnauthorized, "You must be logged in.")
	case r.Method == http.MethodPost:
		s.add(w, r)
	case strings.HasSuffix(r.URL.Path, "/tarball"):
		s.download(w, path.Base(path.Dir(r.URL.Path)))
	default:
		s.list(w, r.URL.Query().Get("package"))
	}
	return true
}

func (s *Stages) list(w http.ResponseWriter, name string) {
	items := []stage{}
	for _, item := range s.pending {
		if name == "" || name == item.Name {
			items = append(items, item)
		}
	}
	respond(w, http.StatusOK, map[string]any{"items": items, "total": len(items)})
}

func (s *Stages) download(w http.ResponseWriter, id string) {
	for _, item := range s.pending {
		if item.ID == id {
			w.Write(item.archive)
		}
	}
}

func (s *Stages) add(w http.ResponseWriter, r *http.Request) {
	item, err := readStage(r)
	if err != nil {
		Refuse(w, r, http.StatusBadRequest, err.Error())
		return
	}
	if s.find(item.spec()) >= 0 {
		Refuse(w, r, http.StatusConflict, fmt.Sprintf("Cannot stage previously published version %q.", item.Version))
		return
	}
	s.created++
	item.ID = fmt.Sprintf("00000000-0000-4000-8000-%012d", s.created)
	s.pending = append(s.pending, item)
	respond(w, http.StatusCreated, map[string]any{"stageId": item.ID})
}

// readStage reads a request to stage a version. It has the same body as an upload.
func readStage(r *http.Request) (stage, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return stage{}, err
	}
	var document struct {
		Name        string
		Tags        map[string]string                `json:"dist-tags"`
		Attachments map[string]struct{ Data []byte } `json:"_attachments"`
	}
	if err := json.Unmarshal(body, &document); err != nil {
		return stage{}, err
	}
	address := "http://" + r.Host + strings.TrimPrefix(r.URL.EscapedPath(), "/-/stage/package")
	upload, err := http.NewRequest(http.MethodPut, address, bytes.NewReader(body))
	if err != nil {
		return stage{}, err
	}
	upload.Header = http.Header{"Authorization": r.Header["Authorization"], "Content-Type": {"application/json"}, approvalHeader: {"yes"}}
	item := stage{Name: document.Name, Created: "2027-01-01T00:00:00Z", upload: upload}
	for tag, version := range document.Tags {
		item.Tag, item.Version = tag, version
	}
	for _, attachment := range document.Attachments {
		item.archive = attachment.Data
	}
	return item, nil
}

func (s *Stages) find(spec string) int {
	return slices.IndexFunc(s.pending, func(item stage) bool { return item.spec() == spec })
}

// Pending returns NAME@VERSION for each version that awaits approval, oldest first.
func (s *Stages) Pending() (specs []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, item := range s.pending {
		specs = append(specs, item.spec())
	}
	return specs
}

// Approve publishes staged versions, each given as NAME@VERSION.
func (s *Stages) Approve(t testing.TB, specs ...string) {
	t.Helper()
	for _, spec := range specs {
		resp, err := http.DefaultClient.Do(s.take(t, spec).upload)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode >= http.StatusBadRequest {
			t.Fatalf("approving %s: %s", spec, resp.Status)
		}
	}
}

// Reject discards a staged version.
func (s *Stages) Reject(t testing.TB, spec string) {
	t.Helper()
	s.take(t, spec)
}

func (s *Stages) take(t testing.TB, spec string) stage {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.find(spec)
	if i < 0 {
		t.Fatalf("%s is not staged", spec)
	}
	item := s.pending[i]
	s.pending = slices.Delete(s.pending, i, i+1)
	return item
}

// Refuse answers a request with an error, as an npm registry does.
func Refuse(w http.ResponseWriter, r *http.Request, status int, message string) {
	io.Copy(io.Discard, r.Body)
	respond(w, status, map[string]any{"error": message})
}

func respond(w http.ResponseWriter, status int, body map[string]any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body)
}
