package cli

import (
	"bytes"
	"context"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// Scan returns the command that makes a registry file for a checkout.
func Scan(a *App) *cobra.Command {
	var update string
	c := &cobra.Command{
		Use:   "scan [DIR] [flags]",
		Short: "Make a registry file for a checkout",
		Long: `Prints a registry file with all packages below DIR, by default the current directory: workspaces
of npm, pnpm, Yarn, Cargo and uv, Go modules, and single packages. It asks no cluster.

The id of a package is its name. "files" has the places of its version, also in the ranges of
other manifests. A range changes only when a new version leaves it. "dependsOn" has the packages
whose new versions can leave the range that this one accepts: from "minor" means that a patch does
not. Development dependencies do not count.

Go modules get their versions from the tags of git, and follow each new version of a module that
they require. Standard error says what is left out, and why.

With --update, the result goes to FILE, which keeps what you wrote there: entities, fields, comments,
and "files" that are no manifests or have a description. It deletes nothing from "dependsOn". Where a
manifest has a range for the same package, this range decides "from".`,
		Example: `  tesd scan > registry.json
  tesd scan | tesd apply -
  tesd scan --update registry.json`,
	}
	c.Flags().StringVar(&update, "update", "", "refresh this registry `file`")
	return a.Command(c, func(_ context.Context, args []string) error {
		dir := "."
		if len(args) > 0 {
			dir = args[0]
		}
		found, err := workspace.Scan(dir)
		for _, note := range found.Notes {
			a.tell("%s\n", printable(note))
		}
		if err != nil {
			return err
		}
		if update != "" {
			return a.updateRegistry(update, found.Entities)
		}
		all := make([]scanned, len(found.Entities))
		for i := range found.Entities {
			all[i] = scannedOf(&found.Entities[i])
		}
		text, err := json.Marshal(map[string][]scanned{"entities": all})
		if err != nil {
			return err
		}
		return a.write(readable(text))
	})
}

// scanned is an entity without the fields that have their defaults.
type scanned struct {
	ID              string           `json:"id"`
	Type            fsm.EntityType   `json:"type,omitzero"`
	CurrentVersion  string           `json:"currentVersion"`
	ParentVersionID string           `json:"parentVersionId,omitzero"`
	Files           []scannedFile    `json:"files,omitempty"`
	DependsOn       []fsm.Dependency `json:"dependsOn,omitempty"`
}

type scannedFile struct {
	Path    string `json:"path"`
	Pattern string `json:"pattern"`
	From    string `json:"from,omitzero"`
}

func scannedOf(e *fsm.Entity) scanned {
	s := scanned{ID: e.ID, CurrentVersion: e.CurrentVersion, ParentVersionID: e.ParentVersionID, DependsOn: e.DependsOn}
	if e.Type != fsm.TypeComponent {
		s.Type = e.Type
	}
	for _, f := range e.Files {
		s.Files = append(s.Files, scannedFile{f.Path, f.Pattern, f.From})
	}
	return s
}

// readable formats a registry file in JSON. Each file and each dependency has a line.
func readable(registry []byte) []byte {
	depth := 4
	if wire.IsArray(registry) {
		depth = 3
	}
	return append(appendLines(nil, jsontext.NewDecoder(bytes.NewReader(registry)), "\n", depth), '\n')
}

// appendLines appends the next value of d, with a line for each value in it down to a depth. What is deeper stays on one
// line. indent begins with a line break. The JSON must be valid.
func appendLines(dst []byte, d *jsontext.Decoder, indent string, depth int) []byte {
	if kind := d.PeekKind(); depth == 0 || kind != '{' && kind != '[' {
		value, _ := d.ReadValue()
		value = value.Clone()
		_ = value.Format(jsontext.SpaceAfterColon(true), jsontext.SpaceAfterComma(true))
		return append(dst, value...)
	}
	begin, _ := d.ReadToken()
	kind := begin.Kind()
	dst = append(dst, byte(kind))
	for before := ""; d.PeekKind() != '}' && d.PeekKind() != ']'; before = "," {
		dst = append(append(append(dst, before...), indent...), "  "...)
		if kind == '{' {
			name, _ := d.ReadValue()
			dst = append(append(dst, name...), ": "...)
		}
		dst = appendLines(dst, d, indent+"  ", depth-1)
	}
	end, _ := d.ReadToken()
	return append(append(dst, indent...), byte(end.Kind()))
}
