package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"deps.dev/util/pypi"
)

// downloadTimeout limits a request of tesd itself to an index.
const downloadTimeout = 5 * time.Minute

// stored takes the archives from a lock file that uv prints, which has entries such as:
//
//	{ url = "https://example.com/ui-1.2.0.tar.gz", size = 7, hashes = { sha256 = "9f86" } }
func (u uv) stored(ctx context.Context) (archives []storedArchive, err error) {
	name, address, _ := u.lookUpIndex() // resolve reports an error
	name = cmp.Or(name, uvLookUpName)
	forUploads := Checkout{environ: u.uploadLogin(ctx, name, address)}
	reader := pythonReader{address, cmp.Or(u.loginIn("UV_INDEX_", name), forUploads.loginIn("UV_INDEX_", name))}
	lock, err := u.resolve(ctx, u.Name+"=="+u.Version, "--format=pylock.toml")
	if failedWith(err, uvUnsuitable) && address != "" { // the version needs a newer Python
		return reader.list(ctx, u.Name)
	}
	if err != nil {
		return nil, err
	}
	for _, match := range regexp.MustCompile(`url = "([^"]+)"(?:[^}\n]*sha256 = "(\w+)")?`).FindAllStringSubmatch(lock, -1) {
		archives = append(archives, reader.archiveAt(match[1], match[2]))
	}
	return archives, nil
}

// stored falls back to the digests in a lock file if it cannot read the page of the project.
func (p poetry) stored(ctx context.Context) ([]storedArchive, error) {
	if archives, err := p.listSource(ctx); err == nil {
		return archives, nil
	}
	python := cmp.Or(p.Manifest.Str("tool", "poetry", "dependencies", "python"), p.Manifest.Str("project", "requires-python"), "*")
	dir, err := p.emptyProject(ctx, fmt.Sprintf("dependencies = {python = %q, %q = %q}\n", python, p.Name, p.Version))
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	args := []string{"poetry", "lock", "--directory", dir, "--no-cache", "--no-ansi"}
	if _, err := p.query(ctx, command{dir: p.Dir, args: args, env: []string{"POETRY_VIRTUALENVS_CREATE=false"}}); err != nil {
		return nil, err
	}
	lock, err := os.ReadFile(filepath.Join(dir, "poetry.lock"))
	download := func(context.Context, string) (string, error) {
		return "", errors.New("the digest of an archive differs, and Poetry cannot download it")
	}
	var archives []storedArchive
	for _, match := range regexp.MustCompile(`file = "([^"]+)", hash = "sha256:(\w+)"`).FindAllStringSubmatch(string(lock), -1) {
		archives = append(archives, storedArchive{name: match[1], digest: match[2], download: download})
	}
	return archives, err
}

// loginIn returns the login in variables such as UV_INDEX_HOUSE_USERNAME and its password, or nil.
func (c *Checkout) loginIn(prefix, index string) *url.Userinfo {
	variables := loginVariables(prefix, index)
	if c.firstSet(variables...) == "" {
		return nil
	}
	return url.UserPassword(c.getenv(variables[0]), c.getenv(variables[1]))
}

// A pythonReader reads an index by Python's "simple repository API", because neither uv nor Poetry
// can download an archive.
type pythonReader struct {
	address string        // of the index; it can be empty, or have a login
	login   *url.Userinfo // can be nil
}

// list returns the archives of all versions of a project. Its page has links such as
// <a href="../../files/ui-1.2.0.tar.gz#sha256=9f86">.
func (r pythonReader) list(ctx context.Context, project string) (archives []storedArchive, err error) {
	var page strings.Builder
	base, err := r.get(ctx, strings.TrimSuffix(r.address, "/")+"/"+pypi.CanonPackageName(project)+"/", &page)
	if err != nil {
		return nil, err
	}
	for _, match := range regexp.MustCompile(`href=["']([^"']+)`).FindAllStringSubmatch(page.String(), -1) {
		if link, err := base.Parse(html.UnescapeString(match[1])); err == nil {
			archives = append(archives, r.archiveAt(link.String(), strings.TrimPrefix(link.Fragment, "sha256=")))
		}
	}
	if archives == nil {
		return nil, errors.New("the page of the project has no links")
	}
	return archives, nil
}

func (r pythonReader) archiveAt(address, digest string) storedArchive {
	link, _ := url.Parse(address)
	name := path.Base(cmp.Or(link, &url.URL{}).Path)
	download := func(ctx context.Context, dir string) (string, error) {
		f, err := os.Create(filepath.Join(dir, name))
		if err != nil {
			return "", err
		}
		_, err = r.get(ctx, address, f)
		return f.Name(), errors.Join(err, f.Close())
	}
	return storedArchive{name: name, digest: digest, download: download}
}

// get copies a document to w, and returns its address after redirects. Only the server of the index
// gets the login. The error has no path, which may hold a token.
func (r pythonReader) get(ctx context.Context, address string, w io.Writer) (*url.URL, error) {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, errors.New(withoutPaths(err.Error()))
	}
	if index, err := url.Parse(r.address); err == nil && index.Scheme == request.URL.Scheme && sameServer(r.address, address) {
		request.URL.User = cmp.Or(index.User, r.login)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, errors.New(withoutPaths(err.Error()))
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s has answered %s", request.URL.Host, response.Status)
	}
	_, err = io.Copy(w, response.Body)
	return response.Request.URL, err
}
