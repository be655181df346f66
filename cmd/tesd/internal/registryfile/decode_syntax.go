package registryfile

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"github.com/tesd/tesd/internal/text/textfile"
	"go.yaml.in/yaml/v4"
)

var (
	bareKey      = lazyregexp.New(`^[\w-]+$`)
	bareFirstKey = lazyregexp.New(`^[\s\[]*\{\s*[\w-]+:\s`)
)

// isJSON reports whether a text is meant as JSON, even if it is empty or has a mistake.
//
// YAML in flow style starts with a bracket too. But YAML also accepts much broken JSON, and would give it another meaning,
// such as the text "None" for None. So such a file counts as YAML only if it has a key without quotes.
// A comment is not enough, because a damaged quote can look like one.
func isJSON(text []byte) bool {
	start := bytes.TrimLeftFunc(text, func(r rune) bool { return r <= ' ' || textfile.Hidden(r) })
	switch {
	case len(start) == 0:
		return true
	case start[0] != '{' && start[0] != '[', bareFirstKey.MatchString(string(start[:min(len(start), 1024)])):
		return false
	case isTooLongForYAML(text), jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true)):
		return true
	}
	documents, err := yamlfile.Parse(text)
	return err != nil || !slices.ContainsFunc(documents, hasBareKey)
}

// isTooLongForYAML estimates the number of values without parsing, because the parser needs up to
// a kilobyte for each. A value follows a line break or a comma, or begins a list or a mapping.
func isTooLongForYAML(text []byte) bool {
	const maxValues = 1_500_000
	count := func(marks ...string) (n int) {
		for _, mark := range marks {
			n += bytes.Count(text, []byte(mark))
		}
		return n
	}
	separators := count(",", "\n", "\r", "\u0085", "\u2028", "\u2029") - count("\r\n")
	return separators > maxValues || count("- ", "? ", "[", "{") > maxValues
}

// hasBareKey reports whether a value has a key without double quotes.
func hasBareKey(n *yaml.Node) bool {
	for i, inner := range n.Content {
		isKey := n.Kind == yaml.MappingNode && i%2 == 0
		isBareKey := isKey && inner.Style&yaml.DoubleQuotedStyle == 0 && bareKey.MatchString(inner.Value)
		if isBareKey || hasBareKey(inner) {
			return true
		}
	}
	return false
}
