package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
	"github.com/tesd/tesd/internal/wire"
)

// A productSession runs commands in this process, against a node of its own.
type productSession struct {
	testing.TB
	*clienttest.Server
}

// newProductSession creates entities, which are written in YAML's flow style.
func newProductSession(tb testing.TB, entities string) productSession {
	s := productSession{tb, clienttest.New(tb)}
	if code, _, stderr := s.try(s.URL, "entities: "+entities, "apply -"); code != cli.ExitDone {
		tb.Fatal(stderr)
	}
	return s
}

func (s productSession) try(endpoint, stdin, line string) (code int, stdout, stderr string) {
	var out, log bytes.Buffer
	a := &cli.App{Environ: []string{"TESD_ENDPOINTS=" + endpoint}, Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &log}
	code = a.Run(s.Context(), commands(a), strings.Fields(line))
	return code, out.String(), log.String()
}

// run runs commands that must succeed without a warning, and returns their output.
func (s productSession) run(lines ...string) (output string) {
	s.Helper()
	for _, line := range lines {
		code, stdout, stderr := s.try(s.URL, "", line)
		if code != cli.ExitDone || strings.Contains(stderr, "warning") {
			s.Fatalf("tesd %s exited with %d:\n%s", line, code, stderr)
		}
		output += stdout
	}
	return output
}

// describe stores the details of released versions.
func (s productSession) describe(versions []client.DescribedVersion) {
	s.Helper()
	for _, request := range wire.SplitDescribed(versions) {
		if _, err := s.Client().Describe(s.Context(), request); err != nil {
			s.Fatal(err)
		}
	}
}

// proxyThatRefusesWrites returns an endpoint that responds with FORBIDDEN to the writes for which refuses returns true.
func (s productSession) proxyThatRefusesWrites(refuses func(*http.Request) bool) string {
	return s.failingProxy(client.OutcomeRejected, refuses)
}

// failingProxy returns an endpoint at which the writes for which fails returns true end with the given outcome.
func (s productSession) failingProxy(outcome client.Outcome, fails func(*http.Request) bool) string {
	target, err := url.Parse(s.URL)
	if err != nil {
		s.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || !fails(r) {
			forward.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Tes-Request-Id", "1")
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, `{"error": {"code": "FORBIDDEN", "message": "interrupted", "outcome": %q}}`, outcome)
	}))
	s.Cleanup(proxy.Close)
	return proxy.URL
}

// ledger returns the versions of an entity, with what a copy must keep of them.
func (s productSession) ledger(id string) (lines []string) {
	for v, err := range s.Client().Releases(s.Context(), client.ReleasesOptions{EntityID: id, State: "all", Details: true}) {
		if err != nil {
			s.Fatal(err)
		}
		line := v.Version + " taken"
		if v.State == "released" {
			line = fmt.Sprintln(v.Version, v.Ref, v.ReleaseTimestamp, v.Commit, v.Requirements())
		}
		lines = append(lines, line)
	}
	return lines
}

// TestReleaseWithUnknownOutcome checks that if a write after the command has an unknown outcome, tesd advises how to
// finish the release. It must not suggest that write's idempotency key, with which the release would publish another
// version.
func TestReleaseWithUnknownOutcome(t *testing.T) {
	t.Parallel()
	for route, advice := range map[string]string{
		"/commit":   "To finish the release: tesd commit",
		"/contents": "To store them: tesd record shop 1.1.0",
	} {
		s := newProductSession(t, `[{id: shop, currentVersion: "1.0.0"}, {id: db, currentVersion: "1.0.0"}]`)
		endpoint := s.failingProxy(client.OutcomeUnknown, func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, route) })
		file := filepath.Join(t.TempDir(), "contents")
		if err := os.WriteFile(file, []byte("db@1.0.0\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		release := "release minor shop --idempotency-key job --ref c110 --contents " + file + " -- go version"
		code, _, stderr := s.try(endpoint, "", release)
		if code != cli.ExitUnknown || !strings.Contains(stderr, advice) || strings.Contains(stderr, "--idempotency-key") {
			t.Errorf("%s: the exit code is %d, want %d with the advice %q and no key:\n%s", route, code, cli.ExitUnknown, advice, stderr)
		}

		// A rerun of a finished release skips the command, but repeats the writes.
		s.run(release)
		if code, _, stderr := s.try(endpoint, "", release); code != cli.ExitUnknown || strings.Contains(stderr, "--idempotency-key") {
			t.Errorf("%s: the exit code of a rerun is %d, want %d and no key:\n%s", route, code, cli.ExitUnknown, stderr)
		}
	}
}

