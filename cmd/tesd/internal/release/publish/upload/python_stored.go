package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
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
