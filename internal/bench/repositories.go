package main

import (
	"crypto/sha1"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The shape of the releases that "sizing" makes.
const (
	repositories = 200 // each has a registry
	packages     = 10  // in each repository
	notesBytes   = 2000
	requirements = 10
	libraries    = 500 // that a package can require
)

// An object is a JSON object in a request.
type object = map[string]any

// A repository makes the requests of "tesd publish" and of build jobs. Its seed determines their content.
type repository struct {
	name       string // also of its registry
	random     *rand.Rand
	paragraphs []string // for notes
	revision   uint64   // of its registry
}

// newRepositories creates the registries. A client takes a repository from the channel, and puts it back when it is done,
// because the releases of one branch exclude each other.
func newRepositories(n node) (chan *repository, error) {
	paragraphs, err := manualParagraphs()
	if err != nil {
		return nil, err
	}
	c := newConn(n)
	defer c.close()
	idle := make(chan *repository, repositories)
	for i := range repositories {
		r := &repository{name: fmt.Sprint("team-", i), random: rand.New(rand.NewPCG(1, uint64(i))), paragraphs: paragraphs}
		entities := []object{{"id": "build", "scheme": "counter", "currentVersion": "1"}}
		for p := range packages {
			entities = append(entities, object{"id": r.packageName(p), "currentVersion": "1.0.0"})
		}
		if _, err := r.post(c, "/migrate", object{"source": "bench", "entities": entities}); err != nil {
			return nil, err
		}
		idle <- r
	}
	return idle, nil
}

// manualParagraphs returns the paragraphs of the changelog and the manual. Invented text would compress better than real notes.
func manualParagraphs() (paragraphs []string, err error) {
	files, _ := filepath.Glob("../../docs/*/*.md") // fails only for a bad pattern
	for _, file := range append(files, "../../CHANGELOG.md") {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		paragraphs = append(paragraphs, strings.Split(string(text), "\n\n")...)
	}
	return slices.DeleteFunc(paragraphs, func(p string) bool { return len(p) < 80 || len(p) > notesBytes/2 }), nil
}

// A written is the response to a write.
type written struct {
	Revision    uint64
	Reservation uint64
	Reserved    []struct{ NewVersion string }
}

// post sends a write to the repository's registry.
func (r *repository) post(c *conn, path string, request object) (response written, err error) {
	body, err := json.Marshal(request)
	if err != nil {
		return response, err
	}
	text, err := c.do("POST", "/registries/"+r.name+"/version"+path, string(body))
	if err != nil {
		return response, err
	}
	err = json.Unmarshal(text, &response)
	r.revision = max(r.revision, response.Revision)
	return response, err
}

// buildNumber allocates a build number for a new commit.
func (r *repository) buildNumber(c *conn) error {
	_, err := r.post(c, "/bump", object{"entityId": "build", "scope": "next", "ref": r.digest(), "once": true})
	return err
}

// release releases one package in five writes: it reserves a version, reports the commit and the upload, commits the
// reservation, and describes the version.
func (r *repository) release(c *conn) error {
	name := r.packageName(r.random.IntN(packages))
	reserved, err := r.reserve(c, name)
	if err != nil {
		return err
	}
	if len(reserved.Reserved) != 1 {
		return fmt.Errorf("reserving %s returned %d versions", name, len(reserved.Reserved))
	}
	version := reserved.Reserved[0].NewVersion
	reservation := fmt.Sprint("/reservations/", reserved.Reservation)
	commit, tree := r.digest(), r.digest()
	upload := object{"entityId": name, "version": version, "command": r.digest()}
	for _, write := range []struct {
		path    string
		request object
	}{
		{reservation + "/progress", object{"commit": commit, "tree": tree}},
		{reservation + "/progress", object{"commit": commit, "tree": tree, "uploads": []object{upload}}},
		{reservation + "/commit", object{"ref": commit}},
		{"/describe", object{"versions": []object{r.details(name, version, commit)}}},
	} {
		if _, err := r.post(c, write.path, write.request); err != nil {
			return err
		}
	}
	return nil
}

// reserve begins a release. It is the only write with an idempotency key, because the keys of the others would expire after a day.
func (r *repository) reserve(c *conn, name string) (written, error) {
	c.request.Header.Set("Idempotency-Key", r.digest())
	defer c.request.Header.Del("Idempotency-Key")
	commit := r.digest()
	source := object{"repository": r.url(), "branch": "main", "commit": commit}
	claim := object{"source": source, "basis": r.revision, "run": r.digest()[:26], "leaseMillis": 600_000}
	return r.post(c, "/reservations", object{"entityId": name, "scope": "patch", "ref": commit, "claim": claim})
}

func (r *repository) details(name, version, commit string) object {
	var requires []object
	first := int(crc32.ChecksumIEEE([]byte(name)) % libraries) // all versions of a package require the same libraries
	for i := range requirements {
		accepted := fmt.Sprintf("^%d.%d.%d", r.random.IntN(10), r.random.IntN(20), r.random.IntN(10))
		requires = append(requires, object{"ecosystem": "npm", "name": fmt.Sprint("library-", first+i), "range": accepted})
	}
	return object{
		"entityId": name, "version": version, "commit": commit, "tag": name + "@" + version, "notes": r.notes(),
		"repository": r.url(), "url": fmt.Sprint(r.url(), "/actions/runs/", r.random.Uint32()),
		"packages": []object{{"ecosystem": "npm", "name": name}}, "requires": requires,
	}
}

func (r *repository) notes() string {
	var notes strings.Builder
	for notes.Len() < notesBytes {
		notes.WriteString(r.paragraphs[r.random.IntN(len(r.paragraphs))] + "\n\n")
	}
	return strings.ToValidUTF8(notes.String()[:notesBytes], "")
}

func (r *repository) packageName(i int) string { return fmt.Sprintf("@%s/package-%d", r.name, i) }

func (r *repository) url() string { return "https://git.example.com/acme/" + r.name }

// digest returns 40 random hexadecimal digits, like the id of a commit.
func (r *repository) digest() string {
	return fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, r.random.Uint64())))
}
