package histories

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
	"github.com/tesd/tesd/internal/text/phrase"
)

var (
	count      = flag.Uint64("histories.count", testenv.Scale[uint64](4, 4, 60), "number of histories")
	firstSeed  = flag.Uint64("histories.first", 1, "seed of the first history")
	binary     = flag.String("histories.binary", "", "absolute path of the command to test (default built from this checkout)")
	reduces    = flag.Bool("histories.reduce", true, "remove the events that a failing history does not need")
	scriptFile = flag.String("histories.script", "", "absolute path of a script for TestScript to run")
)

// isWanted reports whether the run is long, or a flag asks for histories. Building the command alone takes several seconds.
func isWanted() bool {
	wanted := testenv.Long()
	flag.Visit(func(f *flag.Flag) { wanted = wanted || strings.HasPrefix(f.Name, "histories.") })
	return wanted
}

// begin starts a test that plays histories.
func begin(t *testing.T) {
	testenv.SkipOnWindows(t, "the programs and paths of Unix")
	if !isWanted() {
		testenv.SkipUnlessLong(t)
	}
	testenv.Need(t, "sh", "git", "curl")
	testenv.DependOnSources(t)
	t.Parallel()
}

// TestMain builds the command, unless a flag names one.
func TestMain(m *testing.M) {
	flag.Parse()
	testenv.KeepFilesInMemory()
	if *binary != "" || !isWanted() {
		testenv.Run(m)
		return
	}
	var cleanup func()
	*binary, cleanup = testenv.Command()
	defer cleanup()
	testenv.Run(m)
}

// TestHistories checks that releases stay correct in random, seeded histories of commits, jobs and faults. For example, "tesd
// plan" predicts "tesd publish", and no version gets two contents. A failure names one of the properties that doc.go lists, and
// prints a script that reproduces it.
func TestHistories(t *testing.T) {
	begin(t)
	for i := range *count {
		seed := *firstSeed + i
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			h := generate(seed)
			found, teams := play(t, h)
			for _, effect := range teams[0].effects {
				t.Log("the history has", effect)
			}
			if found == nil {
				return
			}

			// Shorten the failing history for as long as it violates the same property.
			if *reduces {
				reduce(h, func(shorter history) bool {
					again, itsTeams := play(t, shorter)
					if again == nil || again.property != found.property {
						return false
					}
					found, teams = again, itsTeams
					return true
				})
			}
			report(t, found, teams)
		})
	}
}

// play plays a history until it breaks a property. It returns the violation, if any, and the teams that show it.
func play(t *testing.T, h history) (*violation, []*team) {
	first := newTeam(newWorld(t, *binary), h.repository, asWritten)
	if found := first.play(h.events); found != nil || h.hasFaults() {
		return found, []*team{first}
	}
	twin := newTeam(newWorld(t, *binary), h.repository, asTwin)
	if found := twin.play(h.events); found != nil {
		return found, []*team{twin}
	}
	return compareTwins(first, twin), []*team{first, twin}
}

// play plays events, and checks each job.
func (t *team) play(events []event) *violation {
	checked := 0
	for _, e := range events {
		e.play(t)
		for ; checked < len(t.jobs); checked++ {
			if found := t.check(checked); found != nil {
				return found
			}
		}
	}
	return nil
}

// report fails the test with the script of each team. With -artifacts, the scripts also stay as files.
func report(t *testing.T, found *violation, teams []*team) {
	summary := fmt.Sprintf("Property %d does not hold: %v", found.property, found.err)
	t.Error(summary)
	for i, team := range teams {
		script := team.script(summary)
		t.Logf("the script of team %d:\n%s", i+1, script)
		if err := os.WriteFile(filepath.Join(t.ArtifactDir(), fmt.Sprintf("team-%d.sh", i+1)), []byte(script), 0o777); err != nil {
			t.Error(err)
		}
	}
}

// TestScript checks that the shell script that is printed for a history reproduces its uploads and its pages on the forge. With
// -histories.script, it runs the given script instead.
func TestScript(t *testing.T) {
	begin(t)
	again := newWorld(t, *binary)
	if *scriptFile != "" {
		t.Log(again.shell("sh 2>&1 " + phrase.ShellQuote(*scriptFile)).stdout)
		return
	}
	testenv.SkipUnlessLong(t)

	first := newTeam(newWorld(t, *binary), repository{forge: true}, asWritten)
	events := []event{
		change{core, "major"},
		release{bySquashedPullRequest, conditions{fault: uploadFails, victim: ui}},
		rerun{},
	}
	if found := first.play(events); found != nil {
		report(t, found, []*team{first})
	}
	output := again.shell(first.script("A test."))
	// Both start at 1.0.0. ui requires core ^1.0.0, so the major change of core gives it a patch.
	want := []string{"core@2.0.0", "ui@1.0.1"}
	var got []string
	for _, u := range again.index() {
		got = append(got, u.version)
	}
	if !slices.Equal(got, want) || !slices.Equal(again.remote().pages, first.remote().pages) {
		t.Errorf("the script uploads %v, want %v; its pages are %v, want %v\n%s", got, want, again.remote().pages, first.remote().pages, output.stderr)
	}
}
