// Package yamlfile parses YAML with positions and limits. Every YAML reader of tesd starts here, because a few hundred
// bytes of nested aliases can otherwise expand to gigabytes.
package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/internal/text/textfile"
	"go.yaml.in/yaml/v4"
)

// maxDepth limits the nesting of a file with its aliases expanded. It also catches an alias that contains itself.
const maxDepth = 100

// maxSize returns how far aliases may expand a file of n bytes.
func maxSize(n int) int { return min(100*n+1<<20, 2*n+16<<20) }

// Error says why a file was rejected. Message reads as a predicate of the file, such as "is not valid YAML: ...".
type Error struct {
	textfile.Place
	Message string
}

func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d: the file %s", e.Line, e.Column, e.Message)
}

// Position returns where a node starts.
func Position(n *yaml.Node) textfile.Place { return textfile.Place{Line: n.Line, Column: n.Column} }

// Parse returns the documents of a text from [textfile.Decode], or an [*Error]. In the result, aliases are safe to follow,
// keys are scalars, and merge keys refer to mappings.
func Parse(text []byte) (documents []*yaml.Node, err error) {
	for i, r := range string(text) {
		if _, size := utf8.DecodeRune(text[i:]); r == utf8.RuneError && size == 1 {
			return nil, &Error{textfile.PlaceIn(text, i), "has a character that is not UTF-8; save it as UTF-8"}
		}
	}
	budget := maxSize(len(text))
	text = lowerDirective(text)
	loader, err := yaml.NewLoader(bytes.NewReader(text))
	for err == nil {
		document := new(yaml.Node)
		if err = loader.Load(document); err == io.EOF {
			return documents, nil
		} else if err := check(document, 0, false, &budget); err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
	return nil, syntaxError(text, err)
}

// lowerDirective turns "%YAML 1.2" into "%YAML 1.1", which keeps all positions. The YAML library
// rejects any other version, but the directive has no effect on how it reads a document.
func lowerDirective(text []byte) []byte {
	if !bytes.Contains(text, []byte("%YAML")) { // faster than the regexp, for a large lock file
		return text
	}
	return regexp.MustCompile(`(?m)^(\x{FEFF}?%YAML[ \t]+)1\.2\b`).ReplaceAll(text, []byte("${1}1.1"))
}

// check walks n with its aliases expanded, and subtracts its size from budget. merged is set for the value of a merge key.
func check(n *yaml.Node, depth int, merged bool, budget *int) error {
	n = Resolve(n)
	if *budget -= 1 + len(n.Value); *budget < 0 || depth > maxDepth {
		return &Error{Position(n), "is nested too deeply, or its aliases make it too long"}
	}
	if merged && n.Kind == yaml.ScalarNode {
		return &Error{Position(n), "uses << with a value that is not a mapping"}
	}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode {
			key := Resolve(n.Content[i-i%2])
			if key.Kind != yaml.ScalarNode {
				return &Error{Position(key), "has a key that is not a string"}
			}
			merged = i%2 == 1 && key.ShortTag() == "!!merge"
		}
		if err := check(child, depth+1, merged, budget); err != nil {
			return err
		}
	}
	return nil
}

// syntaxError rewords an error of the YAML library for the most common mistakes.
func syntaxError(text []byte, err error) error {
	why, place := err.Error(), textfile.Place{}
	if e, ok := errors.AsType[*yaml.LoadError](err); ok {
		if cause := blameHidden(text, e); cause != nil {
			return cause
		}
		why, place = e.Message, textfile.Place{Line: e.Mark.Line, Column: e.Mark.Column}
	}
	switch {
	case strings.Contains(why, "cannot start any token"):
		why = "text that begins with @, ` or % needs quotes, and lines must be indented with spaces, not tabs"
	case strings.Contains(why, "mapping values are not allowed"):
		why = "unexpected colon; quote text that contains a colon, or fix the indentation"
	case strings.Contains(why, "unknown anchor"):
		why += "; quote text that begins with *"
	}
	return &Error{place, "is not valid YAML: " + why}
}

// Resolve returns the node that an alias refers to, or n itself if it is not an alias.
func Resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// Members yields the keys and values of a mapping from [Parse]: its own, including duplicates, and
// then those that it merges with << and does not override. Values may be aliases. For
// {<<: {a: 1, b: 2}, b: 3}, it yields "b: 3" and then "a: 1".
func Members(mapping *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		seen := make(map[string]bool)
		var stop func(n *yaml.Node) bool
		stop = func(n *yaml.Node) bool {
			if Resolve(n).Kind == yaml.SequenceNode {
				return slices.ContainsFunc(Resolve(n).Content, stop)
			}
			var merged []*yaml.Node
			for pair := range slices.Chunk(Resolve(n).Content, 2) {
				key := Resolve(pair[0])
				if key.ShortTag() == "!!merge" {
					merged = append(merged, pair[1])
				} else if (n == mapping || !seen[key.Value]) && !yield(key, pair[1]) {
					return true
				}
				seen[key.Value] = true
			}
			return slices.ContainsFunc(merged, stop)
		}
		stop(mapping)
	}
}