// TestFromEntityAfterEveryStep checks that "record --from-entity" copies all versions, even if it is interrupted before
// any of its writes and run again.
func TestFromEntityAfterEveryStep(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	for steps := int64(0); ; steps++ {
		s := newProductSession(t, `[{id: auth, currentVersion: "1.7.0"}, {id: identity, currentVersion: "1.7.0"}, {id: db, currentVersion: "1.0.0"}]`)

		// Give auth versions in every state, and delete it. Reservation 6 is that of 1.9.0, and 1.8.0 ends up current.
		origin := client.RecordedVersion{EntityID: "auth", Version: "1.7.0", Ref: "c170", ReleasedAt: noon()}
		if _, err := s.Client().Record(t.Context(), client.RecordRequest{Versions: []client.RecordedVersion{origin}}); err != nil {
			t.Fatal(err)
		}
		s.run("bump minor auth --ref c180", "reserve patch auth --from 1.7.x", "reserve patch auth --from 1.6.0", "reserve minor auth", "abandon 6",
			"bump major auth", "revert auth@2.0.0")
		s.try(s.URL, "db@1.0.0", "record auth 1.8.0 --ref c180 --contents -")
		s.run("delete auth")

		// The proxy lets only the first writes through.
		var writes atomic.Int64
		interrupting := s.proxyThatRefusesWrites(func(*http.Request) bool { return writes.Add(1) > steps })
		code, _, stderr := s.try(interrupting, "", "record identity --from-entity auth")
		if code != cli.ExitDone && !strings.Contains(stderr, "Run this command again") {
			t.Fatalf("after %d steps, the command gives no advice:\n%s", steps, stderr)
		}
		if s.Version("identity") == "1.8.0" && len(s.ledger("identity")) != len(s.ledger("auth")) {
			t.Errorf("after %d steps, identity looks complete, but has only %q", steps, s.ledger("identity"))
		}

		// A second run completes the copy, and a third writes nothing.
		s.run("record identity --from-entity auth")
		if diff := cmp.Diff(s.ledger("auth"), s.ledger("identity")); diff != "" || s.Version("identity") != "1.8.0" {
			t.Errorf("after %d steps and a rerun, identity is at %s (-auth +identity):\n%s", steps, s.Version("identity"), diff)
		}
		for r, err := range s.Client().Reservations(t.Context(), client.ReservationOptions{EntityID: "identity"}) {
			t.Errorf("after %d steps and a rerun, reservation %d is open (%v)", steps, r.Reservation, err)
		}
		readOnly := s.proxyThatRefusesWrites(func(*http.Request) bool { return true })
		if code, _, stderr := s.try(readOnly, "", "record identity --from-entity auth"); code != cli.ExitDone {
			t.Errorf("a third run writes:\n%s", stderr)
		}
		if code == cli.ExitDone {
			return
		}
	}
}

// TestFromEntityKeepsSideBranchAside checks that copying an entity's versions, before or after its deletion, does not
// make the pre-release of a side branch current, although it is the highest.
func TestFromEntityKeepsSideBranchAside(t *testing.T) {
	t.Parallel()
	s := newProductSession(t, `[{id: auth, currentVersion: "1.7.0"}, {id: early, currentVersion: "1.7.0"}, {id: late, currentVersion: "1.7.0"}]`)
	s.run("bump preminor auth --preid rc --ref c180")
	side := client.RecordRequest{
		Versions: []client.RecordedVersion{{EntityID: "auth", Version: "2.0.0-next.0", Ref: "c200"}},
		Source:   &client.Source{Commit: "c200", Side: true},
	}
	if _, err := s.Client().Record(t.Context(), side); err != nil {
		t.Fatal(err)
	}
	s.run("record early --from-entity auth", "delete auth", "record late --from-entity auth")
	for _, id := range []string{"early", "late"} {
		if diff := cmp.Diff(s.ledger("auth"), s.ledger(id)); diff != "" || s.Version(id) != "1.8.0-rc.0" {
			t.Errorf("%s is at %s, want 1.8.0-rc.0 (-auth +%[1]s):\n%[3]s", id, s.Version(id), diff)
		}
	}
}

