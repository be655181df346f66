package main

import (
	"bytes"
	"encoding/pem"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
	"github.com/tesd/tesd/internal/text/textfile"
)

// A savedForm turns a text into the bytes that some editor or shell would save.
type savedForm func(text string) []byte

func savedForms() map[string]savedForm {
	crlf := strings.NewReplacer("\n", "\r\n").Replace
	return map[string]savedForm{
		"byte order mark":  func(text string) []byte { return []byte("\ufeff" + text) },
		"CRLF":             func(text string) []byte { return []byte(crlf(text)) },
		"no final newline": func(text string) []byte { return []byte(strings.TrimSuffix(text, "\n")) },
		"UTF-16": func(text string) (raw []byte) { // as Windows PowerShell writes it
			for _, unit := range utf16.Encode([]rune("\ufeff" + crlf(text))) {
				raw = append(raw, byte(unit), byte(unit>>8))
			}
			return raw
		},
	}
}

// A readingCommand is a tesd command with the text files that it reads. $DIR is its directory.
type readingCommand struct {
	name    string
	files   string // in the format of txtar; the file "stdin" is also the standard input
	command string
	prints  string            // a part of its output
	writes  map[string]string // a part of each file that the command edits

	// utf16Refusal, if set, is the error for files in UTF-16, which another program must read too.
	utf16Refusal string
}

const (
	savedEntity   = "id: app\ntype: component\ncurrentVersion: 1.0.0\ndisplayName: Café\n"
	savedRegistry = "- {id: lib, type: component, currentVersion: 2.0.0}\n- id: app\n  type: component\n  currentVersion: 1.0.0\n  displayName: Café\n"
	savedPackage  = "-- package.json --\n{\n  \"name\": \"app\",\n  \"version\": \"1.0.0\"\n}\n"
)

// clusterReaders returns the commands that need no checkout. Each has a new registry with the entities app and lib.
func clusterReaders() []readingCommand {
	const renamed = "-- r.yaml --\n- id: app\n  type: component\n  currentVersion: 1.0.0\n  displayName: Thé\n"
	return []readingCommand{
		{name: "token", files: "-- token --\n$TOKEN", command: "token list --token-file $DIR/token", prints: "admin"},
		{name: "login", files: "-- stdin --\n$TOKEN", command: "login", prints: "Logged in"},
		{name: "saved login", files: "-- .config/tesd/logins.json --\n$LOGINS", command: "token list", prints: "admin"},
		{name: "CA", files: "-- ca.crt --\n$PROXY_CA", command: "list --endpoints $PROXY --ca-file $DIR/ca.crt", prints: "app"},
		{name: "key of a CA", files: "-- ca.crt --\n$CA_CRT-- ca.key --\n$CA_KEY", command: "cert node n2 --dir $DIR --host n2.example", prints: "n2.crt"},
		{name: "validate", files: renamed, command: "validate $DIR/r.yaml", prints: "1 entity"},
		{name: "migrate", files: renamed, command: "migrate $DIR/r.yaml --registry $REGISTRY-new", prints: "1 entity"},
		{name: "apply", files: renamed, command: "apply $DIR/r.yaml", prints: "1 updated"},
		{name: "diff", files: "-- r.yaml --\n" + savedRegistry, command: "diff $DIR/r.yaml", prints: "the same"},
		{name: "put", files: "-- stdin --\n" + strings.Replace(savedEntity, "Café", "Thé", 1), command: "put - -o json", prints: "Thé"},
		{name: "batch", files: "-- b.json --\n[\n{\"scope\": \"minor\", \"entityId\": \"app\"}\n]\n", command: "batch $DIR/b.json", prints: "1.1.0"},
		{name: "contents", files: "-- pins --\n# pins\nlib@2.0.0\n", command: "record app 3.0.0 --ref abcdef1 --contents $DIR/pins", prints: "3.0.0"},
		{name: "receipts", files: "-- receipts.json --\n$RECEIPTS", command: "verify $DIR/receipts.json --registry shared", prints: "revision"},
		{name: "seen", files: "-- seen.json --\n$SEEN", command: "verify --history --registry shared --seen $DIR/seen.json", prints: "revision"},
	}
}

