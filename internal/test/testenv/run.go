package testenv

import (
	_ "embed"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// ciVariables is a file of its own, because the tests that are shell scripts read it too.
//
//go:embed ci-variables
var ciVariables string

// Run prepares this process for the tests of a package, and runs them. TestMain calls it instead of m.Run in each package
// whose tests start programs, pass on the environment or use testing/synctest. Package archtest enforces that.
func Run(m *testing.M) int {
	leaveCI()
	if raceDetector {
		useOneProcessor()
	}
	return m.Run()
}

// leaveCI removes the variables of the CI system that runs the tests. tesd would otherwise take the job's branch, pull request
// and forge for those of the repository that a test has created. A test that needs such a variable sets it.
func leaveCI() {
	patterns := strings.ReplaceAll(strings.TrimSpace(ciVariables), "\n", "|")
	belongsToCI := regexp.MustCompile("^(" + patterns + ")$")
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if belongsToCI.MatchString(name) {
			os.Unsetenv(name)
		}
	}
}

// useOneProcessor keeps the race detector of Go 1.26 from crashing under testing/synctest.
//
// The runtime gives all timers of a bubble one context of the detector, which only one thread may use at a time. But a goroutine
// that receives from a timer that is already due runs that timer on its own thread. Two such goroutines corrupt the context,
// and the process ends with SIGSEGV or "ThreadSanitizer: CHECK failed".
//
// The detector still finds races on one processor, because it looks for missing synchronization and not for simultaneous access.
func useOneProcessor() { runtime.GOMAXPROCS(1) }
