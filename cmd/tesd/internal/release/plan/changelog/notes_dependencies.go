package changelog

import "strings"

// DependencyVersion returns the version in the [DependencyNote] for a package, or "" if the body
// has no such note. For the name core and the item "- `core` 2.0.0", that is 2.0.0.
func (b Body) DependencyVersion(name string) string {
	for _, n := range b.Notes() {
		words := strings.Fields(n.Text)
		if n.Heading == HeadingDependencies && len(words) > 1 && strings.Trim(words[0], "`") == name {
			return words[1]
		}
	}
	return ""
}