// TestFromEntityByFormerID checks that --from-entity with a former id also copies the versions released since the
// rename. The copy gets their commits, but does not claim their packages.
func TestFromEntityByFormerID(t *testing.T) {
	t.Parallel()
	s := newProductSession(t, `[{id: auth, currentVersion: "1.7.0"}, {id: part, currentVersion: "1.7.0"}]`)
	s.run("bump minor auth")
	details := client.Details{Commit: "c180", Packages: &[]client.Package{{Ecosystem: "npm", Name: "auth"}}}
	s.describe([]client.DescribedVersion{{EntityID: "auth", Version: "1.8.0", Details: details}})
	s.run("rename auth identity")
	candidate := client.RecordRequest{
		Versions: []client.RecordedVersion{{EntityID: "identity", Version: "2.0.0-rc.0", Ref: "c200"}},
		Source:   &client.Source{Commit: "c200"},
	}
	if _, err := s.Client().Record(t.Context(), candidate); err != nil {
		t.Fatal(err)
	}
	s.run("record identity --from-entity auth", "record part --from-entity auth")
	if got := s.Version("part"); got != "2.0.0-rc.0" {
		t.Errorf("part is at %s, want 2.0.0-rc.0", got)
	}
	if got := s.run("show part@1.8.0 -o json"); strings.Contains(got, `"npm"`) || !strings.Contains(got, "c180") {
		t.Errorf("part should have the commit of identity, but not its package:\n%s", got)
	}
}

// TestShortPinOfFormerID checks that contents can name a component by its former id, and by the short version that its
// scheme allows.
func TestShortPinOfFormerID(t *testing.T) {
	t.Parallel()
	s := newProductSession(t, `[{id: shop, currentVersion: "4.0.0"}, {id: sdk, scheme: pep440, currentVersion: "1.0.0"}]`)
	s.run("rename sdk kit")
	if code, _, stderr := s.try(s.URL, "sdk@1.0", "bump minor shop --ref c410 --contents -"); code != cli.ExitDone {
		t.Errorf("the bump exited with %d:\n%s", code, stderr)
	}
}

// TestTruncatedComparison checks that diff warns if two versions have more notes between them than the node returns at
// once. For one entity, it still lists all releases. For a product that contains it, the list is cut.
func TestTruncatedComparison(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	const releases = 540 // with 16,000 bytes of notes each, they exceed the 8 MiB of one comparison
	s := newProductSession(t, `[{id: shop, currentVersion: "1.0.0"}, {id: auth, currentVersion: "1.0.0"}]`)
	var record client.RecordRequest
	var described []client.DescribedVersion
	details := client.Details{Commit: "c", Notes: "Fixed " + strings.Repeat("x", 16_000)}
	for n := range releases {
		version := fmt.Sprintf("1.%d.0", n+1)
		record.Versions = append(record.Versions, client.RecordedVersion{EntityID: "auth", Version: version})
		described = append(described, client.DescribedVersion{EntityID: "auth", Version: version, Details: details})
	}
	if _, err := s.Client().Record(t.Context(), record); err != nil {
		t.Fatal(err)
	}
	s.describe(described)
	latest := "auth@" + s.Version("auth")
	s.try(s.URL, "auth@1.0.0", "record shop 1.0.0 --ref c100 --contents -")
	s.try(s.URL, latest, "bump minor shop --ref c110 --contents -")
	for _, test := range []struct {
		points, warning string
		complete        bool
	}{
		{points: "auth@1.0.0 " + latest, warning: "too many versions to check for lost hotfixes", complete: true},
		{points: "shop@1.0.0 shop@1.1.0", warning: "incomplete, because there is too much to list", complete: false},
	} {
		code, stdout, stderr := s.try(s.URL, "", "diff -o markdown "+test.points)
		if code != cli.ExitDone || !strings.Contains(stdout, test.warning) || strings.Count(stderr, test.warning) != 1 {
			t.Errorf("diff %s exited with %d, want 0 and %q in both outputs:\n%.200s\n%s", test.points, code, test.warning, stdout, stderr)
		}
		if got := strings.Count(stdout, "Fixed"); (got == releases) != test.complete {
			t.Errorf("diff %s lists %d of %d releases", test.points, got, releases)
		}
	}
}

