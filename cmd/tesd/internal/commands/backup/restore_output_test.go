package backup

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
)

// TestRedoOfContents checks that if a restore has undone the contents of a version, it prints a complete command to store them
// again. That command must include the pinned components.
func TestRedoOfContents(t *testing.T) {
	p := new(cli.App).NewPage()
	shop := fsm.UndoneVersion{RegistryID: "team", EntityID: "shop", Version: "1.0.0"}

	writeRedoCommands(p, &fsm.Undone{Contents: []fsm.UndoneContents{{UndoneVersion: shop, Ref: "a1", Pins: []string{"auth@1.1.0", "web@2.0.0"}}}})

	const want = `  printf '%s\n' auth@1.1.0 web@2.0.0 | tesd record shop 1.0.0 --registry team --ref a1 --contents - --replace --reason `
	if got := string(p.Bytes()); !strings.Contains(got, want) {
		t.Errorf("the restore prints\n%s\nwant a line that starts with\n%s", got, want)
	}
}
