package testenv

import (
	_ "embed"
	"os"
	"regexp"
	"strings"
	"testing"
)

// ciVariables is a file of its own, because the tests that are shell scripts read it too.
//
//go:embed ci-variables
var ciVariables string

// Run prepares this process for the tests of a package, and runs them. TestMain calls it instead of
// m.Run in each package whose tests start programs or pass on the environment. Package archtest
// enforces that.
func Run(m *testing.M) int {
	leaveCI()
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
