//go:build unix

package e2e_test

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

var (
	publishJobs   = flag.Int("publish.jobs", testenv.Scale(30, 30, 80), "number of faulty jobs with --push in TestPublishUnderFaults")
	publishBinary = flag.String("publish.binary", "", "tesd binary for TestPublishUnderFaults (default built from this checkout)")
	publishSeed   = flag.Uint64("publish.seed", 1, "seed of TestPublishUnderFaults")
)

const (
	jobsPerProject     = 20 // keeps the histories short, and tests often that ordinary jobs finish everything
	jobsPerLeader      = 60 // leases start anew with each leader, so elections must be rare enough for them to expire
	concurrentProjects = 4
)

// TestPublishUnderFaults checks what docs/releasing/failures.md promises while real publish processes are killed, paused or made
// to fail, and leaders are killed. No version may be uploaded with two contents, and one ordinary job on each branch must then
// finish everything. With --push, the ledger, the stand-in package index, the tags and the changelogs must agree in the end. About
// a fifth of the projects publish without --push.
func TestPublishUnderFaults(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	s := newStage(t, e2e.New(t, cmp.Or(*publishBinary, binary)))
	var (
		group    sync.WaitGroup
		slots    = make(chan struct{}, concurrentProjects)
		ended    = make(chan struct{})
		progress = make(chan struct{}, 1)
		projects = max(3, *publishJobs/jobsPerProject)
	)
	for i := range projects + max(1, projects/4) {
		group.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			p := newProject(s, i, i < projects)
			for faulty := 0; faulty*projects < *publishJobs && !t.Failed(); {
				faulty += p.storm()
				select {
				case progress <- struct{}{}:
				default:
				}
			}
			if p.settle(); p.push {
				p.check()
			}
		})
	}
	go func() {
		group.Wait()
		close(ended)
	}()
	kills := 0
	for {
		select {
		case <-ended:
			t.Logf("%d faulty jobs with --push and %d without, %d leaders killed, %d versions uploaded, faults by step: %v",
				s.pushing.Load(), s.plain.Load(), kills, s.uploaded.Load(), s.faults)
			return
		case <-progress:
		}
		// The first leader is killed after six jobs, so that even a short run has an election.
		if due := int(s.pushing.Load()+jobsPerLeader-6) / jobsPerLeader; kills < due {
			s.cluster.Ready()
			leader := s.cluster.Leader()
			s.cluster.Kill(leader)
			s.cluster.Leader()
			s.cluster.Start(leader)
			kills++
		}
	}
}

// A project is a repository with three packages, a main and a hotfix branch, its own registry and its own package index.
type project struct {
	*stage
	name, dir      string
	push           bool
	usesChangesets bool // instead of commits
	rng            *rand.Rand
	notes          []note
	clones         atomic.Int64

	mu        sync.Mutex
	trees     map[string]string        // of the index, by PACKAGE@VERSION
	uploaders map[string][]*publishJob // by PACKAGE@VERSION
	latest    map[string]string        // the highest upload, by branch and package
	log       strings.Builder
}

// A note is the text of a change, and also the name of a file that it adds.
type note struct{ text, branch, pkg string }

func packages() map[string]string {
	return map[string]string{"core": ``, "util": `"core": "^1.0.0"`, "app": `"core": "^1.0.0", "util": "^1.0.0"`}
}

func newProject(s *stage, i int, push bool) *project {
	p := &project{
		stage: s, name: fmt.Sprint("project-", i), dir: s.t.TempDir(), push: push, usesChangesets: i%2 == 1,
		rng: rand.New(rand.NewPCG(*publishSeed, uint64(i))), trees: make(map[string]string), latest: make(map[string]string),
		uploaders: make(map[string][]*publishJob),
	}
	p.sh(".", "git init -q --bare -b main remote.git && git init -q -b main dev && git -C dev remote add origin ../remote.git")
	p.write("remote.git/hooks/pre-receive", "#!/bin/bash\n"+stepFunction+"step before-push")
	p.write("remote.git/hooks/post-receive", "#!/bin/bash\n"+stepFunction+"step after-push")
	p.write("dev/package.json", `{"private": true, "workspaces": ["p/*"]}`)
	prepare := stepFunction + "step prepare\n"
	if i%3 == 2 { // no two runs build the same tree
		prepare += `echo "$JOB" > built-by`
	}
	p.write("dev/prepare.sh", prepare)
	p.write("dev/tesd.yaml", "prepare: bash -e prepare.sh\n")
	if p.usesChangesets {
		p.write("dev/.changeset/config.json", "{}")
	}
	for name, dependencies := range packages() {
		p.write("dev/p/"+name+"/package.json", fmt.Sprintf(`{"name": %q, "version": "1.0.0", "dependencies": {%s}}`, name, dependencies))
	}
	p.sh("dev", "git add -A && git commit -qm start && for p in $(ls p); do git tag $p@1.0.0; done && git push -q --tags origin main main:hotfix")
	for _, name := range slices.Sorted(maps.Keys(packages())) {
		p.change("main", name, "minor") // which leaves the line 1.0 to the hotfix branch
	}
	p.start(p.clone("main", "HEAD"), nil).wait()
	return p
}

