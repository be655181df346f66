package workspace

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version/ranges"
)

// RangeOptions say how a release treats the ranges of a package.
type RangeOptions struct {
	KeepFiles bool // nothing is committed, so only the upload can write a range
	Raise     bool // see [EditOptions.Raise]
}

// RangeAfter returns the range that users get if a release takes the package from s to the version
// next. That is empty if the package is not released.
func (d *Dependency) RangeAfter(s Standing, next string, o RangeOptions) string {
	d = cmp.Or(d.catalog, d)
	if d.to.placeholder { // the upload replaces it
		s.Version = d.to.written
	}
	v := cmp.Or(next, d.On.current(s))
	if d.to.placeholder || d.syntax == ranges.Go {
		v = cmp.Or(next, s.Released, s.Version)
	}
	text := d.Range
	switch {
	case d.implicit:
		text += v
	case d.followsPlaceholder():
		text, _ = d.moved(Standing{Version: s.Version}, v, false)
	case o.KeepFiles:
	case d.IsGoPlaceholder():
		text = "v" + v
	case d.movableAt(s) && (next != "" || v != s.Version): // the files may lag behind a release
		text, _ = d.moved(s, v, o.Raise && next != "")
	}
	if o.Raise && !o.KeepFiles && text == d.Range {
		text = d.raisedBound(s, cmp.Or(next, s.Released))
	}
	return text
}

// RangeAccepts reports whether the dependency would accept a version if it had the range text. One
// without a bound, such as *, takes a pre-release if there is nothing else.
func (d *Dependency) RangeAccepts(text, v string) bool {
	hasBound := d.syntax.Valid(text) && strings.ContainsAny(text, "0123456789")
	return !hasBound || d.includes(text, v)
}

// moved returns the range after its package has gone from s to the version v, and whether that
// accepts v. With raise, it moves even a range that already does.
func (d *Dependency) moved(s Standing, v string, raise bool) (text string, ok bool) {
	if d.On.Retracts(v) { // nobody may require a version that retracts itself
		return d.Range, true
	}
	isNew := !d.to.sameVersion(v, s.Version)
	v = d.to.spellIfValid(v)
	accepted := d.syntax.Accepts(d.Range, v)
	// Even without raise, ^1.0.0-rc.1 becomes ^1.0.0, so that it does not go on accepting the candidates.
	rises := raise && d.raisable() || d.syntax.NamesPrereleaseOf(d.Range, v)
	if accepted && !(isNew && rises) {
		return d.Range, true
	}
	if text, ok := d.keepPeerBound(v); ok {
		return text, true
	}
	old := d.to.spellIfValid(s.Version)
	if !d.syntax.Accepts(d.Range, old) && s.Released != "" {
		old = d.to.spellIfValid(s.Released)
	}
	if text, ok := d.syntax.Move(d.Range, old, v); ok {
		return text, true
	}
	return d.Range, accepted
}

// keepPeerBound returns the range of a peer for the version v, if that range already accepts the
// final version of v. A pre-release must not raise a bound that its final version would keep, so
// ^1.0.0 becomes "^1.0.0 || ^1.5.0-rc.0", and then ^1.0.0 again.
func (d *Dependency) keepPeerBound(v string) (text string, ok bool) {
	if d.Kind != Peer {
		return "", false
	}
	isForCandidate := func(alternative string) bool { return d.syntax.NamesPrereleaseOf(alternative, v) }
	others := slices.DeleteFunc(strings.Split(d.Range, "||"), isForCandidate)
	text = strings.TrimSpace(strings.Join(others, "||"))
	parsed := d.syntax.Parse(v)
	if text == "" || !d.syntax.Accepts(text, parsed.Final().String()) {
		return "", false
	}
	if parsed.IsPrerelease() {
		text += " || ^" + v
	}
	return text, true
}
