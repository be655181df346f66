package backup

import (
	"slices"
	"strconv"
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

// suggestedRecords returns the commands that a restore prints for undone releases.
func suggestedRecords(released []fsm.UndoneVersion) (commands []string) {
	p := new(cli.App).NewPage()
	writeRedoCommands(p, &fsm.Undone{Released: released})
	for line := range strings.Lines(string(p.Bytes())) {
		if strings.HasPrefix(line, "  tesd record ") {
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	return commands
}

// TestRedoOfReleases checks that the releases of an entity share a command and keep their dates,
// and that the latest can still be reverted by itself.
func TestRedoOfReleases(t *testing.T) {
	got := suggestedRecords([]fsm.UndoneVersion{
		{RegistryID: "team", EntityID: "app", Version: "1.1.0", ReleasedAt: 1_700_000_000_001},
		{RegistryID: "team", EntityID: "app", Version: "1.2.0", ReleasedAt: 1_700_000_000_002},
		{RegistryID: "team", EntityID: "app", Version: "1.3.0", ReleasedAt: 1_700_000_000_003},
		{RegistryID: "team", EntityID: "lib", Version: "2.0.0"},
		{RegistryID: "web", EntityID: "lib", Version: "3.0.0"},
	})

	want := []string{
		"tesd record app 1.1.0 1.2.0=2023-11-14T22:13:20.002Z --registry team --date 2023-11-14T22:13:20.001Z",
		"tesd record app 1.3.0 --registry team --date 2023-11-14T22:13:20.003Z",
		"tesd record lib 2.0.0 --registry team",
		"tesd record lib 3.0.0 --registry web",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the restore suggests\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestRedoOfManyReleases checks that no suggested command is too long for a shell, and that together
// they have every version.
func TestRedoOfManyReleases(t *testing.T) {
	var released []fsm.UndoneVersion
	for i := range 2500 {
		released = append(released, fsm.UndoneVersion{RegistryID: "team", EntityID: "build", Version: strconv.Itoa(i)})
	}

	var counts []int
	for _, command := range suggestedRecords(released) {
		counts = append(counts, len(strings.Fields(command))-len(strings.Fields("tesd record build --registry team")))
	}

	if want := []int{1000, 1000, 499, 1}; !slices.Equal(counts, want) {
		t.Errorf("the commands record %v versions, want %v", counts, want)
	}
}