// checkoutReaders returns the commands that work on a checkout.
func checkoutReaders() []readingCommand {
	const write = "plan --write --offline patch"
	return []readingCommand{
		{name: "settings", files: savedPackage + "-- tesd.yaml --\nchangelog: {path: Café.md}\n", command: write, prints: "Café.md"},
		{name: "init", files: savedPackage + "-- tesd.yaml --\n# Café\nranges: keep\n", command: "init", writes: map[string]string{"tesd.yaml": "ranges: keep\n\n"}},
		{
			name: "npm", command: write, writes: map[string]string{"package.json": "1.0.1", "package-lock.json": "1.0.1"},
			files: savedPackage + "-- package-lock.json --\n" + `{"lockfileVersion": 3, "packages": {"": {"name": "app", "version": "1.0.0"}}}`,
		},
		{name: "Cargo", files: "-- Cargo.toml --\n[package]\nname = 'app'\nversion = '1.0.0'\n", command: write, writes: map[string]string{"Cargo.toml": "1.0.1"}},
		{name: "Python", files: "-- pyproject.toml --\n[project]\nname = 'app'\nversion = '1.0.0'\n", command: write, writes: map[string]string{"pyproject.toml": "1.0.1"}},
		{name: "Go", files: "-- go.mod --\nmodule example.com/app\n", command: "plan --offline minor", prints: "example.com/app"},
		{
			name: "copy", command: write, writes: map[string]string{"README.md": "Café 1.0.1"},
			files: savedPackage + "-- README.md --\nCafé 1.0.0\n-- tesd.yaml --\npackages: {app: {copies: [{path: README.md, pattern: 'Café (\\S+)'}]}}\n",
		},
		{
			name: "changelog", command: write, writes: map[string]string{"CHANGELOG.md": "## Unreleased\n\n## 1.0.1\n"},
			files: savedPackage + "-- CHANGELOG.md --\n## Unreleased\n\n- Café\n\n## 1.0.0\n\n- Start\n",
		},
		{
			name: "changeset", command: "plan --offline -o json", prints: `"Café"`,
			files: savedPackage + "-- .changeset/config.json --\n{}\n-- .changeset/a.md --\n---\napp: minor\n---\n\nCafé\n",
		},
		{
			name: "news fragment", command: "plan --offline patch -o json", prints: `"Café"`,
			files: "-- pyproject.toml --\n[project]\nname = 'app'\nversion = '1.0.0'\n[tool.towncrier]\ndirectory = 'news'\n-- news/+a.bugfix.md --\nCafé\n",
		},
		{name: "settings of another tool", files: savedPackage + "-- .releaserc.json --\n" + `{"tagFormat": "app-${version}"}`, command: "init", prints: "app-{version}"},
		{
			name: "npmrc", command: "init --check", prints: "covers this checkout", utf16Refusal: "Save .npmrc as UTF-8",
			files: "-- package.json --\n" + `{"name": "@co/app", "version": "1.0.0"}` + "\n-- .npmrc --\n@co:registry=http://127.0.0.1:1/\n" +
				"-- tesd.yaml --\ninfer: false\ntag: v{version}\npublish: {upload: true}\n",
		},
		{
			name: "scan", command: "scan $DIR --update $DIR/r.json", writes: map[string]string{"r.json": "package.json"},
			files: savedPackage + "-- r.json --\n[\n" + `{"id": "app", "type": "component", "currentVersion": "1.0.0"}` + "\n]\n",
		},
	}
}

// TestReaders checks that each command reads its files with a byte order mark, with CRLF, without a final newline, and in
// UTF-16. A file that the command edits must keep its encoding and its line endings.
//
// A case has a command line, the files that it reads, and text that it must print or write. It runs once for each of the four forms,
// and must exit with 0 unless it names a refusal. Placeholders such as $TOKEN stand for values that are known only once the test's node is running.
func TestReaders(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	clusterEnv, placeholders := newReaderCluster(t)
	count := 0
	for _, r := range append(clusterReaders(), checkoutReaders()...) {
		for name, form := range savedForms() {
			count++
			t.Run(r.name+"/"+name, func(t *testing.T) {
				dir, registry := t.TempDir(), "r"+strconv.Itoa(count)
				expand := strings.NewReplacer(append([]string{"$DIR", dir, "$REGISTRY", registry}, placeholders...)...).Replace
				env := append([]string{"HOME=" + dir, "TESD_REGISTRY=" + registry}, clusterEnv...)
				saved := saveFiles(t, dir, expand(r.files), form)
				runIn(t, t.TempDir(), env, []byte(savedRegistry), "migrate -") // creates app 1.0.0 and lib 2.0.0
				wantCode, wantText := cli.ExitDone, r.prints
				if name == "UTF-16" && r.utf16Refusal != "" {
					wantCode, wantText = 1, r.utf16Refusal
				}

				output := exitsIn(t, wantCode, dir, env, saved["stdin"], expand(r.command))

				if !strings.Contains(output, wantText) {
					t.Errorf("the output lacks %q:\n%s", wantText, output)
				}
				for name, want := range r.writes {
					_, before, _ := textfile.Decode(saved[name])
					text, after, err := textfile.Decode([]byte(readText(t, filepath.Join(dir, name))))
					if err != nil || after != before || !strings.Contains(string(text), want) {
						t.Errorf("%s has the format %v and the error %v, want %v and %q:\n%s", name, after, err, before, want, text)
					}
				}
			})
		}
	}
}

