package version

import (
	"strconv"
	"strings"
)

// Series returns the sequence that v belongs to, and its position there: 1.2.4 is number 4 of "1.2.#", 1.3.0 is number 3
// of "1.#.0", and 1.3.0-rc.1 is number 1 of "1.3.0-rc.#". A pre-release without a number has a series of its own.
func (v Version) Series() (name string, number uint64) {
	text, _, _ := strings.Cut(v.text, "+")
	local := v.text[len(text):]
	if v.scheme == (SemVer{}) {
		local = ""
		if v.IsPrerelease() {
			ids := strings.Split(v.semantic().Pre, ".")
			if i := lastNumber(ids); i >= 0 {
				number, _ = strconv.ParseUint(ids[i], 10, 64)
				ids[i] = "#"
			}
			return v.final + "-" + strings.Join(ids, "."), number
		}
	}
	last := strings.LastIndexAny(text, digits)
	if !v.IsPrerelease() {
		last = max(strings.LastIndexAny(text, digits[1:]), strings.IndexAny(text, digits))
	}
	start := len(strings.TrimRight(text[:last+1], digits))
	end := start + countDigits(text[start:])
	number, _ = strconv.ParseUint(text[start:end], 10, 64)
	return text[:start] + "#" + text[end:] + local, number
}

// WithNumber returns the version at another position of v's series, or [ErrOverflow]. A pre-release without a number
// starts counting at 0.
func (v Version) WithNumber(n uint64) (Version, error) {
	name, _ := v.Series()
	before, after, counts := strings.Cut(name, "#")
	if !counts {
		return parseNext(v.scheme, name+".0")
	}
	return parseNext(v.scheme, before+strconv.FormatUint(n, 10)+after)
}

// Allocations knows which versions are in use.
type Allocations interface {
	// Has reports whether v is in use.
	Has(v Version) bool

	// Skip returns v if it is free, and otherwise a later version of its series.
	Skip(v Version) (Version, error)
}

// NextFree is like [Version.Increment], but continues to the first version of the same kind that is not in use. It also
// skips the pre-releases of versions that are in use.
func (v Version) NextFree(step Step, used Allocations) (Version, error) {
	v, err := v.Increment(step)
	for err == nil {
		switch {
		case used.Has(v.Final()):
			v, err = v.skipFinal(step, used)
		case v.IsPrerelease() && used.Has(v):
			v, err = used.Skip(v)
		default:
			return v, nil
		}
	}
	return Version{}, err
}

// skipFinal moves v to a later final version. A pre-release keeps its name and restarts at 0.
func (v Version) skipFinal(step Step, used Allocations) (Version, error) {
	final, err := v.Final().Increment(Step{Scope: step.Scope.Part(), Time: step.Time})
	if err == nil {
		final, err = used.Skip(final)
	}
	if err != nil || !v.IsPrerelease() {
		return final, err
	}
	first, err := v.WithNumber(0)
	if err != nil {
		return Version{}, err
	}
	return parseNext(v.scheme, final.text+strings.TrimPrefix(first.text, first.final))
}
