package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
)

// downloadTimeout limits a request of tesd itself to an index.
const downloadTimeout = 5 * time.Minute

var (
	errOutage    = errors.New("the index is unavailable")
	errOtherPage = errors.New("the index shows another page than that of the project, such as one for signing in")
)

// A pythonReader reads an index by Python's "simple repository API", because neither uv nor Poetry
// can download an archive.
type pythonReader struct {
	address string        // of the index; it can be empty, or have a login
	login   *url.Userinfo // can be nil
}

// list returns the archives of all versions of a project. Its page has links such as
// <a href="../../files/ui-1.2.0.tar.gz#sha256=9f86" data-yanked="">.
func (r pythonReader) list(ctx context.Context, project string) (archives []storedArchive, err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var page strings.Builder
	project = pypi.CanonPackageName(project)
	base, err := r.get(ctx, strings.TrimSuffix(r.address, "/")+"/"+project+"/", &page)
	if err != nil {
		return nil, err
	}
	tree, err := html.Parse(strings.NewReader(page.String()))
	if err != nil {
		return nil, err
	}
	name := regexp.MustCompile(`(?i)\b` + strings.ReplaceAll(regexp.QuoteMeta(project), "-", "[-_.]+") + `\b`)
	var isActive, hasContent, namesProject bool
	for node := range tree.Descendants() {
		attributes := make(map[string]string)
		for _, a := range node.Attr {
			attributes[a.Key] = a.Val
		}
		if link, err := base.Parse(attributes["href"]); err == nil && versionOfArchive(project, path.Base(link.Path)) != "" {
			a := r.archiveAt(link.String(), strings.TrimPrefix(link.Fragment, "sha256="))
			_, a.isYanked = attributes["data-yanked"]
			archives = append(archives, a)
		}
		isActive = isActive || node.DataAtom == atom.Form || node.DataAtom == atom.Script || strings.EqualFold(attributes["http-equiv"], "refresh")
		isText := node.Type == html.TextNode && strings.TrimSpace(node.Data) != ""
		hasContent = hasContent || isText || node.DataAtom == atom.A
		namesProject = namesProject || isText && name.MatchString(node.Data)
	}
	isHTML := strings.Contains(page.String(), "<") // the parser accepts any text
	switch {
	case archives != nil:
		return archives, nil
	case isActive, hasContent && !(isHTML && namesProject): // an empty project has a blank page, or one with "Links for ui"
		return nil, errOtherPage
	}
	return nil, errors.New("the page of the project lists no archives")
}

// versionOfArchive returns the version in the name of a wheel or a source archive, or "".
func versionOfArchive(project, name string) string {
	if wheel, err := pypi.ParseWheelName(name); err == nil {
		return wheel.Version
	}
	if !matches(`\.(tar\.\w+|tgz|zip)$`, name) {
		return ""
	}
	_, version, _ := pypi.SdistVersion(pypi.CanonPackageName(project), name)
	return version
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
	if response.StatusCode >= http.StatusInternalServerError || response.StatusCode == http.StatusTooManyRequests {
		return nil, fmt.Errorf("%w: %s has answered %w", errOutage, request.URL.Host, statusError(response.StatusCode))
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s has answered %s", request.URL.Host, response.Status)
	}
	_, err = io.Copy(w, response.Body)
	return response.Request.URL, err
}
