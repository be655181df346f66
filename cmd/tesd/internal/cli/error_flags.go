package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/tesd/tesd/client"
)

// withFlagNames returns a refusal that names the flags of a command, where the cluster has named the fields of its API.
// A command without such a flag keeps the field, because its user has written that field into a file.
func withFlagNames(e *client.Error, flags *pflag.FlagSet) *client.Error {
	reworded := *e
	if flags.Lookup("rest") != nil {
		reworded.Message = strings.Replace(reworded.Message, ": set rest to ", ": pass --rest to ", 1)
	}
	if flags.Lookup("once") != nil {
		reworded.Message = strings.Replace(reworded.Message, " without once ", " without --once ", 1)
	}
	flagOfField := map[string]string{"claims": "claim", "entityId": "entity"} // where the names differ
	reworded.Details = slices.Clone(e.Details)
	for i, d := range e.Details {
		name, _, _ := strings.Cut(strings.TrimPrefix(d.Path, "?"), "[") // as in allow[0]
		name = cmp.Or(flagOfField[name], name)
		if name == "" || !flags.Changed(name) {
			continue
		}
		reworded.Details[i].Path = "--" + name
		if rest, ok := strings.CutPrefix(e.Message, d.Path+": "); ok {
			reworded.Message = "--" + name + ": " + rest
		}
	}
	return &reworded
}
