package upload_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/upload"
)

// fakeTool logs its arguments. As "config --list" it prints $SETTINGS, and as "build" it makes a wheel.
const fakeTool = `#!/bin/sh
echo "$*" >> "$CALLS"
case $1 in
  config) printf '%s\n' "$SETTINGS" ;;
  build) : > "$3/a-1.0.0-py3-none-any.whl" ;;
esac
`

// TestUploadsGoToTheConfiguredIndex uses fake package managers, because a real one without settings would call a public index.
func TestUploadsGoToTheConfiguredIndex(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the fake package managers are shell scripts")
	}
	const (
		python = "[project]\nname = 'a'\nversion = '1.0.0'\n"
		poetry = python + "[tool.poetry]\n"
		crate  = "[package]\nname = 'a'\nversion = '1.0.0'\n"
		listed = `SETTINGS=repositories.listed.url = "http://127.0.0.1:1/"`
		set    = "POETRY_REPOSITORIES_IN_HOUSE_URL=http://127.0.0.1:1/"
		index  = "[[tool.uv.index]]\nurl = 'http://127.0.0.1:1/'\npublish-url = 'http://127.0.0.1:1/'\n"
	)
	bin := t.TempDir()
	for _, tool := range []string{"poetry", "uv", "cargo"} {
		writeFile(t, bin, tool, fakeTool)
	}
	t.Setenv("PATH", bin)
	for name, c := range map[string]struct {
		file, text string
		environ    []string
		want       string // the end of the last call, or of the error
	}{
		"Poetry's default":          {"pyproject.toml", poetry, nil, ".whl.d"},
		"Poetry's settings":         {"pyproject.toml", poetry, []string{listed}, "--repository=listed"},
		"Poetry's variables":        {"pyproject.toml", poetry, []string{set}, "--repository=in-house"},
		"two repositories":          {"pyproject.toml", poetry, []string{listed, set}, "an upload command in tesd.yaml"},
		"uv's default":              {"pyproject.toml", python, nil, ".whl"},
		"uv's only index":           {"pyproject.toml", python + index + "name = 'one'\n", nil, "--index=one"},
		"two indexes":               {"pyproject.toml", python + index + "name = 'one'\n" + index + "name = 'two'\n", nil, "to the one for a"},
		"Cargo's default":           {"Cargo.toml", crate, nil, "--registry=crates-io"},
		"Cargo's variable":          {"Cargo.toml", crate, []string{"CARGO_REGISTRY_DEFAULT=set"}, "--registry=set"},
		"the crate's only registry": {"Cargo.toml", crate + "publish = ['own']\n", []string{"CARGO_REGISTRY_DEFAULT=set"}, "--registry=own"},
	} {
		t.Run(name, func(t *testing.T) {
			root, calls := t.TempDir(), filepath.Join(t.TempDir(), "calls")
			writeFile(t, root, c.file, c.text)
			environ := append(c.environ, "CALLS="+calls, "HOME="+t.TempDir())
			u, err := upload.Open(root, environ).Uploader(artifactsOf(t, root)[0])
			if err != nil {
				t.Fatal(err)
			}
			err = u.Upload(t.Context(), upload.Options{Run: runWith(environ)})
			log, _ := os.ReadFile(calls)
			got := strings.TrimSpace(string(log))
			if err != nil {
				got = err.Error()
			}
			if !strings.HasSuffix(got, c.want) || err != nil && strings.Contains(string(log), "publish") {
				t.Errorf("got %v after the calls\n%swant %q", err, log, c.want)
			}
		})
	}
}

func writeFile(t *testing.T, dir, name, text string) {
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o777); err != nil {
		t.Fatal(err)
	}
}

// runWith returns a function for [upload.Options] that gives commands no other environment.
func runWith(environ []string) func(context.Context, *exec.Cmd) error {
	return func(_ context.Context, cmd *exec.Cmd) error {
		cmd.Env = slices.Concat(environ, cmd.Env)
		return cmd.Run()
	}
}