// TestReadersOfNode checks that a node reads its settings, registry, certificates and key in each form in which an
// editor may save them. The settings name the registry "saved", and the registry file gives app the display name Café.
func TestReadersOfNode(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	certs := t.TempDir()
	tesd(t, nil, "cert", "ca", "--dir", certs)
	tesd(t, nil, "cert", "node", "n1", "--dir", certs, "--host", "127.0.0.1")
	files := "-- node.yaml --\nregistry-id: saved\nelection-timeout: 100ms\n-- r.yaml --\n" + savedRegistry
	for _, name := range []string{"ca.crt", "n1.crt", "n1.key"} {
		files += "-- " + name + " --\n" + readText(t, filepath.Join(certs, name))
	}
	for name, form := range savedForms() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, data := t.TempDir(), t.TempDir()
			saveFiles(t, dir, files, form)
			node := start(t, nil, "serve", "--init", "--data-dir", data, "--http", "127.0.0.1:0", "--raft", freeAddress(t),
				"--tls-dir", dir, "--config", filepath.Join(dir, "node.yaml"), "--registry-file", filepath.Join(dir, "r.yaml"))
			address := node.log.await(t, `"@message":"serving".*"http":"([^"]+)"`)[1]
			node.log.await(t, `"@message":"ready"`)
			wantOutput(t, nil, []string{"get", "app", "--registry", "saved", "--endpoints", "https://" + address,
				"--ca-file", filepath.Join(dir, "ca.crt"), "--token-file", filepath.Join(data, "admin-token")}, cli.ExitDone, "Café")
		})
	}
}

// newReaderCluster starts a node. It returns the environment of its clients, and the placeholders of a [readingCommand],
// each followed by its value.
func newReaderCluster(t *testing.T) (env, placeholders []string) {
	node := clienttest.New(t)
	target, _ := url.Parse(node.URL)
	proxy := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(target))
	t.Cleanup(proxy.Close)
	env = []string{"TESD_ENDPOINTS=" + node.URL}
	dir := t.TempDir()
	token := tesd(t, env, "token", "create", "admin", "--allow", "admin")
	runIn(t, dir, append([]string{"HOME=" + dir}, env...), []byte(token), "login")
	runIn(t, dir, env, []byte(savedRegistry), "migrate - --registry shared")
	tesd(t, env, "verify", "--history", "--registry", "shared", "--seen", filepath.Join(dir, "seen.json"))
	tesd(t, nil, "cert", "ca", "--dir", dir)
	return env, []string{
		"$TOKEN", token,
		"$LOGINS", readText(t, filepath.Join(dir, ".config", "tesd", "logins.json")),
		"$PROXY_CA", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw})),
		"$PROXY", proxy.URL,
		"$CA_CRT", readText(t, filepath.Join(dir, "ca.crt")),
		"$CA_KEY", readText(t, filepath.Join(dir, "ca.key")),
		"$RECEIPTS", tesd(t, env, "history", "--receipts", "--registry", "shared", "-o", "json"),
		"$SEEN", readText(t, filepath.Join(dir, "seen.json")),
	}
}

// saveFiles writes the files of an archive in a form, and returns their bytes.
func saveFiles(t *testing.T, dir, archive string, form savedForm) map[string][]byte {
	saved := make(map[string][]byte)
	parsed := txtar.Parse([]byte(archive))
	for i, f := range parsed.Files {
		saved[f.Name] = form(string(f.Data))
		parsed.Files[i].Data = saved[f.Name]
	}
	if err := txtar.Write(parsed, dir); err != nil {
		t.Fatal(err)
	}
	return saved
}

// runIn runs a command line in a directory, and returns all that it prints. The command must exit with 0.
func runIn(t *testing.T, dir string, env []string, stdin []byte, command string) string {
	t.Helper()
	return exitsIn(t, cli.ExitDone, dir, env, stdin, command)
}

// exitsIn is like [runIn], but expects the given exit code.
func exitsIn(t *testing.T, want int, dir string, env []string, stdin []byte, command string) string {
	t.Helper()
	var out bytes.Buffer
	a := &cli.App{Environ: env, Dir: dir, Stdin: bytes.NewReader(stdin), Stdout: &out, Stderr: &out}
	if code := a.Run(t.Context(), commands(a), strings.Fields(command)); code != want {
		t.Fatalf("tesd %s exited with %d:\n%s", command, code, &out)
	}
	return out.String()
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
