//go:build unix

package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
)

// wantType checks that a command has not replaced a pipe or a link.
func wantType(t *testing.T, path string, want fs.FileMode) {
	t.Helper()
	if info, err := os.Lstat(path); err != nil || info.Mode().Type() != want {
		t.Errorf("%s was replaced: %v, %v", path, info, err)
	}
}

// TestBackupIntoPipe checks that a backup to a named pipe, or to a link to one, writes into the pipe and replaces neither.
func TestBackupIntoPipe(t *testing.T) {
	env := []string{"TESD_ENDPOINTS=" + newFake(t).URL}
	want := tesd(t, env, "backup", "-")
	pipe, link := filepath.Join(t.TempDir(), "pipe"), filepath.Join(t.TempDir(), "link")
	mustDo(t, syscall.Mkfifo(pipe, 0o600))
	mustDo(t, os.Symlink(pipe, link))
	for path, kind := range map[string]fs.FileMode{pipe: fs.ModeNamedPipe, link: fs.ModeSymlink} {
		reader, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0) // the backup fits into the pipe's buffer
		mustDo(t, err)
		summary := tesd(t, env, "backup", path)
		var got bytes.Buffer
		_, err = got.ReadFrom(reader)
		reader.Close()
		if err != nil || got.String() != want || !strings.Contains(summary, "state hash") {
			t.Errorf("%s: the reader got %d of %d bytes and the error %v; the summary is %q", path, got.Len(), len(want), err, summary)
		}
		wantType(t, path, kind)
	}
}

// TestBackupIntoDescriptor checks that a backup to a link like /dev/stdout reaches the file behind that descriptor, and that the
// summary never gets mixed into it. The link leads to the file "saved". Each case says to which file the two outputs are
// redirected, and which file gets the summary, if any.
func TestBackupIntoDescriptor(t *testing.T) {
	env := []string{"TESD_ENDPOINTS=" + newFake(t).URL}
	want := tesd(t, env, "backup", "-")
	for _, c := range []struct{ stdout, stderr, summary string }{
		{stdout: "saved", stderr: "other", summary: "other"},
		{stdout: "other", stderr: "saved", summary: "other"},
		{stdout: "other", stderr: "other", summary: "other"},
		{stdout: "saved", stderr: "saved", summary: ""},
	} {
		dir := t.TempDir()
		files := make(map[string]*os.File)
		for _, name := range []string{"saved", "other"} {
			f, err := os.Create(filepath.Join(dir, name))
			mustDo(t, err)
			defer f.Close()
			files[name] = f
		}
		link := filepath.Join(dir, "link")
		mustDo(t, os.Symlink(fmt.Sprintf("/dev/fd/%d", files["saved"].Fd()), link))

		code := run(t.Context(), []string{"backup", link}, env, nil, files[c.stdout], files[c.stderr])
		saved, err := os.ReadFile(files["saved"].Name())
		mustDo(t, err)
		other, err := os.ReadFile(files["other"].Name())
		mustDo(t, err)
		if code != cli.ExitDone || string(saved) != want || bytes.Contains(other, []byte("state hash")) != (c.summary != "") {
			t.Errorf("%+v: exit code %d, %d of %d bytes, and the other output %q", c, code, len(saved), len(want), other)
		}
		wantType(t, link, fs.ModeSymlink)
	}
}

// TestBackupFollowsTheCallersLink checks that the target of a link gets the backup, as with cp.
func TestBackupFollowsTheCallersLink(t *testing.T) {
	target, link := filepath.Join(t.TempDir(), "target"), filepath.Join(t.TempDir(), "link")
	mustDo(t, os.WriteFile(target, []byte("older"), 0o600))
	mustDo(t, os.Symlink(target, link))
	tesd(t, []string{"TESD_ENDPOINTS=" + newFake(t).URL}, "backup", link)
	tesd(t, nil, "backup", "--check", target)
	if got, err := os.Readlink(link); got != target {
		t.Errorf("the link leads to %q (%v), want %s", got, err, target)
	}
}

