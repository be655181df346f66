package workspace

import (
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/version/ranges"
)

// A syntax is the language of the version ranges in a manifest.
type syntax ranges.Syntax

const (
	npmSyntax    = syntax(ranges.NPM)
	cargoSyntax  = syntax(ranges.Cargo)
	pythonSyntax = syntax(ranges.Python)
	goSyntax     = syntax(ranges.Go)
)

func (s syntax) valid(text string) bool            { return ranges.Syntax(s).Valid(text) }
func (s syntax) accepts(text, v string) bool       { return ranges.Syntax(s).Accepts(text, v) }
func (s syntax) parse(text string) version.Version { return ranges.Syntax(s).Parse(text) }

func (s syntax) move(text, old, v string) (string, bool) { return ranges.Syntax(s).Move(text, old, v) }

func (s syntax) namesPrereleaseOf(text, v string) bool {
	return ranges.Syntax(s).NamesPrereleaseOf(text, v)
}
