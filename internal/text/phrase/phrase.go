// Package phrase builds the parts of messages that list, suggest or quote names.
package phrase

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// DryRunIgnoresKey is the warning for a dry run with an idempotency key. A node gives it, and so does the Go client, which
// does not send the key.
const DryRunIgnoresKey = "a dry run ignores the idempotency key, and a rerun may return earlier versions, so take them from the real run"

// List returns the first few items, separated by commas, and the number of the remaining ones.
func List[T any](items []T) string {
	const limit = 8
	var texts []string
	for _, item := range items[:min(limit, len(items))] {
		texts = append(texts, fmt.Sprint(item))
	}
	if len(items) > limit {
		texts = append(texts, fmt.Sprintf("and %d more", len(items)-limit))
	}
	return strings.Join(texts, ", ")
}

// AnyOf returns texts as a list such as "a, b or c".
func AnyOf(texts []string) string { return join(texts, " or ") }

// AllOf returns texts as a list such as "a, b and c".
func AllOf(texts []string) string { return join(texts, " and ") }

func join(texts []string, beforeLast string) string {
	last := len(texts) - 1
	if last < 1 {
		return strings.Join(texts, "")
	}
	return strings.Join(texts[:last], ", ") + beforeLast + texts[last]
}

// DidYouMean returns a suggestion to append to a message, or "" if no name is close to the typed one.
func DidYouMean(typed string, names []string) string {
	lower := strings.ToLower(typed)
	best, closest := maxTypos(typed), []string(nil)
	for _, name := range names {
		other := strings.ToLower(name)
		d := min(distance(lower, other), distance(lower, other[strings.LastIndexAny(other, ":/")+1:]))
		if len(lower) > 2 && strings.Contains(other, lower) {
			d = min(d, 1)
		}
		if d < best {
			best, closest = d, nil
		}
		if d == best && len(closest) < 3 {
			closest = append(closest, name)
		}
	}
	if closest == nil || slices.Contains(names, typed) {
		return ""
	}
	return "; did you mean " + AnyOf(closest) + "?"
}

// Misspelling returns the name of which typed is most likely a misspelling, or "" if there is none. It is stricter than
// [DidYouMean], which also accepts a part of a name.
func Misspelling(typed string, names []string) (meant string) {
	best := maxTypos(typed) + 1
	for _, name := range names {
		if d := distance(strings.ToLower(typed), strings.ToLower(name)); d < best {
			best = d
			meant = name
		}
	}
	return meant
}

func maxTypos(typed string) int { return min(2, (len(typed)+1)/3) }

// ShellQuote quotes a word for a POSIX shell, if the word needs it. Use it for each value in a command that users copy.
func ShellQuote(word string) string {
	isSpecial := func(r rune) bool {
		isAlphanumeric := r < unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r))
		return !isAlphanumeric && !strings.ContainsRune("-_.:/@+,=", r)
	}
	if word != "" && !strings.ContainsFunc(word, isSpecial) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// ShellCommand joins words to a command line, and quotes those that need it.
func ShellCommand(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = ShellQuote(word)
	}
	return strings.Join(quoted, " ")
}

// Tesd returns a command line of tesd for users to copy. If an argument starts with a dash, as the id of an entity may, the
// arguments follow the flags and "--". So nothing may be appended to the result.
func Tesd(command string, args []string, flags ...string) string {
	words := slices.Concat(args, flags)
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		words = slices.Concat(flags, []string{"--"}, args)
	}
	return "tesd " + command + " " + ShellCommand(words...)
}

// distance returns how many insertions, deletions, substitutions and transpositions turn a into b.
func distance(a, b string) int {
	older, previous, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for i := range len(a) + 1 {
		older, previous, row = previous, row, older
		for j := range row {
			switch {
			case i == 0 || j == 0:
				row[j] = i + j
			case a[i-1] == b[j-1]:
				row[j] = previous[j-1]
			case i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]:
				row[j] = 1 + min(older[j-2], previous[j], row[j-1])
			default:
				row[j] = 1 + min(previous[j-1], previous[j], row[j-1])
			}
		}
	}
	return row[len(b)]
}