// TestBackupRefusesAPlantedStream checks that a backup is not written to a pipe or a link that another user has put into a
// shared directory. That user could otherwise read the backup, or direct it to a device.
func TestBackupRefusesAPlantedStream(t *testing.T) {
	public := t.TempDir()
	link, pipe := filepath.Join(public, "link"), filepath.Join(public, "pipe")
	mustDo(t, os.Chmod(public, 0o777))
	mustDo(t, os.Symlink(os.DevNull, link))
	mustDo(t, syscall.Mkfifo(pipe, 0o666))
	for _, path := range []string{link, pipe} {
		if err := os.Lchown(path, os.Geteuid()+1, -1); err != nil {
			testenv.MissingPrivilege(t, err)
		}
		wantOutput(t, []string{"TESD_ENDPOINTS=" + newFake(t).URL}, []string{"backup", path}, cli.ExitFailed, "belongs to another user")
	}
}

// TestBackupCutShort checks that a download that ends early without an HTTP error fails verification, even if it goes to
// standard output or a device. A backup to a regular file tries the next node instead.
func TestBackupCutShort(t *testing.T) {
	whole := tesd(t, []string{"TESD_ENDPOINTS=" + newFake(t).URL}, "backup", "-")
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Tes-Request-Id", "r1")
		fmt.Fprint(w, whole[:len(whole)/2])
	}))
	defer proxy.Close()
	null := filepath.Join(t.TempDir(), "null")
	mustDo(t, os.Symlink(os.DevNull, null))
	for _, path := range []string{"-", null} {
		var out bytes.Buffer
		if code := run(t.Context(), []string{"backup", path, "--endpoints", proxy.URL}, nil, nil, &out, &out); code != cli.ExitVerification {
			t.Errorf("%s: the exit code is %d", path, code)
		}
	}
	var out bytes.Buffer
	args := []string{"backup", filepath.Join(t.TempDir(), "backup"), "--endpoints", proxy.URL + "," + newFake(t).URL}
	if code := run(t.Context(), args, nil, nil, &out, &out); code != cli.ExitDone || !strings.Contains(out.String(), "Trying the next node") {
		t.Errorf("with a second node, the exit code is %d:\n%s", code, &out)
	}
}

// TestCommandsRefuseStreams checks that a command that needs a regular file fails if it finds a link to a device there, and
// leaves the link alone.
func TestCommandsRefuseStreams(t *testing.T) {
	dir := t.TempDir()
	env := []string{"TESD_ENDPOINTS=" + newFake(t).URL}
	for file, args := range map[string][]string{
		"ca.crt": {"cert", "ca", "--force", "--dir", dir},
		"seen":   {"verify", "--history", "--seen", filepath.Join(dir, "seen")},
	} {
		mustDo(t, os.Symlink(os.DevNull, filepath.Join(dir, file)))
		var out bytes.Buffer
		if code := run(t.Context(), args, env, nil, &out, &out); code != cli.ExitFailed || !strings.Contains(out.String(), file+" is a pipe, a device") {
			t.Errorf("%v exits with %d:\n%s", args, code, &out)
		}
		wantType(t, filepath.Join(dir, file), fs.ModeSymlink)
	}
	if _, err := os.Stat(filepath.Join(dir, "ca.key")); err == nil {
		t.Error("the key was written without its certificate")
	}
}

// TestAdminTokenKeepsPipe checks that --new-admin-token reports a pipe at the path of the token's file, and does not
// replace it.
func TestAdminTokenKeepsPipe(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	dir, data := t.TempDir(), filepath.Join(t.TempDir(), "data")
	tesd(t, nil, "cert", "ca", "--dir", dir)
	tesd(t, nil, "cert", "node", "n1", "--dir", dir, "--host", "127.0.0.1")
	args := []string{"serve", "--data-dir", data, "--http", "127.0.0.1:0", "--raft", freeAddress(t), "--tls-dir", dir}

	// The first start writes the file.
	node := start(t, nil, append(args, "--init")...)
	node.log.await(t, `"admin_appointed"`)
	node.stop()

	// Put a pipe in its place, and ask for a new token.
	file := filepath.Join(data, "admin-token")
	mustDo(t, os.Remove(file))
	mustDo(t, syscall.Mkfifo(file, 0o600))
	start(t, nil, append(args, "--new-admin-token")...).log.await(t, `admin-token is a pipe`)
	wantType(t, file, fs.ModeNamedPipe)
}
