//go:build unix

package durable_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/tesd/tesd/internal/durable"
	"github.com/tesd/tesd/internal/test/testenv"
)

const root, service, stranger = 0, 1001, 1002

func skipUnlessRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != root {
		testenv.MissingPrivilege(t, errors.New("only root can give files to other users"))
	}
}

// TestReplacedFileKeepsItsOwner checks that a file which root replaces stays with its owner, the user service. It goes to root
// instead if others can write to the directory, because somebody may then have planted the file to get the new secret.
func TestReplacedFileKeepsItsOwner(t *testing.T) {
	skipUnlessRoot(t)
	for _, c := range []struct {
		name     string
		dirOwner int
		dirMode  fs.FileMode
		want     uint32
	}{
		{name: "the user owns the directory", dirOwner: service, dirMode: 0o755, want: service},
		{name: "only root can write to the directory", dirOwner: root, dirMode: 0o755, want: service},
		{name: "a group can write to the directory", dirOwner: root, dirMode: 0o775, want: root},
		{name: "everybody can write to the directory", dirOwner: root, dirMode: 0o777 | fs.ModeSticky, want: root},
		{name: "another user owns the directory", dirOwner: stranger, dirMode: 0o755, want: root},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "n1.key")
			must(t, os.WriteFile(path, []byte("old"), 0o644))
			must(t, os.Chown(path, service, service))
			must(t, os.Chown(dir, c.dirOwner, c.dirOwner))
			must(t, os.Chmod(dir, c.dirMode))

			must(t, replace(path, "new"))

			info, err := os.Stat(path)
			must(t, err)
			if got := info.Sys().(*syscall.Stat_t); got.Uid != c.want || got.Gid != c.want || info.Mode() != 0o600 {
				t.Errorf("the file belongs to %d:%d with mode %v, want %d with mode 0600", got.Uid, got.Gid, info.Mode(), c.want)
			}
		})
	}
}

// TestFollowLinks checks that replacing "link" replaces the file at the end of its links. A link that belongs to another user is
// not followed, but is replaced itself.
func TestFollowLinks(t *testing.T) {
	for _, c := range []struct {
		name    string
		links   map[string]string
		foreign string // the link that belongs to another user
		want    string // empty for an error
	}{
		{name: "no link", want: "link"},
		{name: "a chain of relative links", links: map[string]string{"link": "a/next", "a/next": "file"}, want: "a/file"},
		{name: "the parent of a linked directory", links: map[string]string{"link": "short/../file", "short": "a/b"}, want: "a/file"},
		{name: "another user's link", links: map[string]string{"link": "file"}, foreign: "link", want: "link"},
		{name: "another user's link in a chain", links: map[string]string{"link": "next", "next": "file"}, foreign: "next", want: "next"},
		{name: "a cycle", links: map[string]string{"link": "link"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			must(t, os.MkdirAll("a/b", 0o700))
			for name, target := range c.links {
				must(t, os.Symlink(target, name))
			}
			if c.foreign != "" {
				skipUnlessRoot(t)
				must(t, os.Lchown(c.foreign, stranger, stranger))
			}

			path, err := durable.FollowLinks("link")
			if c.want == "" {
				if err == nil {
					t.Errorf("the link leads to %s, want an error", path)
				}
				return
			}
			must(t, err)
			must(t, replace(path, "new"))

			wantContent(t, c.want, "new")
			if _, err := os.Readlink(c.want); err == nil {
				t.Errorf("%s was followed, want it replaced", c.want)
			}
		})
	}
}
