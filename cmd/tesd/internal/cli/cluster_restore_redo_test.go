package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// TestRedoOfContents checks that if a restore has undone the contents of a version, it prints a complete command to store them
// again. That command must include the pinned components.
func TestRedoOfContents(t *testing.T) {
	p := &Page{out: new(bytes.Buffer)}
	shop := fsm.UndoneVersion{RegistryID: "team", EntityID: "shop", Version: "1.0.0"}

	p.redoCommands(&fsm.Undone{Contents: []fsm.UndoneContents{{UndoneVersion: shop, Ref: "a1", Pins: []string{"auth@1.1.0", "web@2.0.0"}}}})

	const want = `  printf '%s\n' auth@1.1.0 web@2.0.0 | tesd record shop 1.0.0 --registry team --ref a1 --contents - --replace --reason `
	if got := p.out.String(); !strings.Contains(got, want) {
		t.Errorf("the restore prints\n%s\nwant a line that starts with\n%s", got, want)
	}
}
