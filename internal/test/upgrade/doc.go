// Package upgrade holds the tests that a release keeps what earlier ones promised. The data of every
// release must open. The last release must also share a cluster with this one, and its programs must
// keep working. The tests take a release from the git history, and build it.
package upgrade