func (p *project) write(name, text string) {
	name = filepath.Join(p.dir, name)
	p.must(os.MkdirAll(filepath.Dir(name), 0o777))
	p.must(os.WriteFile(name, []byte(text), 0o777))
}

// merge adds a random change to a branch.
func (p *project) merge(branch string) {
	scope := pick(p.rng, "patch", "patch", "minor", "minor", "major")
	if branch != "main" {
		scope = "patch"
	}
	p.change(branch, pick(p.rng, slices.Sorted(maps.Keys(packages()))...), scope)
}

func (p *project) change(branch, pkg, scope string) {
	n := note{fmt.Sprintf("note%03d", len(p.notes)), branch, pkg}
	p.notes = append(p.notes, n)
	script := fmt.Sprintf("git fetch -q origin && git checkout -q -B %s origin/%[1]s && touch p/%s/%s", branch, pkg, n.text)
	if p.usesChangesets {
		script += fmt.Sprintf(` && printf -- '---\n"%s": %s\n---\n\n%s\n' > .changeset/%[3]s.md`, pkg, scope, n.text)
	}
	title := map[string]string{"patch": "fix", "minor": "feat", "major": "feat!"}[scope] + ": " + n.text
	p.sh("dev", fmt.Sprintf("%s && git add -A && git commit -qm '%s' && until git push -q origin %s; do git pull -q --rebase origin %[3]s || exit; done", script, title, branch))
	p.logf("merged %s, a %s of %s on %s", n.text, scope, pkg, branch)
}

