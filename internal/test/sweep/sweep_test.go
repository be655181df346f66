package sweep

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) {
	testenv.KeepFilesInMemory()
	testenv.Run(m)
}

// sampleStep is the distance between the calls that the long run fails. Each scenario starts at another one.
const sampleStep = 20

// TestSweep checks that no failed call makes a job do anything that it would not have done otherwise.
func TestSweep(t *testing.T) {
	testenv.SkipUnlessLong(t)
	testenv.DependOnSources(t)
	tesd, cleanup := testenv.Command()
	t.Cleanup(cleanup)
	bin := installPrograms(t, tesd)
	for offset, s := range scenarios() {
		t.Run(s.name, func(t *testing.T) {
			j := newJudge(t, bin, s)
			for i, c := range j.clean.calls {
				if !testenv.Full() && (i+offset)%sampleStep != 0 {
					continue
				}
				t.Run(strings.ReplaceAll(c.String(), "/", "."), func(t *testing.T) {
					t.Parallel()
					must(t, j.sweepCall(t, c))
				})
			}
		})
	}
}

// TestPlantedBugs checks that the sweep finds an error that tesd swallows.
func TestPlantedBugs(t *testing.T) {
	testenv.SkipUnlessFull(t)
	testenv.DependOnSources(t)
	for _, bug := range []struct {
		name, file, right, wrong string
		scenario, kind, verdict  string
	}{
		{
			name: "a failed merge-base means no",
			file: "git/log.go", right: "return err == nil, err", wrong: "return err == nil, nil",
			scenario: "push with npm", kind: "git merge-base --is-ancestor", verdict: "it lacks:\nupload core@1.1.0",
		},
		{
			name: "a failed push is a refusal",
			file: "git/refusal.go", right: "isDenied && ", wrong: "isDenied || ",
			scenario: "prepared versions", kind: "git push --quiet", verdict: "without a mark",
		},
		{
			name: "a failed look-up means absent",
			file: "publish/upload/node_catalog.go", right: "failedWith(err, nodeAbsent)", wrong: "err != nil",
			scenario: "version in the index", kind: "npm view --json", verdict: "upload ui@1.1.0",
		},
	} {
		t.Run(bug.name, func(t *testing.T) {
			bin := installPrograms(t, buildWith(t, bug.file, bug.right, bug.wrong))
			i := slices.IndexFunc(scenarios(), func(s scenario) bool { return s.name == bug.scenario })
			j := newJudge(t, bin, scenarios()[i])
			var found error
			for _, c := range j.clean.calls {
				if c.kind == bug.kind {
					found = errors.Join(found, j.sweepCall(t, c))
				}
			}
			if found == nil || !strings.Contains(found.Error(), bug.verdict) {
				t.Errorf("the sweep finds %v, want %q", found, bug.verdict)
			}
		})
	}
}

// buildWith returns a build of tesd in which one text in a file of the release tool is replaced.
func buildWith(t *testing.T, file, right, wrong string) string {
	original, err := filepath.Abs("../../../cmd/tesd/internal/release/" + file)
	must(t, err)
	source, err := os.ReadFile(original)
	must(t, err)
	if n := strings.Count(string(source), right); n != 1 {
		t.Fatalf("%s has %q %d times, want once", file, right, n)
	}
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/planted.go", []byte(strings.Replace(string(source), right, wrong, 1)), 0o666))
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{original: dir + "/planted.go"}})
	must(t, err)
	must(t, os.WriteFile(dir+"/overlay.json", overlay, 0o666))
	build := exec.Command("go", "build", "-buildvcs=false", "-overlay", dir+"/overlay.json", "-o", dir+"/tesd", "../../../cmd/tesd")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return dir + "/tesd"
}

// A judge compares the faulty runs of a scenario with its clean run.
type judge struct {
	scenario
	bin     string
	initial []string // the facts before the job
	clean   outcome
}

