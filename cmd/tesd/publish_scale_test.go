package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A monorepo is a generated npm workspace with a node of its own.
type monorepo struct {
	tb  testing.TB
	dir string
	env []string
}

type monorepoSize struct{ packages, fixes, changesets int }

// newMonorepo generates tagged packages that depend on each other as a tree, followed by fixes and changesets that take
// turns among them. The packages are in folders of 50.
func newMonorepo(tb testing.TB, size monorepoSize) *monorepo {
	var script importScript
	folder := func(i int) string { return fmt.Sprintf("p/%d/%d", i/50, i) }
	script.commit("chore: start")
	script.file("package.json", `{"name": "root", "private": true, "workspaces": ["p/*/*"]}`)
	script.file("package-lock.json", "{}")
	script.file(folder(0)+"/package.json", `{"name": "p0", "version": "1.0.0"}`)
	for i := 1; i < size.packages; i++ {
		script.file(folder(i)+"/package.json", fmt.Sprintf(`{"name": "p%d", "version": "1.0.0", "dependencies": {"p%d": "~1.0.0"}}`, i, i/2))
	}
	for i := range size.changesets {
		script.file(".changeset/config.json", `{"baseBranch": "main"}`)
		script.file(fmt.Sprintf(".changeset/c%d.md", i), fmt.Sprintf("---\np%d: minor\n---\n\nChange %[1]d\n", i))
	}
	for i := range size.packages {
		script.tag(fmt.Sprintf("p%d@1.0.0", i))
	}
	for i := range size.fixes {
		script.commit(fmt.Sprint("fix: bug ", i))
		script.file(folder(i%size.packages)+"/index.js", fmt.Sprint(i))
	}
	return script.checkOut(tb)
}

// An importScript describes a history for "git fast-import".
type importScript struct {
	strings.Builder
	commits int
}

func (s *importScript) commit(message string) {
	s.commits++
	const format = "commit refs/heads/main\ncommitter Ada <ada@example.com> %d +0000\ndata %d\n%s\n"
	fmt.Fprintf(s, format, 1700000000+s.commits, len(message), message)
}

// file adds a file to the last commit.
func (s *importScript) file(name, text string) {
	fmt.Fprintf(s, "M 644 inline %s\ndata %d\n%s\n", name, len(text), text)
}

// tag names the last commit, which then takes no more files.
func (s *importScript) tag(name string) {
	fmt.Fprintf(s, "reset refs/tags/%s\nfrom refs/heads/main\n", name)
}

func (s *importScript) checkOut(tb testing.TB) *monorepo {
	testenv.Need(tb, "git")
	m := &monorepo{tb, tb.TempDir(), append(gitEnviron(), "PATH="+os.Getenv("PATH"), "TESD_ENDPOINTS="+clienttest.New(tb).URL)}
	m.env = append(m.env, "GOGC=100") // Go's default; otherwise the test binary trades memory for time
	m.run("git", "init", "-q", "-b", "main")
	m.runWithInput(s.String(), "git", "fast-import", "--quiet")
	m.run("git", "pack-refs", "--all")
	m.run("git", "reset", "-q", "--hard")
	return m
}

func (m *monorepo) run(args ...string) (output []byte, took time.Duration) {
	return m.runWithInput("", args...)
}

func (m *monorepo) runWithInput(stdin string, args ...string) (output []byte, took time.Duration) {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdin = m.dir, m.env, strings.NewReader(stdin)
	start := time.Now()
	output, err := cmd.CombinedOutput()
	if err != nil {
		m.tb.Fatalf("%s: %v\n%s", args, err, output)
	}
	return output, time.Since(start)
}

// TestGitProcessesDoNotGrow checks that publishing 60 packages starts no more git processes than publishing two.
func TestGitProcessesDoNotGrow(t *testing.T) {
	testenv.SkipUnlessWide(t)
	var counts []int
	for _, packages := range []int{2, 60} {
		m, trace := newMonorepo(t, monorepoSize{packages: packages, fixes: packages}), filepath.Join(t.TempDir(), "trace")
		m.env = append(m.env, "GIT_TRACE="+trace)
		m.run(commandName, "publish")
		text, err := os.ReadFile(trace)
		if err != nil {
			t.Fatal(err)
		}
		counts = append(counts, bytes.Count(text, []byte("built-in: git")))
		if tags, _ := m.run("git", "tag", "--points-at", "HEAD"); bytes.Count(tags, []byte("@1.0.1\n")) != packages {
			t.Errorf("%d packages have the tags\n%s", packages, tags)
		}
	}
	if counts[0] == 0 || counts[1] > counts[0] {
		t.Errorf("publish ran %v git processes", counts)
	}
}

// BenchmarkPlanAgainstChangesets compares tesd plan with "changeset status", which must be on the PATH.
func BenchmarkPlanAgainstChangesets(b *testing.B) {
	if _, err := exec.LookPath("changeset"); err != nil {
		b.Skip(err)
	}
	m := newMonorepo(b, monorepoSize{packages: 500, changesets: 50})
	m.run(commandName, "record", "--tags")
	var ours, theirs []time.Duration
	for b.Loop() {
		plan, tookPlan := m.run(commandName, "plan")
		status, tookStatus := m.run("changeset", "status")
		for _, output := range [][]byte{plan, status} {
			if !bytes.Contains(output, []byte("p99")) || bytes.Contains(output, []byte("p100")) {
				b.Fatalf("want the packages p0 to p99, got\n%s", output)
			}
		}
		ours, theirs = append(ours, tookPlan), append(theirs, tookStatus)
	}
	median := func(d []time.Duration) float64 { return float64(slices.Sorted(slices.Values(d))[len(d)/2]) }
	b.ReportMetric(median(ours), "ns/op")
	b.ReportMetric(median(theirs)/median(ours), "times-as-fast")
}

// BenchmarkLongNote writes a release with one long note. The time per line should not grow.
func BenchmarkLongNote(b *testing.B) {
	for _, lines := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(lines), func(b *testing.B) {
			m := newMonorepo(b, monorepoSize{packages: 1})
			for b.Loop() {
				message := "fix: one\n\nBREAKING CHANGE: " + strings.Repeat("a line of the note with some words in it\n", lines)
				m.runWithInput(message, "git", "commit", "-q", "--allow-empty", "-F", "-")
				m.run(commandName, "publish")
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*lines), "ns/line")
		})
	}
}

// BenchmarkPlanScale plans checkouts in which no commit is released yet. The time per commit should not grow.
func BenchmarkPlanScale(b *testing.B) {
	for _, packages := range []int{500, 5000} {
		b.Run(fmt.Sprint(packages), func(b *testing.B) {
			m := newMonorepo(b, monorepoSize{packages: packages, fixes: 10 * packages})
			m.run(commandName, "record", "--tags")
			for b.Loop() {
				if plan, _ := m.run(commandName, "plan", "-o", "json"); bytes.Count(plan, []byte(`"bug `)) != 10*packages {
					b.Fatal("the plan lacks notes")
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*10*packages), "ns/commit")
			// The rusage of a direct child would include the memory of this process.
			if _, err := exec.LookPath("time"); err == nil && runtime.GOOS == "linux" {
				output, _ := m.run("time", "-f", "%M", "sh", "-c", commandName+" plan -o json >/dev/null 2>&1")
				var kilobytes float64
				if _, err := fmt.Sscan(string(output), &kilobytes); err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(kilobytes/1000, "peak-MB")
			}
		})
	}
}