// TestReleaseThatCannotStoreContents checks that a rerun which fails to add contents to a committed version prints a
// command that stores them.
func TestReleaseThatCannotStoreContents(t *testing.T) {
	testenv.Need(t, "true")
	t.Parallel()
	s := newProductSession(t, `[{id: shop, currentVersion: "4.0.0"}, {id: auth, currentVersion: "1.7.2"}]`)
	pins := filepath.Join(t.TempDir(), "pins")
	if err := os.WriteFile(pins, []byte("auth@1.7.2"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.try(s.URL, "", "release minor shop --ref c410 --idempotency-key k -- true")
	endpoint := s.proxyThatRefusesWrites(func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/contents") })
	code, _, stderr := s.try(endpoint, "", "release minor shop --ref c410 --idempotency-key k --contents "+pins+" -- true")
	advice := regexp.MustCompile(`To store them: tesd (.*)`).FindStringSubmatch(stderr)
	if code != cli.ExitNotAllowed || advice == nil {
		t.Fatalf("the release exited with %d:\n%s", code, stderr)
	}
	s.run(advice[1])
	if got := s.run("versions shop --contains auth@1.7.2 --range 4.1 -o version"); got != "4.1.0\n" {
		t.Errorf("auth is in %q, want 4.1.0", got)
	}
}

// TestContentsAfterManualCommit checks that the advice of a release that could not commit leads to its own contents,
// even if another run has replaced them.
func TestContentsAfterManualCommit(t *testing.T) {
	testenv.Need(t, "true")
	t.Parallel()
	s := newProductSession(t, `[{id: shop, currentVersion: "4.0.0"}, {id: auth, currentVersion: "1.7.2"}, {id: web, currentVersion: "2.0.0"}]`)
	pins := filepath.Join(t.TempDir(), "pins")
	if err := os.WriteFile(pins, []byte("auth@1.7.2"), 0o600); err != nil {
		t.Fatal(err)
	}
	const request = " minor shop --ref c410 --idempotency-key k --contents "

	// The proxy refuses the commit.
	endpoint := s.proxyThatRefusesWrites(func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/commit") })
	_, _, stderr := s.try(endpoint, "", "release"+request+pins+" -- true")
	advice := regexp.MustCompile(`To finish the release: tesd (.*)\nAfter that step, store its contents: tesd (.*)`).FindStringSubmatch(stderr)
	if advice == nil {
		t.Fatalf("the release does not advise storing its contents:\n%s", stderr)
	}

	// Another run with the same key stores other contents.
	if code, _, stderr := s.try(s.URL, "web@2.0.0", "reserve"+request+"-"); code != cli.ExitDone {
		t.Fatalf("the other run exited with %d:\n%s", code, stderr)
	}

	// The advised record notices the difference, and works with --replace.
	commit, record := advice[1], advice[2]
	s.run(commit)
	if code, _, stderr := s.try(s.URL, "", record); code == cli.ExitDone || !strings.Contains(stderr, "--replace") {
		t.Errorf("the record exited with %d, want a refusal that names --replace:\n%s", code, stderr)
	}
	s.run(record + " --replace --reason rerun")
	if got := s.run("versions shop --contains auth@1.7.2 --range 4.1 -o version"); got != "4.1.0\n" {
		t.Errorf("auth is in %q, want 4.1.0", got)
	}
}

// TestContentsAfterFailedCommand checks that a release whose command failed prints two commands that commit it with its
// contents, in case it was published after all.
func TestContentsAfterFailedCommand(t *testing.T) {
	testenv.Need(t, "false")
	t.Parallel()
	s := newProductSession(t, `[{id: shop, currentVersion: "4.0.0"}, {id: auth, currentVersion: "1.7.2"}]`)
	pins := filepath.Join(t.TempDir(), "pins")
	if err := os.WriteFile(pins, []byte("auth@1.7.2"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, _, stderr := s.try(s.URL, "", "release minor shop --ref c410 --idempotency-key k --contents "+pins+" -- false")
	advice := regexp.MustCompile(`published after all: tesd (.*)\nAfter that step, store its contents: tesd (.*)`).FindStringSubmatch(stderr)
	if advice == nil {
		t.Fatalf("the release does not advise storing its contents:\n%s", stderr)
	}
	s.run(advice[1], advice[2])
	if got := s.run("versions shop --contains auth@1.7.2 --range 4.1 -o version"); got != "4.1.0\n" {
		t.Errorf("auth is in %q, want 4.1.0", got)
	}
}

// TestPatternsForPins checks that each pattern in the guide to products changes only the version in its example. A row
// of that table has a file's name, its text and the pattern.
func TestPatternsForPins(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/registry/products.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)^\\| `(.+?)` \\| `(.+)` \\| `(.+)` \\|$").FindAllStringSubmatch(string(page), -1)
	if len(rows) == 0 {
		t.Fatal("the page has no patterns")
	}
	for _, row := range rows {
		dir, name, text := t.TempDir(), row[1], strings.ReplaceAll(row[2], "`<br>`", "\n")+"\n"
		files, err := json.Marshal([]map[string]string{{"path": name, "pattern": row[3]}})
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		newProductSession(t, fmt.Sprintf(`[{"id": "auth", "currentVersion": "1.7.3", "files": %s}]`, files)).run("stamp auth --root " + dir)
		got, err := os.ReadFile(filepath.Join(dir, name))
		if want := strings.Replace(text, "1.7.2", "1.7.3", 1); err != nil || string(got) != want {
			t.Errorf("%s has %q (%v), want %q", name, got, err, want)
		}
	}
}

// newDiamonds returns a registry in which top contains a0 and b0, each of those contains a1 and b1, and so on. The last two contain
// auth. top also contains web.
func newDiamonds(tb testing.TB, depth int) productSession {
	entities := []string{"top", "auth", "web"}
	pins := map[string][]string{"top": {"a0", "b0", "web"}}
	for i := range depth {
		below := []string{fmt.Sprint("a", i+1), fmt.Sprint("b", i+1)}
		if i == depth-1 {
			below = []string{"auth"}
		}
		for _, id := range []string{fmt.Sprint("a", i), fmt.Sprint("b", i)} {
			entities = append(entities, id)
			pins[id] = below
		}
	}
	const version = `, currentVersion: "1.0.0"}`
	s := newProductSession(tb, "[{id: "+strings.Join(entities, version+", {id: ")+version+"]")
	var described []client.DescribedVersion
	for id, components := range pins {
		var requires []client.Requirement
		for _, name := range components {
			requires = append(requires, client.Requirement{Ecosystem: wire.ContentsEcosystem, Name: name, Range: "1.0.0"})
		}
		described = append(described, client.DescribedVersion{EntityID: id, Version: "1.0.0", Commit: "c", Requires: &requires})
	}
	s.describe(described)
	return s
}

// TestSearchInDiamonds checks that a search for a component ends although a product has a billion paths. The product top has 30
// levels of two components, each of which contains both of the next level. All those paths lead to auth, and a response lists at
// most 16. None of them leads to web, which top contains directly.
func TestSearchInDiamonds(t *testing.T) {
	t.Parallel()
	s := newDiamonds(t, 30)
	for component, want := range map[string]string{"auth": "16 paths, more: true", "web": "1 paths, more: false"} {
		var found client.ContainingResponse
		if err := json.Unmarshal([]byte(s.run("versions top -o json --contains "+component+"@1")), &found); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%d paths, more: %t", len(found.Releases[0].Paths), found.Releases[0].MorePaths); got != want {
			t.Errorf("the search for %s found %s, want %s", component, got, want)
		}
	}
}

// BenchmarkContainsInDiamonds searches all 61 products of diamonds that are 30 deep.
func BenchmarkContainsInDiamonds(b *testing.B) {
	s := newDiamonds(b, 30)
	for b.Loop() {
		s.run("versions --contains auth@1 -o version")
	}
}

// TestLabelAmongOtherWrites checks that "tesd label" loses no change if another write gets in between its read and its
// write.
func TestLabelAmongOtherWrites(t *testing.T) {
	t.Parallel()
	s := newProductSession(t, `[{id: auth, currentVersion: "1.0.0"}]`)
	node, err := url.Parse(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	var rivals atomic.Int32 // how many more writes get in between
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && rivals.Load() > 0 {
			s.try(s.URL, "", fmt.Sprintf("label auth rival=%d", rivals.Add(-1)))
		}
		httputil.NewSingleHostReverseProxy(node).ServeHTTP(w, r)
	}))
	defer proxy.Close()

	// It tries again after each of two rivals. They set the label rival to 1 and then to 0.
	rivals.Store(2)
	if code, _, stderr := s.try(proxy.URL, "", "label auth owner=accounts"); code != cli.ExitDone {
		t.Fatalf("the command exited with %d:\n%s", code, stderr)
	}
	if got := s.run("list --label owner=accounts --label rival=0"); !strings.Contains(got, "1 entity") {
		t.Errorf("a change was lost:\n%s", s.run("get auth"))
	}

	// If the rivals never stop, it gives up with a conflict.
	if !testenv.Long() {
		return
	}
	rivals.Store(1 << 20)
	code, _, stderr := s.try(proxy.URL, "", "label auth owner- --timeout 3s")
	if got := s.run("get auth"); code != cli.ExitConflict || !strings.Contains(got, "accounts") {
		t.Errorf("the command exited with %d, want 4 and no change:\n%s%s", code, stderr, got)
	}
}

// BenchmarkContains searches 500 and 5,000 versions of a product with twelve components, and reports the ratio of the times.
func BenchmarkContains(b *testing.B) {
	sessions := []productSession{newLargeProduct(b, 500), newLargeProduct(b, 5000)}
	var times [2][]time.Duration
	for b.Loop() {
		for i, s := range sessions {
			began := time.Now()
			if got := s.run("versions shop --contains service0@1.0.7 -o version"); got != "1.7.0\n" {
				b.Fatalf("the search found %q", got)
			}
			times[i] = append(times[i], time.Since(began))
		}
	}
	median := func(all []time.Duration) float64 { return slices.Sorted(slices.Values(all))[len(all)/2].Seconds() }
	b.ReportMetric(median(times[0]), "s/500")
	b.ReportMetric(median(times[1]), "s/5000")
	b.ReportMetric(median(times[1])/median(times[0]), "ratio")
}

func newLargeProduct(b *testing.B, versions int) productSession {
	s := newProductSession(b, `[{id: shop, currentVersion: "1.0.0"}, {id: service0, currentVersion: "1.0.0"}]`)
	var record client.RecordRequest
	var described []client.DescribedVersion
	for n := range versions {
		var requires []client.Requirement
		for i := range 12 {
			component := client.Package{Ecosystem: wire.ContentsEcosystem, Name: fmt.Sprint("service", i)}
			requires = append(requires, client.Requirement{Package: component, Range: fmt.Sprint("1.0.", n)})
		}
		version := fmt.Sprintf("1.%d.0", n)
		record.Versions = append(record.Versions, client.RecordedVersion{EntityID: "shop", Version: version})
		described = append(described, client.DescribedVersion{EntityID: "shop", Version: version, Commit: "c", Requires: &requires})
	}
	c := s.Client()
	if _, err := c.Record(b.Context(), record); err != nil {
		b.Fatal(err)
	}
	s.describe(described)
	return s
}
