package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"

	"github.com/tesd/tesd/internal/text/phrase"
)

// stored takes the archives from a lock file that uv prints, which has entries such as:
//
//	{ url = "https://example.com/ui-1.2.0.tar.gz", size = 7, hashes = { sha256 = "9f86" } }
func (u uv) stored(ctx context.Context) (archives []storedArchive, err error) {
	reader := u.reader(ctx)
	lock, err := u.resolve(ctx, u.Name+"=="+u.Version, "--format=pylock.toml")
	if failedWith(err, uvUnsuitable) && reader.address != "" { // the version needs a newer Python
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

// reader returns a reader of the index that uv asks, with the same login.
func (u uv) reader(ctx context.Context) pythonReader {
	name, address, _ := u.lookUpIndex() // [uv.resolve] reports an error
	name = cmp.Or(name, uvLookUpName)
	forUploads := Checkout{environ: u.uploadLogin(ctx, name, address)}
	return pythonReader{address, cmp.Or(u.loginIn("UV_INDEX_", name), forUploads.loginIn("UV_INDEX_", name))}
}

// stored reads the page of the project itself. "poetry lock" could name the digests too, but it
// runs the build code of a source archive, which may be a stranger's.
func (p poetry) stored(ctx context.Context) ([]storedArchive, error) {
	name, address, err := p.source(ctx)
	if err == nil && address == "" {
		address, err = p.defaultSource(ctx)
	}
	if err != nil {
		return nil, err
	}
	archives, err := pythonReader{address, p.loginIn("POETRY_HTTP_BASIC_", name)}.list(ctx, p.Name)
	if err != nil && name != "" {
		err = fmt.Errorf("%w; if it needs a login, set %s", err, phrase.AllOf(loginVariables("POETRY_HTTP_BASIC_", name)))
	}
	return archives, err
}

// defaultSource returns the address of Poetry's default index. Poetry names it only in its log:
//
//	[urllib3:urllib3.connectionpool] Starting new HTTPS connection (1): index.example:443
func (p poetry) defaultSource(ctx context.Context) (string, error) {
	dir, err := p.emptyProject(ctx, "")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	args := []string{"poetry", "search", "-vvv", "--directory", dir, "--no-cache", "--no-ansi", p.Name + "==" + p.Version}
	log, err := p.query(ctx, command{dir: p.Dir, args: args, withStderr: true})
	if match := regexp.MustCompile(`Starting new HTTPS connection \(1\): (\S+)`).FindStringSubmatch(log); match != nil {
		return "https://" + match[1] + "/simple/", nil
	}
	return "", cmp.Or(err, errors.New("poetry has not named its default index"))
}

// loginIn returns the login in variables such as UV_INDEX_HOUSE_USERNAME and its password, or nil.
func (c *Checkout) loginIn(prefix, index string) *url.Userinfo {
	variables := loginVariables(prefix, index)
	if c.firstSet(variables...) == "" {
		return nil
	}
	return url.UserPassword(c.getenv(variables[0]), c.getenv(variables[1]))
}
