package archtest

import (
	"os"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
	"golang.org/x/tools/go/packages"
)

// TestOtherSystems checks the types of the command for the other systems that get packages. That is much faster than
// a build.
func TestOtherSystems(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for system, architecture := range map[string]string{"windows": "amd64", "darwin": "arm64"} {
		env := append(os.Environ(), "GOOS="+system, "GOARCH="+architecture, "CGO_ENABLED=0")
		loaded, err := packages.Load(&packages.Config{Dir: root, Env: env, Mode: packages.LoadAllSyntax}, "./cmd/tesd")
		if err != nil || len(loaded) != 1 {
			t.Fatalf("%s: loaded %v, with the error %v", system, loaded, err)
		}
		packages.Visit(loaded, nil, func(p *packages.Package) {
			for _, problem := range p.Errors {
				t.Errorf("%s: %v", system, problem)
			}
		})
	}
}