func newJudge(t *testing.T, bin string, s scenario) *judge {
	w := newWorld(t, bin, s)
	j := &judge{scenario: s, bin: bin, initial: w.facts()}
	j.clean = w.run(fault{})
	uploads := strings.Join(w.sh("cut -d ' ' -f 2 ../uploads | sort"), " ")
	if j.clean.code != s.code || uploads != s.uploads {
		t.Fatalf("the clean run exits with %d and leaves the uploads %q, want %d and %q:\n%s", j.clean.code, uploads, s.code, s.uploads, j.clean.output)
	}
	return j
}

// sweepCall fails a call in each mode that can make a difference, and returns what is wrong.
func (j *judge) sweepCall(t *testing.T, c call) error {
	hasSurvived, err := j.try(t, fault{c, once})
	if hasSurvived {
		_, lastingErr := j.try(t, fault{c, lasting})
		err = errors.Join(err, lastingErr)
	}
	if c.isWrite() {
		_, afterErr := j.try(t, fault{c, afterEffect})
		err = errors.Join(err, afterErr)
	}
	return err
}

// try runs the job with a fault in a new world. It reports whether the job exits as the clean run does, and what is wrong.
func (j *judge) try(t *testing.T, f fault) (hasSurvived bool, err error) {
	w := newWorld(t, j.bin, j.scenario)
	got := w.run(f)
	if !slices.Contains(got.calls, f.call) {
		t.Fatalf("the job has not made the call %s:\n%s", f.call, got.output)
	}
	if err = j.check(w, got); err != nil {
		err = fmt.Errorf("%s fails (%s), and the job exits with %d after printing:\n%s%w", f.call, f.mode, got.code, got.output, err)
	}
	return got.code == j.code, err
}

// check returns an error if a faulty run or its rerun breaks one of the rules in the package's comment.
func (j *judge) check(w *world, got outcome) error {
	excuses := []string{j.mayDiffer}
	if got.code != 0 {
		excuses = append(excuses, j.mayDifferIfFailed)
	}
	if err := j.compare(got, excuses); err != nil {
		return err
	}
	if j.needsMark && len(w.sh("cat ../uploads")) > 0 && len(w.sh("git -C ../remote for-each-ref refs/tesd")) == 0 {
		return errors.New("it has uploaded without a mark")
	}
	if got.code == 0 || j.code != 0 { // nothing is left to do
		return nil
	}
	rerun := w.rerun()
	if err := j.compare(rerun, excuses); err != nil || rerun.code != 0 {
		return errors.Join(fmt.Errorf("its rerun exits with %d after printing:\n%s", rerun.code, rerun.output), err)
	}
	return nil
}

// compare returns an error if a job has done more than the clean run, or has succeeded with less. It ignores the facts
// that match one of the excuses.
func (j *judge) compare(got outcome, excuses []string) error {
	extra := without(got.facts, slices.Concat(j.initial, j.clean.facts))
	missing := without(j.clean.facts, got.facts)
	for _, pattern := range without(excuses, []string{""}) {
		isExcused := regexp.MustCompile(pattern).MatchString
		extra = slices.DeleteFunc(extra, isExcused)
		missing = slices.DeleteFunc(missing, isExcused)
	}
	switch {
	case strings.Contains(got.output, "\ngoroutine "):
		return errors.New("it has panicked")
	case len(extra) > 0:
		return fmt.Errorf("unlike the clean run, it leaves:\n%s", strings.Join(extra, "\n"))
	case got.code == 0 && j.code != 0:
		return errors.New("unlike the clean run, it succeeds")
	case got.code == 0 && len(missing) > 0:
		return fmt.Errorf("unlike the clean run, it lacks:\n%s", strings.Join(missing, "\n"))
	}
	return nil
}

func without(facts, others []string) []string {
	return slices.DeleteFunc(slices.Clone(facts), func(fact string) bool { return slices.Contains(others, fact) })
}