func pick[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

// storm merges a change and runs jobs with one random fault. It returns the number of jobs.
func (p *project) storm() (jobs int) {
	branch := pick(p.rng, "main", "main", "main", "hotfix")
	for range 1 + p.rng.IntN(2) {
		p.merge(branch)
	}
	first := p.clone(branch, "HEAD")
	source := p.sh(first.dir, "git rev-parse HEAD")
	start := func(c checkout, f *fault) *publishJob {
		jobs++
		return p.start(c, f)
	}
	newFault := func(kind faultKind) *fault { return &fault{kind: kind, step: p.rng.IntN(stepsPerJob)} }
	switch kind := pick(p.rng, kill, kill, kill, fail, fail, pause, pause, hold, hold); {
	case p.rng.IntN(10) == 0: // the branch moves on before the job starts
		p.merge(branch)
		start(first, nil).wait()
	case p.rng.IntN(5) == 0:
		twins := []*publishJob{start(first, newFault(pick(p.rng, kill, fail))), start(p.clone(branch, source), nil)}
		twins[0].wait()
		twins[1].wait()
	case kind == pause || kind == hold:
		slow := start(first, newFault(kind))
		slow.await(slow.interrupted)
		if p.rng.IntN(4) > 0 {
			p.merge(branch)
		}
		next := start(p.clone(branch, "HEAD"), nil)
		if kind == hold { // its lease lasts, so the next job cannot end before it
			next.await(next.waiting)
		} else {
			next.wait()
		}
		slow.resume()
		slow.wait()
		next.wait()
	default:
		start(first, newFault(kind)).wait()
	}
	switch p.rng.IntN(4) {
	case 0:
		start(first, newFault(pick(p.rng, kill, fail))).wait()
	case 1:
		start(p.clone(branch, source), newFault(pick(p.rng, kill, fail))).wait()
	}
	if p.push {
		p.pushing.Add(int64(jobs))
	} else {
		p.plain.Add(int64(jobs))
	}
	return jobs
}

// settle runs an ordinary job on each branch, which must finish everything.
func (p *project) settle() {
	p.logf("the faults stop")
	for _, branch := range []string{"main", "hotfix"} {
		if !p.push { // a release commit that cannot be built again needs a later commit
			p.merge(branch)
		}
		if j := p.start(p.clone(branch, "HEAD"), nil); j.wait() != 0 {
			p.errorf("the ordinary %s has failed", j.name)
		}
		if j := p.start(p.clone(branch, "HEAD"), nil); j.wait() != 0 || !strings.Contains(j.output.String(), "Nothing to release") {
			p.errorf("the ordinary job has left work for %s", j.name)
		}
	}
}

// check compares the ledger, the index, the tags and the changelogs.
func (p *project) check() {
	registry, tags := p.registry(p.name), strings.Fields(p.sh("remote.git", "git tag"))
	uploaded := make(map[string]bool)
	for v, err := range registry.Releases(p.t.Context(), client.ReleasesOptions{State: "all"}) {
		p.must(err)
		name := v.EntityID + "@" + v.Version
		if uploaded[name] = v.Uploaded; v.Uploaded && (v.State != "released" || !slices.Contains(tags, name)) {
			p.errorf("%s was uploaded, but it is %s, and the tags are %v", name, v.State, tags)
		}
	}
	for r, err := range registry.Reservations(p.t.Context(), client.ReservationOptions{State: "unfinished"}) {
		p.must(err)
		p.errorf("reservation %d is unfinished", r.Reservation)
	}
	messages := make(map[string]string)
	for _, tag := range slices.DeleteFunc(tags, func(tag string) bool { return strings.HasSuffix(tag, "@1.0.0") }) {
		tree, message, _ := strings.Cut(p.sh("remote.git", fmt.Sprintf("git rev-parse %s^{tree} && git cat-file tag %[1]s", tag)), "\n")
		if messages[tag] = message; !uploaded[tag] || tree != p.trees[tag] {
			p.errorf("tag %s has tree %s; the index has %q, and the cluster has recorded an upload: %v", tag, tree, p.trees[tag], uploaded[tag])
		}
	}
	for _, n := range p.notes {
		var tagged, listed []string
		for tag, message := range messages {
			if strings.Contains(message, n.text) {
				tagged = append(tagged, tag)
			}
		}
		for section := range strings.SplitSeq(p.sh("remote.git", fmt.Sprintf("git show %s:p/%s/CHANGELOG.md", n.branch, n.pkg)), "\n## ") {
			if strings.Contains(section, n.text) {
				listed = append(listed, n.pkg+"@"+strings.Fields(section)[0])
			}
		}
		// A late upload has the same notes as the release that has superseded it.
		tagged = slices.DeleteFunc(tagged, func(tag string) bool { return !slices.Contains(listed, tag) && p.wasUploadedLate(tag) })
		if len(listed) != 1 || !slices.Equal(tagged, listed) {
			p.errorf("the changelog has %s under %v, and the tags under %v", n.text, listed, tagged)
		} else if p.sh("remote.git", fmt.Sprintf("git ls-tree %s p/%s/%s", tagged[0], n.pkg, n.text)) == "" {
			p.errorf("%s lists %s, but lacks its change", tagged[0], n.text)
		}
	}
}

// wasUploadedLate reports whether a job has uploaded a version, and then found its release superseded. All jobs must have exited.
func (p *project) wasUploadedLate(name string) bool {
	return slices.ContainsFunc(p.uploaders[name], func(j *publishJob) bool { return strings.Contains(j.output.String(), "has superseded") })
}

// upload is the package index. Like a real one, it refuses a version that it has, which a rerun treats as success.
func (p *project) upload(j *publishJob, pkg, version, tree string, rerun bool) (ok bool) {
	p.mu.Lock()
	name, line := pkg+"@"+version, j.branch+" "+pkg
	p.uploaders[name] = append(p.uploaders[name], j)
	earlier, exists := p.trees[name]
	highest := p.latest[line]
	backwards := !exists && slices.Compare(numbers(version), numbers(highest)) < 0
	if !exists {
		p.trees[name] = tree
		p.uploaded.Add(1)
	}
	if !exists && !backwards {
		p.latest[line] = version
	}
	p.mu.Unlock()
	if exists && earlier != tree {
		p.errorf("%s has uploaded %s from tree %s, but the index has it from %s", j.name, name, tree, earlier)
	}
	if backwards && p.push && !j.confirmed.Load() {
		p.errorf("%s has uploaded %s after %s without confirming its lease", j.name, name, highest)
	}
	return !exists || rerun
}

func numbers(version string) []int {
	parts := make([]int, 3)
	fmt.Sscanf(version, "%d.%d.%d", &parts[0], &parts[1], &parts[2]) // all zero for no version
	return parts
}

func (p *project) logf(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(&p.log, "# "+format+"\n", args...)
}

// errorf fails the test, and shows what has happened in the project since its last error.
func (p *project) errorf(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.t.Errorf("%s: %s\n%s", p.name, fmt.Sprintf(format, args...), &p.log)
	p.log.Reset()
}
