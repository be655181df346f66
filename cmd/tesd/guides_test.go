package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/testenv"
)

var renovate = flag.String("renovate", "", "run the Renovate recipe with this `program`")

// guide is a page of the manual, with a node and a directory to follow it in.
type guide struct {
	t        *testing.T
	blocks   map[string]string // the code blocks, concatenated by language
	url, dir string
	registry string // the one that the page tells its readers to select, if any
}

// openGuide reads a page, and saves each code block that starts with a file name in a comment.
func openGuide(t *testing.T, page string) *guide {
	t.Parallel()
	if err := exec.Command("bash", "-c", "type jq curl").Run(); err != nil {
		testenv.Missing(t, "bash, jq and curl")
	}
	text, err := os.ReadFile("../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	g := &guide{t: t, blocks: make(map[string]string), url: clienttest.New(t, clienttest.WithClock(noon)).URL, dir: t.TempDir()}
	if m := regexp.MustCompile("`export TESD_REGISTRY=(\\w+)`").FindSubmatch(text); m != nil {
		g.registry = string(m[1])
	}
	for _, m := range regexp.MustCompile("(?s)```(\\w+)\n((?:# (\\S+)\n)?.*?)```").FindAllStringSubmatch(string(text), -1) {
		if g.blocks[m[1]] += m[2]; m[3] != "" {
			g.write(m[3], m[2])
		}
	}
	g.write("tesd", "#!/bin/sh\nexec "+commandName+` "$@"`)
	return g
}

func (g *guide) write(name, text string) {
	syscall.ForkLock.RLock() // a child of a parallel test must not inherit the open file, or it cannot be executed
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(filepath.Join(g.dir, name), []byte(text), 0o700); err != nil {
		g.t.Fatal(err)
	}
}

func (g *guide) command(script string) *exec.Cmd {
	c := exec.CommandContext(g.t.Context(), "bash", "-eo", "pipefail", "-c", script)
	c.Dir, c.Stderr = g.dir, new(bytes.Buffer)
	c.Env = []string{"PATH=" + g.dir + ":" + os.Getenv("PATH"), "HOME=" + g.dir, "TESD_ENDPOINTS=" + g.url, "TESD_FORCE_TTY=80", "GORACE=atexit_sleep_ms=0"}
	c.Env = append(c.Env, "TESD_REGISTRY="+g.registry)
	return c
}

func (g *guide) run(script string) string {
	g.t.Helper()
	c := g.command(script)
	out, err := c.Output()
	if err != nil {
		g.t.Fatalf("%s: %v\n%s%s", script, err, out, c.Stderr)
	}
	return string(out)
}

// follow runs the commands of the console blocks, and compares their output with the page.
func (g *guide) follow() {
	steps := regexp.MustCompile(`(?m)^\$ `).Split(g.blocks["console"], -1)[1:]
	if len(steps) == 0 {
		g.t.Fatal("the page has no commands")
	}
	for _, step := range steps {
		command, want, _ := strings.Cut(step, "\n")
		if diff := cmp.Diff(want, g.run(command)); diff != "" {
			g.t.Errorf("%s (-page +output):\n%s", command, diff)
		}
	}
}

// TestGuideToBuildNumbers checks that the guide's commands print what it shows, and that four parallel jobs for one
// commit all get the next build number. That is 45, because the guide leaves the counter at 44.
func TestGuideToBuildNumbers(t *testing.T) {
	g := openGuide(t, "registry/build-numbers.md")
	g.follow()
	g.write("gradlew", "#!/bin/sh\necho $2")
	matrix := g.run("GITHUB_SHA=c0ffee1; for job in 1 2 3 4; do (" + g.blocks["sh"] + ") & done; wait")
	if want := strings.Repeat("-PversionCode=45\n", 4); matrix != want {
		t.Errorf("the jobs of a matrix built\n%swant\n%s", matrix, want)
	}
}

// TestGuideToHotfixes checks that the guide's commands print what it shows.
func TestGuideToHotfixes(t *testing.T) {
	openGuide(t, "registry/hotfixes.md").follow()
}

// TestGuideToCalendarVersions checks that the guide's commands print what it shows.
func TestGuideToCalendarVersions(t *testing.T) {
	openGuide(t, "registry/calendar-versions.md").follow()
}

// TestGuideToRenovate checks that the guide's configuration for Renovate leads to a list with the released versions,
// and without the reserved 5.3.0.
func TestGuideToRenovate(t *testing.T) {
	g := openGuide(t, "registry/following-releases.md")
	g.follow()
	g.run("tesd bump minor @acme/ui; tesd reserve minor @acme/ui") // the guide has created it at 5.1.0
	config := strings.ReplaceAll(g.blocks["json"], "https://tesd.example", g.url)
	g.write("renovate.json", config)

	// Do as Renovate does: find the package's name with the pattern, and put it into the URL.
	pattern := regexp.MustCompile(g.run("jq -j '.customManagers[0].matchStrings[0]' renovate.json"))
	name := pattern.FindStringSubmatch(g.blocks["yaml"])[pattern.SubexpIndex("depName")]
	source := strings.Replace(g.run("jq -j .customDatasources.tesd.defaultRegistryUrlTemplate renovate.json"),
		"{{encodeURIComponent packageName}}", url.QueryEscape(name), 1)
	type release struct {
		Version          string
		ReleaseTimestamp time.Time
	}
	var got struct{ Releases []release }
	err := json.Unmarshal([]byte(g.run("curl -fsS '"+source+"'")), &got)
	if diff := cmp.Diff([]release{{"5.2.0", noon()}, {"5.1.0", noon()}}, got.Releases); err != nil || diff != "" {
		t.Errorf("the datasource (-want +got): %v\n%s", err, diff)
	}

	// With the flag -renovate, the real program must find the update too.
	if *renovate == "" {
		return
	}
	log := g.run(`token=$(tesd token create renovate --allow read)
		tesd token create admin --allow admin; tesd token revoke anonymous
		export LOG_LEVEL=debug RENOVATE_BASE_DIR=` + t.TempDir() + ` RENOVATE_HOST_RULES='[{"matchHost":"127.0.0.1","token":"'$token'"}]'
		` + *renovate + ` --platform=local --enabled-managers=custom.regex`)
	if !strings.Contains(log, `"newValue": "5.2.0"`) {
		t.Errorf("Renovate did not find the update:\n%s", log)
	}
}

// TestGuideToChat checks that the guide's script posts a release and a hotfix once each, but no reservation, although
// the chat is down at first. The guide creates @acme/ui at 5.1.0, and the chat answers every path but /up with 404.
func TestGuideToChat(t *testing.T) {
	g, posts := openGuide(t, "registry/following-releases.md"), newTranscript()
	mux := http.NewServeMux()
	mux.HandleFunc("/up", func(_ http.ResponseWriter, r *http.Request) { io.Copy(posts, r.Body) })
	chat := httptest.NewServer(mux)
	defer chat.Close()
	g.follow()

	// Run only the script's preparation, so that the release happens while nothing is watching.
	g.run(`eval "$(grep -v ^exec announce.sh)"
		tesd release minor @acme/ui -- true; tesd reserve major @acme/ui`)
	if g.command("WEBHOOK="+chat.URL+"/down exec sh announce.sh").Run() == nil {
		t.Fatal("a failed post went unnoticed")
	}
	service := g.command("WEBHOOK=" + chat.URL + "/up exec sh announce.sh")
	if err := service.Start(); err != nil {
		t.Fatal(err)
	}
	defer service.Wait()
	defer service.Process.Signal(syscall.SIGTERM)
	g.run("tesd bump patch @acme/ui --from 5.1.x")
	posts.await(t, `^{"text":"anonymous released @acme/ui 5.2.0"}{"text":"anonymous released @acme/ui 5.1.1"}$`)
}
