package release

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
)

// splitVersion matches a version whose numbers are declared one by one, as in "Major = 1; Minor = 2; Patch = 3".
var splitVersion = regexp.MustCompile(`(?i)major[^\d\n]{1,30}?(\d+)\D{1,200}?minor[^\d\n]{1,30}?(\d+)\D{1,200}?(?:patch|micro|build)[^\d\n]{1,30}?(\d+)`)

// joinVersion returns the first split version in a text, and the offsets of its numbers.
func joinVersion(text []byte) (string, []int) {
	at := splitVersion.FindSubmatchIndex(text)
	if at == nil {
		return "", nil
	}
	return string(splitVersion.Expand(nil, []byte("$1.$2.$3"), text, at)), at[2:]
}

// findSplitCopies is like [checkout.findCopies], for split versions. They count if they matched at both tags of a trace.
func (c *checkout) findSplitCopies(ctx context.Context, owners map[string]*ownerIndex, next map[*pkg]version.Version) (copies []workspace.Copy, err error) {
	var paths, names []string
	err = c.repo.Grep(ctx, `(inor|INOR)[^0-9]{1,30}[0-9]`, nil, func(name string, _ int, line string) {
		if strings.Contains(strings.ToLower(name+line), "version") && !isGenerated(name) {
			paths = append(paths, name)
		}
	})
	texts, traces := make(map[string][]byte), make(map[string]trace)
	for _, name := range slices.Compact(paths) {
		text, _ := c.readFile(name) // a file that cannot be read has no copy
		text = bytes.TrimPrefix(text, []byte(byteOrderMark))
		if v, _ := joinVersion(text); owners[v] != nil {
			if found, _ := owners[v].find(name, ""); len(found) > 0 && spellTuple.of(next[found[0].pkg]) != "" {
				texts[name], traces[name] = text, found[0]
				names = append(names, found[0].from.Commit+":"+name, found[0].to.Commit+":"+name)
			}
		}
	}
	if err != nil || names == nil {
		return nil, err
	}
	files, err := c.repo.Blobs(ctx, names)
	for _, name := range slices.Sorted(maps.Keys(traces)) {
		t, text := traces[name], texts[name]
		from, _ := joinVersion(files[t.from.Commit+":"+name])
		to, _ := joinVersion(files[t.to.Commit+":"+name])
		if from != t.from.version.String() || to != t.to.version.String() {
			continue
		}
		_, at := joinVersion(text)
		for i := range 3 {
			before := text[:at[2*i]]
			copies = append(copies, workspace.Copy{
				Of: t.pkg.Package, Path: name, Line: bytes.Count(before, []byte("\n")) + 1, Column: len(before) - bytes.LastIndexByte(before, '\n') - 1,
				Old: string(text[at[2*i]:at[2*i+1]]), New: fmt.Sprint(next[t.pkg].Part(i)),
			})
		}
	}
	return copies, err
}
