// Package glob matches ids against patterns.
package glob

// Match reports whether a pattern matches the whole of s. In a pattern, * stands for any characters,
// slashes included, and ? for one. The time is at most proportional to len(pattern) * len(s).
func Match(pattern, s string) bool {
	p, i := 0, 0
	star, end := -1, 0 // position of the last *, and the end of what it matches
	for i < len(s) {
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, end = p, i
			p++
		case p < len(pattern) && (pattern[p] == '?' || pattern[p] == s[i]):
			p++
			i++
		case star >= 0: // try again with one more character for the last *
			end++
			p, i = star+1, end
		default:
			return false
		}
	}
	for p < len(pattern) && pattern[p] == '*' {
		p++
	}
	return p == len(pattern)
}
