// Package lookup finds what the arguments of several commands can name: an entity under any of its
// ids, a release, a point in the history, or a range of versions. A point is a revision, a time or
// ENTITY@VERSION.
package lookup
